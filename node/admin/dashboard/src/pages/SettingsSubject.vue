<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The settings of one subject, and the search through all subjects. -->
<script setup lang="ts">
import { computed, ref, watch } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { mayAct } from "../lib/session";
import GroupList from "../sections/GroupList.vue";
import SettingForm from "../sections/SettingForm.vue";
import { CARDS, type Subject } from "../sections/subjects";

const props = defineProps<{ subject: Subject }>();
const { t } = useI18n();
const route = useRoute();
const search = ref("");
watch(() => route.fullPath, () => (search.value = String(route.query.search ?? "")), { immediate: true });
const cards = computed(() => CARDS.filter((card) => card.subject === props.subject).map((card) => card.name));
</script>

<template>
  <p class="hint lead">{{ t("subject.about") }}</p>
  <form class="filters" role="search" @submit.prevent>
    <el-input v-model="search" class="wide" :placeholder="t('subject.search')" :aria-label="t('subject.search')" clearable />
  </form>
  <setting-form :cards="cards" :search="search.trim()">
    <template #groups><group-list v-if="mayAct()" /></template>
  </setting-form>
</template>
