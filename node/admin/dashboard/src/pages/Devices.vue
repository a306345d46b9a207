<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Who of the devices may come in, and what they may do: the same on all nodes. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { mayAct } from "../lib/session";
import PageHead from "../components/PageHead.vue";
import DeviceChanges from "./DeviceChanges.vue";
import DeviceLogins from "./DeviceLogins.vue";
import DeviceRules from "./DeviceRules.vue";
import DeviceSources from "./DeviceSources.vue";
import DeviceUsers from "./DeviceUsers.vue";

const { t } = useI18n();
const route = useRoute();
const PARTS = { users: DeviceUsers, rules: DeviceRules, logins: DeviceLogins, sources: DeviceSources, changes: DeviceChanges };
type Part = keyof typeof PARTS;
const parts = (Object.keys(PARTS) as Part[]).filter((p) => p !== "changes" || mayAct());
const part = computed<Part>(() => parts.find((p) => p === route.params.part) ?? "users");
</script>

<template>
  <page-head :title="t('nav.devices')" />
  <nav class="parts" :aria-label="t('nav.devices')">
    <router-link v-for="p in parts" :key="p" :to="`/devices/${p}`" :aria-current="p === part ? 'page' : undefined" :data-test="`devices-${p}`">
      {{ t(`device.${p}`) }}
    </router-link>
  </nav>
  <component :is="PARTS[part]" :key="part" />
</template>
