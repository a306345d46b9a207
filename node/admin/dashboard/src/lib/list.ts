// SPDX-License-Identifier: Apache-2.0
// One page of a long list. Its filter, order and page are in the address, so that a link or Back shows the same rows.
import { computed, reactive, ref, shallowRef, watch, type Ref } from "vue";
import { useRoute, useRouter } from "vue-router";
import type { Page, Query } from "../api/types";
import { UNSORTED, sorted, type Order } from "./order";
import { usePoll, type Poll } from "./poll";

export const LIMITS = [20, 50, 100, 500];
const SORTED_ROWS_MAX = 10000; // that the API serves
const BY_NAME_ROWS_MAX = 2000; // sorting makes the nodes read the whole list, at every refresh
const EXPORT_PAGE_ROWS = 5000;

export interface List<T> extends Poll {
  rows: Ref<T[]>;
  page: Ref<number>;
  limit: Ref<number>;
  total: Ref<number | null>; // null: the API does not tell
  hasNext: Ref<boolean>;
  isCut: Ref<boolean>; // there are more rows, but a sorted list ends here
  applied: Ref<Query>; // the filter of the rows that are shown
  isFiltered: Ref<boolean>;
  order: Order;
  firstOrder: Order; // of an address without parameters
  go: (page: number) => void;
  clear: () => void;
  all: () => Promise<{ rows: T[]; missing: string[] }>; // every row that the filter lets pass, in the list's order
}

// filter: reactive, with the values that an address without parameters stands for.
// nameField: a short list is sorted by it until somebody chooses an order.
export function useList<T>(fetch: (query: Query) => Promise<Page<T>>, filter: Record<string, string> = {}, interval = 10000,
  { firstLimit = 50, firstOrder = UNSORTED, nameField = "" } = {}): List<T> {
  const route = useRoute();
  const router = useRouter();
  const path = route.path;
  const rows = shallowRef<T[]>([]);
  const page = ref(1);
  const limit = ref(firstLimit);
  const total = ref<number | null>(null);
  const hasMore = ref(false);
  const order = reactive({ ...firstOrder });
  const unfiltered = { ...filter };
  const defaults: Record<string, string> = { ...unfiltered, ...firstOrder, page: "1", limit: String(firstLimit) };
  // What is typed counts when somebody asks for it, not when the list refreshes itself.
  const applied = shallowRef(unfiltered);
  const isCut = computed(() => hasMore.value && order.sort !== "" && (page.value + 1) * limit.value > SORTED_ROWS_MAX);

  const state = (): Record<string, string> => ({ ...applied.value, ...order, page: String(page.value), limit: String(limit.value) });
  const inAddress = (key: string) => (typeof route.query[key] === "string" ? route.query[key] : defaults[key]);
  function addressRead() {
    for (const key of Object.keys(unfiltered)) filter[key] = inAddress(key);
    applied.value = { ...filter };
    Object.assign(order, { sort: inAddress("sort"), order: inAddress("order") === "desc" ? "desc" : "asc" });
    page.value = Math.max(1, parseInt(inAddress("page")) || 1);
    limit.value = LIMITS.find((n) => String(n) === inAddress("limit")) ?? firstLimit;
  }
  addressRead();

  let isShort = false;
  async function pageFetch(query: Query): Promise<Page<T>> {
    if (order.sort || !nameField) return fetch({ ...query, ...(order.sort ? order : {}) });
    const byName = { ...query, sort: nameField, order: "asc" }, wasShort = isShort;
    const answer = await fetch(wasShort ? byName : query);
    const { count, hasnext, missing } = answer.meta;
    if (!wasShort && query.page === 1 && !hasnext) return { ...answer, data: sorted(answer.data, { sort: nameField, order: "asc" }) };
    isShort = typeof count === "number" && count <= BY_NAME_ROWS_MAX && !missing?.length;
    return isShort && !wasShort ? fetch(byName) : answer;
  }

  let turn = 0;
  const poll = usePoll(async () => {
    const mine = ++turn, asked = page.value;
    const answer = await pageFetch({ ...applied.value, page: asked, limit: limit.value });
    if (mine !== turn) return;
    rows.value = answer.data;
    const n = answer.meta.count;
    total.value = typeof n === "number" && n >= 0 ? n : null;
    hasMore.value = answer.meta.hasnext ?? (total.value !== null && asked * limit.value < total.value);
    // What was on the last page may be gone.
    if (!answer.data.length && asked > 1) go(1);
  }, interval);

  function go(to: number) {
    page.value = to;
    applied.value = Object.fromEntries(Object.keys(unfiltered).map((key) => [key, filter[key] ?? ""]));
    if (route.path === path) void router.replace({ query: Object.fromEntries(Object.entries(state()).filter(([key, value]) => value !== defaults[key])) });
    void poll.now();
  }
  // A link to this list while it is open.
  watch(() => route.query, () => {
    if (route.path !== path || Object.entries(state()).every(([key, value]) => value === inAddress(key))) return;
    addressRead();
    void poll.now();
  });

  function clear() {
    Object.assign(filter, unfiltered);
    go(1);
  }
  async function all() {
    const query = applied.value, pages: Page<T>[] = [];
    do pages.push(await fetch({ ...query, page: pages.length + 1, limit: EXPORT_PAGE_ROWS }));
    while (pages[pages.length - 1].meta.hasnext);
    return { rows: sorted(pages.flatMap((p) => p.data), order), missing: [...new Set(pages.flatMap((p) => p.meta.missing ?? []))] };
  }
  return {
    ...poll, rows, page, limit, total, isCut, applied, order, firstOrder, go, clear, all,
    hasNext: computed(() => hasMore.value && !isCut.value),
    isFiltered: computed(() => Object.entries(applied.value).some(([key, value]) => value !== unfiltered[key])),
  };
}
