<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The frame of every page after the login: navigation, the line on top, and what the page is. -->
<script setup lang="ts">
import { computed, nextTick, ref, watch } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute, useRouter } from "vue-router";
import { api } from "../api/broker";
import { missingByPath, onSessionEnd, reach } from "../api/http";
import { plain } from "../lib/names";
import { usePoll } from "../lib/poll";
import { mayAct, session, sessionEnd } from "../lib/session";
import { loggedOutSet } from "../lib/sso";
import Icon from "./Icon.vue";
import LookSwitch from "./LookSwitch.vue";
import MarkSign from "./Mark.vue";
import PasswordDialog from "./PasswordDialog.vue";

const GROUPS = [
  { key: "watch", items: [["overview", "/"], ["nodes", "/nodes"], ["alarms", "/alarms"], ["timeline", "/timeline"], ["why", "/why"], ["slow", "/slow"], ["traces", "/traces"]] },
  { key: "messaging", items: [
    ["clients", "/clients"], ["subscriptions", "/subscriptions"], ["groups", "/groups"], ["topics", "/topics"], ["topicMetrics", "/topic-metrics"],
    ["retained", "/retained"], ["delayed", "/delayed"],
  ] },
  { key: "integration", items: [["rules", "/rules"], ["connectors", "/connectors"], ["bridges", "/bridges"], ["plugins", "/plugins"]] },
  { key: "system", items: [["listeners", "/listeners"], ["devices", "/devices"], ["banned", "/banned"], ["backups", "/backups"], ["settings", "/settings"]] },
  { key: "tools", items: [["socket", "/tools/websocket"], ["http", "/tools/http"]] },
] as { key: string; items: [InstanceType<typeof Icon>["name"], string][] }[];

const { t } = useI18n();
const route = useRoute();
const router = useRouter();
const isOpen = ref(false); // the navigation, where the screen is narrow
const isPasswordOpen = ref(false);
const main = ref<HTMLElement>();
const who = computed(() => plain(session.displayName || session.username));

// The overview and the pages of nodes show each node's state themselves.
const missing = computed(() => (/^\/($|nodes)/.test(route.path) ? [] : [...new Set([...missingByPath].filter(([path]) => path !== "alarms" || route.name === "alarms").flatMap(([, nodes]) => nodes))].sort()));
const TAB_OF: Record<string, string> = { "/refused": "/clients", "/limits": "/clients", "/topic-tree": "/topics" };
const isHere = (path: string) => (TAB_OF[route.path] ?? route.path) === path || (path !== "/" && route.path.startsWith(`${path}/`));
// Viewers see neither the timeline nor the tree of topics.
const shown = (group: (typeof GROUPS)[number]) => group.items.filter(([key]) => key !== "timeline" || mayAct());
const target = (path: string) => (path === "/topics" && mayAct() ? "/topic-tree" : path);

const alarms = ref(0);
usePoll(async () => {
  if (reach.isPasswordDue) return;
  const { data } = await api.alarms({ activated: true, limit: 500 });
  alarms.value = new Set(data.filter((a) => a.severity !== "notice").map((a) => a.name)).size;
}, 15000);

watch(() => route.path, async () => {
  isOpen.value = false;
  missingByPath.clear();
  await nextTick();
  main.value?.focus({ preventScroll: true });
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
      <div v-for="group in GROUPS" :key="group.key" class="group">
        <h2>{{ t(`nav.group.${group.key}`) }}</h2>
        <router-link v-for="[key, path] in shown(group)" :key="key" :to="target(path)" :class="{ 'is-here': isHere(path) }"
          :aria-current="isHere(path) ? 'page' : undefined" :data-test="`nav-${key}`">
          <icon :name="key" /><span>{{ t(`nav.${key}`) }}</span>
          <span v-if="key === 'alarms' && alarms" class="badge" data-test="alarm-count">{{ alarms }}</span>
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
        <p v-if="missing.length" class="problem" role="status" data-test="missing">{{ t("list.missing", { nodes: missing.join(", ") }) }}</p>
        <router-view :key="/^\/(settings|devices)/.exec(route.path)?.[0] ?? route.path" />
      </main>
    </div>
    <password-dialog v-if="isPasswordOpen || reach.isPasswordDue" :is-due="reach.isPasswordDue" @close="isPasswordOpen = false" />
  </div>
</template>
