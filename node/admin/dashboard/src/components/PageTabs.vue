<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Links between the pages that share one entry of the navigation. -->
<script setup lang="ts">
import { useRoute } from "vue-router";

defineProps<{ label: string; tabs: { path: string; label: string }[] }>();
const route = useRoute();
</script>

<template>
  <nav class="parts" :aria-label="label">
    <router-link v-for="tab in tabs" :key="tab.path" :to="tab.path" :aria-current="tab.path === route.path ? 'page' : undefined" :data-test="`tab${tab.path.replace(/\//g, '-')}`">
      {{ tab.label }}
    </router-link>
  </nav>
</template>
