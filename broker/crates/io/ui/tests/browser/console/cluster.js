// Three brokers that serve the console behind a load balancer, and an HTTPS client for them.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

import { cliFor, directory, freePorts, startCluster } from "../processes.js";

export const PASSWORD = "correct-horse";
export const RECORDS = 1_000_000;
export const CERTIFICATE = join(directory, "certificate.pem");
const HOST = "127.0.0.1";

const balancer = createServer(forward).listen(0, HOST).unref();
await once(balancer, "listening");
/** Not an IP address, so that Keycloak is another site. */
export const url = `https://localhost:${balancer.address().port}`;
/** The ports of each broker. */
export const ports = { console: [], registry: [], proxy: [] };
let connections = 0;

/** Like a Service, passes each connection to the next broker that accepts it. */
async function forward(client) {
  client.on("error", () => client.destroy());
  const first = connections++;
  for (const step of ports.console.keys()) {
    const broker = connect(ports.console[(first + step) % ports.console.length], HOST);
    if (await once(broker, "connect").catch(() => false)) {
      pipeline(client.setNoDelay(), broker.setNoDelay(), client, () => client.destroy());
      return;
    }
  }
  client.destroy();
}

/** `root` is a super user with a password. */
export async function startConsole(properties) {
  const free = await freePorts(18);
  for (const list of Object.values(ports)) list.push(...free.splice(0, 3));
  const key = execFileSync("openssl", [
    "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
    "-subj", "/CN=localhost", "-addext", `subjectAltName=DNS:localhost,IP:${HOST}`,
    "-addext", "basicConstraints=CA:FALSE", "-keyout", "-", "-out", CERTIFICATE,
  ], { stdio: "pipe" });
  writeFileSync(join(directory, "broker.pem"), `${key}${readFileSync(CERTIFICATE)}`);
  writeFileSync(join(directory, "session.key"), randomBytes(32).toString("hex"));
  const configure = (at) => ({
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,USERS:SASL_SSL,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "ssl.keystore.location": join(directory, "broker.pem"),
    "super.users": "User:ANONYMOUS;User:root",
    "auto.create.topics.enable": false,
    "schema.registry.listener": `USERS://${HOST}:${ports.registry[at]}`,
    "rest.proxy.listener": `USERS://${HOST}:${ports.proxy[at]}`,
    "console.listener": `USERS://${HOST}:${ports.console[at]}`,
    "console.session.key.file": join(directory, "session.key"),
    "console.actions": "produce,resend,reset-offsets,create-topic",
    "console.url": url,
    ...properties,
  });
  const logDirectory = process.env.BARNABAS_PICTURES;
  mkdirSync(logDirectory, { recursive: true });
  const cluster = await startCluster({ ports: free, configure, logDirectory });
  const cli = cliFor(cluster.bootstrap);
  const addUser = (name) => cli(`user create ${name} --password-stdin`, PASSWORD);
  addUser("root");
  const ready = (port) => eventually(() => expectStatus(401, "/api/features", { port }));
  await Promise.all(ports.console.map(ready));
  const restart = async (at, overrides) => {
    await cluster.restart(at, overrides);
    await ready(ports.console[at]);
  };
  return { ...cluster, cli, addUser, restart };
}

/** Creates a tenant whose principals may do everything under the prefix `NAME.`. */
export function addTenant({ cli }, name, principals) {
  const members = principals.flatMap((it) => ["--principal", it]);
  cli(["tenant", "create", name, "--prefix", `${name}.`, "--limit", "partitions=50", ...members]);
  for (const principal of principals) {
    cli(`acl create ${principal} --on topic:${name}.* --operation all`);
    cli(`acl create ${principal} --on group:${name}.* --operation all`);
  }
}

/** Creates `TENANT.events`. Only the record with the key `needle` has the status `lost`. */
export function addHaystack({ cli, bootstrap }, tenant) {
  const topic = `${tenant}.events`;
  cli(`topic create ${topic} -p 3 -r 1`);
  const fill = (from, to) => {
    const lines = Array.from({ length: to - from }, (_, i) => `{"id":${from + i},"status":"ok"}\n`);
    const args = ["-P", "-b", bootstrap, "-t", topic, "-z", "lz4", "-X", "enable.idempotence=true"];
    execFileSync("kcat", args, { input: lines.join(""), timeout: 300_000 });
  };
  const at = RECORDS - 100_000;
  fill(0, at);
  cli(`produce ${topic} -k needle -H trace=${tenant}-trace`, `{"id":${at},"status":"lost"}`);
  fill(at + 1, RECORDS);
}

/** Sends a GET, or with a `body` a POST like the page's. A header of `null` is omitted. */
export async function send(path, options = {}) {
  const { port = ports.console[0], cookie, body, headers, ...rest } = options;
  const post = body && { "content-type": "application/json", "x-barnabas-ui": "1" };
  const all = Object.entries({ cookie, ...post, ...headers }).filter(([, value]) => value);
  const [response] = await once(request({
    host: HOST, port, path, method: body ? "POST" : "GET", headers: Object.fromEntries(all),
    ca: readFileSync(CERTIFICATE), agent: false, signal: globalThis.AbortSignal.timeout(90_000),
    ...rest,
  }).end(JSON.stringify(body)), "response");
  return { status: response.statusCode, headers: response.headers, text: await text(response) };
}

export async function expectStatus(status, path, options) {
  const response = await send(path, options);
  assert.equal(response.status, status, `${path}: ${response.status} ${response.text}`);
  return response;
}

export const json = async (...args) => JSON.parse((await expectStatus(200, ...args)).text);

/** Signs in without a browser, and returns the Cookie header. */
export async function login(username, password = PASSWORD) {
  const body = { username, password };
  const { headers } = await eventually(() => expectStatus(200, "/auth/login", { body }));
  const kept = headers["set-cookie"].filter((it) => !it.includes("Max-Age=0"));
  return kept.map((it) => it.split(";")[0]).join("; ");
}

/** Waits until every broker responds to the session with this status. */
export const expectEverywhere = (status, cookie) => Promise.all(ports.console.map((port) =>
  eventually(() => expectStatus(status, "/api/features", { port, cookie }))));

/** Repeats `check` until it stops throwing. */
export async function eventually(check, timeoutMs = 60_000) {
  for (const deadline = Date.now() + timeoutMs; ; await sleep(500)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}
