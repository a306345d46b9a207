<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The damaged records in the store of one node, and the button that accepts their loss. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { DamagedRecord } from "../api/types";
import { act, isSure } from "../lib/act";
import { count, time } from "../lib/format";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import DataTable from "./DataTable.vue";

const props = defineProps<{ node: string }>();
const { t } = useI18n();
const rows = shallowRef<DamagedRecord[]>([]);
const poll = usePoll(async () => void (rows.value = (await api.damage()).filter((r) => r.node === props.node)), 10000);
const columns = computed(() => [
  { key: "kind", label: t("damage.kind"), isCode: true },
  { key: "subject", label: t("damage.subject"), isCode: true },
  { key: "restricts_access", label: t("damage.restricts") },
  { key: "found_at", label: t("damage.foundAt") },
]);

async function drop(): Promise<void> {
  const restricting = rows.value.filter((r) => r.restricts_access).length;
  const question = [t("damage.dropSure", { node: props.node }), restricting ? t("damage.dropOpens", { n: count(restricting) }) : ""];
  if (!(await isSure(t("damage.drop"), question.join(" ").trim(), t("damage.drop")))) return;
  let dropped = 0;
  await act(() => t("damage.dropped", { n: count(dropped) }), async () => ({ dropped } = await api.damageDrop(props.node)));
  await poll.now();
}
</script>

<template>
  <section class="card flush" data-test="damage">
    <h2>
      {{ t("damage.title") }}
      <el-button v-if="mayAct() && rows.length" size="small" type="danger" plain class="aside-end" data-test="damage-drop" @click="drop">{{ t("damage.drop") }}</el-button>
    </h2>
    <div class="bounded">
      <data-table :columns="columns" :rows="rows" :row-key="(r) => `${r.table} ${r.key}`" :caption="t('damage.title')" :is-loading="poll.isLoading.value"
        :error="poll.error.value" :empty="t('damage.none')">
        <template #restricts_access="{ row }"><span :class="{ bad: row.restricts_access }">{{ t(row.restricts_access ? "yes" : "no") }}</span></template>
        <template #found_at="{ row }">{{ time(row.found_at) }}</template>
      </data-table>
    </div>
  </section>
</template>
