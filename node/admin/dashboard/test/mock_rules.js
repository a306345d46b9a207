// SPDX-License-Identifier: Apache-2.0
// Rules, connectors and actions of the mock server. What needs the language of rules is answered by the program itself, COVEY_BIN.
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import mqtt from "mqtt";

const ROOT = join(import.meta.dirname, "..", "..", "..", "..");
const program = () => process.env.COVEY_BIN ?? ["release", "dev", "asan"].map((b) => join(ROOT, "build", b, "covey")).find(existsSync);
const wrong = (message) => [400, { code: "BAD_REQUEST", message }];
const missing = [404, { code: "NOT_FOUND", message: "Not found." }];

function ask(name, body) {
  if (!program()) return [503, { code: "SERVICE_UNAVAILABLE", message: "The language of rules needs the program: build it, or set COVEY_BIN." }];
  const done = spawnSync(program(), ["rules", "call", name], { input: body === undefined ? "" : JSON.stringify(body), encoding: "utf8", maxBuffer: 1 << 26 });
  const found = /^(\d+) ([^]*)$/.exec(done.stdout ?? "");
  return found ? [Number(found[1]), JSON.parse(found[2])] : [500, { code: "INTERNAL_ERROR", message: done.stderr || String(done.error) }];
}

const rule = (id, sql, from, actions, more) => ({ id, name: "", sql, from, actions, enable: true, description: "", created_at: "2026-01-30T08:00:00Z", last_modified_at: "2026-01-30T08:00:00Z", origin: "api", ...more });

export function ruleWorld(wsPort) {
  return {
    listening: { wsPort, clients: new Map() },
    rules: new Map([
      rule("hot_units", 'SELECT payload.celsius AS t, topic\nFROM "plant/+/+/state" -- every unit\nWHERE payload.celsius > 20\n  AND payload.ok = true', ["plant/+/+/state"],
        [{ function: "republish", args: { topic: "alert/heat", qos: 1, retain: false, payload: "${t} at ${topic}" } }, "http:hot_units_1"], { description: "tells the shift" }),
      rule("gone", "SELECT clientid, reason FROM \"$events/client_disconnected\" WHERE reason <> 'normal'", ["$events/client_disconnected"], [{ function: "console" }], { enable: false }),
      rule("orders", 'FOREACH payload.lines AS line\nDO line.sku AS sku, CASE WHEN line.n > 10 THEN \'bulk\' ELSE \'few\' END AS size\nFROM "plant/+/orders"', ["plant/+/orders"],
        [{ function: "republish", args: { topic: "sku/${sku}", qos: 0, retain: false, payload: "${.}" } }], { origin: "config" }),
    ].map((r) => [r.id, r])),
    connectors: new Map([["http:shift", { type: "http", name: "shift", enable: true, url: "http://192.0.2.7:8080", headers: {}, status: "connected" }]]),
    actions: new Map([["http:hot_units_1", { type: "http", name: "hot_units_1", connector: "shift", enable: true, parameters: { method: "post", path: "/heat/${topic}", headers: {}, body: "${.}" }, status: "connected" }]]),
  };
}

const FAILURE = { at: "2026-01-30T08:05:00Z", node: "covey@10.0.0.1", reason: "the payload is no JSON", count: 9, topic: "plant/1/2/state", clientid: "sensor-0003" };
const metrics = (id) => ({ id, node_metrics: [], stalled_actions: [], last_failures: id === "hot_units" ? [FAILURE] : [], metrics: id === "hot_units"
  ? { matched: 91231, passed: 412, failed: 90819, "failed.no_result": 90810, "failed.exception": 9, "matched.rate": 31.4, "actions.total": 824, "actions.success": 814, "actions.failed": 3, "actions.queuing": 7 }
  : { matched: 0, passed: 0, failed: 0, "failed.no_result": 0, "failed.exception": 0, "matched.rate": 0, "actions.total": 0, "actions.success": 0, "actions.failed": 0, "actions.queuing": 0 } });

const sent = (id) => ({ id, node_metrics: [], metrics: id === "http:hot_units_1"
  ? { matched: 412, success: 402, failed: 3, retried: 1, dropped: 0, queuing: 7, queuing_bytes: 1204, inflight: 7 }
  : { matched: 0, success: 0, failed: 0, retried: 0, dropped: 0, queuing: 0, queuing_bytes: 0, inflight: 0 } });

// Fields that rules do not have are ignored, and what is not given stays.
function write(state, id, body, old) {
  const next = { ...(old ?? rule(id, "", [], [])) };
  for (const field of ["name", "sql", "enable", "description", "actions"]) if (field in body) next[field] = body[field];
  const [status, read] = ask("rule_parse", { sql: next.sql });
  if (status !== 200) return wrong(`sql: ${read.message}`);
  next.from = read.tree.sources.map((s) => s.name);
  const unknown = next.actions.findIndex((a) => typeof a === "string" && !state.actions.has(a));
  if (unknown >= 0) return wrong(`actions[${unknown}]: there is no action ${next.actions[unknown]}`);
  state.rules.set(id, next);
  return [old ? 200 : 201, next];
}

function ruleAdd(state, _parts, _query, body) {
  const id = body.id ?? `rule_${state.rules.size}`;
  if (!/^[\w-]{1,64}$/.test(id)) return wrong("id: letters, digits, _ and -, at most 64");
  return state.rules.has(id) ? wrong("id: there is a rule of this name") : write(state, id, body);
}

// A listener hears the broker at wsPort, as a subscriber.
function listen({ listening }, _parts, _query, { id, filters }) {
  if (!listening.clients.has(id)) {
    const client = Object.assign(mqtt.connect(`ws://127.0.0.1:${listening.wsPort}/mqtt`, { reconnectPeriod: 0 }), { heard: [] });
    client.on("error", () => undefined);
    client.on("message", (topic, payload, { qos }) => client.heard.push({ timestamp: Date.now(), topic, qos, payload_base64: payload.toString("base64") }));
    listening.clients.set(id, client);
  }
  const client = listening.clients.get(id);
  client.subscribe(filters);
  return [200, client.heard.splice(0).slice(0, 12)];
}

const isOfFile = (state, id) => state.rules.get(id)?.origin === "config" && wrong("The rule stands in the configuration file.");

// Connectors and actions are kept alike.
function things(kind, { at, one, found }) {
  const key = (o) => `${o.type}:${o.name}`;
  return [
    ["GET", at(`/${kind}`), (s) => [200, [...s[kind].values()]]],
    ["POST", at(`/${kind}`), (s, _p, _q, body) => {
      if (s[kind].has(key(body))) return wrong("name: is taken");
      s[kind].set(key(body), { ...body, status: "connected" });
      return [201, s[kind].get(key(body))];
    }],
    ["GET", at(`/${kind}/${one}`), (s, [id]) => found(s[kind].get(id))],
    ["PUT", at(`/${kind}/${one}`), (s, [id], _q, body) => found(s[kind].has(id) && Object.assign(s[kind].get(id), body))],
    ["DELETE", at(`/${kind}/${one}`), (s, [id]) => {
      const isUsed = kind === "actions" ? [...s.rules.values()].some((r) => r.actions.includes(id)) : [...s.actions.values()].some((a) => `${a.type}:${a.connector}` === id);
      if (isUsed) return wrong(`${id} is in use`);
      return s[kind].delete(id) ? [204] : missing;
    }],
    ["POST", at(`/${kind}_probe`), (_s, _p, _q, body) => (/nowhere/.test(body.url) ? wrong("connection refused") : [204])],
  ];
}

export const ruleRoutes = (tools) => {
  const { at, one, found, page } = tools;
  return [
    ["GET", at("/rules"), (s, _p, q) => page([...s.rules.values()], q)],
    ["POST", at("/rules"), ruleAdd],
    ["GET", at(`/rules/${one}`), (s, [id]) => found(s.rules.get(id))],
    ["PUT", at(`/rules/${one}`), (s, [id], _q, body) => isOfFile(s, id) || (s.rules.has(id) ? write(s, id, body, s.rules.get(id)) : missing)],
    ["DELETE", at(`/rules/${one}`), (s, [id]) => isOfFile(s, id) || (s.rules.delete(id) ? [204] : missing)],
    ["GET", at(`/rules/${one}/metrics`), (s, [id]) => found(s.rules.has(id) && metrics(id))],
    ["PUT", at(`/rules/${one}/metrics/reset`), (s, [id]) => (s.rules.has(id) ? [204] : missing)],
    ["POST", at("/rule_listen"), listen],
    ...things("connectors", tools),
    ...things("actions", tools),
    ["GET", at(`/actions/${one}/metrics`), (s, [id]) => found(s.actions.has(id) && sent(id))],
    ...["rule_parse", "rule_test", "rule_explain"].map((name) => ["POST", at(`/${name}`), (_s, _p, _q, body) => ask(name, body)]),
    ...["rule_events", "rule_functions"].map((name) => ["GET", at(`/${name}`), () => ask(name)]),
  ];
};
