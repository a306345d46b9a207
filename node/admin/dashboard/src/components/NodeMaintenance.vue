<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Says how to upgrade a node, and evens out the connections of the nodes. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { RebalancePlan } from "../api/types_admin";
import { act, isSure } from "../lib/act";
import { count } from "../lib/format";
import { usePoll } from "../lib/poll";

const UPGRADE_STEPS = ["drain", "stop", "start"];
const emit = defineEmits<{ changed: [] }>();
const { t } = useI18n();
const plan = shallowRef<RebalancePlan | null>(null);
const poll = usePoll(async () => void (plan.value = await api.rebalancePlan()), 5000);
const left = computed(() => plan.value?.nodes.reduce((n, row) => n + row.left, 0) ?? 0);

async function change(done: string, run: () => Promise<unknown>): Promise<void> {
  await act(done, run);
  emit("changed");
  await poll.now();
}
// The nodes carry out the very plan that was confirmed.
async function rebalance(): Promise<void> {
  let asked!: RebalancePlan;
  if (!(await act(() => (asked.disconnect ? "" : t("maintenance.even")), async () => (asked = await api.rebalancePlan()))) || !asked.disconnect) return;
  const nodes = asked.nodes.filter((row) => row.disconnect).map((row) => `${row.node}: ${count(row.disconnect)}`).join(", ");
  if (await isSure(t("maintenance.rebalance"), t("maintenance.rebalanceSure", { n: count(asked.disconnect), nodes, rate: count(asked.rate) }), t("maintenance.rebalance")))
    await change(t("maintenance.rebalanceBegun"), () => api.rebalance(asked));
}
</script>

<template>
  <section class="card" data-test="maintenance">
    <h2>{{ t("maintenance.title") }}</h2>
    <ul class="action-rows">
      <li>
        <ol class="upgrade-steps hint"><li v-for="step in UPGRADE_STEPS" :key="step">{{ t(`maintenance.steps.${step}`) }}</li></ol>
      </li>
      <li>
        <div class="hint" data-test="rebalance-state">
          {{ left ? t("maintenance.rebalancing", { n: count(left) }) : plan?.disconnect ? t("maintenance.uneven", { n: count(plan.disconnect) }) : t("maintenance.even") }}
        </div>
        <span>
          <el-button v-if="left" size="small" data-test="rebalance-stop" @click="change('', api.rebalanceStop)">{{ t("listener.stop") }}</el-button>
          <el-button v-else size="small" data-test="rebalance" @click="rebalance">{{ t("maintenance.rebalance") }}</el-button>
        </span>
      </li>
    </ul>
  </section>
</template>
