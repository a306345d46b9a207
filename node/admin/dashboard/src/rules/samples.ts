// SPDX-License-Identifier: Apache-2.0
// Messages to try a rule on: the last real ones of its topics, which the API samples, and one that can be typed.
import { onBeforeUnmount, reactive, shallowReactive } from "vue";
import { ApiError, errorText } from "../api/http";
import { fromBase64, toHex, toText } from "../lib/payload";
import { rulesApi } from "./api";
import type { Expr, HeardMessage, Sample, Step, Tree } from "./types";

const KEPT_MAX = 12;
const POLL_MS = 700;
const FIRST_PAYLOAD = '{"t": 31.5}';

export interface Heard {
  n: number;
  at: Date;
  sample: Sample;
}

// A topic that the filter lets pass.
export const topicOf = (filter: string) => filter.replace(/\/#$|^#$/, (all) => (all === "#" ? "plant/1" : "/1")).replace(/\+/g, "1");

export function sampleOf({ payload_base64, ...fields }: HeardMessage): Sample {
  const bytes = fromBase64(payload_base64);
  // null keeps the node from filling in its example where the publisher has no id or name.
  return { clientid: null, username: null, ...fields, payload: toText(bytes) ?? toHex(bytes) };
}

// The first save of a rule opens the page anew at the rule's address. The messages go along.
let carried: { id: string; heard: Heard[]; own: { topic: string; payload: string }; isWanted: boolean } | null = null;

export function useSamples(filters: () => string[]) {
  const before = carried;
  carried = null;
  const id = before?.id ?? `editor_${Math.random().toString(16).slice(2, 14)}`;
  const heard = shallowReactive<Heard[]>(before?.heard ?? []);
  const own = reactive(before?.own ?? { topic: "", payload: FIRST_PAYLOAD });
  const state = reactive({ isWanted: false, isOn: false, n: heard[0]?.n ?? 0, problem: "" });
  let turn = 0;
  let timer: number | undefined;

  const topicFilters = (): string[] => filters().filter((f) => f && !/^\$(events|sources|bridges)\//.test(f));
  function add(m: HeardMessage) {
    heard.unshift({ n: ++state.n, at: new Date(m.timestamp), sample: sampleOf(m) });
    if (heard.length > KEPT_MAX) heard.length = KEPT_MAX;
  }
  function replace(messages: HeardMessage[]): void {
    heard.length = 0;
    messages.slice(-KEPT_MAX).forEach(add);
  }
  async function poll(mine: number) {
    const wanted = topicFilters();
    try {
      const messages = wanted.length ? await rulesApi.listen(id, wanted) : [];
      if (mine !== turn) return;
      messages.sort((a, b) => a.timestamp - b.timestamp).forEach(add);
      Object.assign(state, { isOn: wanted.length > 0, problem: "" });
    } catch (e) {
      if (!(e instanceof ApiError)) throw e;
      if (mine !== turn) return;
      Object.assign(state, { isOn: false, problem: errorText(e) });
    }
    timer = window.setTimeout(() => void poll(mine), POLL_MS);
  }
  function stop() {
    turn++;
    clearTimeout(timer);
    Object.assign(state, { isWanted: false, isOn: false, problem: "" });
  }
  function listen() {
    stop();
    state.isWanted = true;
    timer = window.setTimeout(() => void poll(turn));
  }
  function carry() {
    carried = { id, heard: [...heard], own: { ...own }, isWanted: state.isWanted };
  }
  onBeforeUnmount(stop);
  if (before?.isWanted) listen();

  return { heard, own, state, isCarried: before !== null, listen, stop, carry, replace, topicFilters };
}

// ---- an example ----------------------------------------------------------------------------------------------------------

const beside: Record<string, number> = { ">": 1, ">=": 0, "<": -1, "<=": 0, "=": 0 };

// A payload that the statement lets pass, as far as its comparisons with values tell.
export function exampleOf(tree: Tree): string {
  const payload: Record<string, unknown> = {};
  const put = (path: Step[] | undefined, value: unknown) => {
    const keys = (path ?? []).slice(1);
    if (path?.[0] !== "payload" || !keys.length || keys.some((k) => typeof k !== "string")) return;
    let at = payload;
    for (const k of keys.slice(0, -1) as string[]) at = (typeof at[k] === "object" && at[k] !== null ? at[k] : (at[k] = {})) as Record<string, unknown>;
    const last = keys[keys.length - 1] as string;
    if (!(last in at) || value !== undefined) at[last] = value ?? 1;
  };
  const walk = (e: Expr | undefined) => {
    const [left, right] = e?.args ?? [];
    if (e?.kind === "path") put(e.path, undefined);
    if (e?.kind === "compare" && left.kind === "path" && right.kind === "value" && e.op! in beside) {
      put(left.path, typeof right.value === "number" ? right.value + beside[e.op!] : right.value);
    } else e?.args?.forEach(walk);
  };
  if (tree.kind === "select") tree.items.forEach((i) => walk(i.expr));
  walk(tree.where);
  return Object.keys(payload).length ? JSON.stringify(payload) : FIRST_PAYLOAD;
}

// ---- keys ----------------------------------------------------------------------------------------------------------------

export interface Key {
  path: string; // as SQL
  name: string;
  value: unknown;
}

// What is in a payload, to click on: payload.a.b, payload.list[1].c
export function keysOf(payload: string | undefined): Key[] {
  const keys: Key[] = [];
  const walk = (value: unknown, path: string, name: string, depth: number) => {
    if (keys.length >= 24) return;
    if (Array.isArray(value) && depth < 3) {
      if (value.length) walk(value[0], `${path}[1]`, name, depth + 1);
    } else if (typeof value === "object" && value !== null && depth < 3) {
      for (const [k, v] of Object.entries(value)) walk(v, `${path}.${/^\w+$/.test(k) ? k : `'${k.replace(/'/g, "''")}'`}`, k, depth + 1);
    } else if (depth > 0) {
      keys.push({ path, name, value });
    }
  };
  try {
    walk(JSON.parse(payload ?? ""), "payload", "", 0);
  } catch {
    // It has no keys.
  }
  return keys;
}
