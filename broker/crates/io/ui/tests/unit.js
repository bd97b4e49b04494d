// The front end's logic that needs no browser.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { access, covers } from "../web/access.js";
import { diff } from "../web/diff.js";
import { bytes, duration, sum } from "../web/format.js";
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

test("a denial wins, also for everyone or from any host", () => {
  const acl = (principal, operation, is_allowed, host = "*") =>
    ({ principal, operation, is_allowed, host });
  const rows = access([
    acl("User:a", "All", true, "10.0.0.1"), acl("User:a", "Describe", true),
    acl("User:b", "Read", true), acl("User:b", "Read", false, "10.0.0.2"),
    acl("User:*", "Write", false),
  ]);
  assert.deepEqual(rows.map((it) => Object.values(it).join(" ")), [
    "User:a 10.0.0.1 Allowed Denied", "User:a *  Denied", "User:b * Allowed Denied",
    "User:b 10.0.0.2 Denied Denied", "User:* *  Denied",
  ]);
  const patterns = [["shop.", true], ["shop.", false], ["*", false], ["*", true]];
  const covered =
    patterns.map(([resource, is_prefix]) => covers({ resource, is_prefix }, "shop.a"));
  assert.deepEqual(covered, [true, false, true, false]);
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
  assert.deepEqual(pages.isDone, { older: false, newer: true });
});
