// Daily tasks with records as applications write them, in `barnabas-broker dev`.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { after, test } from "node:test";

import { audit, closeBrowser, follow, see, visit, withPage } from "./page.js";
import { freePorts, start, startUi, startWithRegistry, stopAll } from "./processes.js";

const STATUS = "[role=status]";
const ROW = "tr.line-row";
const ORDERS = 240;
/** Orders are a minute apart, and the last one is an hour old. */
const timeOf = (id) => START_MS + id * 60_000;
const START_MS = Math.floor(Date.now() / 60_000 - 60 - ORDERS) * 60_000;

const [port, pagePort, registryPort] = await freePorts(3);
const { bootstrap, registry, cli } = await startWithRegistry(port, pagePort, registryPort);
const actions = ["--actions", "produce,resend,reset-offsets,create-topic"];
const { match: url } = await startUi("-b", bootstrap, "--registry", registry, ...actions);

/** As Python's `json.dumps` writes it, with a `Long` key and a tracing header. */
function order(id) {
  const key = Buffer.alloc(8);
  key.writeBigInt64BE(4_000_000_000n + BigInt(id));
  const name = id === 7 ? String.raw`M\u00fcller` : "Smith";
  const items = `[{"sku": "A-${id}", "price": ${id}.50}, {"sku": "B", "price": 1}]`;
  return JSON.stringify({
    partition: id % 3,
    timestamp: timeOf(id),
    keyBase64: key.toString("base64"),
    value: `{"id": ${id}, "customer": {"name": "${name}"}, "items": ${items}}`,
    headers: [{ name: "traceparent", value: `00-4bf92f3577b34da6a3ce929d0e0e4736-${id}-01` }],
  });
}

cli("topic create orders changes letters -p 3");
const produce = "produce orders --json --keep-timestamps --keep-partitions";
cli(produce, Array.from({ length: ORDERS }, (_, id) => order(id)).join("\n"));
const email = { name: "email", type: ["null", "string"] };
const row = { type: "record", name: "Value", fields: [email] };
cli("schema register changes-value -", JSON.stringify({
  type: "record", name: "db.shop.Envelope", fields: [{ name: "after", type: ["null", row] }],
}));
cli("produce changes --encode", '{"after": {"email": "ana@example.com"}}');
cli("produce letters --json", JSON.stringify({
  valueBase64: Buffer.from("\0\0\0\0\x01\x02\x02\x1eana@example.com").toString("base64"),
  headers: [
    { name: "traceparent", value: "kept" },
    { name: "kafka_dlt-original-topic", value: "changes" },
    { name: "kafka_dlt-exception-stacktrace", value: "at com.shop.Orders.handle()\n".repeat(80) },
  ],
}));

after(async () => {
  stopAll();
  await closeBrowser();
});

const field = (page, label) => page.getByLabel(label, { exact: true });
const button = (page, name) => page.getByRole("button", { name, exact: true });
const open = (target, check) => withPage(url, async (page) => {
  await see(page, "h1", "Overview");
  await visit(page, `#/${target}`);
  await check(page);
});

/** Waits until the list has the orders from `first` to `last`, in that order. */
async function expectOrders(page, first, last) {
  const length = Math.abs(last - first) + 1;
  await see(page, "small", new RegExp(`^${length} records?$`));
  const ids = (await page.locator(ROW).allTextContents()).map((it) => /"id": (\d+)/.exec(it)[1]);
  const step = Math.sign(last - first);
  assert.deepEqual(ids.map(Number), Array.from({ length }, (_, i) => first + i * step));
}

async function search(page, label, text) {
  await button(page, "Clear").click();
  await field(page, label).fill(text);
  await page.keyboard.press("Enter");
}

test("fills the screen with the newest records, and pages back", () =>
  open("topics/orders", async (page) => {
    await expectOrders(page, 239, 140);
    const { y, height } = await page.locator(ROW).nth(14).boundingBox();
    assert.ok(y + height <= 900, `the 15th record ends at ${y + height} px`);
    await see(page, ROW, "4000000239");
    await audit(page, "records");
    await visit(page, "#/topics/orders/records?text=id");
    await see(page, "strong", "There may be more");
    await Promise.all([page.waitForResponse(/scan$/), button(page, "Load newer").click()]);
    await see(page, "button", "Continue");
    await see(page, "strong", "There may be more");
    await visit(page, "#/topics/orders");
    for (const last of [40, 0]) {
      await button(page, "Load older").click();
      await expectOrders(page, 239, last);
    }
    await page.getByTitle("Open offset").last().click();
    await follow(page, "Open as page");
    await see(page, "h1", "Record in orders");
    await page.goBack();
    await expectOrders(page, 239, 0);
    await page.setViewportSize({ width: 1280, height: 800 });
    const { width } = await page.getByRole("columnheader", { name: "Value" }).first().boundingBox();
    assert.ok(width >= 440, `the value column has ${width} px`);
  }));

test("stays within two times, and pages both ways from one", () => {
  const [time, stop] = [100, 110].map((id) => new Date(timeOf(id)).toJSON());
  return open(`topics/orders/records?start=time&time=${time}&stop=${stop}`, async (page) => {
    await expectOrders(page, 100, 110);
    assert.equal(await button(page, "Load older").getAttribute("aria-disabled"), "true");
    await visit(page, `#/topics/orders/records?start=time&time=${time}`);
    await expectOrders(page, 100, 199);
    await button(page, "Load older").click();
    await expectOrders(page, 0, 199);
    await see(page, STATUS, "You have loaded records from before the start.");
    await visit(page, `#/topics/orders/records?stop=${new Date(timeOf(230)).toJSON()}`);
    await expectOrders(page, 239, 230);
  });
});

test("finds records, and opens them in place", () => open("topics/orders", async (page) => {
  for (const [label, text, first, last] of [
    ["Key", "4000000042", 42, 42],
    ["Header", "traceparent=00-4bf92f3577b34da6a3ce929d0e0e4736-9-01", 9, 9],
    ["Field", "items[0].price > 237", 239, 237],
    ["Contains text", "Müller", 7, 7],
  ]) {
    await search(page, label, text);
    await expectOrders(page, first, last);
  }
  await page.getByText("Müller").click();
  await see(page, ".details pre", '"name": "Müller"');
  await see(page, ".details td", "4bf92f");
  await audit(page, "records-open");
  await search(page, "Field", "costumer.name=Smith");
  await see(page, STATUS, "No record that was read has this field.");
  await search(page, "Field", "id=1 AND id=2");
  await see(page, STATUS, "unknown syntax");
  await visit(page, "#/topics/changes/records?field=after.email%3Dana@example.com");
  await see(page, STATUS, "Found 1 record.");
}));

test("produces and resends with the topic's schema", () =>
  open("topics/changes/produce", async (page) => {
    assert.equal(await field(page, "Value format").inputValue(), "schema");
    await button(page, "Insert example value").click();
    await field(page, "Headers").fill("content-type: application/json");
    await button(page, "Preview").click();
    await see(page, STATUS, "as name=value");
    await field(page, "Headers").fill("");
    await follow(page, "Records");
    await see(page, ROW, "ana@example.com");
    await page.goBack();
    assert.match(await field(page, "Value").inputValue(), /"email": "text"/);
    await field(page, "Value format").selectOption("text");
    await button(page, "Preview").click();
    await see(page, ".notice", "Consumers may fail to decode this.");
    await field(page, "Value format").selectOption("schema");
    await button(page, "Preview").click();
    await see(page, ".chip", "Avro");
    await button(page, /^Produce to partition/).click();
    await see(page, STATUS, "Record written.");
    await visit(page, "#/topics/letters");
    assert.ok((await page.locator(ROW).boundingBox()).height < 40);
    await page.getByTitle("Open offset").click();
    assert.ok((await page.locator("td > details").boundingBox()).height < 100);
    await button(page, "Preview").click();
    await see(page, "section:has(form) pre", "ana@example.com");
    const kept = page.getByRole("table", { name: "headers to send" }).locator("tbody tr");
    assert.deepEqual(await kept.allTextContents(), ["traceparentkept"]);
    await audit(page, "resend");
    await button(page, /^Resend to changes/).click();
    await see(page, STATUS, "Record written.");
    await follow(page, "Open as page");
    await see(page, ".notice", "You already resent this record");
  }));

test("creates a topic once", () => open("create-topic", async (page) => {
  await field(page, "Name").fill("returns");
  await field(page, "Configs").fill("retention.ms");
  await button(page, "Create topic").click();
  await see(page, STATUS, 'Write "retention.ms" as name=value.');
  await field(page, "Configs").fill("");
  await button(page, "Pause").click();
  await button(page, "Create topic").click();
  await see(page, STATUS, "Topic created.");
  assert.equal(await button(page, "Create topic").getAttribute("aria-disabled"), "true");
  await follow(page, "returns");
  await see(page, ".empty", "Loading…");
  await button(page, "Resume").click();
  await see(page, ".facts", "Partitions");
}));

test("explains lag with the numbers of the CLI", async () => {
  cli("group reset billing --topic orders -p 0 --to 75");
  cli("group reset billing --topic orders -p 1 --to 10");
  cli("topic trim orders -p 1 --to 30");
  // kcat takes `enable.auto.commit` for the topic property of that name, and commits anyway.
  const noCommits = ["-X", "enable.auto.offset.store=false"];
  const consumer = ["-b", bootstrap, "-X", "client.id=biller", ...noCommits];
  const { child } = await start("kcat", [...consumer, "-G", "billing", "orders"], /assigned/);
  await open("groups/billing", async (page) => {
    await see(page, "tr", /orders051 h \d+ min7580biller.*Offset 75/);
    await see(page, "tr", /orders170.*20 deleted unread1080biller.*Offset 30/);
    await see(page, "tr", /orders2up to 80–None80biller.*Offset 0/);
    await see(page, "[aria-label=partitions] tbody tr:first-child", /^orders170/);
    const { groups: [{ lag }] } = JSON.parse(cli("group describe billing --output json"));
    await see(page, ".facts", `Lag≥ ${lag}`);
    await audit(page, "group-lag");
    await follow(page, "Offset 75");
    await see(page, `${ROW}:first-child`, '"id": 225');
  });
  child.kill("SIGINT");
});

test("resets to a local time", () => open("groups/audit/reset?topic=orders", async (page) => {
  cli("group reset audit --topic orders --to end");
  await field(page, "Reset to").selectOption("time");
  const time = new Date(timeOf(234) - new Date().getTimezoneOffset() * 60_000);
  await field(page, "Local time").fill(time.toJSON().slice(0, 16));
  await button(page, "Preview").click();
  await see(page, "p", "The first records from");
  assert.equal(await page.getByText("Repeats 2 offsets").count(), 3);
  await field(page, "Local time").fill(`${new Date().getFullYear() + 2}-01-01T00:00`);
  cli("group reset audit --to start");
  await button(page, "Preview").click();
  await see(page, ".notice", "the time is after the last record in 3 of 3 partitions");
}));

test("reports a reset until the form is edited", () => {
  cli("group reset copier --topic orders:0 --to 50");
  return open("groups/copier/reset", async (page) => {
    await field(page, "Reset to").selectOption("shift");
    await button(page, "Preview").click();
    await button(page, "Reset 1 partition").click();
    await see(page, STATUS, "Offsets reset.");
    assert.doesNotMatch(await page.innerText("main"), /not a member/);
    await field(page, "Records").fill("2");
    assert.doesNotMatch(await page.innerText("main"), /Offsets reset/);
  });
});
