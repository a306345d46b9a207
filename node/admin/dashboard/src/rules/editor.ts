// SPDX-License-Identifier: Apache-2.0
// One statement in two views. The text is what counts; the node reads it at every change and tells its tree, what is wrong with it,
// and what each step makes of the messages that are there.
import { computed, onBeforeUnmount, reactive, ref, shallowRef, watch } from "vue";
import { ApiError, errorText } from "../api/http";
import { said } from "../i18n/said";
import type { Deed } from "./actions";
import { rulesApi } from "./api";
import { aliasesOf, draftOf, inUnits, rewritten, type Draft } from "./draft";
import { templatesOf } from "./preview";
import { exampleOf, topicOf, useSamples } from "./samples";
import type { Expr, Outcome, Place, RuleEvent, RuleFunction, Sample, Tree } from "./types";

const WAIT_MS = 120; // after a letter
export const FIRST_SQL = 'SELECT *\nFROM "plant/#"';

interface Read {
  sql: string;
  tree: Tree;
}
export interface Problem extends Partial<Place> {
  message: string;
}

export function useEditor(deeds: Deed[], isNew: boolean) {
  const sql = ref(FIRST_SQL);
  const problem = ref<Problem | null>(null);
  const outcomes = shallowRef<Outcome[]>([]);
  const events = shallowRef<RuleEvent[]>([]);
  const functions = shallowRef<RuleFunction[]>([]);
  const read = shallowRef<Read | null>(null); // the last text that was a statement
  const draft = reactive<Draft>({ sources: [], isAll: true, fields: [], each: "", join: "AND", rows: [] });
  const isDrawing = ref(false); // somebody is within the drawing
  const isOpen = ref(isNew); // the drawing shows the rule, and no longer FIRST_SQL
  const loops = ref(false); // a message of its own would come back to it
  let base: Read | null = null; // what the drawing was made of
  let wantsExample = false; // of the statement that is opened
  let turn = 0;
  let timer: number | undefined;

  const samples = useSamples(() => (isOpen.value ? read.value?.tree.sources ?? [] : []).map((s) => s.name));
  const event = computed(() => events.value.find((e) => e.event === draft.sources[0]?.name));
  const columns = computed(() => (event.value ?? events.value.find((e) => e.event === "$events/message_publish"))?.columns ?? ["payload", "topic"]);
  // The one to type, behind those that came.
  const ownSample = computed<Sample>(() => (event.value
    ? { event_type: event.value.event }
    : { topic: samples.own.topic || topicOf(draft.sources[0]?.name ?? ""), payload: samples.own.payload }));
  const all = computed<Sample[]>(() => [...samples.heard.map((h) => h.sample), ownSample.value]);
  const templates = computed(() => deeds.map(templatesOf));

  function draw() {
    if (!read.value) return;
    base = read.value;
    Object.assign(draft, draftOf(base.sql, base.tree));
  }
  const isUnfinished = () => draft.rows.some((r) => !r.left.trim() || (r.op && !r.right.trim())) || draft.sources.some((s) => !s.name.trim()) ||
    (!draft.isAll && draft.fields.some((f) => !f.text.trim()));

  // Where a republished message goes, as a message: is the rule about it?
  const echoes = () => deeds.filter((d) => d.kind === "republish" && d.topic && !d.topic.includes("${")).map((d) => ({ topic: d.topic, payload: "{}" }));

  async function check() {
    const mine = ++turn;
    const text = sql.value, messages = all.value, back = echoes();
    try {
      const answer = await rulesApi.explain(text, [...messages, ...back], templates.value.flat());
      if (mine !== turn) return;
      const found = inUnits(text, answer);
      problem.value = found.problem ? { from: found.problem.from, to: found.problem.to, message: said(found.problem.message) } : null;
      isOpen.value ||= wantsExample;
      if (!found.tree) return;
      read.value = { sql: text, tree: found.tree };
      outcomes.value = found.outcomes.slice(0, messages.length);
      loops.value = found.outcomes.slice(messages.length).some((o) => o.outcome !== "source");
      if (wantsExample && !samples.isCarried) samples.own.payload = exampleOf(found.tree);
      wantsExample = false;
      if (!base || (!isDrawing.value && !isUnfinished())) draw();
      // The drawing has given the typed message another topic: its outcome comes with the next check.
      if (ownSample.value.topic !== messages[messages.length - 1].topic) outcomes.value = outcomes.value.slice(0, -1);
    } catch (e) {
      if (!(e instanceof ApiError)) throw e;
      if (mine === turn) problem.value = { message: errorText(e) };
    }
  }
  function later() {
    clearTimeout(timer);
    timer = window.setTimeout(() => void check(), WAIT_MS);
  }

  // The drawing was changed.
  function redrawn() {
    if (base) sql.value = rewritten(base.sql, base.tree, draft, columns.value);
  }
  // The text was changed by hand: the drawing follows, whoever is in it.
  function typed(text: string) {
    if (text === sql.value) return;
    sql.value = text;
    base = null;
  }
  function opened(text: string) {
    wantsExample = true;
    turn++; // an answer about the text before it is none about this one
    typed(text);
    later();
  }
  // Names in double quotes where a text was meant: "on" is a field of the message.
  const slips = computed(() => {
    const found: string[] = [];
    const walk = (e: Expr | undefined) => {
      const name = e?.kind === "path" && e.path?.length === 1 && read.value!.sql[e.from] === '"' ? String(e.path[0]) : "";
      if (name && !columns.value.includes(name) && !aliasesOf(read.value!.tree).includes(name)) found.push(name);
      e?.args?.forEach(walk);
    };
    const tree = read.value?.tree;
    [...(tree?.items ?? []), ...(tree?.do ?? [])].forEach((i) => walk(i.expr));
    [tree?.incase, tree?.where].forEach(walk);
    return found;
  });
  function entered(isIn: boolean) {
    isDrawing.value = isIn;
    if (!isIn) later();
  }

  watch([sql, all, templates], later, { deep: true });
  onBeforeUnmount(() => {
    clearTimeout(timer);
    turn++;
  });
  void Promise.all([rulesApi.events(), rulesApi.functions()]).then(([e, f]) => {
    events.value = e;
    functions.value = f;
  }).catch(() => undefined); // check() tells that the node is away
  void check();

  return { sql, problem, outcomes, events, functions, read, draft, isOpen, loops, samples, all, event, slips, typed, opened, redrawn, entered, check };
}
export type Editor = ReturnType<typeof useEditor>;
