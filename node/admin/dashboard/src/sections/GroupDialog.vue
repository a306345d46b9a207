<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The form of a shared group: retries, dead letters, and its backlog. It loads the group's settings itself. -->
<script setup lang="ts">
import { shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Section } from "../api/types_admin";
import { act } from "../lib/act";
import type { Values } from "../rules/kinds";
import { GROUP_FORM, groupKey, groupsInForce } from "./groups";
import SectionDialog from "./SectionDialog.vue";

// name: the share name; "" asks for one.
const props = defineProps<{ name: string }>();
const emit = defineEmits<{ saved: []; close: [] }>();
const { t } = useI18n();
const loaded = shallowRef<{ stored?: Section; first?: Values; taken?: string[]; obstacle?: string }>();

async function load(): Promise<void> {
  const [keys, sections] = await Promise.all([api.configKeys(), api.configSections()]);
  const { groups, file } = groupsInForce(keys);
  const stored = sections.find((s) => s.key === groupKey(props.name));
  const isInFile = file && !stored && groups.has(props.name);
  loaded.value = !props.name ? { taken: [...groups.keys()] } : {
    stored,
    first: groups.get(props.name) ?? undefined,
    obstacle: isInFile ? t("groupForm.inFile", { place: file }) : /^[\w-]{1,64}$/.test(props.name) ? "" : t("groupForm.oddName"),
  };
}
void act("", load).then((isLoaded) => isLoaded || emit("close"));
</script>

<template>
  <section-dialog v-if="loaded" v-bind="loaded" :title="name ? t('groupForm.title', { name }) : t('groupForm.add')" :about="t('groupForm.about')" :prefix="groupKey(name)"
    :form="GROUP_FORM" @changed="emit('saved')" @close="emit('close')" />
</template>
