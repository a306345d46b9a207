<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, ref } from "vue";
import { useI18n } from "vue-i18n";
import { ElMessage } from "element-plus";
import type { SubscribeOptions } from "../api/types";
import { name } from "../lib/names";
import { portFind, sending as form, settings, socket } from "../lib/socketTool";
import ConnectForm from "../components/ConnectForm.vue";
import MessageTable from "../components/MessageTable.vue";
import PageHead from "../components/PageHead.vue";
import StateTag from "../components/StateTag.vue";
import SubscribeForm from "../components/SubscribeForm.vue";

const { t } = useI18n();
const isMore = ref(false);
const isOn = computed(() => socket.state.state === "on");
const kind = computed(() => ({ off: "none", connecting: "warn", on: "good" } as const)[socket.state.state]);

// Who is faster than the node's answer gets the right port, too.
const found = portFind();
async function connect() {
  await found;
  socket.connect(settings);
}

async function subscribe(o: SubscribeOptions) {
  const problem = await socket.subscribe(o);
  if (problem) ElMessage({ type: "error", message: problem, duration: 8000, showClose: true });
}
async function unsubscribe(topic: string) {
  const problem = await socket.unsubscribe(topic);
  if (problem) ElMessage({ type: "error", message: problem, showClose: true });
}
const publish = () => form.topic && isOn.value && socket.publish({ ...form });
</script>

<template>
  <page-head :title="t('nav.socket')">
    <state-tag :kind="kind" data-test="socket-state">{{ t(`socket.${socket.state.state}`) }}</state-tag>
  </page-head>
  <div class="tool">
    <connect-form :settings="settings" :state="socket.state.state" :problem="socket.state.problem" :help="socket.state.help" @connect="connect" @disconnect="socket.disconnect()" />
    <section class="card">
      <h2>{{ t("nav.subscriptions") }}</h2>
      <subscribe-form :is5="settings.version === 5" :disabled="!isOn" topic="test" @subscribe="subscribe" />
      <ul v-if="socket.subscriptions.length" class="chips" :aria-label="t('nav.subscriptions')">
        <li v-for="s in socket.subscriptions" :key="s.topic" data-test="subscribed">
          <span class="code">{{ name(s.topic) }}</span><span class="chip">QoS {{ s.qos }}</span>
          <button type="button" class="plain" :aria-label="t('socket.unsubscribe', { topic: s.topic })" :title="t('socket.unsubscribe', { topic: s.topic })" @click="unsubscribe(s.topic)">×</button>
        </li>
      </ul>
      <p v-else class="hint">{{ t(isOn ? "socket.subscribeHint" : "socket.connectHint") }}</p>
    </section>
    <section class="card">
      <h2>{{ t("socket.publish") }}</h2>
      <el-form label-position="top" @submit.prevent="publish">
        <div class="row">
          <el-form-item :label="t('socket.topic')" class="grow" for="publish-topic"><el-input id="publish-topic" v-model="form.topic" class="code" spellcheck="false" autocapitalize="none" /></el-form-item>
          <el-form-item label="QoS">
            <el-select v-model="form.qos" aria-label="QoS" style="width: 76px"><el-option v-for="q in [0, 1, 2]" :key="q" :value="q" :label="String(q)" /></el-select>
          </el-form-item>
          <el-checkbox v-model="form.retain">{{ t("socket.retain") }}</el-checkbox>
        </div>
        <el-form-item :label="t('retained.payload')" for="publish-payload"><el-input id="publish-payload" v-model="form.payload" type="textarea" :rows="3" class="code" spellcheck="false" /></el-form-item>
        <div v-if="isMore && settings.version === 5" class="row options">
          <el-form-item :label="t('socket.messageExpiry')" class="grow"><el-input-number v-model="form.expiry" :min="0" :max="4294967295" :controls="false" :aria-label="t('socket.messageExpiry')" /></el-form-item>
          <el-form-item :label="t('socket.contentType')" class="grow" for="content-type"><el-input id="content-type" v-model="form.contentType" /></el-form-item>
          <el-form-item :label="t('socket.responseTopic')" class="grow" for="response-topic"><el-input id="response-topic" v-model="form.responseTopic" /></el-form-item>
        </div>
        <div class="form-end">
          <el-button v-if="settings.version === 5" text :aria-expanded="isMore" @click="isMore = !isMore">{{ t(isMore ? "socket.less" : "socket.more5") }}</el-button>
          <el-button native-type="submit" :disabled="!isOn || !form.topic" data-test="publish">{{ t("socket.publish") }}</el-button>
        </div>
      </el-form>
    </section>
  </div>
  <div class="two even">
    <message-table :title="t('socket.received')" :lines="socket.received" :total="socket.totals.received" :empty="t('socket.receivedNone')" may-pause data-test="received" @clear="socket.clear('received')" />
    <message-table :title="t('socket.sent')" :lines="socket.sent" :total="socket.totals.sent" :empty="t('socket.sentNone')" data-test="sent" @clear="socket.clear('sent')" />
  </div>
</template>
