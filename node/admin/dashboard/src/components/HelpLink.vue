<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Opens the current page's part of the manual in a new tab, so that a half-filled form stays. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import pages from "../manual/help.json";
import Icon from "./Icon.vue";

// From a route's name, or NAME/PART for one of its tabs, to a page below docs/.
const PAGES: Record<string, string> = pages;
const { t } = useI18n();
const route = useRoute();
const page = computed(() => PAGES[`${String(route.name)}/${route.params.part}`] ?? PAGES[String(route.name)]);
</script>

<template>
  <a v-if="page" class="plain help" :href="`./manual.html#${page.replace('.md', '').replace('#', '/')}`" target="_blank" hreflang="en" :aria-label="t('shell.helpTitle')"
    :title="t('shell.helpTitle')" data-test="help">
    <icon name="manual" /><span>{{ t("shell.help") }}</span>
  </a>
</template>
