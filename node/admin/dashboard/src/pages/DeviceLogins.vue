<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The login methods that need no list of users: tokens, and an HTTP server. -->
<script setup lang="ts">
import { shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { ConfigKey } from "../api/types";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import Problem from "../components/Problem.vue";
import StateTag from "../components/StateTag.vue";
import { LOGIN_METHODS } from "../sections/fields";
import SectionDialog from "../sections/SectionDialog.vue";
import SectionNotes from "../sections/SectionNotes.vue";
import { useSections } from "../sections/sections";

type Method = (typeof LOGIN_METHODS)[number];

const { t } = useI18n();
const keys = shallowRef<ConfigKey[]>([]);
const edited = shallowRef<Method | null>(null);
const sections = useSections(/^(authentication|authorization)\.(jwt|http)$/, () => poll.now());
const poll = usePoll(async () => void ([keys.value] = await Promise.all([api.configKeys(), sections.load()])), 0);
const originOf = (m: Method) => keys.value.find((k) => k.value && m.on.some((name) => k.key === `${m.key}.${name}`))?.from;

async function changed() {
  edited.value = null;
  await poll.now();
}
</script>

<template>
  <p class="hint lead">{{ t("loginMethod.about") }}</p>
  <problem v-if="poll.error.value" :error="poll.error.value" />
  <section-notes :sections="sections" />
  <section v-if="keys.length" class="card">
    <ul class="action-rows">
      <li v-for="m in LOGIN_METHODS" :key="m.key" :data-test="`login-${m.name}`">
        <div>
          <strong>{{ t(`loginMethod.title.${m.name}`) }}</strong>
          <p class="hint">{{ t(`loginMethod.does.${m.name}`) }}</p>
        </div>
        <state-tag :kind="originOf(m) ? 'good' : 'none'">
          {{ !originOf(m) ? t("builtIn.off") : originOf(m) === "cluster" ? t("builtIn.on") : t("loginMethod.onBy", { place: originOf(m) }) }}
        </state-tag>
        <span v-if="mayAct()">
          <el-button v-if="sections.find(m.key)" size="small" data-test="section-delete" @click="sections.remove(m.key, t('loginMethod.deleteSure', { key: m.key }))">
            {{ t("section.delete") }}
          </el-button>
          <el-button size="small" data-test="section-change" @click="edited = m">{{ t(originOf(m) ? "act.change" : "loginMethod.setUp") }}</el-button>
        </span>
      </li>
    </ul>
  </section>
  <section-dialog v-if="edited" :title="t(`loginMethod.title.${edited.name}`)" :about="t(`loginMethod.form.${edited.name}`)" :prefix="edited.key" :form="edited.form"
    :stored="sections.find(edited.key)" @changed="changed" @close="edited = null" />
</template>
