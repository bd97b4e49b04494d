// A download of a large window, compared with `barnabas consume`.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { audit, closeBrowser, see, withPage } from "./page.js";
import { BROKER, cliFor, directory, freePorts, start, stopAll } from "./processes.js";

const STATUS = "[role=status]";
const WRITTEN = 26_000;
/** Records are a millisecond apart. The window starts after the first 2,000. */
const BASE_MS = Math.floor(Date.now() / 1000 - 3600) * 1000;
const START_MS = BASE_MS + 2000;

const [port, pagePort] = await freePorts(2);
const { match: url } = await start(BROKER, [
  "dev", "--port", port, "--page-port", pagePort, "--dir", `${directory}/dev`,
  ...[
    "log.cleaner.backoff.ms=200", "transaction.state.log.num.partitions=1",
    "transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1",
  ].flatMap((it) => ["--override", it]),
], /http:\/\/[\d.:]+\//);
const cli = cliFor(`127.0.0.1:${port}`);
const KCAT = [
  "-b", `127.0.0.1:${port}`, "-P", "-t", "ledger", "-K:", "-m", "60", "-X", "transactional.id=t",
];

after(async () => {
  stopAll();
  await closeBrowser();
});

const lines = (text) => text.toString().split("\n").filter(Boolean);
const times = (length, line) => Array.from({ length }, (_, i) => `${line(i)}\n`).join("");

const consume = (...flags) =>
  lines(cli(["consume", "ledger", "-f", "%p %o %T %k %s\\n", ...flags])).sort();

/** `record` returns the key and the timestamp. The partitions take turns. */
const produce = (length, record) => cli(
  "produce ledger --json --keep-timestamps --keep-partitions",
  times(length, (i) => JSON.stringify({ partition: i % 3, value: `v${i}`, ...record(i) })),
);

async function until(isMet) {
  for (const deadline = Date.now() + 60_000; !isMet(); await sleep(200)) {
    assert.ok(Date.now() < deadline, `timed out: ${isMet}`);
  }
}

/** Leaves a gap at every seventh record. */
async function writeAndCompact() {
  const configs = ["cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0"];
  cli(["topic", "create", "ledger", "-p", "3", ...configs.flatMap((it) => ["--set", it])]);
  produce(WRITTEN, (i) => ({ key: i % 7 ? `k${i}` : "repeated", timestamp: BASE_MS + i }));
  await until(() => {
    // Only closed segments are compacted.
    produce(3, () => ({ key: "filler", timestamp: Date.now() }));
    return consume("--exit", "--grep", "repeated").length === 3;
  });
  cli("topic alter ledger --set cleanup.policy=delete --set segment.ms=86400000");
}

/** The second producer has the same transactional ID, and so aborts the open transaction. */
async function abortAndCommit() {
  const kcat = spawn("kcat", KCAT, { stdio: ["pipe", "ignore", "ignore"] });
  try {
    // kcat reads whole blocks, and commits at the end of its input.
    kcat.stdin.write(times(2000, (i) => `a${i}:aborted`));
    await until(() => consume("--exit", "--uncommitted", "--grep", "aborted").length >= 250);
    await withPage(`${url}#/topics/ledger`, async (page) => {
      await see(page, "small", "An open transaction hides the newest records");
      assert.doesNotMatch(await page.innerText("tbody"), /aborted/);
    });
  } finally {
    kcat.kill("SIGKILL");
  }
  execFileSync("kcat", KCAT, { input: times(1000, (i) => `c${i}:committed`), stdio: "pipe" });
  await until(() => consume("--exit", "--grep", "committed").length === 1000);
}

async function download(page) {
  const button = page.getByRole("button", { name: "Download", exact: true });
  const [file] = await Promise.all([page.waitForEvent("download"), button.click()]);
  assert.equal(file.suggestedFilename(), "ledger.jsonl");
  const records = lines(readFileSync(await file.path())).map((it) => JSON.parse(it));
  return records.map((it) => [it.partition, it.offset, it.timestamp_ms, it.key, it.value].join(" "))
    .sort();
}

test("downloads what the CLI prints for a window", async () => {
  await writeAndCompact();
  await abortAndCommit();
  const stopMs = Math.ceil(Date.now() / 1000) * 1000;
  produce(30, (i) => ({ key: `late${i}`, timestamp: stopMs + 1 + i }));
  const bounds = ["--offset", `@${START_MS}`, "--until", `@${stopMs + 1}`];
  const [committed, all] = [consume(...bounds), consume(...bounds, "--uncommitted")];
  assert.ok(committed.length >= 20_000 && all.length >= committed.length + 250);
  const [time, stop] = [START_MS, stopMs].map((it) => new Date(it).toJSON());
  const target = `${url}#/topics/ledger/records?start=time&time=${time}&stop=${stop}`;
  await withPage(target, async (page) => {
    await see(page, "small", "100 records");
    assert.deepEqual(await download(page), committed);
    await see(page, STATUS, `Saved ${committed.length.toLocaleString("en")} records.`);
    await audit(page, "download");
    await page.getByRole("searchbox", { name: "Filter these records" }).fill("Committed");
    assert.deepEqual(await download(page), committed.filter((it) => it.endsWith("committed")));
    await page.getByLabel("Transactions").selectOption("all");
    await see(page, "small", "Select Search to apply the changed form.");
    await page.getByRole("button", { name: "Search" }).click();
    await see(page, "small", "100 records");
    assert.deepEqual(await download(page), all);
  });
});
