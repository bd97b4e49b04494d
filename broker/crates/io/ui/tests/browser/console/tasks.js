// What a tenant's user does: search, follow, and the four actions.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { audit, follow, see, visit, withPage } from "../page.js";
import { PASSWORD, addHaystack, eventually, json, send, url } from "./cluster.js";
import {
  TENANTS, asUser, button, cli, cluster, cookieOf, expectAudit, field, readLogs,
} from "./fixture.js";
import { PREFIX } from "./keycloak.js";

const STATUS = "[role=status]";
const ALICE = `${PREFIX}alice`;

async function expectCommitted(page, group, offset) {
  const cookie = await cookieOf(page);
  await eventually(async () =>
    assert.equal((await json(`/api/offsets?group=${group}`, { cookie }))[0].committed, offset));
}

/** A debug build may need several budgets. */
async function finishSearch(page) {
  const summary = page.locator(`${STATUS} strong`, { hasText: "Found" });
  for (let budgets = 0; budgets < 5; budgets++) {
    if (!(await summary.innerText({ timeout: 120_000 })).includes("budget")) break;
    await button(page, "Continue").click();
  }
  return summary.innerText();
}

for (const { name, ssoUser } of TENANTS) {
  test(`${name}: finds a record among a million`, () => {
    addHaystack(cluster, name);
    return asUser(ssoUser, `#/topics/${name}.events`, async (page) => {
      if (name === "shop") await field(page, "Field").fill("status=lost");
      else await field(page, "Contains text").fill("lost");
      await page.keyboard.press("Enter");
      assert.equal(await finishSearch(page), "Found 1 record. Reached the end.");
      await see(page, "main", "Read 1,000,000 records");
      assert.match(page.url(), /lost/);
      if (name === "shop") await audit(page, "console-search");
      const [file] =
        await Promise.all([page.waitForEvent("download"), button(page, "Download").click()]);
      assert.equal(JSON.parse(readFileSync(await file.path())).key, "needle");
      await page.getByTitle("Open offset").click();
      await follow(page, "Open as page");
      await page.reload();
      await see(page, "pre", '"status": "lost"');
      await see(page, "td", `${name}-trace`);
    });
  });

  test(`${name}: sees its sizes and rejections`, () => asUser(ssoUser, "#/topics", async (page) => {
    const cookie = await cookieOf(page);
    const { topics } = await json("/api/cluster", { cookie });
    assert.ok(topics.find((it) => it.name === `${name}.orders`).bytes > 0);
    const body = { name: `${name}.wide`, partitions: 51 };
    assert.match((await send("/api/actions/create-topic", { cookie, body })).text, /limited to 50/);
    await visit(page, "#/tenants");
    await see(page, "tr", /Rules and limits on topics.* ago/);
  }));

  test(`${name}: resets a group`, () => asUser(ssoUser, `#/groups/${name}.app`, async (page) => {
    await follow(page, "Reset offsets");
    await button(page, "Preview").click();
    await see(page, "tr", "Repeats 3 offsets");
    if (name === "shop") await audit(page, "console-reset");
    await expectCommitted(page, `${name}.app`, 3);
    await button(page, "Reset 1 partition").click();
    await see(page, STATUS, "Offsets reset.");
    await expectCommitted(page, `${name}.app`, 0);
    await expectAudit(PREFIX + ssoUser, { api: "reset-offsets", what: `${name}.app` });
  }));
}

test("shows who can read and write a topic", () => {
  cli("acl create auditor --on topic:* --operation read");
  cli("acl create intern --on topic:shop.orders --operation read --host 127.0.0.1");
  cli("acl create intern --on topic:shop.orders --operation read --host 127.0.0.0/8 --deny");
  return asUser("root", "#/topics/shop.orders/access", async (page) => {
    await see(page, "tr", "User:shop-opsAllowedAllowed");
    await see(page, "tr", "User:auditorAllowed–");
    await see(page, "tr", "User:internDenied–127.0.0.1");
    assert.doesNotMatch(await page.innerText("main"), /bank/);
    await audit(page, "console-access");
    await visit(page, "#/acls?ACLs.filter=shop.orders");
    await see(page, "tr", "Resource type");
    assert.match(await page.innerText("tbody"), /auditor[^]*shop-ops|shop-ops[^]*auditor/);
  });
});

test("goes to an offset or a time, and follows", () => {
  const records = "#/topics/shop.orders/records";
  return asUser("shop-ops", `${records}?start=offset&offset=2`, async (page) => {
    await see(page, "tbody tr:first-child", "shop-order-2");
    await visit(page, `${records}?start=time&time=${new Date(Date.now() - 3_600_000).toJSON()}`);
    await see(page, "tbody tr:first-child", "shop-order-0");
    await Promise.all([page.waitForResponse("**/scan"), button(page, "Follow live").click()]);
    cli("produce shop.orders", "shop-live");
    await see(page, "td", "shop-live");
    await button(page, "Pause following").click();
    await see(page, STATUS, "Found 1 record. Paused.");
    cli("produce shop.orders", "shop-meanwhile");
    await button(page, "Follow live").click();
    await see(page, "td", "shop-meanwhile");
  });
});

test("produces a record", () => asUser("alice", "#/topics/shop.orders/produce", async (page) => {
  await field(page, "Value").fill('{"item": "shop-teapot", "note": ""}');
  await page.setViewportSize({ width: 1312, height: 700 });
  await field(page, "Value subject").press("Enter");
  await button(page, "Produce to partition 0").click();
  await see(page, STATUS, "Record written.");
  const { y, height } = await page.locator(`${STATUS} .notice`).boundingBox();
  assert.ok(y + height <= 700, "the outcome is off the screen");
  await audit(page, "console-produce");
  await follow(page, "shop.orders, partition 0");
  await see(page, "pre", '"item": "shop-teapot"');
  await see(page, ".chip", "Avro");
  await audit(page, "console-record");
  await expectAudit(ALICE, { api: "produce", what: "shop.orders-0" });
  assert.ok(!readLogs().includes("shop-teapot"), "the log has a record's content");
}));

test("resends a dead letter", () => asUser("alice", "#/topics/shop.dlq", async (page) => {
  await page.getByTitle("Open offset 0").click();
  await button(page, "Preview").click();
  await button(page, "Resend to shop.orders, partition 0").click();
  await see(page, STATUS, "Record written.");
  await audit(page, "console-resend");
  await follow(page, "shop.orders, partition 0");
  await see(page, "h1", "Record in shop.orders");
  await see(page, "pre", "shop-letter");
  assert.doesNotMatch(await page.innerText("main"), /__connect/);
  await expectAudit(ALICE, { api: "resend", what: "shop.dlq-0@0" });
}));

test("creates a topic, or explains the denial", () =>
  asUser("alice", "#/create-topic", async (page) => {
    await field(page, "Name").fill("elsewhere");
    await button(page, "Create topic").click();
    await see(page, STATUS, /Access denied.*needs an ACL that allows Create/);
    await audit(page, "console-denied");
    await expectAudit(ALICE, { message: "refused", resource: "elsewhere" });
    await field(page, "Name").fill("shop.returns");
    await button(page, "Create topic").click();
    await see(page, STATUS, "Topic created.");
    await audit(page, "console-create-topic");
    await follow(page, "shop.returns");
    await see(page, ".facts", "Partitions");
    await expectAudit(ALICE, { api: "create-topic", what: "shop.returns" });
  }));

test("works by keyboard alone", () => withPage(url, async (page) => {
  const link = (name) => page.getByRole("link", { name }).first();
  const enter = async (target, text = "") => {
    for (let tabs = 0; !await target.evaluate((it) => it.matches(":focus")); tabs++) {
      assert.ok(tabs < 100, `Tab does not reach ${target}`);
      await page.keyboard.press("Tab");
    }
    await page.keyboard.type(text);
    await page.keyboard.press("Enter");
  };
  // The browser rejects the incomplete form, and focuses the password.
  await enter(field(page, "Username"), "bank-ops");
  await enter(field(page, "Password"), PASSWORD);
  await see(page, "h1", "Overview");
  await enter(link("Topics"));
  await see(page, "h1", "Topics");
  await enter(link("bank.orders"));
  await enter(field(page, "Contains text"), "order-1");
  await see(page, STATUS, "Found 1 record.");
  await enter(page.getByTitle("Open offset"));
  await see(page, "pre", "bank-order-1");
  await page.keyboard.type("/bank.app\n");
  await enter(link("Reset offsets"));
  await enter(button(page, "Preview"));
  await enter(button(page, "Reset 1 partition"));
  await see(page, STATUS, "Offsets reset.");
  await enter(button(page, "bank-ops"));
  await enter(button(page, "Sign out"));
  await see(page, "h1", "Sign in");
}));
