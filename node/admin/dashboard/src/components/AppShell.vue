<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The frame of every page after the login: navigation, the line on top, and what the page is. -->
<script setup lang="ts">
import { computed, nextTick, onBeforeUnmount, ref, watch } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute, useRouter } from "vue-router";
import { api } from "../api/broker";
import { missingByPath, onSessionEnd, reach } from "../api/http";
import { activeAlarms, activeAlarmsFetch } from "../lib/alarms";
import { hasPath, menu } from "../lib/menu";
import { plain } from "../lib/names";
import { usePoll } from "../lib/poll";
import { session, sessionEnd } from "../lib/session";
import { loggedOutSet } from "../lib/sso";
import HelpLink from "./HelpLink.vue";
import Icon from "./Icon.vue";
import LookSwitch from "./LookSwitch.vue";
import MarkSign from "./Mark.vue";
import PageTabs from "./PageTabs.vue";
import PasswordDialog from "./PasswordDialog.vue";

const { t } = useI18n();
const route = useRoute();
const router = useRouter();
const isOpen = ref(false); // the navigation, where the screen is narrow
const isPasswordOpen = ref(false);
const main = ref<HTMLElement>();
const who = computed(() => plain(session.displayName || session.username));

// The overview and the pages of nodes show each node's state themselves.
const missing = computed(() => (/^\/($|nodes)/.test(route.path) ? [] : [...new Set([...missingByPath].filter(([path]) => path !== "alarms" || route.name === "alarms").flatMap(([, nodes]) => nodes))].sort()));
const groups = computed(menu);
const here = computed(() => Object.values(groups.value).flat().find((entry) => hasPath(entry, route.path)));
// The page of one client, topic or rule has a link back in its title, and no tabs.
const tabs = computed(() => (here.value?.pages.some((page) => page.path === route.path) ? here.value.pages : []));
// Addresses with the same key share one instance of their page.
const pageKey = computed(() => (route.name === "topic" ? "/topic-tree" : route.name === "settings" || route.name === "devices" ? route.name : route.path));

usePoll(async () => {
  if (!reach.isPasswordDue) await activeAlarmsFetch();
}, 15000);
onBeforeUnmount(() => (activeAlarms.value = null));
const alarms = computed(() => activeAlarms.value?.filter((a) => a.level !== "notice").length);
const groupsWithLetters = computed(() => activeAlarms.value?.filter((a) => a.kind === "dead_letters").length);

watch(() => route.path, async () => {
  isOpen.value = false;
  missingByPath.clear();
  await nextTick();
  if (!document.activeElement?.closest(".tree")) main.value?.focus({ preventScroll: true });
  window.scrollTo(0, 0);
});

onSessionEnd(() => {
  void router.push({ name: "login", query: { next: route.fullPath, ended: "yes" } });
});

async function leave() {
  // The token ends here whatever the API says.
  await api.logout(session.username).catch(() => undefined);
  sessionEnd();
  loggedOutSet(true);
  void router.push({ name: "login" });
}

// A dialog of Element Plus focuses its own frame when it opens, and browsers honour autofocus only once in a document.
function onFocus({ target, relatedTarget }: FocusEvent): void {
  if (target instanceof HTMLElement && target.matches(".el-dialog") && !target.contains(relatedTarget as Node | null)) target.querySelector<HTMLElement>("[autofocus]:enabled")?.focus();
}
document.addEventListener("focusin", onFocus); // some dialogs are children of the body
onBeforeUnmount(() => document.removeEventListener("focusin", onFocus));

function onCommand(command: string) {
  if (command === "password") isPasswordOpen.value = true;
  else void leave();
}
</script>

<template>
  <a class="skip" href="#main" @click.prevent="main?.focus()">{{ t("shell.skip") }}</a>
  <div class="shell" @keydown.esc="isOpen = false">
    <nav class="side" :class="{ 'is-open': isOpen }" :aria-label="t('shell.navigation')">
      <router-link to="/" class="brand"><mark-sign /><span>Covey</span></router-link>
      <div v-for="(entries, group) in groups" :key="group" class="group">
        <h2>{{ t(`nav.group.${group}`) }}</h2>
        <router-link v-for="{ key, pages } in entries" :key="key" :to="pages[0].path" :class="{ 'is-here': key === here?.key }"
          :aria-current="key === here?.key ? 'page' : undefined" :data-test="`nav-${key}`">
          <icon :name="key" /><span>{{ t(`nav.${key}`) }}</span>
          <span v-if="key === 'alarms' && alarms" class="badge" data-test="alarm-count">{{ alarms }}</span>
          <span v-if="key === 'groups' && groupsWithLetters" class="badge mild" :title="t('group.withLetters')" data-test="letters-count">{{ groupsWithLetters }}</span>
        </router-link>
      </div>
      <p class="version">
        <template v-if="session.version">{{ t("shell.version", { version: session.version }) }}<br /></template>
        <a href="./licenses.txt" target="_blank">{{ t("shell.licenses") }}</a>
      </p>
    </nav>
    <div v-if="isOpen" class="shade" @click="isOpen = false"></div>
    <div class="body">
      <header class="top">
        <button type="button" class="plain menu" :aria-label="t('shell.navigation')" :aria-expanded="isOpen" data-test="menu"
          @click="isOpen = !isOpen">
          <icon name="menu" />
        </button>
        <div id="page-head" class="page-head"></div>
        <div id="page-main" class="page-main"></div>
        <help-link />
        <look-switch />
        <el-dropdown trigger="click" @command="onCommand">
          <button type="button" class="plain" data-test="user" :aria-label="t('shell.account', { name: who })">
            <icon name="user" /><span class="who">{{ who }}</span>
          </button>
          <template #dropdown>
            <el-dropdown-menu>
              <el-dropdown-item v-if="!session.displayName" command="password">{{ t("login.change") }}</el-dropdown-item>
              <el-dropdown-item command="leave" data-test="logout">{{ t("login.out") }}</el-dropdown-item>
            </el-dropdown-menu>
          </template>
        </el-dropdown>
      </header>
      <p v-if="reach.isAway" class="banner" role="alert">{{ t("error.awayBanner") }}</p>
      <main id="main" ref="main" tabindex="-1">
        <page-tabs v-if="tabs.length > 1" :label="t(`nav.${here?.key}`)" :tabs="tabs.map(({ path, label }) => ({ path, label: t(label) }))" />
        <p v-if="missing.length" class="problem" role="status" data-test="missing">{{ t("list.missing", { nodes: missing.join(", ") }) }}</p>
        <router-view :key="pageKey" />
      </main>
    </div>
    <password-dialog v-if="isPasswordOpen || reach.isPasswordDue" :is-due="reach.isPasswordDue" @close="isPasswordOpen = false" />
  </div>
</template>
