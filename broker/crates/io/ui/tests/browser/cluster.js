// `barnabas ui` against three brokers with ACLs.

import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:http";
import { after, test } from "node:test";

import {
  audit, checkMarkupStaysText, closeBrowser, createMarkup, follow, see, visit, withPage,
} from "./page.js";
import { CLI, cliFor, start, startCluster, startUi, stopAll } from "./processes.js";

const { brokers, bootstrap, alice } = await startCluster();
const cli = cliFor(bootstrap);
cli("topic create orders payments -p 6 -r 3");
cli("topic create strict -p 2 -r 3 --set min.insync.replicas=3");
cli("produce payments", "confidential");
createMarkup(cli);
const { child: ui, match: url } = await startUi("-b", bootstrap);
const { origin, port, hash } = new URL(url);

after(async () => {
  stopAll();
  await closeBrowser();
});

test("requires the token of this run", () => withPage(origin, async (page) => {
  await see(page, "[role=alert]", "A valid token is required");
  await page.goto(url);
  await see(page, "h1", "Overview");
  assert.doesNotMatch(page.url(), /token/);
  await page.reload();
  await see(page, "h1", "Overview");
  await visit(page, new URL((await startUi("-b", bootstrap)).match).hash);
  await see(page, "[role=alert]", "A valid token is required");
}));

test("serves only local reads, even with the token", async () => {
  const status = async (headers, method = "GET") => {
    const authorization = hash.replace("#token=", "Bearer ");
    const options = { method, headers: { authorization, ...headers } };
    const [response] = await once(get(`${origin}/api/topics/markup/records`, options), "response");
    return response.resume().statusCode;
  };
  assert.equal(await status({}), 200);
  assert.equal(await status({ authorization: "" }), 401);
  assert.equal(await status({ host: "other.invalid" }), 403);
  assert.equal(await status({ "sec-fetch-site": "same-site" }), 403);
  assert.equal(await status({}, "POST"), 405);
});

test("reports a port that is in use", () => {
  assert.throws(() => cli(`ui --port ${port}`), { status: 1, message: /choose another --port/ });
});

test("shows markup as text", () => withPage(url, checkMarkupStaysText));

test("shows racks, throughput, lag and members", () => withPage(url, async (page) => {
  await see(page, ".rack", /zone-b.*Broker 2.*Online/);
  await see(page, ".broker", "Controller");
  cli("group reset billing --topic orders --to start");
  cli("produce orders -p 0", Array.from({ length: 500 }, (_, i) => `order-${i}\n`).join(""));
  await see(page, ".key", /Produced [1-9]/);
  await see(page, ".key", "All groups 501");
  await page.getByRole("img", { name: "Throughput" }).press("ArrowLeft");
  await see(page, ".legend", /at \d\d:/);
  await audit(page, "overview");
  const consumer = ["-b", bootstrap, "-X", "client.id=biller", "-G", "billing", "orders"];
  await start("kcat", consumer, /assigned/);
  for (const [name, target, row] of [
    ["brokers", "#/brokers", bootstrap],
    ["topics", "#/topics", "payments"],
    ["topic", "#/topics/orders", "order-499"],
    ["groups", "#/groups", /billing.*Stable/],
    ["group", "#/groups/billing", /biller.*orders: 0, 1, 2, 3, 4, 5/],
    ["connections", "#/connections/ANONYMOUS", /ANONYMOUSbillerlibrdkafka.*127\.0\.0\.1/],
  ]) {
    await visit(page, target);
    await see(page, "tr", row);
    await audit(page, name);
  }
}));

test("explains what ACLs deny", async () => {
  cli("acl create alice --on topic:orders --operation read");
  cli("acl create alice --on topic:payments --operation describe");
  await withPage((await startUi("--properties", alice)).match, async (page) => {
    await see(page, ".notice", "Describe on the cluster");
    await see(page, ".badge", "No problems visible to you");
    await see(page, "tr", /payments.*\d B/);
    assert.doesNotMatch(await page.innerText("main"), /markup|billing/);
    await audit(page, "denied");
    await follow(page, "orders");
    await see(page, "td", "order-499");
    await follow(page, "Connections");
    await see(page, "tr", /alice.*PLAIN/);
    assert.doesNotMatch(await page.innerText("main"), /ANONYMOUS/);
    for (const [target, message] of [
      ["#/topics/orders/configs", "DescribeConfigs on this topic"],
      ["#/topics/payments", "Read on this topic"],
      ["#/topics/markup", "Topic not found"],
      ["#/operations", "Replica moves are unavailable"],
    ]) {
      await visit(page, target);
      await see(page, ".notice", message);
    }
  });
});

test("denies a reset at its preview", async () => {
  cli("group reset watched --topic orders --to end");
  cli("acl create alice --on group:watched --operation describe");
  const { match } = await startUi("--properties", alice, "--actions", "reset-offsets");
  await withPage(match, async (page) => {
    await see(page, "h1", "Overview");
    await visit(page, "#/groups/watched/reset");
    await page.getByRole("button", { name: "Preview" }).click();
    await see(page, ".notice", "Read on the group and its topics");
  });
});

test("shows the progress of a move", () => withPage(url, async (page) => {
  cli("topic create archive -p 1 -r 1");
  cli("partition move archive -p 0 --to 2");
  cli("produce archive", `${"x".repeat(10_000)}\n`.repeat(4000));
  const args = `-b ${bootstrap} partition move archive -p 0 --to 3 --throttle 200Ki`.split(" ");
  const { child: move } = await start(CLI, args, /./);
  await see(page, ".notice", "Moving 1 partition");
  await follow(page, "View operations");
  // Partition 0, from broker 2 to broker 3.
  await see(page, "tr", /archive023[1-9]\d?%/);
  await audit(page, "moves");
  move.kill("SIGINT");
  await see(page, ".empty", "No replicas are moving");
}));

test("survives the loss of the bootstrap broker", () => withPage(url, async (page) => {
  await see(page, ".stats", "3 / 3");
  brokers[0].kill("SIGKILL");
  await see(page, ".rack", /zone-a.*Broker 1.*Offline/);
  await see(page, ".notice", /Partitions are under-replicated.*Next step/);
  await audit(page, "degraded");
  const problem = page.locator(".notice", { hasText: "are under-replicated" });
  const all = problem.getByRole("link").first();
  const total = await all.innerText();
  await all.click();
  await see(page, ".card", `${total}, including`);
  await audit(page, "partitions");
  await follow(page, "Overview");
  await see(page, ".badge", "Unhealthy");
  await see(page, ".notice", /below min\.insync\.replicas reject writes.*strict-0/);
  await visit(page, "#/partitions?condition=under_min_isr");
  await see(page, "tr", /strict1below min\.insync\.replicas/);
  await visit(page, "#/brokers/1");
  await see(page, ".badge", "Offline");
  await see(page, "tr", "1 out of sync");
  await audit(page, "broker-offline");
  await visit(page, "#/topics");
  await page.locator("tr", { hasText: "orders" }).getByText("6 under-replicated").click();
  await see(page, ".card", "6 partitions");
  await visit(page, "#/topics/orders/partitions");
  await see(page, ".badge", "6 under-replicated");
  await see(page, "td", "1 out of sync");
}));

test("exits with 0 when interrupted", async () => {
  ui.kill("SIGINT");
  assert.deepEqual(await once(ui, "exit"), [0, null]);
});
