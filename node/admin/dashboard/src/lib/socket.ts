// SPDX-License-Identifier: Apache-2.0
// The MQTT client of the WebSocket tool, and what it has sent and received.
import mqtt, { type IClientOptions, type IClientPublishOptions, type MqttClient } from "mqtt";
import { reactive, shallowReactive } from "vue";
import { t } from "../i18n";
import type { SubscribeOptions } from "../api/types";
import { shownPayload, type Shown } from "./payload";
import { answerOf, refusal } from "./reasons";
import { session } from "./session";

export const ROWS_MAX = 500; // of each table; the oldest go first

export interface Address {
  host: string;
  port: number;
  path: string;
  tls: boolean;
}
export interface Settings {
  isByLogin: boolean; // through the dashboard's port, as who has logged in; address, username and password are then unused
  address: Address;
  clientId: string;
  username: string;
  password: string;
  keepAlive: number; // s
  clean: boolean;
  version: 4 | 5;
  expiry: number; // s, MQTT 5
  receiveMax: number; // MQTT 5
  will: { topic: string; payload: string; qos: number; retain: boolean };
}
export interface Sending {
  topic: string;
  payload: string;
  qos: number;
  retain: boolean;
  expiry?: number;
  contentType?: string;
  responseTopic?: string;
}
export interface Line {
  n: number;
  topic: string;
  qos: number;
  retain: boolean;
  at: Date;
  shown: Shown;
  props?: string; // user properties
  failed?: string;
}
export type State = "off" | "connecting" | "on";
export type Help = "" | "reach" | "proxy" | "user"; // beside the problem: how to get there, or who is wanted

function url({ isByLogin, address: a }: Settings): string {
  if (isByLogin) return new URL("mqtt", document.baseURI).href.replace(/^http/, "ws");
  return `${a.tls ? "wss" : "ws"}://${a.host.includes(":") ? `[${a.host}]` : a.host}:${a.port}${a.path}`;
}

function optionsOf(s: Settings): IClientOptions {
  return {
    clientId: s.clientId,
    ...(s.isByLogin
      ? { createWebsocket: () => new WebSocket(url(s), ["mqtt", `bearer.${session.token}`]) }
      : { username: s.username || undefined, password: s.password || undefined }),
    keepalive: s.keepAlive,
    clean: s.clean,
    protocolVersion: s.version,
    reconnectPeriod: 0, // a failure is shown, not hidden behind the next try
    connectTimeout: 10000,
    timerVariant: "native",
    properties: s.version === 5 ? { sessionExpiryInterval: s.expiry, receiveMaximum: s.receiveMax } : undefined,
    will: s.will.topic
      ? { topic: s.will.topic, payload: new TextEncoder().encode(s.will.payload) as never, qos: s.will.qos as 0 | 1 | 2, retain: s.will.retain }
      : undefined,
  };
}

const propsOf = (all: Record<string, string | string[]> | undefined) => Object.entries(all ?? {}).map(([name, value]) => `${name}: ${[value].flat().join(", ")}`).join("\n");

// hear: is given every message as it comes.
export function makeSocket(hear?: (topic: string, payload: Uint8Array, packet: { qos: number; retain: boolean }) => void) {
  const state = reactive({ state: "off" as State, problem: "", help: "" as Help, session: false, n: 0 });
  const totals = reactive({ sent: 0, received: 0 }); // with those that the tables have dropped
  const subscriptions = shallowReactive<SubscribeOptions[]>([]);
  const sent = shallowReactive<Line[]>([]);
  const received = shallowReactive<Line[]>([]);
  const waiting: { list: Line[]; line: Line }[] = [];
  let client: MqttClient | undefined;

  // MQTT.js delivers each message in a microtask of its own, and Vue would draw the table after each. So lines wait for a timer.
  function add(list: Line[], line: Omit<Line, "n" | "at">) {
    if (!waiting.length) setTimeout(showWaiting);
    waiting.push({ list, line: { ...line, n: ++state.n, at: new Date() } });
  }

  function showWaiting() {
    for (const { list, line } of waiting.splice(0)) {
      list.unshift(line);
      totals[list === sent ? "sent" : "received"]++;
      if (list.length > ROWS_MAX) list.length = ROWS_MAX;
    }
  }

  function clear(table: "sent" | "received") {
    showWaiting();
    ({ sent, received })[table].length = totals[table] = 0;
  }

  function closed(problem: string) {
    state.state = "off";
    if (problem && !state.problem) state.problem = problem;
    subscriptions.length = 0;
  }

  function connect(s: Settings) {
    disconnect();
    Object.assign(state, { state: "connecting", problem: "", help: "" });
    const mine = (client = mqtt.connect(url(s), optionsOf(s)));
    const isMine = () => client === mine;
    let said = "";
    mine.on("packetreceive", (packet) => {
      if (packet.cmd === "connack") said = answerOf(packet).said;
    });
    mine.on("connect", (ack) => {
      if (isMine()) Object.assign(state, { state: "on", session: ack.sessionPresent });
    });
    mine.on("message", (topic, payload, packet) => {
      if (hear) hear(topic, payload, packet);
      else add(received, { topic, qos: packet.qos, retain: packet.retain, shown: shownPayload(payload), props: propsOf(packet.properties?.userProperties) });
    });
    mine.on("error", (e) => {
      if (!isMine() || state.problem) return;
      const code = "code" in e && typeof e.code === "number" ? e.code : 0;
      if (!s.isByLogin && !s.username && [4, 5, 0x86, 0x87].includes(code)) state.help = "user";
      state.problem = code
        ? t("socket.connectRefused", { why: refusal(code, said) })
        : e.message || t("socket.unreachable", { url: url(s) });
    });
    mine.on("disconnect", (packet) => {
      const answer = answerOf(packet);
      if (isMine()) state.problem = t("socket.ended", { why: refusal(answer.code, answer.said) });
    });
    mine.on("close", () => {
      if (!isMine()) return;
      const was = state.state;
      client = undefined;
      if (was !== "on" && !state.problem) state.help = s.isByLogin ? "proxy" : "reach";
      closed(was === "on" ? t(s.version === 5 ? "socket.lost" : "socket.lostBefore5") : t("socket.unreachable", { url: url(s) }));
    });
  }

  function disconnect() {
    const old = client;
    client = undefined;
    old?.end();
    closed("");
    Object.assign(state, { problem: "", help: "" });
  }

  async function subscribe(o: SubscribeOptions): Promise<string> {
    if (!client) return t("socket.notConnected");
    const options = client.options.protocolVersion === 5
      ? { qos: o.qos as 0 | 1 | 2, nl: Boolean(o.nl), rap: Boolean(o.rap), rh: o.rh }
      : { qos: o.qos as 0 | 1 | 2 };
    const mine = client;
    return new Promise((done) => mine.subscribe(o.topic, options, (error, _asked, packet) => {
      const qos = Number(packet?.granted[0] ?? 0);
      if (qos > 2) return done(t("socket.refused", { topic: o.topic, why: refusal(qos, answerOf(packet).said) }));
      if (error) return done(error.message);
      const at = subscriptions.findIndex((s) => s.topic === o.topic);
      subscriptions.splice(at < 0 ? subscriptions.length : at, at < 0 ? 0 : 1, { ...o, qos });
      return done("");
    }));
  }

  async function unsubscribe(topic: string): Promise<string> {
    try {
      await client?.unsubscribeAsync(topic);
      const at = subscriptions.findIndex((s) => s.topic === topic);
      if (at >= 0) subscriptions.splice(at, 1);
      return "";
    } catch (e) {
      return (e as Error).message;
    }
  }

  function publish(p: Sending) {
    if (!client) return;
    const payload = new TextEncoder().encode(p.payload);
    const options: IClientPublishOptions = { qos: p.qos as 0 | 1 | 2, retain: p.retain };
    if (client.options.protocolVersion === 5) {
      options.properties = {
        messageExpiryInterval: p.expiry || undefined,
        contentType: p.contentType || undefined,
        responseTopic: p.responseTopic || undefined,
      };
    }
    const line = { topic: p.topic, qos: p.qos, retain: p.retain, shown: shownPayload(payload) };
    client.publish(p.topic, payload as never, options, (error, packet) => {
      const { code, said } = answerOf(packet);
      const why = code > 0 ? t("socket.refusedMessage", { why: refusal(code, said) }) : t("socket.notSent", { why: error?.message ?? "" });
      add(sent, error ? { ...line, failed: why } : line);
    });
  }

  return { state, subscriptions, sent, received, totals, clear, connect, disconnect, subscribe, unsubscribe, publish };
}
