<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Where to connect and as whom. It changes the settings in place. -->
<script setup lang="ts">
import { ref } from "vue";
import { useI18n } from "vue-i18n";
import type { Help, Settings, State } from "../lib/socket";
import { mayAct } from "../lib/session";
import { ports } from "../lib/socketTool";

const props = defineProps<{ settings: Settings; state: State; problem: string; help: Help }>();
const emit = defineEmits<{ connect: []; disconnect: [] }>();
const { t } = useI18n();
const s = props.settings;
const isMore = ref(false);
// The usual port changes with TLS; another one is somebody's choice.
function portFollow() {
  if ([8083, 8084].includes(s.address.port)) s.address.port = s.address.tls ? 8084 : 8083;
}
// Where the browser asks whether the certificate is to be trusted.
const page = () => `https://${s.address.host.includes(":") ? `[${s.address.host}]` : s.address.host}:${s.address.port}/`;
const submit = () => (props.state === "off" ? emit("connect") : emit("disconnect"));
</script>

<template>
  <section class="card connect">
    <h2>{{ t("socket.connection") }}</h2>
    <div v-if="problem" class="problem" role="alert">
      <p>{{ problem }}</p>
      <p v-if="help === 'user'">{{ t("socket.helpUser") }}</p>
      <p v-if="help === 'proxy'">{{ t("socket.helpProxy") }}</p>
      <template v-if="help === 'reach'">
        <p v-if="s.address.tls">{{ t("socket.helpTrust") }} <a :href="page()" target="_blank" rel="noopener">{{ page() }}</a></p>
        <p v-if="ports.ws.length">{{ t("socket.helpPorts", { ports: ports.ws.join(", ") }) }}</p>
        <p v-if="ports.wss.length">{{ t("socket.helpPortsTls", { ports: ports.wss.join(", ") }) }}</p>
      </template>
    </div>
    <el-form label-position="top" @submit.prevent="submit">
      <fieldset :disabled="state !== 'off'">
        <legend class="hidden">{{ t("socket.connection") }}</legend>
        <el-radio-group v-if="mayAct()" v-model="s.isByLogin" size="small" :aria-label="t('socket.as')" :disabled="state !== 'off'">
          <el-radio-button :value="true">{{ t("socket.byLogin") }}</el-radio-button>
          <el-radio-button :value="false" data-test="as-device">{{ t("socket.asDevice") }}</el-radio-button>
        </el-radio-group>
        <p class="form-note mode">{{ t(s.isByLogin ? "socket.byLoginAbout" : "socket.asDeviceAbout") }}</p>
        <div v-if="!s.isByLogin" class="row">
          <el-form-item :label="t('socket.host')" class="grow host" for="host"><el-input id="host" v-model="s.address.host" class="code" :disabled="state !== 'off'" spellcheck="false" autocapitalize="none" /></el-form-item>
          <el-form-item :label="t('socket.port')" for="port"><el-input id="port" v-model.number="s.address.port" class="code" inputmode="numeric" :disabled="state !== 'off'" style="width: 72px" /></el-form-item>
          <el-form-item :label="t('socket.path')" for="path"><el-input id="path" v-model="s.address.path" class="code" :disabled="state !== 'off'" style="width: 84px" /></el-form-item>
        </div>
        <div class="row">
          <el-form-item :label="t('client.id')" class="grow" for="client-id"><el-input id="client-id" v-model="s.clientId" class="code" :disabled="state !== 'off'" spellcheck="false" autocapitalize="none" /></el-form-item>
          <el-form-item :label="t('client.protocol')">
            <el-select v-model="s.version" :aria-label="t('client.protocol')" :disabled="state !== 'off'" style="width: 122px">
              <el-option :value="5" label="MQTT 5.0" /><el-option :value="4" label="MQTT 3.1.1" />
            </el-select>
          </el-form-item>
        </div>
        <div v-if="!s.isByLogin" class="row">
          <el-form-item :label="t('client.username')" class="grow" for="mqtt-user"><el-input id="mqtt-user" v-model="s.username" autocomplete="off" :disabled="state !== 'off'" /></el-form-item>
          <el-form-item :label="t('login.password')" class="grow" for="mqtt-password"><el-input id="mqtt-password" v-model="s.password" type="password" autocomplete="off" :disabled="state !== 'off'" /></el-form-item>
        </div>
        <template v-if="isMore">
          <div class="row">
            <el-form-item :label="t('socket.keepAlive')" class="grow"><el-input-number v-model="s.keepAlive" :min="0" :max="65535" :controls="false" :aria-label="t('socket.keepAlive')" :disabled="state !== 'off'" /></el-form-item>
            <el-form-item v-if="s.version === 5" :label="t('socket.expiry')" class="grow"><el-input-number v-model="s.expiry" :min="0" :max="4294967295" :controls="false" :aria-label="t('socket.expiry')" :disabled="state !== 'off'" /></el-form-item>
            <el-form-item v-if="s.version === 5" :label="t('socket.receiveMax')" class="grow"><el-input-number v-model="s.receiveMax" :min="1" :max="65535" :controls="false" :aria-label="t('socket.receiveMax')" :disabled="state !== 'off'" /></el-form-item>
          </div>
          <div class="row">
            <el-form-item :label="t('socket.willTopic')" class="grow" for="will-topic"><el-input id="will-topic" v-model="s.will.topic" class="code" :disabled="state !== 'off'" /></el-form-item>
            <el-form-item :label="t('socket.willPayload')" class="grow" for="will-payload"><el-input id="will-payload" v-model="s.will.payload" class="code" :disabled="state !== 'off'" /></el-form-item>
          </div>
        </template>
        <div class="row options">
          <el-checkbox v-model="s.clean" :disabled="state !== 'off'">{{ t(s.version === 5 ? "client.cleanStart" : "socket.cleanSession") }}</el-checkbox>
          <el-checkbox v-if="!s.isByLogin" v-model="s.address.tls" :disabled="state !== 'off'" @change="portFollow">TLS</el-checkbox>
        </div>
      </fieldset>
      <div class="form-end">
        <el-button text :aria-expanded="isMore" @click="isMore = !isMore">{{ t(isMore ? "socket.less" : "socket.more") }}</el-button>
        <el-button native-type="submit" data-test="connect">
          {{ t(state === "off" ? "socket.connect" : "socket.disconnect") }}
        </el-button>
      </div>
    </el-form>
  </section>
</template>
