// SPDX-License-Identifier: Apache-2.0
// What the WebSocket tool has, for as long as somebody is logged in: other pages are shown meanwhile, and its client stays connected.
import { reactive, ref, watch } from "vue";
import { api } from "../api/broker";
import { mayAct, session } from "./session";
import { makeSocket, type Sending, type Settings } from "./socket";

const tls = location.protocol === "https:";
export const PORTS = { ws: 8083, wss: 8084 };

const settingsFirst = (): Settings => ({
  isByLogin: mayAct(),
  address: { host: location.hostname.replace(/^\[|\]$/g, ""), port: tls ? PORTS.wss : PORTS.ws, path: "/mqtt", tls },
  clientId: `mqttjs_${Math.random().toString(16).slice(2, 10)}`,
  username: "",
  password: "",
  keepAlive: 60,
  clean: true,
  version: 5,
  expiry: 0,
  receiveMax: 65535,
  will: { topic: "", payload: "", qos: 0, retain: false },
});
const sendingFirst = (): Sending => ({ topic: "test", payload: "hello", qos: 0, retain: false, expiry: undefined, contentType: "", responseTopic: "" });

export const ports = ref<Record<"ws" | "wss", number[]>>({ ws: [], wss: [] }); // of the node's WebSocket listeners

// A node whose WebSocket listeners are all elsewhere: its first one.
export async function portFind() {
  const type = settings.address.tls ? "wss" : "ws";
  const all = await api.listeners().catch(() => []);
  const of = (kind: string) => all.filter((l) => l.type === kind && l.enable !== false).map((l) => Number(/(\d+)$/.exec(l.bind ?? "")?.[1]));
  ports.value = { ws: of("ws"), wss: of("wss") };
  const known = ports.value[type];
  if (known[0] && !known.includes(PORTS[type]) && settings.address.port === PORTS[type]) settings.address.port = known[0];
}

export const socket = makeSocket();
export const settings = reactive(settingsFirst());
export const sending = reactive(sendingFirst());

watch(() => session.token === "", (isOut) => {
  settings.isByLogin = mayAct();
  if (!isOut) return;
  socket.disconnect();
  socket.clear("sent");
  socket.clear("received");
  Object.assign(settings, settingsFirst());
  Object.assign(sending, sendingFirst());
});
