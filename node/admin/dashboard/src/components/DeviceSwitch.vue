<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Turns the users or the ACL of devices on and off, on all nodes. It first says who will be shut out. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { DeviceSwitch } from "../api/types";
import { act, isSure, isSureOf } from "../lib/act";
import { clientsHit } from "../lib/hits";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";

const props = defineProps<{ name: DeviceSwitch["name"] }>();
const emit = defineEmits<{ turned: [] }>();
const { t } = useI18n();
const nodes = shallowRef<DeviceSwitch[]>([]);
const poll = usePoll(async () => {
  nodes.value = (await api.deviceSwitches()).filter((s) => s.name === props.name);
}, 10000);
const without = computed(() => nodes.value.filter((s) => !s.in_force).map((s) => s.node));
const isOn = computed(() => !without.value.length);
const isOff = computed(() => without.value.length === nodes.value.length);
// The configuration decides, by the key itself or by naming a file.
const fixedBy = computed(() => nodes.value.find((s) => s.fixed_by)?.fixed_by ?? (isOn.value && !nodes.value.some((s) => s.enable) ? "covey.yaml" : ""));
const text = (key: string) => t(`device.switch.${props.name}.${key}`);

async function turn(enable: boolean, lead = "") {
  const isMeant = enable
    ? await isSureOf(t("device.turnOn"), async () => `${lead} ${await clientsHit({ shut_out_by: props.name })}`, `${text("onSure")} ${t("device.reloads")}`)
    : await isSure(t("device.turnOff"), `${text("offSure")} ${t("device.reloads")}`, t("device.turnOff"));
  if (!isMeant) return;
  await act("", () => api.deviceSwitchSet(props.name, enable));
  emit("turned");
  await poll.now();
}

// Asks once whether to turn the switch on, so that an operator can first enter all users.
let isOffered = false;
async function offer(lead: string): Promise<void> {
  await poll.now();
  if (isOffered || isOn.value || fixedBy.value) return;
  isOffered = true;
  await turn(true, lead);
}
defineExpose({ offer });
</script>

<template>
  <section v-if="nodes.length" class="card device-switch" :class="{ 'is-off': !isOn }" data-test="device-switch">
    <el-switch :model-value="isOn" :disabled="!mayAct() || fixedBy !== ''" :aria-label="text('title')" @change="turn(Boolean($event))" />
    <div>
      <h2>{{ text("title") }}</h2>
      <p role="status">{{ isOn ? text("on") : isOff ? text("off") : t("device.offAt", { nodes: without.join(", ") }) }}</p>
      <p v-if="fixedBy" class="hint">{{ t("device.fixed", { where: fixedBy }) }}</p>
    </div>
  </section>
</template>
