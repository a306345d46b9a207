<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The form of one key. The node describes the key, and checks the value. -->
<script setup lang="ts">
import { computed, ref } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { ConfigKey, SettingStatus } from "../api/types";
import { said } from "../i18n/said";
import { useSubmit } from "../lib/submit";
import { mayAct } from "../lib/session";
import { savedText, settingSave } from "../sections/sections";
import Problem from "./Problem.vue";

const props = defineProps<{ setting: ConfigKey }>();
const emit = defineEmits<{ changed: []; close: [] }>();
const { t } = useI18n();
const value = ref(props.setting.secret ? "" : (props.setting.stored ?? props.setting.value));
const { isBusy, error, submit } = useSubmit(() => emit("changed"));
const mayChange = computed(() => mayAct() && !props.setting.read_only);
const isOverridden = computed(() => !["default", "cluster"].includes(props.setting.from));
const isStored = computed(() => props.setting.stored !== undefined);
// A secret is never shown, so an empty field must not wipe it.
const maySave = computed(() => mayChange.value && !isBusy.value && !(props.setting.secret && !value.value));

const change = (run: () => Promise<{ not_in_force: SettingStatus[] }>): Promise<void> => submit(async () => savedText(props.setting.key, await run()));
const save = () => maySave.value && change(() => settingSave(props.setting.key, value.value));
</script>

<template>
  <el-dialog model-value :title="setting.key" width="min(600px, 94vw)" @close="emit('close')">
    <p lang="en">{{ setting.help }}</p>
    <dl class="setting-facts">
      <dt>{{ t("settings.allowed") }}</dt><dd>{{ said(setting.allowed) }}</dd>
      <dt>{{ t("settings.defaultValue") }}</dt><dd class="code">{{ setting.default || '""' }}</dd>
      <dt>{{ t("settings.inForce") }}</dt><dd class="code">{{ said(setting.value) || '""' }}</dd>
    </dl>
    <p v-if="setting.read_only" class="problem warn" role="status">{{ t("settings.readOnly", { why: said(setting.read_only) }) }}</p>
    <p v-else-if="isOverridden" class="problem warn" role="status">{{ t("settings.overriddenHere", { place: setting.from }) }}</p>
    <el-form v-if="mayChange" label-position="top" @submit.prevent="save">
      <el-form-item :label="t('settings.forAll')" for="setting-value">
        <el-select v-if="setting.choices.length" id="setting-value" v-model="value" data-test="setting-choice">
          <el-option v-for="word in setting.choices" :key="word" :value="word" :label="word" />
        </el-select>
        <el-input v-else id="setting-value" v-model="value" :type="setting.secret ? 'password' : setting.allowed.includes('PEM') ? 'textarea' : 'text'" :show-password="setting.secret"
          :autocomplete="setting.secret ? 'new-password' : 'off'" spellcheck="false" autofocus />
      </el-form-item>
      <problem v-if="error" :error="error" />
      <div class="form-end">
        <el-button v-if="setting.can_undo" :disabled="isBusy" @click="change(() => api.settingUndo(setting.key))">{{ t("settings.undo") }}</el-button>
        <el-button v-if="isStored" :disabled="isBusy" @click="change(() => api.settingUnset(setting.key))">{{ t("settings.unset") }}</el-button>
        <el-button type="primary" native-type="submit" :disabled="!maySave">{{ t("act.save") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
