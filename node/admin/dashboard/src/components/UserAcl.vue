<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- What the ACL in force says about a device user, with its first entries. -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import type { UserAcl } from "../api/types";
import StateTag from "./StateTag.vue";

const KINDS = { no_acl: "warn", all: "warn", not_denied: "warn", allowed: "good", none: "none" } as const;
defineProps<{ acl: UserAcl; entriesMax: number }>();
const { t } = useI18n();
</script>

<template>
  <div class="user-acl">
    <state-tag :kind="KINDS[acl.topics]">{{ t(`device.topics.${acl.topics}`) }}</state-tag>
    <div v-for="(entry, i) in acl.entries.slice(0, entriesMax)" :key="i" class="code">{{ entry }}</div>
    <div v-if="acl.has_more || acl.entries.length > entriesMax">…</div>
  </div>
</template>
