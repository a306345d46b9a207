<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, ref } from "vue";
import { useI18n } from "vue-i18n";
import type { Listener } from "../api/types";
import { freePort } from "../lib/keyValues";
import { LISTENER_PORTS, listenerForm } from "./fields";
import SectionDialog from "./SectionDialog.vue";
import type { Sections } from "./sections";

// id: of the listener to change, as ssl:devices; "" adds one.
const props = defineProps<{ id: string; listeners: Listener[]; sections: Sections }>();
const { t } = useI18n();
const type = ref(props.id.split(":")[0] || "ssl");
const prefix = computed(() => `listeners.${props.id ? props.id.replace(":", ".") : `${type.value}.`}`);
const form = computed(() => listenerForm(type.value, !props.id));
// A suggested port is no other listener's, and not the usual one of another type.
const addresses = props.listeners.map((l) => l.bind ?? "");
const others = computed(() => Object.entries(LISTENER_PORTS).filter(([other]) => other !== type.value).map(([, port]) => String(port)));
const first = computed(() => (props.id ? {} : { bind: `0.0.0.0:${freePort(LISTENER_PORTS[type.value], [...addresses, ...others.value])}` }));
const taken = computed(() => (props.id ? undefined : props.listeners.filter((l) => l.type === type.value).map((l) => l.name ?? "")));
</script>

<template>
  <section-dialog :title="id || t('listener.add')" :about="t('listener.about')" :prefix="prefix" :form="form" :first="first" :taken="taken"
    :stored="sections.find(prefix)">
    <el-form-item v-if="!id" :label="t('listener.type')" for="listener-type">
      <el-select id="listener-type" v-model="type" data-test="listener-type">
        <el-option v-for="(_, one) in LISTENER_PORTS" :key="one" :value="one" :label="t(`listener.types.${one}`)" />
      </el-select>
    </el-form-item>
  </section-dialog>
</template>
