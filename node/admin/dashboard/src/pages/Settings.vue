<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { mayAct } from "../lib/session";
import PageHead from "../components/PageHead.vue";
import { SUBJECTS } from "../sections/subjects";
import SettingsConfig from "./SettingsConfig.vue";
import SettingsKeys from "./SettingsKeys.vue";
import SettingsSubject from "./SettingsSubject.vue";
import SettingsUsers from "./SettingsUsers.vue";

const { t } = useI18n();
const route = useRoute();
const OTHERS = { configuration: SettingsConfig, users: SettingsUsers, keys: SettingsKeys };
// Who may not act has no business with keys.
const parts = computed(() => [...SUBJECTS, ...Object.keys(OTHERS)].filter((p) => p !== "keys" || mayAct()));
const part = computed(() => parts.value.find((p) => p === route.params.part) ?? (route.params.part === "keys" ? "users" : SUBJECTS[0]));
const subject = computed(() => SUBJECTS.find((s) => s === part.value));
</script>

<template>
  <page-head :title="t('nav.settings')" />
  <nav class="parts wraps" :aria-label="t('nav.settings')">
    <router-link v-for="p in parts" :key="p" :to="`/settings/${p}`" :aria-current="p === part ? 'page' : undefined" :data-test="`settings-${p}`">
      {{ t(`settings.${p}`) }}
    </router-link>
  </nav>
  <settings-subject v-if="subject" :subject="subject" />
  <component :is="OTHERS[part as keyof typeof OTHERS]" v-else :key="part" />
</template>
