// SPDX-License-Identifier: Apache-2.0
// node scripts/dev.js [PORT]: serves the dashboard on 127.0.0.1, and reloads its pages when a source changes.
// The API and the WebSocket at /mqtt are proxied to the node at COVEY_API.
import http from "node:http";
import https from "node:https";
import { extname } from "node:path";
import { pipeline } from "node:stream";
import { context } from "esbuild";
import { options, siteFiles } from "./bundle.js";
import { CONTENT_TYPES } from "./content_types.js";

const API = new URL(process.env.COVEY_API ?? "http://127.0.0.1:18083");
const RELOAD_SCRIPT = 'globalThis.rebuilds ??= Object.assign(new EventSource("/rebuilds"), { onmessage: () => location.reload() });';
const openPages = new Set();
let files = new Map();

// After an error, which esbuild prints, the last good bundle stays.
function publish(result) {
  if (result.errors.length) return;
  files = siteFiles(result);
  for (const page of openPages) page.write("data: rebuilt\n\n");
}

const forward = ({ url, method, headers }) => (API.protocol === "https:" ? https : http).request(API, { path: url, method, headers });

function proxyCall(request, response) {
  request.pipe(forward(request))
    .on("response", (answer) => pipeline(answer, response.writeHead(answer.statusCode, answer.headers), () => {}))
    .on("error", (error) => (response.headersSent ? response.destroy() : response.writeHead(502).end(error.message)));
}

function proxyWebSocket(request, socket) {
  const close = () => socket.destroy();
  socket.on("error", close);
  forward(request).on("error", close).on("response", close).on("upgrade", (answer, upstream, head) => {
    const headers = Object.entries(answer.headers).map(([name, value]) => `${name}: ${value}\r\n`);
    socket.write(`HTTP/1.1 101 Switching Protocols\r\n${headers.join("")}\r\n`);
    socket.write(head);
    pipeline(socket, upstream, socket, close);
  }).end();
}

function serve(request, response) {
  const path = request.url.split("?")[0].slice(1) || "index.html";
  if (path.startsWith("api")) {
    proxyCall(request, response);
  } else if (path === "rebuilds") {
    response.writeHead(200, { "Content-Type": "text/event-stream" }).flushHeaders();
    openPages.add(response.on("close", () => openPages.delete(response)));
  } else if (files.has(path)) {
    response.writeHead(200, { "Content-Type": CONTENT_TYPES[extname(path)] }).end(files.get(path));
  } else {
    response.writeHead(404).end();
  }
}

const settings = { ...options(false), banner: { js: RELOAD_SCRIPT }, logLevel: "info" };
await new Promise((built, failed) => {
  settings.plugins.push({ name: "publish", setup: (bundler) => bundler.onEnd((result) => built(publish(result))) });
  context(settings).then((bundler) => bundler.watch()).catch(failed);
});
const server = http.createServer(serve).on("upgrade", proxyWebSocket);
server.listen(Number(process.argv[2] ?? 5173), "127.0.0.1", () => console.log(`http://127.0.0.1:${server.address().port}/`));
