// Checks on every route that tenants, other sites and visitors without a session are kept apart.

import assert from "node:assert/strict";
import { test } from "node:test";

import { start } from "../processes.js";
import {
  CERTIFICATE, PASSWORD, eventually, expectStatus, json, login, ports, send,
} from "./cluster.js";
import { TENANTS, asUser, cluster, cookieOf } from "./fixture.js";

const letter = (tenant) => ({ topic: `${tenant}.dlq`, partition: 0, offset: 0 });

/**
 * A request for each route, about the resources of `tenant`. Its own users get `status`, and a
 * response that contains `shows`. `plan` names the route whose response supplies the body.
 */
const cases = (tenant, suffix = "new") => ({
  "GET /api/routes": {},
  "GET /api/features": {},
  "GET /api/cluster": { shows: `${tenant}.app` },
  "GET /api/partitions": { query: "?broker=1", shows: `${tenant}.orders` },
  "GET /api/brokers/{broker}/configs": { status: 403 },
  "GET /api/topics/{topic}/partitions": { shows: "leader" },
  "GET /api/topics/{topic}/configs": { query: "?all=true", shows: "retention.ms" },
  "GET /api/topics/{topic}/access": { status: 403 },
  "GET /api/topics/{topic}/records": { shows: `${tenant}-order-2` },
  "GET /api/topics/{topic}/record": { query: "?partition=0&offset=1", shows: `${tenant}-order-1` },
  "POST /api/topics/{topic}/scan": { body: {}, shows: `${tenant}-order-0` },
  "GET /api/group": { query: `?group=${tenant}.app`, shows: `${tenant}.orders` },
  "GET /api/offsets": { query: `?group=${tenant}.app`, shows: `${tenant}.orders` },
  "GET /api/members": { query: `?group=${tenant}.app` },
  "GET /api/subjects": { shows: `${tenant}.orders-value` },
  "GET /api/subject": { query: `?subject=${tenant}.orders-value`, shows: "Order" },
  "GET /api/acls": { query: `?topic=${tenant}.orders`, status: 403 },
  "GET /api/connections": { shows: `${tenant}-reader` },
  "GET /api/tenants": { shows: tenant },
  "GET /api/links": { status: 403 },
  "GET /api/backups": { status: 403 },
  "GET /api/connect": { status: 404 },
  "POST /api/actions/produce/preview": {
    body: { topic: `${tenant}.orders`, value: { text: "more" } }, shows: `${tenant}.orders-value`,
  },
  "POST /api/actions/produce": { body: { topic: `${tenant}.orders`, value: { text: "more" } } },
  "POST /api/actions/resend/preview": {
    body: { letter: letter(tenant) }, shows: `${tenant}-letter`,
  },
  "POST /api/actions/resend": { plan: "POST /api/actions/resend/preview" },
  "POST /api/actions/reset-offsets/preview": {
    body: { group: `${tenant}.app`, shift: 0 }, shows: `${tenant}.orders`,
  },
  "POST /api/actions/reset-offsets": { plan: "POST /api/actions/reset-offsets/preview" },
  "POST /api/actions/create-topic": { body: { name: `${tenant}.${suffix}` } },
});

/** The routes that the broker reports. */
async function routes(cookie) {
  const listed = (await json("/api/routes", { cookie })).map((it) => `${it.method} ${it.path}`);
  assert.deepEqual(listed.toSorted(), Object.keys(cases("")).sort());
  return listed;
}

const pathOf = (route, tenant) =>
  route.split(" ")[1].replace("{topic}", `${tenant}.orders`).replace("{broker}", "1");

/** The owner goes first, so the request is known to be valid and the broker's caches are full. */
async function checkRoute(route, owner, other, port) {
  const all = cases(owner.name, `new-${port}`);
  const { query = "", status = 200, shows = "", plan } = all[route];
  const options = { port, cookie: owner.cookie, body: all[plan ?? route].body };
  if (plan) options.body = (await json(pathOf(plan), options)).plan;
  const path = pathOf(route, owner.name) + query;
  await eventually(async () => {
    const { text } = await expectStatus(status, path, options);
    assert.ok(text.includes(shows), `${path} lacks ${shows}: ${text}`);
  }, 20_000);
  const request = JSON.stringify({ path, body: options.body });
  const replay = async (name) => {
    const { path, body } = JSON.parse(request.replaceAll(owner.name, name));
    const { status, text } = await send(path, { port, cookie: other.cookie, body });
    return { status, text: text.replaceAll(name, owner.name) };
  };
  const response = await replay(owner.name);
  if (request.includes(owner.name)) {
    assert.ok([403, 404].includes(response.status), `${response.status} ${response.text}`);
    // The response must not even reveal that the resource exists.
    assert.deepEqual(response, await replay("ghost"));
  } else {
    assert.equal(response.status, status, response.text);
    assert.doesNotMatch(response.text, new RegExp(`\\b${owner.name}\\b`));
  }
}

/** Starts a consumer, so that the tenant has a connection. */
const startReader = ({ name, passwordUser }) => start("kcat", [
  "-b", cluster.sasl[0], "-C", "-u", "-o", "beginning", "-t", `${name}.orders`,
  ...[
    `client.id=${name}-reader`, "security.protocol=SASL_SSL", `ssl.ca.location=${CERTIFICATE}`,
    "sasl.mechanisms=SCRAM-SHA-512", `sasl.username=${passwordUser}`, `sasl.password=${PASSWORD}`,
  ].flatMap((it) => ["-X", it]),
], /-order-0/);

test("isolates tenants on every route", async (context) => {
  for (const { child } of await Promise.all(TENANTS.map(startReader))) {
    context.after(() => child.kill());
  }
  const [sso, passwords] = [[], []];
  for (const { name, ssoUser, passwordUser } of TENANTS) {
    await asUser(ssoUser, "#/", async (page) => sso.push({ name, cookie: await cookieOf(page) }));
    passwords.push({ name, cookie: await login(passwordUser) });
  }
  for (const route of await routes(sso[0].cookie)) {
    await context.test(`isolates ${route}`, async () => {
      for (const [at, [first, second]] of [sso, passwords, [sso[0], passwords[1]]].entries()) {
        await checkRoute(route, first, second, ports.console[at]);
        await checkRoute(route, second, first, ports.console[at]);
      }
    });
  }
});

test("isolates actions that name resources of two tenants", async () => {
  const cookie = await login("shop-ops");
  const preview = { cookie, body: { letter: letter("shop") } };
  const { plan } = await json("/api/actions/resend/preview", preview);
  const changes = (topic) => [{ topic, partition: 0, before: null, after: 0 }];
  const value = { text: '{"item": "tea", "note": ""}', subject: "bank.orders-value" };
  for (const [action, body] of [
    ["resend", { ...plan, topic: "bank.orders" }],
    ["resend", { ...plan, letter: letter("bank") }],
    ["reset-offsets", { group: "shop.app", changes: changes("bank.orders") }],
    ["reset-offsets", { group: "bank.app", changes: changes("shop.orders") }],
    ["produce", { topic: "shop.orders", value }],
  ]) {
    await expectStatus(403, `/api/actions/${action}`, { cookie, body });
  }
});

test("requires a session and the same origin on every route", async () => {
  const cookie = await login("root");
  const auth = ["GET /auth/session", "GET /auth/oidc", "POST /auth/login", "POST /auth/logout"];
  const navigation = {
    "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate", "sec-fetch-dest": "document",
  };
  for (const route of [...await routes(cookie), ...auth]) {
    const [path, body] = [pathOf(route, "shop"), route.startsWith("POST") ? {} : undefined];
    const forged = [navigation, { "sec-fetch-site": "same-site" }, { origin: "https://a.invalid" }];
    if (body) forged.push({ "x-barnabas-ui": null });
    for (const headers of forged) await expectStatus(403, path, { cookie, body, headers });
    if (!auth.includes(route)) await expectStatus(401, path, { body, auth: `root:${PASSWORD}` });
  }
  const { headers } = await expectStatus(200, "/", { headers: navigation });
  assert.match(headers["content-security-policy"], /default-src 'none'.*frame-ancestors 'none'/);
  await expectStatus(403, "/", { headers: { ...navigation, "sec-fetch-dest": "iframe" } });
  const preflight = await send("/api/actions/produce", {
    method: "OPTIONS",
    headers: { origin: "https://a.invalid", "access-control-request-method": "POST" },
  });
  assert.equal(preflight.headers["access-control-allow-origin"], undefined);
  await expectStatus(200, "/api/features", { cookie });
});

test("the registry and the proxy ignore the cookie", async () => {
  const [cookie, auth] = [await login("root"), `root:${PASSWORD}`];
  for (const [port, path] of [[ports.registry[0], "/subjects"], [ports.proxy[0], "/topics"]]) {
    await expectStatus(200, path, { port, auth });
    await expectStatus(401, path, { port, cookie });
    await expectStatus(403, path, { port, auth, headers: { "sec-fetch-site": "same-site" } });
  }
});
