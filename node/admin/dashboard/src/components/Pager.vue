<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts" generic="T">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import { LIMITS, type List } from "../lib/list";
import { count } from "../lib/format";

const props = defineProps<{ list: List<T> }>();
const { t } = useI18n();
const from = computed(() => (props.list.page.value - 1) * props.list.limit.value + 1);
const to = computed(() => from.value + props.list.rows.value.length - 1);
// No choice of the pager would change such a list.
const isShort = computed(() => props.list.page.value === 1 && !props.list.hasNext.value && props.list.rows.value.length <= LIMITS[0]);

function limitSet(n: number) {
  props.list.limit.value = n;
  props.list.go(1);
}
</script>

<template>
  <nav v-if="list.rows.value.length && !isShort" class="pager" :aria-label="t('list.pages')">
    <span role="status">{{ list.total.value === null
      ? t("list.range", { from: count(from), to: count(to) })
      : t("list.rangeOf", { from: count(from), to: count(to), total: count(list.total.value) }) }}</span>
    <span v-if="list.isCut.value">{{ t("list.cut") }}</span>
    <span class="grow"></span>
    <el-select :model-value="list.limit.value" size="small" :aria-label="t('list.perPage')" style="width: 110px"
      @update:model-value="limitSet">
      <el-option v-for="n in LIMITS" :key="n" :value="n" :label="t('list.perPageN', { n })" />
    </el-select>
    <el-button size="small" :disabled="list.page.value <= 1" data-test="page-before" @click="list.go(list.page.value - 1)">
      {{ t("list.before") }}
    </el-button>
    <el-button size="small" :disabled="!list.hasNext.value" data-test="page-next" @click="list.go(list.page.value + 1)">
      {{ t("list.next") }}
    </el-button>
  </nav>
</template>
