<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- One shared subscription: its backlog, its members with their deliveries, and its oldest jobs. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { api } from "../api/broker";
import type { GroupMember, SharedGroup, Subscription } from "../api/types";
import { act, isSureOf } from "../lib/act";
import { bytes, count } from "../lib/format";
import { isNearlyFull, jobsOf, nodesOf, oldestOf, strategyOf } from "../lib/groups";
import { jobsHit } from "../lib/hits";
import { name } from "../lib/names";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import Facts from "../components/Facts.vue";
import PageHead from "../components/PageHead.vue";
import Problem from "../components/Problem.vue";
import QueuedMessages from "../components/QueuedMessages.vue";
import StateTag from "../components/StateTag.vue";

type Member = Subscription & Partial<GroupMember> & { state: keyof typeof KINDS };

const MEMBERS_MAX = 500;
const KINDS = { online: "good", stalled: "warn", offline: "none" } as const;
const { t } = useI18n();
const topic = String(useRoute().params.name);
const group = shallowRef<SharedGroup | null>();
const members = shallowRef<Member[]>([]);

const poll = usePoll(async () => {
  const [found, subscribed, connected] = await Promise.all([api.groups({ topic }), api.subscriptions({ topic, limit: MEMBERS_MAX }), api.groupMembers(topic)]);
  const byId = new Map(connected.map((m) => [m.clientid, m]));
  group.value = found.data[0] ?? null;
  members.value = subscribed.data.map((s) => {
    const m = byId.get(s.clientid);
    return { ...m, ...s, state: !m ? "offline" : m.stalled ? "stalled" : "online" };
  });
}, 5000);

const cards = computed(() => {
  const g = group.value;
  return !g ? [] : [
    { title: t("group.backlog"), facts: [
      { label: t("group.waiting"), value: count(g.backlog) },
      { label: t("group.held"), value: count(g.inflight) },
      { label: t("group.oldest"), value: oldestOf(g) },
    ] },
    { title: t("group.room"), facts: [
      { label: t("group.bytes"), value: bytes(g.backlog_bytes) },
      { label: t("group.ofLimit"), value: `${count(g.backlog_percent)} %` },
    ] },
    { title: t("group.name"), facts: [
      { label: t("group.strategy"), value: strategyOf(g) },
      { label: t("group.connected"), value: `${count(g.connected)} / ${count(g.members)}` },
      { label: t("group.nodes"), value: nodesOf(g), isCode: true },
    ] },
  ];
});
const columns = computed(() => [
  { key: "clientid", label: t("client.id"), isCode: true },
  { key: "state", label: t("client.state") },
  { key: "deliveries", label: t("group.deliveries"), isNumber: true },
  { key: "inflight", label: t("group.holds"), isNumber: true },
  { key: "qos", label: "QoS", isNumber: true },
  { key: "node", label: t("node.name"), isCode: true },
]);

async function purge() {
  if (!(await isSureOf(t("group.purge"), () => jobsHit(topic), t("group.purgeSure")))) return;
  let deleted = 0;
  await act(() => t("group.purged", { n: count(deleted) }), async () => ({ deleted } = await api.groupPurge(topic)));
  await poll.now();
}
</script>

<template>
  <page-head :title="topic" back="/groups" :back-title="t('nav.groups')">
    <state-tag v-if="group && isNearlyFull(group)" kind="bad">{{ t("group.nearlyFull") }}</state-tag>
  </page-head>
  <problem v-if="poll.error.value" :error="poll.error.value" />
  <p v-else-if="group === null" class="problem" role="alert">{{ t("group.gone") }}</p>
  <template v-if="group">
    <div class="three" data-test="backlog"><facts v-for="card in cards" :key="card.title" v-bind="card" /></div>
    <section class="card flush" data-test="workers">
      <h2>{{ t("group.members") }}<span class="aside">{{ members.length < group.members
        ? t("group.first", { n: count(members.length), all: count(group.members) }) : t("group.deliveriesSince") }}</span></h2>
      <div class="bounded">
        <data-table :columns="columns" :rows="members" :row-key="(m) => `${m.node} ${m.clientid}`" :caption="t('group.members')" :empty="t('subscription.none')">
          <template #clientid="{ row }"><router-link :to="`/clients/${encodeURIComponent(row.clientid)}`">{{ name(row.clientid) }}</router-link></template>
          <template #state="{ row }"><state-tag :kind="KINDS[row.state]">{{ t(row.state === "stalled" ? "group.stalled" : `client.${row.state}`) }}</state-tag></template>
          <template #deliveries="{ row }">{{ count(row.deliveries) }}</template>
          <template #inflight="{ row }">{{ count(row.inflight) }}</template>
        </data-table>
      </div>
    </section>
    <queued-messages v-if="jobsOf(group) && mayAct()" :title="t('group.jobs')" :fetch="() => api.groupBacklog(topic)" :length="jobsOf(group)">
      <el-button size="small" type="danger" plain class="aside-end" data-test="purge" @click="purge">{{ t("group.purge") }}</el-button>
    </queued-messages>
  </template>
</template>
