<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The last message that has really been published to the topic of an action, on any node. -->
<script setup lang="ts">
import { shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { TopicMessage } from "../api/types";
import { clock } from "../lib/format";
import { name, plain } from "../lib/names";
import { previewOf } from "../lib/payload";
import { usePoll } from "../lib/poll";
import { topicPath } from "../lib/topics";

const props = defineProps<{ topic: string }>();
const { t } = useI18n();
const last = shallowRef<TopicMessage>();
let cursor = "";
const poll = usePoll(async () => {
  const answer = await api.topicMessages(props.topic, cursor);
  cursor = answer.cursor;
  last.value = answer.data.at(-1) ?? last.value;
}, 1000);
</script>

<template>
  <div v-if="!poll.isLoading.value && !poll.error.value" class="arrived small" role="status" data-test="arrived">
    <router-link :to="topicPath(topic)">{{ last ? t("rule.arrived", { topic: name(topic), at: clock(new Date(last.at)) }) : t("rule.arrivedNone", { topic: name(topic) }) }}</router-link>
    <p v-if="last" class="found">{{ plain(previewOf(last)) || t("payload.empty") }}</p>
  </div>
</template>
