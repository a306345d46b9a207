<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The form of a listener, bridge, login method or user source. The node checks it, and stores it for the cluster. -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef, watch } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { ConfigKey, SettingStatus } from "../api/types";
import type { Section } from "../api/types_admin";
import { useSubmit } from "../lib/submit";
import Problem from "../components/Problem.vue";
import FieldForm from "../rules/FieldForm.vue";
import { isFilled, valueAt, valuePut, type Values } from "../rules/kinds";
import { isEditable, sectionOf, valuesOf, type Form } from "./fields";
import { savedText, settingSave } from "./sections";

// With `taken`, the names in use, the form asks for a new name, which follows `prefix` in the key. Without it, `prefix` is the key.
const props = defineProps<{ title: string; about: string; prefix: string; form: Form; stored?: Section; taken?: string[]; first?: Values }>();
const emit = defineEmits<{ changed: []; close: [] }>();
const { t } = useI18n();
const name = ref("");
const key = computed(() => props.prefix + name.value);
const values = reactive(valuesOf([...props.form.fields, ...props.form.more], props.stored?.value ?? props.first ?? {}));
const fields = computed(() => props.form.fields.filter((f) => isEditable(f, values)));
const more = computed(() => props.form.more.filter((f) => isEditable(f, values)));
const hasMore = ref(more.value.some((f) => valueAt(values, f.path) !== undefined));
const { isBusy, error, submit } = useSubmit(() => emit("changed"));
const textKey = (field: string, option?: string) => (option === undefined ? `section.field.${field}` : `section.option.${field}_${option}`);

const nameFault = computed(() => (props.taken?.includes(name.value) ? t("section.nameTaken") : /^[\w-]{0,64}$/.test(name.value) ? "" : t("section.nameRule")));
const maySave = computed(() => !isBusy.value && !nameFault.value && (!props.taken || name.value !== "") && isFilled(fields.value, values));

const keys = shallowRef<ConfigKey[]>([]);
void api.configKeys().then((all) => (keys.value = all)).catch(() => undefined);
const overriding = computed(() => keys.value.filter((k) => k.key.startsWith(`${key.value}.`) && !["default", "cluster"].includes(k.from))
  .map((k) => `${k.key.slice(key.value.length + 1)} (${k.from})`).join(", "));

// A suggestion follows the owner's choice, such as the type of a listener, until it is edited.
watch(() => props.first, (now, before) => {
  for (const [path, value] of Object.entries(now ?? {})) if (valueAt(values, path) === before?.[path]) valuePut(values, path, value);
});

const change = (run: () => Promise<{ not_in_force: SettingStatus[] }>): Promise<void> => submit(async () => savedText(key.value, await run()));
const save = () => maySave.value && change(() => settingSave(key.value, sectionOf([...props.form.fields, ...props.form.more], values)));

// Fields of another type must not be sent.
watch(() => props.form, (now, before) => {
  const paths = [...now.fields, ...now.more].map((f) => f.path);
  for (const f of [...before.fields, ...before.more]) if (!paths.includes(f.path)) valuePut(values, f.path, undefined);
});
</script>

<template>
  <el-dialog model-value :title="title" width="min(600px, 94vw)" top="4vh" :close-on-click-modal="false" @close="emit('close')">
    <p class="form-note">{{ about }}</p>
    <p v-if="overriding" class="problem warn" role="status" data-test="overridden">{{ t("section.overridden", { keys: overriding }) }}</p>
    <el-form label-position="top" @submit.prevent="save">
      <slot />
      <el-form-item v-if="taken" :label="t('section.name')" for="section-name">
        <el-input id="section-name" v-model="name" class="code" spellcheck="false" autocapitalize="none" autocomplete="off" />
      </el-form-item>
      <p v-if="nameFault" class="form-note bad" role="alert">{{ nameFault }}</p>
      <field-form id="section" :key="prefix" :fields="fields" :values="values" :text-key="textKey" />
      <field-form v-if="hasMore" id="section" :fields="more" :values="values" :text-key="textKey" />
      <p v-if="JSON.stringify(stored?.value ?? {}).includes('******')" class="form-note">{{ t("section.masked") }}</p>
      <problem v-if="error" :error="error" />
      <div class="form-end">
        <el-button v-if="!hasMore" data-test="section-more" @click="hasMore = true">{{ t("section.more") }}</el-button>
        <el-button v-if="stored?.can_undo" :disabled="isBusy" @click="change(() => api.settingUndo(key))">{{ t("settings.undo") }}</el-button>
        <el-button type="primary" native-type="submit" :disabled="!maySave" data-test="section-save">{{ t("act.save") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
