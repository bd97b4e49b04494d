// Screenshots and accessibility of the pages that the other tests do not open.

import assert from "node:assert/strict";
import { test } from "node:test";

import { audit, see, visit } from "../page.js";
import { BROKER, cliFor, directory, freePorts, start } from "../processes.js";
import { asUser, cli } from "./fixture.js";

/** Each page, with text that appears only once its data has loaded. */
const TENANT_PAGES = {
  overview: "shop.",
  brokers: "zone-c",
  "brokers/1": "shop.orders",
  partitions: "shop.orders",
  topics: "shop.orders",
  "topics/shop.orders/records": "shop-order-2",
  "topics/shop.orders/partitions": "End offset",
  "topics/shop.orders/consumers": "shop.app",
  "topics/shop.orders/throughput": "Data rate",
  "topics/shop.orders/schemas": "shop.orders-value",
  "topics/shop.orders/configs": "86400000",
  schemas: "shop.orders-value",
  "schemas/shop.orders-value": "BACKWARD",
  "schemas/shop.orders-value?compare=1": "BACKWARD",
  groups: "shop.app",
  "groups/shop.app": "Committed offset",
  connections: "DescribeConfigs on the cluster",
  "tenants/shop": "Within limit",
  acls: "Access denied.",
};
const ADMIN_PAGES = {
  overview: "bank.",
  "brokers/1": "authorizer.class.name",
  operations: "No replicas are moving",
  acls: "bank-ops",
  tenants: "bank",
  links: "old-cluster",
  "links/old-cluster": "legacy",
  backups: "Completed",
};

/** Subtests let one run report the problems of every page. */
async function auditAll(context, page, role, pages) {
  for (const [path, text] of Object.entries(pages)) {
    await context.test(`shows ${role} page ${path}`, async () => {
      await visit(page, "#/none");
      await see(page, "h1", "Page not found");
      await visit(page, `#/${path}`);
      await see(page, "main", text);
      await page.getByText("Loading…").first().waitFor({ state: "detached" });
      if (role === "tenant") assert.doesNotMatch(await page.innerText("body"), /\bbank/);
      await audit(page, `console-${role}-${path.replace(/\W/g, "-")}`);
    });
  }
}

test("shows tenant pages", (context) =>
  asUser("alice", "#/", (page) => auditAll(context, page, "tenant", TENANT_PAGES)));

test("offers a tenant only pages that it can use", () => asUser("alice", "#/", async (page) => {
  await see(page, "main", "cover only the topics and groups that you can see");
  const links = page.locator("#navigation a");
  const targets = await links.evaluateAll((all) => all.map((it) => it.hash));
  const sections =
    ["overview", "brokers", "topics", "schemas", "groups", "connections", "tenants"];
  assert.deepEqual(targets, sections.map((it) => `#/${it}`));
  await visit(page, "#/topics/shop.orders");
  await see(page, ".tabs", "Records");
  assert.doesNotMatch(await page.innerText("main"), /Access|needs an ACL/);
}));

test("shows a tenant's limits on a phone, and its largest topics", () =>
  asUser("alice", "#/tenants/shop", async (page) => {
    await page.setViewportSize({ width: 390, height: 844 });
    await see(page, "[aria-label=topics] tr", /shop\.orders\d/);
    for (const selector of [".limit", ".usage .badge"]) {
      const { x, width } = await page.locator(selector).first().boundingBox();
      assert.ok(x + width <= 390, selector);
    }
  }));

test("shows no inter-broker address", () => asUser("alice", "#/brokers", async (page) => {
  await see(page, "tr", /Online.*zone-c/);
  assert.doesNotMatch(await page.innerText("main"), /Address|127\.0\.0\.1/);
}));

test("shows admin pages", async (context) => {
  const [port, pagePort] = await freePorts(2);
  const args = ["dev", "--port", port, "--page-port", pagePort, "--dir", `${directory}/source`];
  await start(BROKER, args, /Stop with/);
  cliFor(`127.0.0.1:${port}`)("topic create legacy");
  cli(`link create old-cluster --source-bootstrap 127.0.0.1:${port} --topic legacy`);
  await asUser("root", "#/", async (page) => {
    await auditAll(context, page, "admin", ADMIN_PAGES);
    for (const link of await page.locator("#navigation a").all()) {
      const path = (await link.getAttribute("href")).slice(2);
      assert.ok(path in { ...TENANT_PAGES, ...ADMIN_PAGES }, `add the page ${path} to pages.js`);
    }
  });
});
