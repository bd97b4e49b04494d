// The UI of `barnabas-broker dev`, and the behavior that does not depend on the server.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import {
  MARKUP, audit, checkMarkupStaysText, closeBrowser, createMarkup, follow, see, withPage,
} from "./page.js";
import { BROKER, cliFor, directory, freePorts, start, stopAll } from "./processes.js";

const [port, pagePort] = await freePorts(2);
const args = ["dev", "--port", port, "--page-port", pagePort, "--dir", `${directory}/dev`];
const { child: broker, match: url } = await start(BROKER, args, /http:\/\/[\d.:]+\//);
const cli = cliFor(`127.0.0.1:${port}`);
const get = async (path) => (await fetch(`${url}api/${path}`)).json();

/** Replaces fields of the real response, for states that are expensive to create. */
async function override(page, fields) {
  const json = { ...await get("cluster"), ...fields };
  await page.route("**/api/cluster", (route) => route.fulfill({ json }));
}

after(async () => {
  stopAll();
  await closeBrowser();
});

test("shows an empty broker, then new data as text", () => withPage(url, async (page) => {
  await see(page, ".empty", "No topics yet");
  await audit(page, "empty");
  createMarkup(cli);
  await checkMarkupStaysText(page);
}));

test("updates keep the focus and the filter", () => withPage(`${url}#markup`, async (page) => {
  await page.getByRole("searchbox").fill("sec");
  await see(page, ".empty", "No records match");
  cli("produce markup", "second");
  await see(page, "td", "second");
  await page.keyboard.type("ond");
  assert.equal(await page.getByRole("searchbox").inputValue(), "second");
}));

test("a rejected search shows only the cause", () => withPage(`${url}#markup`, async (page) => {
  await page.getByLabel("Partition").fill("7");
  await page.keyboard.press("Enter");
  await see(page, "[role=status]", "Partition not found");
  assert.doesNotMatch(await page.innerText("main"), /Found 0|Continue/);
}));

test("pauses and resumes", () => withPage(`${url}#markup`, async (page) => {
  await see(page, "td", "second");
  await page.getByRole("button", { name: "Pause" }).click();
  await assert.rejects(page.waitForRequest("**/api/cluster", { timeout: 3000 }));
  cli("produce markup", "third");
  await page.getByRole("button", { name: "Resume" }).click();
  await see(page, "td", "third");
}));

test("remembers the theme", () => withPage(url, async (page) => {
  await page.getByRole("button", { name: "Switch to dark theme" }).click();
  await page.reload();
  assert.equal(await page.evaluate("getComputedStyle(document.body).colorScheme"), "dark");
}));

test("pages, sorts and searches 20,000 topics", () => withPage(`${url}#/topics`, async (page) => {
  const topic = (await get("cluster")).topics.at(-1);
  const topics = Array.from({ length: 20_000 }, (_, i) => ({ ...topic, name: `t-${i}`, bytes: i }));
  await override(page, { topics });
  await page.getByRole("button", { name: "Next" }).click();
  await see(page, "[role=status]", "51–100 of 20,000");
  assert.equal(await page.locator("tbody tr").count(), 50);
  await page.getByRole("button", { name: "Size" }).click();
  await see(page, "tbody tr:first-child", "t-19999");
  await page.keyboard.type("/T-1234");
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await see(page, "h1", "t-12340");
}));

test("the focus follows a row that moves", () => withPage(`${url}#/topics`, async (page) => {
  const { topics } = await get("cluster");
  await page.getByRole("link", { name: "markup" }).focus();
  await override(page, { topics: [{ ...topics.at(-1), name: "earlier" }, ...topics] });
  await see(page, "tbody tr:first-child", "earlier");
  assert.equal(await page.innerText(":focus"), "markup");
}));

test("a sign-in returns to the deep link", () => withPage(`${url}#/topics`, async (page) => {
  await page.getByRole("searchbox").fill("mark");
  const json = { user: null, password: true, oidc: true };
  await page.route("**/auth/session", (route) => route.fulfill({ json }));
  await page.route("**/api/**", (it) => json.user ? it.continue() : it.fulfill({ status: 401 }));
  await page.route("**/auth/login", (route) => {
    json.user = route.request().postDataJSON().username;
    return route.fulfill({ json });
  });
  await page.reload();
  await page.getByLabel("Username").fill("alice");
  await audit(page, "sign-in");
  await page.getByLabel("Password").fill("secret");
  await page.keyboard.press("Enter");
  assert.equal(await page.getByRole("searchbox").inputValue(), "mark");
  await page.getByRole("button", { name: "alice" }).press("Enter");
  await audit(page, "user-menu");
  json.user = null;
  await see(page, "[role=alert]", "Your session has expired");
  assert.equal(await page.locator("table").count(), 0);
}));

const STATUS = {
  conditions: [{ type: "Reconciling", status: "True", reason: "Rolling", message: MARKUP }],
  nodePools: [{ replicas: 3, updatedReplicas: 1 }],
  nodes: [
    { id: 0, pod: "demo-main-0", rack: "zone-a", state: "CatchingUp" },
    { id: 1, pod: "demo-main-1", rack: "zone-b", state: "Running", restart: "image changed" },
  ],
  rollout: {
    revision: "5f3a9c", phase: "Soaking", canary: 0, startTime: new Date().toISOString(),
    probes: 120, failedProbes: 2, longestWaitMilliseconds: 45,
  },
  plan: {
    id: "81c2d7",
    heldBy: "AwaitingApproval",
    actions: [{ type: "Restart", reason: "image changed", nodes: [1, 2] }],
  },
  balancing: { imbalance: { replicas: 4, leaders: 9, bytes: 31 }, proposedMoves: 0 },
  moves: { active: 0, pending: 7, bytesLeft: 2 ** 30, throttle: 2 ** 23, estimatedSeconds: 128 },
};

test("shows a KafkaCluster status", () => withPage(url, async (page) => {
  await override(page, { status: STATUS });
  await see(page, ".notice", MARKUP);
  await follow(page, "View operations");
  await see(page, "[aria-current=step]", "Soaking");
  for (const text of ["1 of 3", "2 of 120", "Awaiting approval", "31%", "8 MiB/s", "2 min 8 s"]) {
    await see(page, ".card", text);
  }
  await audit(page, "rollout");
  const rollout = { ...STATUS.rollout, phase: "RolledBack" };
  await override(page, { status: { ...STATUS, rollout } });
  await see(page, ".card", "Rolled back");
  assert.equal(await page.getByText("Nodes updated").count(), 0);
  await override(page, { status: {} });
  await see(page, ".empty", "has not reported a rollout");
}));

const CONNECTOR = {
  name: "orders", is_ready: false, reason: "TaskFailed", message: MARKUP,
  connect: "cdc", origin: "a.Sink", lag: 1234,
  instances: [{
    name: "orders", state: "RUNNING", running: 1, failed: 1, restarts: 2,
    tasks: [{ id: 1, state: "FAILED", worker: "cdc-connect-0", error: MARKUP }],
    config_errors: [{ field: "database.port", message: MARKUP }],
  }],
};
const CONNECT = {
  connects: [{ name: "cdc", is_ready: true, reason: "Running", workers: 2, ready_workers: 2 }],
  connectors: [CONNECTOR],
  mirrors: [],
  gaps: ["failed to list KafkaMirrors: forbidden"],
};

test("shows Connect resources only through Kubernetes", () => withPage(url, async (page) => {
  await see(page, "h1", "Overview");
  assert.equal(await page.getByRole("link", { name: "Connect", exact: true }).count(), 0);
  await page.route("**/api/connect", (route) => route.fulfill({ json: CONNECT }));
  await override(page, { status: {} });
  await follow(page, /^Connect$/);
  await see(page, "tr", /cdc.*Running.*2 of 2/);
  await see(page, "tr", /orders.*Task failed.*1,234/);
  await see(page, ".notice", "forbidden");
  await audit(page, "connect");
  await follow(page, "orders");
  await see(page, "tr", "cdc-connect-0");
  assert.equal(await page.locator("td", { hasText: MARKUP }).count(), 2);
  assert.equal(await page.locator("main :is(img, script)").count(), 0);
  await audit(page, "connector");
}));

test("marks data as stale when the server stops", () => withPage(url, async (page) => {
  await see(page, "h1", "Overview");
  broker.kill();
  await see(page, "[role=alert]", /Connection lost.*Showing data from/);
  await see(page, "tr", "markup");
}));
