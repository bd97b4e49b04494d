// The front end's logic that needs no browser.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { diff } from "../web/diff.js";
import { example } from "../web/example.js";
import { bytes, duration, instant, localTime, sum } from "../web/format.js";
import { indent, unescape } from "../web/json.js";
import { KEPT_MAX, Pages } from "../web/pages.js";

test("Preact is an unmodified copy of the pinned package", () => {
  for (const [copy, original] of [["mjs", "dist/preact.mjs"], ["LICENSE", "LICENSE"]]) {
    const files = [`web/vendor/preact.${copy}`, `node_modules/preact/${original}`];
    assert.equal(...files.map((path) => readFileSync(path, "utf8")));
  }
});

test("indents JSON without changing its meaning", () => {
  const source = String.raw`{"n":9007199254740993,"s":"M\u00fcller, \\u00fc \u0022 \/","e":[]}`;
  const lines = ['"n": 9007199254740993,', String.raw`"s": "Müller, \\u00fc \u0022 /",`, '"e": []'];
  assert.equal(indent(source), `{\n  ${lines.join("\n  ")}\n}`);
  for (const text of ["{not json", String.raw`C:\u0041`]) {
    assert.equal(unescape(indent(text)), text);
  }
});

test("a diff restores both texts", () => {
  const [before, after] = ["a\nb\nc\nd", "a\nc\nx\nd"];
  const runs = diff(before, after);
  const without = (sign) => runs.filter((it) => it.sign !== sign).flatMap((it) => it.lines);
  assert.deepEqual([without("+").join("\n"), without("-").join("\n")], [before, after]);
  assert.equal(runs.map((it) => it.sign).join(""), " - + ");
});

test("formats amounts, and never shows an unknown one as zero", () => {
  assert.deepEqual([1536, null].map(bytes), ["1.5 KiB", "–"]);
  assert.deepEqual([61, 3660, 400_000].map(duration), ["1 min 1 s", "1 h 1 min", "4 days"]);
  assert.deepEqual([[0, null], [2, null], []].map(sum), [null, 2, 0]);
});

test("an unchanged time stays in its half of a repeated hour", () => {
  process.env.TZ = "Europe/Berlin";
  const second = Date.parse("2026-10-25T02:30:00+01:00");
  assert.equal(instant(localTime(second), second), second);
  assert.equal(instant("2026-10-25T04:00", second), Date.parse("2026-10-25T03:00Z"));
  assert.ok(Number.isNaN(instant("", NaN)));
});

test("builds an example in each schema language", () => {
  const build = (format, schema, message) => JSON.parse(example({
    format, text: typeof schema === "string" ? schema : JSON.stringify(schema),
  }, message));
  const types = {
    at: { type: "long", logicalType: "timestamp-millis" },
    total: { type: "bytes", logicalType: "decimal", precision: 6 },
    state: ["null", { type: "enum", name: "a.State", symbols: ["NEW"] }],
    history: { type: "array", items: "State" },
    next: ["null", "Order"],
  };
  const fields = Object.entries(types).map(([name, type]) => ({ name, type }));
  assert.deepEqual(build("AVRO", { type: "record", name: "Order", fields }), {
    at: "2026-12-31T23:59:00Z", total: 0, state: "NEW", history: ["NEW"], next: null,
  });
  const properties = { id: { $ref: "#/$defs/id" }, day: { type: "string", format: "date" } };
  const json = { properties, $defs: { id: { type: ["null", "integer"] } } };
  assert.deepEqual(build("JSON", json), { id: 0, day: "2026-12-31" });
  const proto = `syntax = "proto3"; // message No {
    message A { repeated B b = 1 [deprecated = true]; map<string, int32> m = 2;
      oneof x { bool y = 3; string z = 4; } enum E { FIRST = 0; } }
    message B { optional A.E e = 1; sint64 n = 2; }`;
  assert.deepEqual(build("PROTOBUF", proto), { b: [{ e: "FIRST", n: 0 }], m: {}, y: false });
  assert.deepEqual(build("PROTOBUF", proto, "B"), { e: "FIRST", n: 0 });
});

test("pages drop the far end, and read it again on the way back", () => {
  const end = KEPT_MAX + 100;
  const range = (from, to) => Array.from({ length: to - from }, (_, i) =>
    ({ partition: 0, offset: from + i, timestamp_ms: 0 }));
  const ends = () => [pages.records[0].offset, pages.records.at(-1).offset];
  const pages = new Pages();
  const first = { cursor: [[0, 0, 0]], started: [[0, end]], is_done: true };
  pages.add("older", { ...first, records: range(0, end) });
  assert.deepEqual([ends(), pages.cursors.newer], [[KEPT_MAX - 1, 0], [[0, KEPT_MAX, end]]]);
  const back = { cursor: [[0, end, end]], started: [], is_done: true };
  pages.add("newer", { ...back, records: range(KEPT_MAX - 1, end) });
  assert.deepEqual([ends(), pages.cursors.older], [[end - 1, 100], [[0, 0, 100]]]);
  assert.equal(pages.total, end);
  assert.deepEqual(pages.isDone, { older: false, newer: true });
});
