<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The form of a new or a changed connector. -->
<script setup lang="ts">
import { computed, reactive, ref } from "vue";
import { useI18n } from "vue-i18n";
import { act } from "../lib/act";
import { urlParts } from "./actions";
import { rulesApi } from "./api";
import FieldForm from "./FieldForm.vue";
import { KINDS, addressOf, isFilled, type Values } from "./kinds";
import type { Connector } from "./types";

// connector: none makes a new one, of one of `types`.
const props = defineProps<{ connector?: Connector; types: string[] }>();
const emit = defineEmits<{ close: []; saved: [id: string] }>();
const { t } = useI18n();
const isProbing = ref(false);
const { name: firstName = "", type: firstType = props.types[0], ...firstValues } = JSON.parse(JSON.stringify(props.connector ?? {})) as Partial<Connector>;
const form = reactive({ name: firstName, type: firstType, isNew: !props.connector, values: firstValues as Values });
const isName = computed(() => /^[A-Za-z0-9_-]{1,255}$/.test(form.name));
const isUrl = computed(() => form.type !== "http" || urlParts(String(form.values.url ?? "")) !== null);
const isWhole = computed(() => isUrl.value && isFilled(KINDS[form.type].server, form.values));

function written(): Connector {
  const { status, status_reason, node_status, actions, ...known } = form.values;
  void [status, status_reason, node_status, actions]; // told by the node, not to it
  return { enable: true, ...known, type: form.type, name: form.name };
}
// A change keeps the fields that it leaves out, so an emptied field, such as the old server's password, is sent as null.
const emptied = () => Object.fromEntries(KINDS[form.type].server.map((f) => f.path.split(".")[0]).filter((key) => key in (props.connector ?? {})).map((key) => [key, null]));
async function probe() {
  isProbing.value = true;
  await act(t("rule.probeGood", { server: addressOf(form.values) }), () => rulesApi.connectorProbe({ ...written(), name: form.name || "probe" }));
  isProbing.value = false;
}
async function save() {
  if (!isName.value || !isWhole.value) return;
  const c = written();
  if (!(await act(t("connector.saved", { name: c.name }), () => (form.isNew ? rulesApi.connectorAdd(c) : rulesApi.connectorChange({ ...emptied(), ...c }))))) return;
  emit("saved", `${c.type}:${c.name}`);
}
</script>

<template>
  <el-dialog model-value append-to-body :title="form.isNew ? t('connector.add') : form.name" width="min(520px, 92vw)" @close="emit('close')">
    <el-form label-position="top" @submit.prevent="save">
      <el-form-item :label="t('connector.name')" for="connector-name">
        <el-input id="connector-name" v-model="form.name" class="code" placeholder="my_server" spellcheck="false" autocapitalize="none" :disabled="!form.isNew" autofocus />
      </el-form-item>
      <p v-if="form.name && !isName" class="form-note bad" role="alert">{{ t("rule.idRule") }}</p>
      <el-form-item :label="t('connector.type')" for="connector-type">
        <el-select id="connector-type" v-model="form.type" :disabled="!form.isNew" data-test="connector-type" @change="form.values = {}">
          <el-option v-for="type in types" :key="type" :value="type" :label="KINDS[type].title" />
        </el-select>
      </el-form-item>
      <field-form id="connector" :key="form.type" :fields="KINDS[form.type].server" :values="form.values" />
      <p v-if="form.type === 'http' && form.values.url && !isUrl" class="form-note bad" role="alert">{{ t("rule.urlWrong") }}</p>
      <div class="form-end">
        <el-button :disabled="!isWhole" :loading="isProbing" data-test="connector-probe" @click="probe">{{ t("rule.probe") }}</el-button>
        <el-button type="primary" native-type="submit" :disabled="!isName || !isWhole" data-test="connector-save">{{ t("act.save") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
