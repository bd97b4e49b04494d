// Prints the cost of concurrent searches, and page times with many topics. A missed goal is not
// an error. Usage: bench.js [SECONDS [TOPICS]], where 0 skips that part.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { log } from "node:console";
import { readFileSync, writeFileSync } from "node:fs";
import { Agent } from "node:https";
import { performance } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { closeBrowser, see, withPage } from "../page.js";
import { CLI, stopAll, writeProperties } from "../processes.js";
import {
  CERTIFICATE, PASSWORD, addHaystack, addTenant, eventually, json, login, ports, send, startConsole,
} from "./cluster.js";

const [SECONDS = 30, TOPICS = 10_000] = process.argv.slice(2).map(Number);
const SEARCHES = 20;
const PAGE_LOADS = 3;

const cluster = await startConsole();
const { cli, brokers } = cluster;
const names = (prefix, length) => Array.from({ length }, (_, i) => `${prefix}-${i}`);

function report(name, value, goal, unit) {
  const verdict = value <= goal ? "met" : "MISSED";
  log(`${name}: ${value.toFixed(1)} ${unit} (goal ${goal.toFixed(1)}, ${verdict})`);
}

const memoryMib = ({ pid }, name) =>
  parseInt(readFileSync(`/proc/${pid}/status`, "utf8").split(`${name}:`)[1]) / 1024;

/** The quiet tenant of `make bench-tenants`: 300 records of 1 KiB per second, with `acks=all`. */
async function quietP99(seconds) {
  const properties = writeProperties("quiet", {
    "bootstrap.servers": cluster.sasl,
    "security.protocol": "SASL_SSL",
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": CERTIFICATE,
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required " +
      `username="quiet" password="${PASSWORD}";`,
  });
  const command = `bench produce quiet.orders --rate 300 --seconds ${seconds} --output json`;
  const args = ["--properties", properties, ...command.split(" ")];
  return JSON.parse((await promisify(execFile)(CLI, args)).stdout)[0].p99Ms;
}

/** Searches on the first broker like the page does, and starts again at the end. */
async function search(cookie, load) {
  const agent = new Agent({ keepAlive: true });
  for (let cursor = []; load.isRunning;) {
    const body = { filter: { field: "status=lost" }, cursor };
    const { status, text } = await send("/api/topics/noisy.events/scan", { cookie, body, agent });
    if (status === 429) {
      load.rejected += 1;
      await sleep(1000);
      continue;
    }
    assert.equal(status, 200, text);
    const slice = JSON.parse(text);
    load.scanned += slice.scanned;
    cursor = slice.is_done ? [] : slice.cursor;
    await sleep(slice.throttle_ms);
  }
  agent.destroy();
}

async function measureSearches() {
  const [members, others] = [names("noisy", SEARCHES), names("solo", SEARCHES)];
  ["quiet", ...members, ...others].forEach(cluster.addUser);
  addTenant(cluster, "quiet", ["quiet"]);
  cli("tenant create noisy --prefix noisy. --principal noisy-*");
  cli("acl create User:* --on topic:noisy.events --operation read");
  cli("topic create quiet.orders -p 3 -r 3");
  addHaystack(cluster, "noisy");
  await reportPage("topics/noisy.events", "tbody code", "a million records");
  await quietP99(2);
  const alone = await quietP99(Math.ceil(SECONDS / 2));
  log(`p99 of the quiet tenant alone: ${alone} ms`);
  // One baseline for both loads, because the allocator may keep the memory of the first.
  const before = brokers.map((it) => memoryMib(it, "VmRSS"));
  for (const [who, users] of [["one tenant", members], ["unrelated users", others]]) {
    const cookies = [];
    for (const user of users) cookies.push(await login(user));
    // Resets the peak RSS.
    for (const { pid } of brokers) writeFileSync(`/proc/${pid}/clear_refs`, "5");
    const [load, started] = [{ isRunning: true, scanned: 0, rejected: 0 }, performance.now()];
    const [p99] = await Promise.all([
      quietP99(SECONDS).finally(() => (load.isRunning = false)),
      ...cookies.map((cookie) => search(cookie, load)),
    ]);
    const rate = Math.round(1000 * load.scanned / (performance.now() - started));
    log(`${SEARCHES} searches by ${who}: ${rate} records/s, ${load.rejected} responses with 429`);
    brokers.forEach((it, at) =>
      report(`  RSS added on broker ${at + 1}`, memoryMib(it, "VmHWM") - before[at], 64, "MiB"));
    report("  p99 of the quiet tenant", p99, Math.max(3 * alone, 10), "ms");
  }
}

/** Each load is by a new user, so the broker has no snapshot for it. */
async function timePage(user, path, selector) {
  const origin = `https://localhost:${ports.console[0]}`;
  cluster.addUser(user);
  const cookies = (await login(user)).split("; ").map((pair) => {
    const [name, value] = pair.split(/=(.*)/);
    return { name, value, url: origin };
  });
  let ms;
  await withPage(origin, async (page) => {
    await see(page, "h1", "Sign in");
    await page.goto("about:blank");
    await page.context().addCookies(cookies);
    await page.goto(`${origin}/#/${path}`, { waitUntil: "commit" });
    // Playwright's own polling backs off to 500 ms.
    ms = await page.evaluate(`(async () => {
      while (!document.querySelector("${selector}")) {
        if (performance.now() > 60_000) throw new Error("the page did not load");
        await new Promise(requestAnimationFrame);
      }
      return performance.now();
    })()`);
  });
  return ms;
}

async function reportPage(path, selector, load) {
  const times = [];
  for (const user of names(path.replace("/", "-"), PAGE_LOADS)) {
    times.push(await timePage(user, path, selector));
  }
  const median = times.sort((a, b) => a - b)[Math.floor(PAGE_LOADS / 2)];
  report(`#/${path} with ${load}, median of ${PAGE_LOADS}`, median, 1000, "ms");
}

async function measurePages() {
  for (const topics = names("topic", TOPICS); topics.length;) {
    cli(["topic", "create", "-p", "1", "-r", "1", ...topics.splice(0, 500)]);
  }
  cli("produce topic-0", "first");
  cli("acl create User:* --on topic:* --operation read");
  cli("acl create User:* --on cluster --operation describe");
  const cookie = await login("root");
  await eventually(async () => {
    const { topics, gaps } = await json("/api/cluster", { cookie });
    assert.ok(topics.length >= TOPICS && !gaps.offsets, JSON.stringify(gaps));
  }, 300_000);
  const pages = { overview: ".stats", topics: "tbody a", "topics/topic-0": "tbody code" };
  for (const [path, selector] of Object.entries(pages)) {
    await reportPage(path, selector, `${TOPICS} topics`);
  }
}

try {
  if (SECONDS) await measureSearches();
  if (TOPICS) await measurePages();
} finally {
  stopAll();
  await closeBrowser();
}
