// SPDX-License-Identifier: Apache-2.0
// oidc-provider on loopback: node provider.js PORT SECRET REDIRECT-URI. It has the clients `covey` and, without a
// secret, `covey-public`. Its login form takes any user name, and the groups of that user.
import { generateKeyPairSync } from "node:crypto";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";

const [port, secret, redirect] = process.argv.slice(2);
const FORM = `<!doctype html><title>Provider</title><link rel="icon" href="data:,"><form method="post">
<input name="login"><input name="groups"><button>Continue</button><button name="cancel" value="yes">Cancel</button></form>`;
const groupsOf = new Map();
const key = generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ format: "jwk" });

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ client_id: "covey", client_secret: secret }, { client_id: "covey-public", token_endpoint_auth_method: "none" }]
    .map((client) => ({ ...client, redirect_uris: [redirect], id_token_signed_response_alg: "ES256" })),
  jwks: { keys: [key] },
  cookies: { keys: ["only for tests"] },
  pkce: { required: () => true },
  features: { devInteractions: { enabled: false } }, // the library's own pages load fonts from the internet
  renderError: (context, error) => (context.body = error),
  claims: { email: ["email", "email_verified"], profile: ["name", "groups"] },
  findAccount: (_context, sub) => ({
    accountId: sub,
    claims: () => ({ sub, email: `${sub.replace("id-", "")}@example.com`, email_verified: true, groups: groupsOf.get(sub) }),
  }),
});

async function interact(request, response) {
  if (request.method === "GET") return response.writeHead(200, { "Content-Type": "text/html" }).end(FORM);
  const form = new URLSearchParams(await text(request));
  if (form.has("cancel")) return provider.interactionFinished(request, response, { error: "access_denied", error_description: "<b>cancelled</b>" });
  const { params } = await provider.interactionDetails(request, response);
  const accountId = `id-${form.get("login")}`;
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  groupsOf.set(accountId, form.get("groups").split(",").filter(Boolean));
  grant.addOIDCScope(params.scope);
  return provider.interactionFinished(request, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}

const serve = provider.callback();
createServer((request, response) => (request.url.startsWith("/interaction/") ? interact : serve)(request, response))
  .listen(Number(port), "127.0.0.1", () => console.log("listening"));
