<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Drains and forgets nodes, and evens out their connections. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Node } from "../api/types";
import type { RebalancePlan } from "../api/types_admin";
import { act, isSure } from "../lib/act";
import { count } from "../lib/format";
import { nodeKind, nodeState } from "../lib/nodes";
import { usePoll } from "../lib/poll";
import StateTag from "./StateTag.vue";

defineProps<{ nodes: Node[] }>();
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
async function drain({ node, live_connections }: Node): Promise<void> {
  if (await isSure(t("maintenance.drain"), t("maintenance.drainSure", { node, n: count(live_connections) }), t("maintenance.drain")))
    await change(t("maintenance.drainBegun", { node }), () => api.nodeDrain(node));
}
async function forget({ node }: Node): Promise<void> {
  if (await isSure(t("maintenance.forget"), t("maintenance.forgetSure", { node }), t("maintenance.forget")))
    await change(t("maintenance.forgotten", { node }), () => api.nodeForget(node));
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
      <li v-for="n in nodes" :key="n.node" :data-node="n.node">
        <div class="code">{{ n.node }}</div>
        <state-tag v-if="n.draining" :kind="n.drained ? 'good' : 'warn'">
          {{ n.drain_left ? t("maintenance.draining", { n: count(n.drain_left) }) : t(n.drained ? "maintenance.drained" : "maintenance.needed") }}
        </state-tag>
        <span>
          <el-button v-if="nodeKind(n) === 'bad'" size="small" data-test="node-forget" @click="forget(n)">{{ t("maintenance.forget") }}</el-button>
          <el-button v-else-if="n.draining" size="small" data-test="node-resume" @click="change(t('maintenance.resumed', { node: n.node }), () => api.nodeDrainEnd(n.node))">
            {{ t("maintenance.resume") }}
          </el-button>
          <el-button v-else size="small" data-test="node-drain" :disabled="nodeState(n).kind !== 'good'" @click="drain(n)">{{ t("maintenance.drain") }}</el-button>
        </span>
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
