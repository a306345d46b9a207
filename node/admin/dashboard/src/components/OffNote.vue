<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- What the page shows is switched off: what to write, and where. -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import { confFile, confFileFind } from "../lib/confFile";

defineProps<{ about: "slow.off"; yaml: string }>();
const { t } = useI18n();
void confFileFind();
</script>

<template>
  <div class="problem warn" role="status" data-test="off-note">
    <p>{{ t(about, { file: confFile, command: "covey ctl reload" }) }}</p>
    <pre class="payload example">{{ yaml }}</pre>
  </div>
</template>
