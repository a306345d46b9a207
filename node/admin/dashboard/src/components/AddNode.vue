<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The button "Add a node", and the command with a new join token. A single node first needs `covey cluster init`. -->
<script setup lang="ts">
import { shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { ApiError, http } from "../api/http";
import { act } from "../lib/act";
import { time } from "../lib/format";
import CopyButton from "./CopyButton.vue";
import MainButton from "./MainButton.vue";

interface Invitation {
  command: string;
  expires_at?: string; // missing: the command is init
  address?: string;
  is_loopback?: boolean;
}

const { t } = useI18n();
const shown = shallowRef<Invitation | null>(null);

function initInstead(e: unknown): Invitation {
  if (e instanceof ApiError && e.code === "NOT_CLUSTERED") return { command: "covey cluster init" };
  throw e;
}
const open = () => act("", async () => (shown.value = await http.post<Invitation>("cluster/tokens", {}).catch(initInstead)));
</script>

<template>
  <main-button data-test="node-add" @click="open">{{ t("addNode.title") }}</main-button>
  <el-dialog v-if="shown" model-value append-to-body :title="t('addNode.title')" width="min(640px, 94vw)" @close="shown = null">
    <p>{{ t(shown.expires_at ? "addNode.join" : "addNode.init") }}</p>
    <dl class="secret form-note">
      <dt>{{ t("addNode.command") }}</dt><dd class="code" data-test="node-command">{{ shown.command }}</dd>
    </dl>
    <template v-if="shown.expires_at">
      <p class="form-note">{{ t("addNode.secret", { time: time(shown.expires_at) }) }}</p>
      <p class="form-note" :class="{ bad: shown.is_loopback }">
        {{ t(shown.is_loopback ? "addNode.loopback" : "addNode.reach", { address: shown.address }) }}
      </p>
    </template>
    <template #footer><copy-button :text="() => shown?.command ?? ''" :label="t('addNode.copy')" /></template>
  </el-dialog>
</template>
