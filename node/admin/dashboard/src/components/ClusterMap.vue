<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Every node in a row, and in the columns what it says of each other one: nodes may disagree, and then one sees who. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import type { Cluster, Node, Peer } from "../api/types";
import { said } from "../i18n/said";
import { time } from "../lib/format";
import { nodeKind } from "../lib/nodes";
import StateTag from "./StateTag.vue";

const props = defineProps<{ nodes: Node[]; cluster: Cluster | null }>();
const { t, te } = useI18n();

const names = computed(() => {
  const all = new Set(props.nodes.map((n) => n.node));
  props.cluster?.nodes?.forEach((name) => all.add(name));
  props.cluster?.members?.forEach((m) => all.add(m.name));
  return [...all].sort();
});

// What the node that answers says of the others comes with the cluster, what they say with each node.
function peerOf(from: string, to: string): Peer | undefined {
  const own = props.nodes.find((n) => n.node === from)?.peers;
  const list = own ?? (from === props.cluster?.self ? props.cluster.members : undefined);
  return list?.find((p) => p.name === to);
}

const statusOf = (name: string) => props.nodes.find((n) => n.node === name);

function kind(p: Peer): "good" | "warn" | "bad" | "none" {
  if (p.state === "dead") return "bad";
  if (p.state === "left") return "none";
  return p.state === "suspect" || p.link === "down" || p.draining || p.routes_complete === false ? "warn" : "good";
}

function word(p: Peer): string {
  const state = te(`peer.${p.state}`) ? t(`peer.${p.state}`) : (p.state ?? "");
  if (p.state !== "alive") return state;
  if (p.link === "down") return t("peer.noLink");
  if (p.draining) return t("peer.draining");
  return p.routes_complete === false ? t("peer.catchingUp") : state;
}

// Why it is so: what ended the link counts only while it is down.
function more(from: string, p: Peer): string {
  const why = [p.state === "alive" ? "" : p.why, p.link === "up" ? "" : p.link_ended].filter(Boolean).map((text) => said(text)).join(", ");
  const says = t("peer.says", { from, to: p.name, state: word(p) });
  // `since` is the time of the member's state; the beginning of a drain or of a catch-up is not known.
  const at = p.state !== "alive" || kind(p) === "good" ? p.since : p.link === "down" ? p.link_since : undefined;
  const since = at ? `, ${t("peer.since", { time: time(at) })}` : "";
  return why ? `${says}${since}. ${t("peer.because", { why })}` : `${says}${since}.`;
}

// What is not as it should be, in words for who cannot hold a pointer over it.
const troubles = computed(() =>
  names.value.flatMap((from) => names.value.map((to) => ({ from, peer: from === to ? undefined : peerOf(from, to) })))
    .flatMap(({ from, peer }) => (peer && ["bad", "warn"].includes(kind(peer)) ? [{ kind: kind(peer), text: more(from, peer) }] : [])));
const isSomebodyDead = computed(() => troubles.value.some((one) => one.kind === "bad"));
</script>

<template>
  <section class="card">
    <h2>{{ t("cluster.map") }}<span v-if="cluster?.name" class="aside code">{{ cluster.name }}</span></h2>
    <div class="scroll" tabindex="0" :aria-label="t('cluster.map')" role="region">
      <table class="map">
        <thead>
          <tr>
            <th scope="col">{{ t("cluster.says") }}</th>
            <th v-for="to in names" :key="to" scope="col" class="code">{{ to }}</th>
          </tr>
        </thead>
        <tbody>
          <tr v-for="from in names" :key="from">
            <th scope="row">
              <router-link :to="`/nodes/${encodeURIComponent(from)}`" class="code">{{ from }}</router-link>
            </th>
            <td v-for="to in names" :key="to">
              <state-tag v-if="from === to" :kind="nodeKind(statusOf(from))">{{ t(`cluster.${nodeKind(statusOf(from)) === "good" ? "self" : "silent"}`) }}</state-tag>
              <state-tag v-else-if="peerOf(from, to)" :kind="kind(peerOf(from, to)!)" :title="more(from, peerOf(from, to)!)">
                {{ word(peerOf(from, to)!) }}
              </state-tag>
              <span v-else class="faint" :title="t('cluster.unknown')">–</span>
            </td>
          </tr>
        </tbody>
      </table>
    </div>
    <ul v-if="troubles.length" class="troubles" data-test="troubles">
      <li v-for="one in troubles" :key="one.text"><state-tag :kind="one.kind">{{ one.text }}</state-tag></li>
      <li v-if="isSomebodyDead" class="hint">{{ t("cluster.deadHint") }}</li>
    </ul>
  </section>
</template>
