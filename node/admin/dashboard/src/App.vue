<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, defineAsyncComponent, watchEffect } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import en from "element-plus/es/locale/lang/en.mjs";
import zh from "element-plus/es/locale/lang/zh-cn.mjs";
import { lazy } from "./lib/lazy";
import { name } from "./lib/names";
const AppShell = defineAsyncComponent(lazy(() => import("./components/AppShell.vue")));

const { t, locale } = useI18n();
const route = useRoute();
const elementLocale = computed(() => (locale.value === "zh" ? zh : en));
watchEffect(() => {
  const of = route.params.id ?? route.params.node ?? route.params.name;
  document.title = [typeof of === "string" && of !== "+" && name(of, 60), route.meta.title && t(route.meta.title), "Covey"].filter(Boolean).join(" - ");
});
</script>

<template>
  <el-config-provider :locale="elementLocale" :message="{ max: 3 }">
    <router-view v-if="route.meta.isOpen" />
    <app-shell v-else-if="route.name" />
  </el-config-provider>
</template>
