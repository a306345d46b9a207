<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The form of one key. The node describes the key, and checks the value. -->
<script setup lang="ts">
import { computed, ref } from "vue";
import { useI18n } from "vue-i18n";
import type { Change } from "../api/settings";
import type { ConfigKey } from "../api/types";
import { said } from "../i18n/said";
import { faultOf } from "../lib/keyValues";
import { mayAct } from "../lib/session";
import { useSettingChange } from "../sections/change";
import { isOverridden } from "../sections/fields";
import { helpOf, isForNewConnections, labelOf } from "../sections/subjects";
import Problem from "./Problem.vue";

const props = defineProps<{ setting: ConfigKey }>();
const emit = defineEmits<{ changed: []; close: [] }>();
const { t } = useI18n();
const value = ref(props.setting.secret ? "" : (props.setting.stored ?? props.setting.value));
const { isBusy, error, change } = useSettingChange(() => emit("changed"));
const mayChange = computed(() => mayAct() && !props.setting.read_only);
const isStored = computed(() => props.setting.stored !== undefined);
// A secret is never shown, so an empty field must not wipe it.
const maySave = computed(() => mayChange.value && !isBusy.value && !(props.setting.secret && !value.value));

const fault = computed(() => {
  const { path, cause } = faultOf(error.value?.message ?? "");
  return path === props.setting.key ? said(cause) : "";
});

const { version } = props.setting; // as the form opens
const send = (what: Change): Promise<void> => change(props.setting.key, what.verb === "undo" ? what : { ...what, version });
const save = () => maySave.value && send({ verb: "set", value: value.value });
</script>

<template>
  <el-dialog model-value :title="setting.key" width="min(600px, 94vw)" @close="emit('close')">
    <p v-if="labelOf(setting.key)"><strong>{{ labelOf(setting.key) }}</strong></p>
    <p :lang="helpOf(setting) === setting.help ? 'en' : undefined">{{ helpOf(setting) }}</p>
    <p v-if="isForNewConnections(setting)">{{ t("subject.newConnections") }}</p>
    <dl class="setting-facts">
      <dt>{{ t("settings.allowed") }}</dt><dd>{{ said(setting.allowed) }}</dd>
      <dt>{{ t("settings.defaultValue") }}</dt><dd class="code">{{ setting.default || '""' }}</dd>
      <dt>{{ t("settings.inForce") }}</dt><dd class="code">{{ said(setting.value) || '""' }}</dd>
    </dl>
    <p v-if="setting.read_only" class="problem warn" role="status">{{ t("settings.readOnly", { why: said(setting.read_only) }) }}</p>
    <p v-else-if="isOverridden(setting)" class="problem warn" role="status">{{ t("settings.overriddenHere", { place: setting.from }) }}</p>
    <el-form v-if="mayChange" label-position="top" @submit.prevent="save">
      <el-form-item :label="t('settings.forAll')" for="setting-value" :class="{ 'is-error': fault }">
        <el-select v-if="setting.choices.length" id="setting-value" v-model="value" data-test="setting-choice">
          <el-option v-for="word in setting.choices" :key="word" :value="word" :label="word" />
        </el-select>
        <el-input v-else id="setting-value" v-model="value" :type="setting.secret ? 'password' : setting.allowed.includes('PEM') ? 'textarea' : 'text'" :show-password="setting.secret"
          :autocomplete="setting.secret ? 'new-password' : 'off'" spellcheck="false" autofocus />
        <p v-if="fault" class="field-note bad" role="alert">{{ fault }}</p>
      </el-form-item>
      <problem v-if="error && !fault" :error="error" />
      <div class="form-end wraps">
        <el-button v-if="setting.can_undo" :disabled="isBusy" @click="send({ verb: 'undo' })">{{ t("settings.undo") }}</el-button>
        <el-button v-if="isStored" :disabled="isBusy" @click="send({ verb: 'unset' })">{{ t("settings.unset") }}</el-button>
        <el-button type="primary" native-type="submit" :disabled="!maySave">{{ t("act.save") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
