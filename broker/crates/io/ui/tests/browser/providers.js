// The console with a provider that issues opaque access tokens: the package oidc-provider.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, test } from "node:test";

import Provider from "oidc-provider";

import { addTenant, eventually, expectEverywhere, startConsole, url } from "./console/cluster.js";
import { closeBrowser, see, withPage } from "./page.js";
import { directory, stopAll } from "./processes.js";

const PREFIX = "oauth:corp:";
const OTHER_GROUPS = Array.from({ length: 199 }, () => randomUUID());
/** What the provider knows about the person who signs in. */
const account = {
  name: "Test User", email: "user@example.com", email_verified: true, team: "shop",
};
const revoked = [];

const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const issuer = `http://127.0.0.1:${server.address().port}`;
// By default, its ID tokens have only the subject, and UserInfo has the other claims.
const provider = new Provider(issuer, {
  clients: [{
    client_id: "console", client_secret: "test-secret", redirect_uris: [`${url}/auth/callback`],
    grant_types: ["authorization_code", "refresh_token"],
  }],
  claims: { openid: ["sub"], email: ["email", "email_verified"], profile: ["name", "groups"] },
  features: { devInteractions: { enabled: false }, revocation: { enabled: true } },
  findAccount: (_, sub) => ({
    accountId: sub,
    claims: () => ({ ...account, sub, groups: [...OTHER_GROUPS, account.team] }),
  }),
  rotateRefreshToken: true,
  ttl: { IdToken: 10 },
});
provider.on("grant.revoked", (_, id) => revoked.push(id));
const serve = provider.callback();
server.on("request", (request, response) =>
  request.url.startsWith("/interaction/") ? consent(request, response) : serve(request, response));

async function consent(request, response) {
  const { params } = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({ accountId: "u1", clientId: "console" });
  grant.addOIDCScope(params.scope);
  const result = account.refusal ??
    { login: { accountId: "u1" }, consent: { grantId: await grant.save() } };
  await provider.interactionFinished(request, response, result);
}

writeFileSync(join(directory, "client-secret"), "test-secret");
const cluster = await startConsole({
  "sasl.enabled.mechanisms": "SCRAM-SHA-512,OAUTHBEARER",
  "sasl.oauthbearer.jwks.endpoint.url": `${issuer}/jwks`,
  "org.apache.kafka.sasl.oauthbearer.allowed.urls": `${issuer}/jwks`,
  "sasl.oauthbearer.expected.issuer": issuer,
  "sasl.oauthbearer.expected.audience": "kafka",
  "sasl.oauthbearer.sub.claim.name": "email",
  "sasl.oauthbearer.clock.skew.seconds": 1,
  "barnabas.sasl.oauthbearer.principal.prefix": PREFIX,
  "barnabas.sasl.oauthbearer.groups.claim.name": "groups",
  "console.oidc.client.id": "console",
  "console.oidc.client.secret.file": join(directory, "client-secret"),
  "console.oidc.identity": "id-token",
  "console.oidc.scopes": "openid,email,profile,offline_access",
  "console.oidc.authorization.parameters": "prompt=consent",
});
for (const name of ["shop", "bank"]) {
  addTenant(cluster, name, [`Group:${PREFIX}${name}`]);
  cluster.cli(`topic create ${name}.orders -p 1 -r 3`);
}

after(async () => {
  stopAll();
  await closeBrowser();
  server.close();
});

const signIn = (check) => withPage(`${url}/#/topics`, async (page) => {
  await page.getByRole("link", { name: "single sign-on" }).click();
  await check(page);
}, [issuer]);

test("signs in with 200 groups, renews them, and signs out", () => signIn(async (page) => {
  await see(page, "button.user", "Test User");
  await see(page, "tr", "shop.orders");
  const caching = (script) => fetch(script.src).then((it) => it.headers.get("cache-control"));
  assert.match(await page.locator("script[src]").evaluate(caching), /immutable/);
  const cookies = await page.context().cookies(url);
  assert.ok(cookies.map((it) => `${it.name}=${it.value}`).join("; ").length < 8000);
  for (const team of ["bank", "shop"]) {
    const previous = account.team;
    account.team = team;
    await see(page, "tr", `${team}.orders`);
    assert.equal(await page.getByText(`${previous}.orders`).count(), 0);
  }
  const cookie = (await page.context().cookies(url)).map((it) => `${it.name}=${it.value}`);
  await page.click("button.user");
  await see(page, "#account", `${PREFIX}user@example.com`);
  await page.getByRole("button", { name: "Sign out" }).click();
  await eventually(() => assert.equal(revoked.length, 1));
  await expectEverywhere(401, cookie.join("; "));
}));

test("rejects an unverified email", () => {
  account.email_verified = false;
  return signIn((page) => see(page, "[role=alert]", "email is not verified"));
});

test("shows the provider's error", () => {
  account.refusal = { error: "access_denied", error_description: "Not assigned to this app" };
  return signIn((page) => see(page, "[role=alert]", "access_denied: Not assigned to this app"));
});
