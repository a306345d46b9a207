<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The nodes on the line that joins them, each with its zone, leaders, disk, memory and processor. The slot goes to the end of each node. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import type { Cluster, Node } from "../api/types";
import { NONE, bytes, bytesOf, count, size } from "../lib/format";
import { name } from "../lib/names";
import { cpuOf, drainNote, nodeKind, nodePath, nodeState, partitionsOf } from "../lib/nodes";
import StateTag from "./StateTag.vue";

interface Gauge {
  label: string;
  text: string;
  percent: number;
  kind?: "warn" | "bad";
}
const WARN_PERCENT = 80;
const BAD_PERCENT = 90; // where the alarm store_nearly_full begins

const props = defineProps<{ nodes: Node[]; cluster: Cluster | null }>();
const { t } = useI18n();

// A node that is down does not tell its zone, so the page remembers it.
const zones = new Map<string, string | undefined>();
const placed = computed(() => {
  for (const n of props.nodes) if (n.answered !== false) zones.set(n.node, n.zone);
  return props.nodes.map((node) => ({ node, zone: zones.get(node.node) }));
});

function usage(label: string, text: string, used = 0, total = 0): Gauge {
  const percent = total ? Math.min(100, (100 * used) / total) : 0;
  return { label, text, percent, kind: percent >= BAD_PERCENT ? "bad" : percent >= WARN_PERCENT ? "warn" : undefined };
}
function gaugesOf(n: Node): Gauge[] {
  const { all, led } = partitionsOf(props.cluster, n), { disk_free_bytes: free, disk_total_bytes: disk = 0 } = n;
  return [
    ...(all ? [{ label: t("node.leaders"), text: `${led} / ${all}`, percent: (100 * led) / all }] : []),
    usage(t("node.disk"), free === undefined ? NONE : t("node.free", { size: bytes(free) }), disk - (free ?? 0), disk),
    usage(t("node.memory"), size(n.memory_used), bytesOf(n.memory_used), bytesOf(n.memory_total)),
    usage(t("node.cpu"), cpuOf(n), n.cpu_use, 100),
  ];
}
</script>

<template>
  <ul class="cluster" :class="{ 'is-joined': nodes.length > 1 }" :aria-label="t('nav.nodes')" data-test="cluster">
    <li v-for="{ node: n, zone } in placed" :key="n.node" :class="`is-${nodeState(n).kind}`" :data-node="n.node">
      <div class="machine">
        <header>
          <router-link :to="nodePath(n.node)" class="code strong">{{ n.node }}</router-link>
          <span v-if="zone" class="chip" data-test="zone">{{ t("node.inZone", { zone: name(zone, 40) }) }}</span>
          <state-tag :kind="nodeState(n).kind" class="aside-end">{{ t(nodeState(n).word) }}</state-tag>
        </header>
        <dl v-if="n.answered !== false">
          <div v-for="g in gaugesOf(n)" :key="g.label" class="usage" :class="g.kind">
            <dt>{{ g.label }}</dt>
            <dd class="bar" aria-hidden="true"><i :style="{ width: `${g.percent}%` }"></i></dd>
            <dd>{{ g.text }}</dd>
          </div>
        </dl>
        <p v-if="drainNote(n)" class="drain-note" data-test="drain-note">{{ drainNote(n) }}</p>
        <footer>
          <span class="faint">{{ nodeKind(n) === "bad" ? t("node.downHint") : n.answered === false ? "" : t("node.serves", { n: count(n.live_connections ?? n.connections), version: n.version }) }}</span>
          <slot :node="n" />
        </footer>
      </div>
    </li>
  </ul>
</template>
