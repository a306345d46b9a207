<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, nextTick, onMounted, ref, watch } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute, useRouter } from "vue-router";
import type { InputInstance } from "element-plus";
import { api } from "../api/broker";
import { ApiError, errorText, reach } from "../api/http";
import type { Login, LoginMethods } from "../api/types";
import { said } from "../i18n/said";
import { fetchAhead } from "../lib/ahead";
import { session, sessionEnd, sessionSet } from "../lib/session";
import { SsoError, hasOidcCallback, loggedOutSet, oidcFinish, oidcStart, proxyIsDue } from "../lib/sso";
import HelpLink from "../components/HelpLink.vue";
import LookSwitch from "../components/LookSwitch.vue";
import MarkSign from "../components/Mark.vue";
import PasswordFields from "../components/PasswordFields.vue";

const { t } = useI18n();
const route = useRoute();
const router = useRouter();
const username = ref("");
const password = ref("");
const chosen = ref("");
const mustChoose = ref(false);
const isBusy = ref(false);
const problem = ref("");
const nameInput = ref<InputInstance>();
const isRefused = ref(false);
const methods = ref<LoginMethods>({ password: true, oidc: false, proxy: false });
const SSO_REFUSALS = ["SSO_REFUSED", "SSO_ONLY", "NO_ROLE", "NO_PROXY", "PROVIDER_UNAVAILABLE"]; // their messages say what to do
const KNOWN = "covey.known"; // somebody has logged in with this browser
const isFirst = localStorage.getItem(KNOWN) === null;
const title = computed(() => (mustChoose.value ? t("login.choose") : t("login.title")));

onMounted(() => {
  nameInput.value?.focus();
  fetchAhead();
  void ssoBegin();
});

async function trying(run: () => Promise<void>) {
  isBusy.value = true;
  problem.value = "";
  isRefused.value = false;
  try {
    await run();
  } catch (e) {
    if (!(e instanceof ApiError || e instanceof SsoError)) throw e;
    isRefused.value = e instanceof ApiError && e.status === 401 && !SSO_REFUSALS.includes(e.code);
    problem.value = isRefused.value ? t("login.wrong") : problemText(e);
  } finally {
    isBusy.value = false;
  }
}

const problemText = (e: ApiError | SsoError): string => (e instanceof ApiError && !SSO_REFUSALS.includes(e.code) ? errorText(e) : said(e.message));

function begin(login: Login) {
  reach.isPasswordDue = false;
  loggedOutSet(false);
  sessionSet({
    token: login.token, username: login.username ?? username.value, displayName: login.display_name ?? "",
    role: login.role ?? "administrator", version: login.version ?? "",
  });
}

function enter(next = route.query.next) {
  localStorage.setItem(KNOWN, "yes");
  // Only pages of the dashboard.
  void router.replace(typeof next === "string" && /^\/(?!\/)/.test(next) ? next : "/");
}

// Another tab was slow to say that somebody is logged in. Its answer may have come while this page was loading.
watch(() => session.token, (token) => {
  if (token && !isBusy.value && !mustChoose.value) enter();
}, { immediate: route.redirectedFrom !== undefined });

const logIn = () =>
  trying(async () => {
    const login = await api.login(username.value, password.value);
    begin(login);
    if (!login.must_change_password) return enter();
    mustChoose.value = true;
    await nextTick();
    document.getElementById("password-new")?.focus();
  });

const choose = () =>
  trying(async () => {
    await api.passwordChange(username.value, password.value, chosen.value);
    sessionEnd();
    begin(await api.login(username.value, chosen.value));
    enter();
  });

const nextPage = (): string => (typeof route.query.next === "string" ? route.query.next : "/");

const byOidc = () =>
  trying(async () => {
    const next = nextPage();
    const home = new URL(methods.value.dashboard_url ?? location.href);
    // The provider returns to dashboard_url, and only a page of that origin can keep the state for it.
    if (home.origin === location.origin) return oidcStart(next);
    home.hash = `/login?${new URLSearchParams({ start: "oidc", next })}`;
    location.assign(home);
  });

// isAsked: by a click. Who comes without the proxy is not told so unasked, since there may be another way in.
const byProxy = (isAsked: boolean) =>
  trying(async () => {
    try {
      begin(await api.proxyLogin());
      enter();
    } catch (e) {
      if (isAsked || !(e instanceof ApiError) || e.code !== "NO_PROXY") throw e;
    }
  });

async function ssoBegin(): Promise<void> {
  const isCallback = hasOidcCallback();
  if (isCallback) {
    await trying(async () => {
      const { login, next } = await oidcFinish();
      begin(login);
      enter(next);
    });
  }
  // A node of an earlier release lacks this call, and has passwords only.
  methods.value = await api.loginMethods().catch(() => methods.value);
  if (isCallback || session.token || isBusy.value) return;
  if (methods.value.oidc && route.query.start) {
    await router.replace({ query: { ...route.query, start: undefined } }); // or the Back button would start again
    await trying(() => oidcStart(nextPage()));
  } else if (methods.value.proxy && proxyIsDue()) {
    await byProxy(false);
  }
}
</script>

<template>
  <div class="login">
    <header><help-link /><look-switch /></header>
    <main class="card">
      <div class="brand"><mark-sign /><span>Covey</span></div>
      <h1>{{ title }}</h1>
      <p v-if="mustChoose" class="form-note">{{ t("login.chooseWhy") }}</p>
      <div v-if="problem" class="problem" role="alert">
        <p>{{ problem }}</p>
        <p v-if="isRefused && !mustChoose" class="first-time">{{ t("login.first") }}</p>
      </div>
      <p v-else-if="route.query.ended && !mustChoose" class="form-note" role="status">{{ t("login.ended") }}</p>
      <div v-if="!mustChoose && (methods.oidc || methods.proxy)" class="sso">
        <el-button v-if="methods.oidc" type="primary" class="wide" :disabled="isBusy" data-test="sso-oidc" @click="byOidc">{{ t("login.oidc") }}</el-button>
        <el-button v-if="methods.proxy" class="wide" :disabled="isBusy" data-test="sso-proxy" @click="byProxy(true)">{{ t("login.proxy") }}</el-button>
      </div>
      <el-form v-if="!mustChoose && methods.password" label-position="top" @submit.prevent="logIn">
        <el-form-item :label="t('login.username')" for="username">
          <el-input id="username" ref="nameInput" v-model="username" autocomplete="username" autocapitalize="none" spellcheck="false" />
        </el-form-item>
        <el-form-item :label="t('login.password')" for="password">
          <el-input id="password" v-model="password" type="password" show-password autocomplete="current-password" />
        </el-form-item>
        <el-button type="primary" native-type="submit" class="wide" :loading="isBusy" :disabled="!username || !password">
          {{ t("login.in") }}
        </el-button>
        <p v-if="isFirst && !isRefused && !methods.oidc && !methods.proxy" class="form-note first-time">{{ t("login.first") }}</p>
      </el-form>
      <el-form v-else-if="mustChoose" label-position="top" @submit.prevent="chosen && choose()">
        <password-fields :old="password" @change="chosen = $event" />
        <el-button type="primary" native-type="submit" class="wide" :loading="isBusy" :disabled="!chosen">
          {{ t("password.set") }}
        </el-button>
      </el-form>
    </main>
  </div>
</template>
