// SPDX-License-Identifier: Apache-2.0
// An MQTT.js subscriber with a persistent session and the library's defaults: node defaults.js URL VERSION TOPIC
// It prints the payloads that arrive.
import mqtt from "mqtt";

const [url, version, topic] = process.argv.slice(2);
const client = mqtt.connect(url, {
  protocolVersion: Number(version),
  clientId: `js${process.pid}`,
  clean: false,
  properties: { sessionExpiryInterval: 3600 },
});

client.on("error", (error) => console.log(`ERROR ${error.message}`));
client.on("message", (_topic, payload) => console.log(`${payload}`));
client.subscribe(topic, { qos: 1 });
