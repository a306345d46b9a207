<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The shared groups that have settings, also those that nobody has subscribed to yet. -->
<script setup lang="ts">
import { ref } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { name } from "../lib/names";
import { usePoll } from "../lib/poll";
import MainButton from "../components/MainButton.vue";
import GroupDialog from "./GroupDialog.vue";
import { groupKey, groupsInForce } from "./groups";
import SectionNotes from "./SectionNotes.vue";
import { useSections } from "./sections";

// isMain: adding a group is the main action of the page.
defineProps<{ isMain?: boolean }>();
const { t } = useI18n();
const names = ref<string[]>([]);
const edited = ref<string | null>(null); // the name in the form; "": a new group
const sections = useSections(/^shared_groups\./, () => poll.now());
const poll = usePoll(async () => {
  const [keys] = await Promise.all([api.configKeys(), sections.load()]);
  names.value = [...new Set([...groupsInForce(keys).groups.keys(), ...sections.stored.value.map((s) => s.key.split(".")[1])])].sort();
}, 0);

async function saved(): Promise<void> {
  edited.value = null;
  await poll.now();
}
</script>

<template>
  <section-notes :sections="sections" />
  <ul class="action-rows named-groups">
    <li v-for="group in names" :key="group" :data-group="group">
      <span class="code">{{ name(group) }}</span>
      <span>
        <el-button size="small" data-test="section-change" @click="edited = group">{{ t("act.change") }}</el-button>
        <el-button v-if="sections.find(groupKey(group))" size="small" data-test="section-delete" @click="sections.remove(groupKey(group), t('groupForm.deleteSure', { name: group }))">
          {{ t("section.delete") }}
        </el-button>
      </span>
    </li>
    <li v-if="!isMain"><span><el-button size="small" data-test="group-add" @click="edited = ''">{{ t("groupForm.add") }}</el-button></span></li>
  </ul>
  <main-button v-if="isMain" data-test="group-add" @click="edited = ''">{{ t("groupForm.add") }}</main-button>
  <teleport to="body"><group-dialog v-if="edited !== null" :name="edited" @saved="saved" @close="edited = null" /></teleport>
</template>
