// Lists and downloads, against a model of src/scan.rs with one partition.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

/** The timestamp of each offset. */
let log = [];
/** Fields that every slice has in addition. */
let extras = {};
/** How many of the next slices find the partition offline. */
let outages = 0;

/** Like a lookup that lands on a transaction marker, a start time starts at offset 0. */
function scanSlice({ start, stop, backward, follow, cursor = [], count = 100 }) {
  const origin = start === "latest" ? log.length : 0;
  let [, low, high] = cursor[0] ?? (backward ? [0, 0, origin] : [0, origin, log.length]);
  const unavailable = outages > 0 ? [[0, "offline"]] : [];
  outages -= unavailable.length;
  if (follow && !backward && !unavailable.length) high = log.length;
  const [from, to] = backward ? [stop, start.time] : [start.time, stop];
  const [records, before] = [[], high - low];
  while (low < high && records.length < count) {
    const offset = backward ? --high : low++;
    if (log[offset] < (from ?? 0) || log[offset] > (to ?? Infinity)) continue;
    const parts = { key: null, value: null, headers: [], headers_left_out: 0 };
    records.push({ partition: 0, offset, timestamp_ms: log[offset], ...parts });
  }
  return {
    records, started: cursor.length ? [] : [[0, origin]], cursor: [[0, low, high]],
    is_done: low === high && !unavailable.length, is_settled: true,
    advanced: before - (high - low), remaining: high - low,
    scanned: 0, bytes: 0, undecoded: 0, throttle_ms: 0, skipped: [], unavailable, held: [],
    ...extras,
  };
}

Object.defineProperty(globalThis, "localStorage", { value: undefined });
const [location, history] = [{ hash: "" }, { replaceState: (state) => history.state = state }];
Object.assign(globalThis, {
  location,
  history,
  dispatchEvent() {},
  fetch: async (_, { body }) => globalThis.Response.json(scanSlice(JSON.parse(body))),
});
const { updates } = await import("../web/api.js");
const { Export, RECORDS_MAX } = await import("../web/export.js");
const { enterView, viewState } = await import("../web/router.js");
const { Scan } = await import("../web/scan.js");
const { pairProblem, pairs } = await import("../web/submit.js");

const range = (from, to) => Array.from({ length: to - from }, (_, i) => from + i);
const listed = (scan) => scan.pages.records.map((it) => it.offset).toReversed();

function open(length, query) {
  [log, extras] = [range(0, length), {}];
  return new Scan("t", { start: "earliest", direction: "newer", stop: null, filter: {}, ...query });
}

async function loadAll(scan, direction) {
  do await scan.run(direction); while (!scan.pages.isDone[direction]);
}

async function download(scan, isWanted = () => true) {
  const file = new Export(scan, isWanted, new globalThis.AbortController().signal);
  await file.run(() => {});
  return { offsets: file.lines.map((it) => JSON.parse(it).offset), omissions: file.omissions };
}

async function until(isMet) {
  while (!isMet()) await sleep(10);
}

test("a list stays within its window, and a download has all of it", async () => {
  const scan = open(2000, { start: { time: 300 }, stop: 1570 });
  await loadAll(scan, "newer");
  assert.deepEqual([listed(scan), scan.pages.total], [range(571, 1571), 1271]);
  await loadAll(scan, "older");
  assert.deepEqual([listed(scan), scan.pages.total], [range(300, 1300), 1271]);
  assert.deepEqual(await download(scan), { offsets: range(300, 1571), omissions: [] });
  assert.deepEqual((await download(scan, (it) => it.offset % 1000 === 500)).offsets, [500, 1500]);
});

test("paging reaches the records that a start time excludes, but a download does not", async () => {
  const scan = open(400, { start: { time: 350 } });
  await loadAll(scan, "newer");
  assert.deepEqual([listed(scan), scan.hasLeftStart], [range(350, 400), false]);
  await loadAll(scan, "older");
  assert.deepEqual([listed(scan), scan.hasLeftStart], [range(0, 400), true]);
  assert.deepEqual((await download(scan)).offsets, range(350, 400));
});

test("a download says what it lacks", async () => {
  const scan = open(RECORDS_MAX, {});
  assert.deepEqual((await download(scan)).omissions, []);
  log.push(0);
  const { offsets, omissions } = await download(scan);
  assert.equal(offsets.length, RECORDS_MAX);
  assert.match(omissions.join(), /cut at the limit of 100,000 records/);
  [log, extras] = [[0], { undecoded: 1, skipped: [{ offsets: { start: 1, end: 3 } }] }];
  assert.match((await download(scan)).omissions.join(), /skips 2 offsets.*omits 1 record/);
});

test("a paused live list catches up", async () => {
  const scan = open(5, { start: "latest", isLive: true });
  scan.run();
  await until(() => scan.last);
  updates.arePaused = true;
  log = range(0, 1605);
  // Longer than the pause between two slices.
  await sleep(1300);
  assert.equal(scan.pages.total, 0);
  updates.arePaused = false;
  await until(() => scan.pages.total === 1600);
  scan.cancel();
  assert.deepEqual((await download(scan)).offsets, range(5, 1605));
});

test("a live download waits for an offline partition", async () => {
  const scan = open(5, { start: "latest", isLive: true });
  scan.run();
  await until(() => scan.last);
  scan.cancel();
  [log, outages] = [range(0, 8), 1];
  assert.deepEqual(await download(scan), { offsets: [5, 6, 7], omissions: [] });
});

test("only Back restores a view, and not after a sign-out", () => {
  const go = (hash, state = null) => {
    [location.hash, history.state] = [hash, state];
    enterView();
    return viewState("draft", () => ({}));
  };
  const [draft, entry] = [go("#/a"), history.state];
  go("#/b");
  assert.notEqual(go("#/a"), draft);
  assert.equal(go("#/a", entry), draft);
  enterView({ forget: true });
  assert.notEqual(go("#/a", entry), draft);
});

test("rejects lines that are not name=value", () => {
  const isWrong = (text, needsValue) => Boolean(pairProblem(pairs(text), needsValue));
  for (const text of ["a: b/c", "a:b", "type: text/plain; charset=utf-8"]) {
    assert.ok(isWrong(text, false), text);
  }
  assert.ok(isWrong("retention.ms", true));
  assert.ok(!isWrong("empty\nurn:a=b: c", false));
});
