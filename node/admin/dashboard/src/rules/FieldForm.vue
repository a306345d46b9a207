<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The fields of one kind of server, or of what is sent there. -->
<script setup lang="ts">
import { computed, reactive } from "vue";
import { useI18n } from "vue-i18n";
import FilePick from "../components/FilePick.vue";
import { shownOf, valueAt, valuePut, type Field, type Values } from "./kinds";

// textKey: the key of a field's label, or with `option` that of one of its words. Without it they are those of connectors.
// helpKey: the key of the help below a field, which need not exist. faults: why the node refuses a field, by its path.
const props = defineProps<{
  fields: Field[]; values: Values; id: string; isFixed?: boolean; textKey?: (field: string, option?: string) => string;
  helpKey?: (field: string) => string; faults?: Record<string, string>;
}>();
const { t, te } = useI18n();
const shown = computed(() => shownOf(props.fields, props.values));
const nameOf = (f: Field) => f.path.replace(/\./g, "_");
const idOf = (f: Field) => `${props.id}-${f.path.replace(/\./g, "-")}`;
const labelOf = (f: Field) => t(props.textKey?.(nameOf(f)) ?? `connector.field.${nameOf(f)}`);
function wordOf(f: Field, option: string): string {
  const key = props.textKey?.(nameOf(f), option) ?? `connector.option.${option}`;
  return te(key) ? t(key) : option || t("connector.option.none");
}

const typed = reactive<Record<string, string>>({}); // half a header is none yet, and stays to be seen

function textOf(f: Field): string {
  if (typed[f.path] !== undefined) return typed[f.path];
  const v = valueAt(props.values, f.path);
  if (f.as === "pairs") return Object.entries((v ?? {}) as Record<string, string>).map(([name, value]) => `${name}: ${value}`).join("\n");
  if (f.as === "words") return Array.isArray(v) ? v.join("\n") : String(v ?? "");
  return v === undefined ? "" : String(v);
}
function put(f: Field, text: string | boolean) {
  let v: unknown = text;
  if (typeof text === "string") typed[f.path] = text;
  if (f.as === "number") v = text === "" || Number.isNaN(Number(text)) ? undefined : Number(text);
  if (f.as === "words") v = text === "" ? undefined : String(text).split("\n");
  if (f.as === "flag") v = text || undefined;
  if (f.as === "pairs") {
    const lines = String(text).split("\n").filter((l) => l.includes(":"));
    v = lines.length ? Object.fromEntries(lines.map((l) => [l.slice(0, l.indexOf(":")).trim(), l.slice(l.indexOf(":") + 1).trim()])) : undefined;
  }
  if (f.options && text === f.options[0]) v = undefined;
  valuePut(props.values, f.path, v); // the owner hands it over for this
}
</script>

<template>
  <el-form-item v-for="f in shown" :key="f.path" :label="f.as === 'flag' ? undefined : labelOf(f)" :for="idOf(f)" :class="{ 'is-error': faults?.[f.path] }">
    <el-checkbox v-if="f.as === 'flag'" :id="idOf(f)" :model-value="valueAt(values, f.path) === true" :disabled="isFixed" @update:model-value="put(f, Boolean($event))">
      {{ labelOf(f) }}
    </el-checkbox>
    <el-select v-else-if="f.options" :id="idOf(f)" :data-test="idOf(f)" :model-value="textOf(f) || f.options[0]" :disabled="isFixed" @update:model-value="put(f, $event)">
      <el-option v-for="o in f.options" :key="o" :value="o" :label="wordOf(f, o)" />
    </el-select>
    <div v-else-if="f.as === 'pem'" class="pem-field">
      <el-input :id="idOf(f)" type="textarea" :rows="3" class="code" :placeholder="f.hint" spellcheck="false" autocomplete="off" :model-value="textOf(f)"
        @update:model-value="put(f, $event)" />
      <file-pick :name="labelOf(f)" :data-test="`${idOf(f)}-file`" @picked="async (file) => put(f, await file.text())" />
    </div>
    <el-input v-else-if="f.as === 'area' || f.as === 'pairs' || f.as === 'words'" :id="idOf(f)" type="textarea" autosize class="code" :placeholder="f.hint" spellcheck="false"
      :disabled="isFixed" :model-value="textOf(f)" @update:model-value="put(f, $event)" />
    <el-input v-else :id="idOf(f)" class="code" :type="f.as === 'password' ? 'password' : 'text'" :placeholder="f.hint" spellcheck="false" autocapitalize="none"
      autocomplete="new-password" :disabled="isFixed" :model-value="textOf(f)" @update:model-value="put(f, $event)" />
    <p v-if="faults?.[f.path]" class="field-note bad" role="alert" :data-test="`${idOf(f)}-fault`">{{ faults[f.path] }}</p>
    <p v-if="helpKey && te(helpKey(nameOf(f)))" class="field-note">{{ t(helpKey(nameOf(f))) }}</p>
  </el-form-item>
</template>
