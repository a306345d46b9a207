<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { backups, type Backup, type BackupStatus } from "../api/backups";
import { api } from "../api/broker";
import type { Alarm } from "../api/types";
import { said } from "../i18n/said";
import { act, isSure } from "../lib/act";
import { NONE, bytes, count, duration, time } from "../lib/format";
import { name } from "../lib/names";
import { usePoll } from "../lib/poll";
import { save } from "../lib/save";
import { mayAct } from "../lib/session";
import BackupDialog from "../components/BackupDialog.vue";
import BackupSchedule from "../components/BackupSchedule.vue";
import DataTable from "../components/DataTable.vue";
import Facts from "../components/Facts.vue";
import MainButton from "../components/MainButton.vue";
import PageHead from "../components/PageHead.vue";
import StateTag from "../components/StateTag.vue";

const { t } = useI18n();
const rows = shallowRef<Backup[]>([]);
const status = shallowRef<BackupStatus | null>(null);
const alarms = shallowRef<Alarm[]>([]);
const isScheduling = ref(false);
const isBeginning = ref(false);
const downloading = ref("");
// The status comes first: a backup that is no longer running then is in the list.
const poll = usePoll(async () => {
  const found = await backups.status();
  const [list, active] = await Promise.all([backups.list(), api.alarms({ activated: true, limit: 500 })]);
  status.value = found;
  rows.value = list;
  alarms.value = [...new Map(active.data.filter((a) => /^backup_(failed|old)$/.test(a.name)).map((a) => [a.name, a])).values()];
}, 2000);

const isRunning = computed(() => status.value?.nodes.some((n) => n.running));
const failures = computed(() => status.value?.nodes.filter((n) => n.error) ?? []);
const schedule = computed(() => {
  const s = status.value;
  return s ? [
    { label: t("backup.last"), value: s.last_backup_at ? time(s.last_backup_at) : t("backup.never") },
    { label: t("backup.next"), value: s.next_backup_at ? time(s.next_backup_at) : NONE },
    { label: t("backup.interval"), value: s.interval ? t("backup.every", { span: duration(s.interval * 1000) }) : t("backup.off") },
    { label: t("backup.keep"), value: count(s.keep) },
    { label: t("backup.maxAge"), value: s.max_age ? duration(s.max_age * 1000) : t("backup.off") },
  ] : [];
});
const nodeColumns = computed(() => [
  { key: "node", label: t("node.name"), isCode: true },
  { key: "directory", label: t("backup.directory"), isCode: true },
  { key: "state", label: t("cluster.state"), value: (n: { running?: string; error?: string }) => n.running ?? n.error ?? "" },
]);
const columns = computed(() => [
  { key: "created_at", label: t("backup.created") },
  { key: "kind", label: t("backup.kind") },
  { key: "node", label: t("backup.storedOn"), isCode: true },
  { key: "size", label: t("backup.size"), isNumber: true },
  { key: "lacks", label: t("backup.lacks"), value: (b: Backup) => lacksOf(b).join() },
]);
const hasPassphrase = computed(() => status.value?.nodes.every((n) => n.has_passphrase) ?? false);

function lacksOf(b: Backup): string[] {
  return [
    ...(b.missing_nodes.length ? [t("backup.lacksNodes", { nodes: name(b.missing_nodes.join(", ")) })] : []),
    ...(b.missing_access?.length ? [t("backup.lacksAccess", { keys: name(b.missing_access.join(", ")) })] : []),
    ...(b.other_files.length ? [t("backup.lacksFiles", { files: name(b.other_files.join(", ")) })] : []),
    ...(b.missing_secrets?.map((secret) => t(`backup.lacksSecret.${secret.kind}`, { name: name(secret.name) })) ?? [t("backup.lacksUnknown")]),
  ];
}

async function download(b: Backup) {
  downloading.value = b.name;
  await act("", async () => save(await backups.download(b), b.name));
  downloading.value = "";
}
async function remove(b: Backup) {
  if (!(await isSure(t("backup.delete"), t("backup.deleteSure", { time: time(b.created_at) }), t("backup.delete")))) return;
  await act(t("backup.deleted"), () => backups.delete(b));
  await poll.now();
}
async function changed() {
  isScheduling.value = isBeginning.value = false;
  await poll.now();
}
</script>

<template>
  <page-head :title="t('nav.backups')" />
  <main-button :disabled="isRunning" data-test="backup-now" @click="isBeginning = true">{{ t("backup.now") }}</main-button>
  <p class="hint lead">{{ t("backup.about", { command: "covey restore" }) }}</p>
  <div v-for="a in alarms" :key="a.name" class="problem" role="alert" data-test="backup-alarm">
    <p>{{ said(a.message) }}</p>
    <p>{{ t(`backup.advice.${a.name}`) }}</p>
  </div>
  <p v-for="n in failures" :key="n.node" class="problem warn" role="status">{{ t("backup.failedOn", { node: name(n.node), why: said(n.error) }) }}</p>
  <div v-if="status" class="two">
    <facts :title="t('backup.schedule')" :facts="schedule" data-test="backup-facts">
      <div v-if="mayAct()" class="form-end"><el-button size="small" data-test="schedule" @click="isScheduling = true">{{ t("backup.change") }}</el-button></div>
    </facts>
    <section class="card flush">
      <h2>{{ t("nav.nodes") }}</h2>
      <data-table :columns="nodeColumns" :rows="status.nodes" :row-key="(n) => n.node" :caption="t('nav.nodes')" empty="">
        <template #state="{ row }">
          <state-tag v-if="row.running" kind="good">{{ t("backup.running", { size: bytes(row.running_bytes) }) }}</state-tag>
          <state-tag v-else-if="row.error" kind="bad">{{ t("backup.failed") }}</state-tag>
          <state-tag v-else kind="none">{{ t("backup.idle") }}</state-tag>
        </template>
      </data-table>
    </section>
  </div>
  <section class="card flush" data-test="backups">
    <h2>{{ t("nav.backups") }}</h2>
    <data-table :columns="columns" :rows="rows" :row-key="(b) => b.name" :caption="t('nav.backups')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('backup.none')" :empty-hint="t('backup.noneHint')">
      <template #created_at="{ row }"><span :title="row.name">{{ time(row.created_at) }}</span></template>
      <template #kind="{ row }">{{ t(`backup.kinds.${row.kind}`) }}<div v-if="row.encrypted" class="hint">{{ t("backup.encrypted") }}</div></template>
      <template #size="{ row }">{{ bytes(row.size) }}</template>
      <template #lacks="{ row }">
        <div v-if="lacksOf(row).length" data-test="lacks"><div v-for="text in lacksOf(row)" :key="text">{{ text }}</div></div>
        <template v-else>{{ NONE }}</template>
      </template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" :loading="downloading === row.name" data-test="download" @click="download(row)">{{ t("backup.download") }}</el-button>
        <el-button size="small" data-test="delete" @click="remove(row)">{{ t("backup.delete") }}</el-button>
      </template>
    </data-table>
  </section>
  <p v-if="status && !hasPassphrase" class="hint lead">{{ t("backup.noPassphrase", { key: "backup.passphrase_file" }) }}</p>
  <backup-dialog v-if="isBeginning" :has-file="hasPassphrase" @begun="changed" @close="isBeginning = false" />
  <backup-schedule v-if="isScheduling && status" :status="status" @changed="changed" @close="isScheduling = false" />
</template>
