<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Drains a node, ends its drain, or forgets it when it is down. -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Node } from "../api/types";
import { act, isSure } from "../lib/act";
import { count } from "../lib/format";
import { nodeKind, nodeState } from "../lib/nodes";

const props = defineProps<{ node: Node; nodes: Node[] }>();
const emit = defineEmits<{ changed: [] }>();
const { t } = useI18n();

async function change(done: string, run: (name: string) => Promise<unknown>): Promise<void> {
  await act(t(done, { node: props.node.node }), () => run(props.node.node));
  emit("changed");
}
async function drain(): Promise<void> {
  const { node, live_connections } = props.node;
  const absent = props.nodes.filter((other) => other.draining || nodeKind(other) === "bad").map((other) => other.node);
  const sentences = [t("maintenance.drainSure", { node, n: count(live_connections) }), t("maintenance.drainClients")];
  if (absent.length) sentences.push(t("maintenance.drainOthers", { nodes: absent.join(", "), n: props.nodes.length - absent.length - 1 }));
  if (await isSure(t("maintenance.drain"), sentences.join(" "), t("maintenance.drain")))
    await change("maintenance.drainBegun", api.nodeDrain);
}
async function forget(): Promise<void> {
  if (await isSure(t("maintenance.forget"), t("maintenance.forgetSure", { node: props.node.node }), t("maintenance.forget")))
    await change("maintenance.forgotten", api.nodeForget);
}
</script>

<template>
  <el-button v-if="nodeKind(node) === 'bad'" size="small" data-test="node-forget" @click="forget">{{ t("maintenance.forget") }}</el-button>
  <el-button v-else-if="node.draining" size="small" data-test="node-resume" @click="change('maintenance.resumed', api.nodeDrainEnd)">{{ t("maintenance.resume") }}</el-button>
  <el-button v-else size="small" data-test="node-drain" :disabled="nodeState(node).kind !== 'good'" @click="drain">{{ t("maintenance.drain") }}</el-button>
</template>
