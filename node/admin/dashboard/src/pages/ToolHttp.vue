<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import { mayAct } from "../lib/session";
import ApiReference from "../components/ApiReference.vue";
import PageHead from "../components/PageHead.vue";

const { t } = useI18n();
const base = new URL("api/v5/", document.baseURI);
base.hash = "";
const docs = new URL("api-docs", document.baseURI);
docs.hash = "";
const example = `curl -u KEY:SECRET ${base.href}clients`;
const publish = `curl -u KEY:SECRET -H 'Content-Type: application/json' \\\n  -d '{"topic":"test","payload":"hello","qos":1}' ${base.href}publish`;
</script>

<template>
  <page-head :title="t('nav.http')" />
  <section class="card">
    <h2>{{ t("http.title") }}</h2>
    <p>{{ t("http.about") }}</p>
    <p><a :href="docs.href" target="_blank" rel="noopener">{{ t("http.docs") }}</a></p>
    <h3>{{ t("http.example") }}</h3>
    <pre class="payload" tabindex="0">{{ example }}</pre>
    <pre class="payload" tabindex="0">{{ publish }}</pre>
    <p v-if="mayAct()"><router-link to="/settings/keys">{{ t("http.keys") }}</router-link></p>
  </section>
  <api-reference :url="docs.href" />
</template>
