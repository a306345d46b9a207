// SPDX-License-Identifier: Apache-2.0
// MQTT.js publishes numbers in a loop with MQTT 5, and ignores the Receive Maximum:
//     node loop.js URL QOS COUNT clean|persistent
// A persistent subscriber and the publisher itself receive them. It fails unless both get each number once, in order.
import assert from "node:assert";
import mqtt from "mqtt";

const [url, qos, count, session] = process.argv.slice(2).map((word) => Number(word) || word);
const topic = `loop/${process.pid}`;

async function subscriber(name, clean) {
  const client = await mqtt.connectAsync(url, {
    protocolVersion: 5,
    clientId: `${name}${process.pid}`,
    clean,
    properties: { sessionExpiryInterval: clean ? 0 : 60 },
  });
  client.on("disconnect", (packet) => assert.fail(`${name}: DISCONNECT 0x${packet.reasonCode.toString(16)}`));
  client.on("reconnect", () => assert.fail(`${name}: the connection was closed`));
  await client.subscribeAsync(topic, { qos: 1 });
  let next = 0;
  const done = new Promise((resolve) => {
    client.on("message", (_topic, payload) => {
      assert.equal(Number(payload), next++, `${name}: got ${payload} in place of ${next - 1}`);
      if (next > count) resolve();
    });
  });
  return { client, done };
}

const both = [await subscriber("publisher", session === "clean"), await subscriber("subscriber", false)];
const publish = (n) => both[0].client.publishAsync(topic, `${n}`, { qos });
await Promise.all(Array.from({ length: count }, (_, n) => publish(n)));
await publish(count); // a duplicate would come before this one
for (const { client, done } of both) {
  await done;
  await client.endAsync();
}
console.log(`${count} arrived`);
