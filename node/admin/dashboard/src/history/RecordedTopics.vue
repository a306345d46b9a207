<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Leads to the pages of a history's topics, also of those that have fallen silent. A history has no index, so the list
     comes from a sample of its messages. -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { useRouter } from "vue-router";
import { name } from "../lib/names";
import { usePoll } from "../lib/poll";
import Problem from "../components/Problem.vue";
import type { History } from "./api";
import { readFirst } from "./read";

const SAMPLE_MAX = 1000;
const props = defineProps<{ history: History }>();
const emit = defineEmits<{ close: [] }>();
const { t } = useI18n();
const router = useRouter();
const typed = ref("");
const topics = shallowRef<string[]>([]);
const shown = computed(() => topics.value.filter((topic) => topic.includes(typed.value)));
const pathOf = (topic: string): string => `/topics/${encodeURIComponent(topic)}`;

// The oldest messages, and others from all of the time since.
const { error, isLoading } = usePoll(async () => {
  const query = { topic: props.history.topic, from: "all", payload_limit: 0 }, everyMs = Math.ceil(((props.history.oldest_age ?? 0) + 1) * 1000 / SAMPLE_MAX);
  const samples = await Promise.all([readFirst(query, SAMPLE_MAX), readFirst({ ...query, every: `${everyMs}ms` }, SAMPLE_MAX)]);
  topics.value = [...new Set(samples.flatMap(({ messages }) => messages.map((m) => m.topic)))].sort();
}, 0);
</script>

<template>
  <el-dialog model-value :title="t('history.topics', { name: history.name })" width="min(560px, 94vw)" @close="emit('close')">
    <p class="form-note">{{ t("history.topicsAbout") }}</p>
    <form class="filters" @submit.prevent="router.push(pathOf(typed))">
      <el-input v-model="typed" class="code wide" :placeholder="t('socket.topic')" :aria-label="t('socket.topic')" spellcheck="false" autocapitalize="none" />
      <el-button native-type="submit" :disabled="!/^[^+#]+$/.test(typed)">{{ t("history.open") }}</el-button>
    </form>
    <problem v-if="error" :error="error" />
    <p v-else-if="!shown.length" class="hint" role="status">{{ t(isLoading ? "list.loading" : typed ? "list.noMatch" : "history.nothingYet") }}</p>
    <ul class="recorded-topics code">
      <li v-for="topic in shown" :key="topic"><router-link :to="pathOf(topic)">{{ name(topic) }}</router-link></li>
    </ul>
  </el-dialog>
</template>
