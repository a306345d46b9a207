<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The main action of a page: its only filled button, at the end of the title line. Viewers do not see it. -->
<script setup lang="ts">
import { mayAct } from "../lib/session";

defineOptions({ inheritAttrs: false });
</script>

<template>
  <teleport to="#page-main" defer>
    <el-button v-if="mayAct()" type="primary" v-bind="$attrs"><slot /></el-button>
  </teleport>
</template>
