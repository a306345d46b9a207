<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The servers that rules send to. -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { said } from "../i18n/said";
import { act, isSure } from "../lib/act";
import { plain } from "../lib/names";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import { rulesApi } from "../rules/api";
import { KINDS, addressOf } from "../rules/kinds";
import type { Connector, ServerAction } from "../rules/types";
import DataTable from "../components/DataTable.vue";
import MainButton from "../components/MainButton.vue";
import PageHead from "../components/PageHead.vue";
import StateTag from "../components/StateTag.vue";
import ConnectorDialog from "../rules/ConnectorDialog.vue";

const { t, te } = useI18n();
const rows = shallowRef<Connector[]>([]);
const actions = shallowRef<ServerAction[]>([]);
const poll = usePoll(async () => {
  [rows.value, actions.value] = await Promise.all([rulesApi.connectors(), rulesApi.actions()]);
}, 5000);
const columns = computed(() => [
  { key: "name", label: t("connector.name"), isCode: true },
  { key: "type", label: t("connector.type") },
  { key: "url", label: t("connector.url"), isCode: true, value: addressOf },
  { key: "status", label: t("cluster.state") },
]);
const isOpen = ref(false);
const opened = shallowRef<Connector>();

const STATES = { connected: "good", connecting: "warn", disconnected: "bad", inconsistent: "warn" } as Record<string, "good" | "warn" | "bad">;
const kind = (c: Connector) => STATES[c.status ?? ""] ?? "none";
const word = (c: Connector) => (te(`connector.status.${c.status}`) ? t(`connector.status.${c.status}`) : c.status ?? "");

// A server may answer and still take no message of an action: a table or a path is missing.
const refused = (c: Connector) => (c.status !== "connected" ? [] : actions.value.filter((a) =>
  a.type === c.type && a.connector === c.name && a.enable !== false && a.status !== "connected" && a.status_reason));

function open(c?: Connector) {
  opened.value = c;
  isOpen.value = true;
}
async function saved() {
  isOpen.value = false;
  await poll.now();
}
async function remove(c: Connector) {
  if (!(await isSure(t("connector.delete"), t("connector.deleteSure", { name: c.name }), t("connector.delete")))) return;
  await act(t("connector.deleted", { name: c.name }), () => rulesApi.connectorDelete(c));
  await poll.now();
}
</script>

<template>
  <page-head :title="t('nav.connectors')" />
  <main-button data-test="connector-add" @click="open()">{{ t("connector.add") }}</main-button>
  <p class="hint lead">{{ t("connector.lead") }}</p>
  <section class="card flush">
    <data-table :columns="columns" :rows="rows" :row-key="(c) => `${c.type}:${c.name}`" :caption="t('nav.connectors')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('connector.none')" :empty-hint="t('connector.noneHint')">
      <template #type="{ row }">{{ KINDS[row.type]?.title ?? row.type }}</template>
      <template #url="{ row }"><code>{{ addressOf(row) }}</code></template>
      <template #status="{ row }">
        <div>
          <state-tag :kind="refused(row).length ? 'bad' : kind(row)" :title="said(row.status_reason)">{{ word(row) }}</state-tag><span v-if="row.status_reason" class="faint">&ensp;{{ said(row.status_reason) }}</span>
          <p v-for="a in refused(row)" :key="a.name" class="bad" data-test="refused">{{ plain(t("connector.refuses", { action: a.name, why: said(a.status_reason) })) }}</p>
        </div>
      </template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button v-if="KINDS[row.type]" size="small" data-test="connector-change" @click="open(row)">{{ t("act.change") }}</el-button>
        <el-button size="small" data-test="connector-delete" @click="remove(row)">{{ t("connector.delete") }}</el-button>
      </template>
    </data-table>
  </section>
  <connector-dialog v-if="isOpen" :connector="opened" :types="Object.keys(KINDS)" @close="isOpen = false" @saved="saved" />
</template>
