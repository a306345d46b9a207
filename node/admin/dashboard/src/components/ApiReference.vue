<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The node's OpenAPI description, for people: every call with its parameters, its body and its response. -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import DataTable from "./DataTable.vue";

interface Schema {
  $ref?: string;
  type?: string;
  description?: string;
  enum?: string[];
  items?: Schema;
  oneOf?: Schema[];
  required?: string[];
  properties?: Record<string, Schema>;
}
type Content = { content?: Record<string, { schema?: Schema }>; description?: string };
interface Operation {
  tags: string[];
  summary: string;
  parameters?: { name: string; required: boolean; schema: Schema }[];
  requestBody?: Content;
  responses: Record<string, Content>;
}
interface Field { name: string; type: string; about: string }

const DEPTH_MAX = 3;
const props = defineProps<{ url: string }>();
const { t } = useI18n();
const spec = shallowRef<{ paths: Record<string, Record<string, Operation>>; components: { schemas: Record<string, Schema> } } | null>(null);
const hasFailed = ref(false);
void fetch(props.url, { credentials: "omit" }).then((r) => r.json()).then((all) => (spec.value = all.paths ? all : null)).finally(() => (hasFailed.value = !spec.value)).catch(() => undefined);
const search = ref("");
const opened = reactive(new Set<string>());

const groups = computed(() => {
  const byTag = new Map<string, { id: string; method: string; path: string; call: Operation }[]>();
  for (const [path, methods] of Object.entries(spec.value?.paths ?? {})) {
    for (const [method, call] of Object.entries(methods)) {
      const id = `${method.toUpperCase()} ${path}`;
      if (!`${id} ${call.summary} ${call.tags[0]}`.toLowerCase().includes(search.value.toLowerCase())) continue;
      byTag.set(call.tags[0], [...(byTag.get(call.tags[0]) ?? []), { id, method: method.toUpperCase(), path, call }]);
    }
  }
  return [...byTag].sort(([a], [b]) => a.localeCompare(b));
});

const resolved = (s: Schema): Schema => (s.$ref ? { ...spec.value?.components.schemas[s.$ref.split("/").pop() ?? ""], ...s } : s);
const typeOf = (s: Schema): string => s.enum?.join(" | ") ?? s.oneOf?.map((one) => typeOf(resolved(one))).join(" | ") ?? s.type ?? "";
const field = (name: string, s: Schema, isRequired: boolean): Field => ({ name: name + (isRequired ? " *" : ""), type: typeOf(s), about: s.description ?? "" });
function fieldsOf(schema: Schema | undefined, prefix = "", depth = 0): Field[] {
  const s = schema && resolved(schema.oneOf?.[0] ?? schema);
  if (!s || depth > DEPTH_MAX) return [];
  if (s.items) return fieldsOf(s.items, `${prefix}[]`, depth);
  return Object.entries(s.properties ?? {}).flatMap(([key, one]) => {
    const name = prefix ? `${prefix}.${key}` : key;
    return [field(name, resolved(one), s.required?.includes(key) ?? false), ...fieldsOf(one, name, depth + 1)];
  });
}
const json = (c: Content | undefined) => c?.content?.["application/json"]?.schema;
const sections = (call: Operation) => [
  { title: t("http.parameters"), fields: (call.parameters ?? []).map((p) => field(p.name, p.schema, p.required)) },
  { title: t("http.body"), fields: fieldsOf(json(call.requestBody)) },
  { title: t("http.response"), fields: fieldsOf(json(Object.entries(call.responses).find(([status]) => status < "300")?.[1])) },
].filter((section) => section.fields.length);
const statuses = (call: Operation) => Object.entries(call.responses).map(([status, r]) => (status < "300" ? status : `${status} ${r.description}`)).join(", ");
const columns = computed(() => [
  { key: "name", label: t("http.field"), isCode: true, sort: false as const },
  { key: "type", label: t("http.type"), isCode: true, isWhole: true, sort: false as const },
  { key: "about", label: t("http.meaning"), sort: false as const },
]);
</script>

<template>
  <p v-if="hasFailed" class="problem" role="alert">{{ t("error.away") }}</p>
  <div v-if="spec" class="filters" role="search">
    <el-input v-model="search" class="wide" :placeholder="t('http.has')" :aria-label="t('http.has')" clearable />
    <span class="hint">{{ t("http.legend") }}</span>
  </div>
  <section v-for="[tag, calls] in groups" :key="tag" class="card flush" lang="en">
    <h2>{{ tag }}</h2>
    <details v-for="{ id, method, path, call } in calls" :key="id" class="call" :data-call="id" @toggle="opened.add(id)">
      <summary><b class="code">{{ method }}</b><span class="code">{{ path }}</span> <span class="faint">{{ call.summary }}</span></summary>
      <div v-if="opened.has(id)">
        <template v-for="{ title, fields } in sections(call)" :key="title">
          <h3>{{ title }}</h3>
          <data-table :columns="columns" :rows="fields" :row-key="(f) => f.name" :caption="title" empty="" />
        </template>
        <h3>{{ t("http.statuses") }}</h3>
        <p class="code">{{ statuses(call) }}</p>
      </div>
    </details>
  </section>
</template>
