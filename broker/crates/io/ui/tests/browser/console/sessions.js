// How sessions start, survive and end. The last test stops two brokers.

import assert from "node:assert/strict";
import { test } from "node:test";

import { audit, see, withPage } from "../page.js";
import {
  PASSWORD, eventually, expectEverywhere, expectStatus, json, login, ports, url,
} from "./cluster.js";
import { asUser, button, cli, cluster, cookieOf, expectAudit, field, readLogs } from "./fixture.js";
import {
  CLIENT_SECRET, PREFIX, TOKEN_SECONDS, countProviderSessions, endProviderSessions, setTokenSeconds,
} from "./keycloak.js";

const ALERT = "[role=alert]";
const FIRST_BROKER = `https://localhost:${ports.console[0]}/#/topics`;

async function signOut(page) {
  await page.click("button.user");
  await button(page, "Sign out").click();
}

async function expectSignedOut(page, message) {
  await see(page, ALERT, message);
  await see(page, "h1", "Sign in");
  assert.equal(await page.locator("table").count(), 0);
}

test("rejects and throttles wrong passwords", () => withPage(url, async (page) => {
  cluster.addUser("forgetful");
  await field(page, "Username").fill("forgetful");
  await audit(page, "console-sign-in");
  await field(page, "Password").fill("wrong");
  await page.keyboard.press("Enter");
  await see(page, ALERT, "Sign-in failed.");
  const body = { username: "forgetful", password: "wrong" };
  const { headers } = await eventually(() => expectStatus(429, "/auth/login", { body }));
  assert.ok(headers["retry-after"] > 0);
  await expectStatus(200, "/auth/login", { body: { username: "shop-ops", password: PASSWORD } });
}));

test("rejects a callback without a pending sign-in", () =>
  withPage(`${url}/auth/callback?code=a&state=b`, (page) =>
    expectSignedOut(page, "started elsewhere")));

for (const [user, principal] of [["alice", `${PREFIX}alice`], ["shop-ops", "shop-ops"]]) {
  test(`${user}: signs out on every broker`, () => asUser(user, "#/", async (page) => {
    for (const { name, secure, httpOnly, sameSite } of await page.context().cookies(url)) {
      assert.match(name, /^__Host-/);
      assert.deepEqual([secure, httpOnly, sameSite], [true, true, "Strict"]);
    }
    const [cookie, another] = [await cookieOf(page), await login("shop-ops")];
    await expectEverywhere(200, cookie);
    const grants = await countProviderSessions();
    await signOut(page);
    await see(page, "h1", "Sign in");
    assert.equal(await countProviderSessions(), user === "alice" ? grants - 1 : grants);
    await expectEverywhere(401, cookie);
    await expectEverywhere(200, another);
    for (const api of ["SignIn", "SignOut"]) await expectAudit(principal, { api });
  }));
}

for (const [user, cause, change] of [
  ["carol", "password changes", () => cli("user password carol --password-stdin", "another-one")],
  ["dave", "user is deleted", () => cli("user delete dave")],
]) {
  test(`ends a session when the ${cause}`, async () => {
    cluster.addUser(user);
    await expectEverywhere(200, await login(user));
    return asUser(user, "#/brokers", async (page) => {
      const cookie = await cookieOf(page);
      await expectEverywhere(200, cookie);
      change();
      await expectSignedOut(page, "Your password was changed or your user was deleted");
      await expectEverywhere(401, cookie);
    });
  });
}

test("refreshes tokens until the provider rejects them", async (context) => {
  await setTokenSeconds(10);
  context.after(() => setTokenSeconds(TOKEN_SECONDS));
  await asUser("bob", "#/topics/bank.orders", async (page) => {
    // The second round needs the rotated refresh token.
    for (const value of ["bank-refresh-1", "bank-refresh-2"]) {
      await expectEverywhere(401, await cookieOf(page));
      cli("produce bank.orders", value);
      await see(page, "td", value);
    }
    await endProviderSessions("bob");
    await expectSignedOut(page, "was not refreshed");
  });
});

test("sessions and sign-outs survive a rolling restart", () =>
  asUser("alice", "#/topics/shop.orders", async (page) => {
    const [cookie, ended] = [await login("root"), await login("root")];
    await expectStatus(204, "/auth/logout", { cookie: ended, body: {} });
    await see(page, "td", "shop-order-2");
    await Promise.all([page.waitForResponse("**/scan"), button(page, "Follow live").click()]);
    for (const [at, port] of ports.console.entries()) {
      await cluster.restart(at);
      await expectStatus(401, "/api/features", { port, cookie: ended });
      await eventually(async () => {
        const { topics } = await json("/api/cluster", { port, cookie });
        assert.deepEqual(topics.filter((it) => it.offline || it.under_replicated), []);
      });
      cli("produce shop.orders", `shop-restart-${at}`);
      await see(page, "td", `shop-restart-${at}`);
    }
    await expectEverywhere(200, await cookieOf(page));
  }));

test("explains an expired session", async (context) => {
  await cluster.restart(0, { "console.session.timeout.ms": 20_000 });
  context.after(() => cluster.restart(0));
  await asUser("shop-ops", FIRST_BROKER, async (page) => {
    const cookie = await cookieOf(page);
    await expectSignedOut(page, "Your session has expired. Sign in again.");
    await expectEverywhere(401, cookie);
    assert.equal(page.url(), FIRST_BROKER);
    await audit(page, "console-expired");
  });
});

test("logs no password, token or cookie", () => {
  const secret = new RegExp(`${PASSWORD}|${CLIENT_SECRET}|eyJhbGci|__Host-`);
  assert.deepEqual(readLogs().split("\n").filter((line) => secret.test(line)), []);
});

test("explains a cluster without a quorum", () => asUser("shop-ops", FIRST_BROKER, async (page) => {
  await see(page, "tr", "shop.orders");
  for (const broker of cluster.brokers.slice(1)) broker.kill("SIGKILL");
  await see(page, ALERT, "The cluster has no quorum.");
  await page.reload();
  await see(page, ALERT, "The cluster has no quorum.");
  await audit(page, "console-no-quorum");
  await signOut(page);
  await expectSignedOut(page, "has not stored the sign-out");
}));
