// Schemas and decoded records, in `barnabas-broker dev` and in `barnabas ui`.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { MARKUP, audit, closeBrowser, follow, see, visit, withPage } from "./page.js";
import { freePorts, startUi, startWithRegistry, stopAll } from "./processes.js";

/** Too large for a JavaScript number. */
const AMOUNT = "9007199254740993";
const SCRIPT = "<script>0</script>";

const [port, pagePort, registryPort, closedPort] = await freePorts(4);
const { bootstrap, registry, cli } = await startWithRegistry(port, pagePort, registryPort);
const record = (name, ...fields) => JSON.stringify({ type: "record", name, doc: SCRIPT, fields });
const total = { name: "total", type: "Money" };

cli("topic create orders");
cli(["schema", "register", MARKUP, "-"], record("Money", { name: "cents", type: "long" }));
for (const fields of [[total], [total, { name: "note", type: "string", default: SCRIPT }]]) {
  const command = ["schema", "register", "orders-value", "-", "--reference", `Money=${MARKUP}`];
  cli(command, record("Order", ...fields));
}
cli("schema register orders-key - --type json", '{"type": "string"}');
cli("schema register refund -", 'syntax = "proto3"; message Refund { string reason = 1; }');
cli('produce orders --encode --encode-key -k "alice"', `{"total": {"cents": ${AMOUNT}}}`);
cli("produce orders --encode=refund", '{"reason": "late"}');
cli("produce orders --json", '{"value": "plain"}\n{"valueBase64": "AAAAAGP/"}');

after(async () => {
  stopAll();
  await closeBrowser();
});

for (const [server, url] of [
  ["dev", `http://127.0.0.1:${pagePort}/`],
  ["cli", (await startUi("-b", bootstrap, "--registry", registry)).match],
]) {
  test(`${server}: decodes records`, () => withPage(url, async (page) => {
    await follow(page, "orders");
    await see(page, "td", `Avro #3{"total":{"cents":${AMOUNT}},"note":"${SCRIPT}"}`);
    await see(page, "td", 'JSON Schema #4"alice"');
    await see(page, "td", 'Protobuf #5{"reason":"late"}');
    await see(page, "td", /^plain$/);
    await page.getByText("0000000063ff").click();
    await see(page, ".details", /ID 99.*not found/);
    await audit(page, `decoded-${server}`);
    await visit(page, "#/topics/orders/schemas");
    await see(page, "tr", "orders-key");
    assert.equal(await page.locator("tbody tr").count(), 2);
  }));

  test(`${server}: shows versions and references`, () => withPage(url, async (page) => {
    await follow(page, "Schemas");
    // Version 2, ID 3.
    await see(page, "tr", "orders-valueAvroorders23");
    await audit(page, `schemas-${server}`);
    await follow(page, "orders-value");
    await see(page, "pre", '"name": "note"');
    await see(page, ".facts", "BACKWARD");
    await audit(page, `subject-${server}`);
    await page.getByLabel("Compare with").selectOption("1");
    await page.reload();
    await see(page, "ins", '"name": "note"');
    assert.equal(await page.locator("del").count(), 0);
    await audit(page, `diff-${server}`);
    await follow(page, "Version 1");
    await see(page, "[aria-current]", "Version 1");
    assert.doesNotMatch(await page.innerText("pre"), /note/);
    await follow(page, MARKUP);
    await see(page, "pre", "cents");
    await see(page, "h1", MARKUP);
    assert.equal(await page.locator("main :is(img, script)").count(), 0);
    await visit(page, "#/schemas/missing");
    await see(page, ".notice", "not found");
  }));
}

for (const [flags, message] of [
  [[], "No schema registry is configured"],
  [["--registry", `http://127.0.0.1:${closedPort}`], "connection to the schema registry failed"],
]) {
  test(`still shows records: ${message}`, async () => {
    await withPage((await startUi("-b", bootstrap, ...flags)).match, async (page) => {
      await follow(page, "orders");
      await see(page, "td", "0000000063ff");
      await follow(page, "Schemas");
      await see(page, ".card > p", message);
    });
  });
}
