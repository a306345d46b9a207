<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Active alarms, each with its severity, its title, what to do, and its remedy. isBrief leaves out what to do, and the alarm's name. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute, useRouter } from "vue-router";
import { said } from "../i18n/said";
import type { AlarmRow } from "../lib/alarmRows";
import { LEVEL_KINDS, activeAlarmsFetch, alarmAdvice, alarmRemedy, alarmTitle, type Remedy } from "../lib/alarms";
import { time } from "../lib/format";
import { name } from "../lib/names";
import { mayAct } from "../lib/session";
import StateTag from "./StateTag.vue";

const props = defineProps<{ alarms: AlarmRow[]; isBrief?: boolean }>();
const { t } = useI18n();
const route = useRoute();
const router = useRouter();
const rows = computed(() => props.alarms.map((alarm) => ({ alarm, remedy: alarmRemedy(alarm) })));

async function mend(remedy: Remedy): Promise<void> {
  await remedy.run?.();
  await activeAlarmsFetch().catch(() => undefined); // the page's own poll reports a failure
}
</script>

<template>
  <ul class="alarms">
    <li v-for="{ alarm: a, remedy } in rows" :key="a.name" :class="a.level" :data-alarm="a.name">
      <state-tag :kind="LEVEL_KINDS[a.level]" data-test="severity">{{ t(`alarm.levels.${a.level}`) }}</state-tag>
      <div>
        <h3>{{ alarmTitle(a.name) }}</h3>
        <p class="hint message-facts"><span>{{ said(a.message) }}</span><span v-if="isBrief" class="faint">{{ t("alarm.seenBy", { nodes: a.nodes.join(", ") }) }}</span></p>
        <template v-if="!isBrief">
          <p v-if="alarmAdvice(a)" data-test="advice">
            <b>{{ t("alarm.toDo") }}</b> <template v-for="(part, i) in alarmAdvice(a).split('`')" :key="i"><code v-if="i % 2" class="code">{{ part }}</code><template v-else>{{ part }}</template></template>
          </p>
          <p class="faint message-facts">
            <span>{{ t("alarm.raised", { time: time(a.activate_at) }) }}</span>
            <span>{{ t("alarm.seenBy", { nodes: a.nodes.join(", ") }) }}</span>
            <span class="code">{{ name(a.name) }}</span>
          </p>
        </template>
      </div>
      <router-link v-if="remedy?.to && router.resolve(remedy.to).name !== route.name" :to="remedy.to" class="el-button" data-test="remedy">{{ remedy.label }}</router-link>
      <el-button v-else-if="remedy?.run && mayAct()" data-test="remedy" @click="mend(remedy)">{{ remedy.label }}</el-button>
    </li>
  </ul>
</template>
