<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The features that other brokers ship as plugins, each with its state and the place where it is set up. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import type { RouteLocationRaw } from "vue-router";
import { api } from "../api/broker";
import type { BuiltInFeature } from "../api/types";
import { usePoll } from "../lib/poll";
import DataTable from "./DataTable.vue";
import StateTag from "./StateTag.vue";

interface Feature {
  name: string;
  title: string;
  about: string;
  keys: string;
  nodes: BuiltInFeature[];
}
const PAGES: Record<string, string> = {
  auth_built_in_database: "/devices/users", acl_built_in_database: "/devices/rules", rules: "/rules", connectors: "/connectors",
  retainer: "/retained", delayed: "/delayed", topic_metrics: "/topic-metrics", slow_subs: "/slow",
};

const props = defineProps<{ search: string }>();
const { t, te } = useI18n();
const rows = shallowRef<BuiltInFeature[]>([]);
const poll = usePoll(async () => {
  rows.value = await api.builtInFeatures();
}, 10000);

// A node of a later version may have a feature that this page has no text for.
const text = (name: string, part: string, fallback: string): string => (te(`builtIn.features.${name}.${part}`) ? t(`builtIn.features.${name}.${part}`) : fallback);
const features = computed(() => {
  const byName = new Map<string, Feature>();
  for (const row of rows.value) {
    const { name, keys } = row;
    if (!byName.has(name)) byName.set(name, { name, keys, title: text(name, "title", name), about: text(name, "about", ""), nodes: [] });
    byName.get(name)?.nodes.push(row);
  }
  return [...byName.values()].filter((f) => `${f.name} ${f.title} ${f.about}`.toLowerCase().includes(props.search.trim().toLowerCase()));
});

const nodesIn = (f: Feature, state: BuiltInFeature["state"]): string[] => f.nodes.filter((n) => n.state === state).map((n) => n.node);
function status(f: Feature): { kind: "bad" | "warn" | "good" | "none"; text: string } {
  const failing = nodesIn(f, "failing");
  const on = nodesIn(f, "on").length;
  if (failing.length) return { kind: "bad", text: t("builtIn.failing", { nodes: failing.join(", ") }) };
  if (on && on < f.nodes.length) return { kind: "warn", text: t("builtIn.onSome", { n: on, all: f.nodes.length }) };
  return on ? { kind: "good", text: t("builtIn.on") } : { kind: "none", text: t("builtIn.off") };
}
const settingsOf = (f: Feature): RouteLocationRaw => ({ path: "/settings/configuration", query: { search: f.keys } });
const columns = computed(() => [
  { key: "title", label: t("builtIn.feature") },
  { key: "about", label: t("plugin.description") },
  { key: "state", label: t("cluster.state"), value: (f: Feature) => status(f).text },
]);
</script>

<template>
  <section class="card flush" data-test="built-in">
    <h2>{{ t("builtIn.title") }}</h2>
    <data-table :columns="columns" :rows="features" :row-key="(f) => f.name" :caption="t('builtIn.title')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('list.noMatch')">
      <template #title="{ row }"><router-link :to="PAGES[row.name] ?? settingsOf(row)" data-test="feature">{{ row.title }}</router-link></template>
      <template #state="{ row }"><state-tag :kind="status(row).kind">{{ status(row).text }}</state-tag></template>
      <template #actions="{ row }"><router-link :to="settingsOf(row)" data-test="feature-settings">{{ t("nav.settings") }}</router-link></template>
    </data-table>
  </section>
</template>
