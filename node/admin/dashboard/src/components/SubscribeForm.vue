<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- A topic filter with its QoS and, in MQTT 5, its options. -->
<script setup lang="ts">
import { reactive } from "vue";
import { useI18n } from "vue-i18n";
import type { SubscribeOptions } from "../api/types";

const props = defineProps<{ is5: boolean; disabled?: boolean; topic?: string }>();
const emit = defineEmits<{ subscribe: [options: SubscribeOptions] }>();
const { t } = useI18n();
const form = reactive({ topic: props.topic ?? "", qos: 0, nl: false, rap: false, rh: 0 });

function submit() {
  if (!form.topic || props.disabled) return;
  emit("subscribe", { topic: form.topic, qos: form.qos, nl: Number(form.nl), rap: Number(form.rap), rh: form.rh });
}
</script>

<template>
  <el-form label-position="top" class="subscribe-form" @submit.prevent="submit">
    <div class="row">
      <el-form-item :label="t('subscription.filter')" class="grow" for="subscribe-topic">
        <el-input id="subscribe-topic" v-model="form.topic" class="code" placeholder="sensors/+/temperature" spellcheck="false" autocapitalize="none" autofocus />
      </el-form-item>
      <el-form-item label="QoS">
        <el-select v-model="form.qos" aria-label="QoS" style="width: 76px"><el-option v-for="q in [0, 1, 2]" :key="q" :value="q" :label="String(q)" /></el-select>
      </el-form-item>
      <el-button native-type="submit" :disabled="disabled || !form.topic" data-test="subscribe">{{ t("subscription.subscribe") }}</el-button>
    </div>
    <div v-if="is5" class="row options">
      <el-checkbox v-model="form.nl">{{ t("subscription.noLocal") }}</el-checkbox>
      <el-checkbox v-model="form.rap">{{ t("subscription.asPublished") }}</el-checkbox>
      <el-select v-model="form.rh" size="small" :aria-label="t('subscription.retainHandling')" style="width: 210px">
        <el-option v-for="n in [0, 1, 2]" :key="n" :value="n" :label="t(`subscription.rh${n}`)" />
      </el-select>
    </div>
  </el-form>
</template>
