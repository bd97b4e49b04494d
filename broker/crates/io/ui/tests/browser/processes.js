// Runs brokers and the CLI on loopback. e2e/src/dev_page.rs sets the environment variables.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

export const { BARNABAS_BROKER: BROKER, BARNABAS_CLI: CLI } = process.env;
export const directory = mkdtempSync(join(tmpdir(), "barnabas-ui-"));
const LIFETIME_MS = 40 * 60_000;
const LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required";

const children = [];
process.on("exit", () => {
  stopAll();
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});

export const stopAll = () => children.forEach((child) => child.kill("SIGKILL"));

/** Starts a process, and waits until its output matches `pattern`. `log` is a file for stderr. */
export function start(program, args, pattern, log) {
  const stdio = ["pipe", "pipe", log ? openSync(log, "a") : "pipe"];
  const child = spawn(program, args, { stdio, timeout: LIFETIME_MS });
  children.push(child);
  return new Promise((resolve, reject) => {
    let output = "";
    const read = (chunk) => {
      output = output.slice(-4000) + chunk;
      const match = pattern.exec(output);
      if (match) resolve({ child, match: match[0] });
    };
    child.stdout.on("data", read);
    child.stderr?.on("data", read);
    child.on("close", () => {
      if (log) output += readFileSync(log, "utf8").slice(-4000);
      reject(new Error(`${program} exited:\n${output}`));
    });
  });
}

/** Returns a function that runs a CLI command, given as a line or a list of arguments. */
export const cliFor = (bootstrap, ...flags) => (command, input = "") => {
  const args = [...flags, ...Array.isArray(command) ? command : command.split(" ")];
  const options = { input, stdio: "pipe", timeout: 120_000, maxBuffer: 2 ** 26 };
  return execFileSync(CLI, ["-b", bootstrap, ...args], options);
};

export const startUi = (...args) => start(CLI, ["ui", "--port", "0", ...args], /http:\S+(?=\n)/);

export async function freePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}

/**
 * Starts three brokers in three racks, on nine `ports`. `configure` returns more properties for the
 * broker at an index. `alice` is the properties file of a user without ACLs.
 */
export async function startCluster({ ports, configure, logDirectory = directory } = {}) {
  const addresses = (ports ?? await freePorts(9)).map((port) => `127.0.0.1:${port}`);
  const [open, sasl, quorum] = [0, 3, 6].map((at) => addresses.slice(at, at + 3));
  const clusterId = execFileSync(BROKER, ["random-uuid"]).toString().trim();
  const racks = ["zone-a", "zone-b", "zone-c"];
  const logs = racks.map((rack) => join(logDirectory, `${rack}.log`));
  const brokers = [];
  const run = async (at, overrides) => {
    const rack = racks[at];
    const config = writeProperties(rack, {
      "node.id": at + 1,
      "process.roles": "broker,controller",
      "broker.rack": rack,
      "log.dirs": join(directory, rack),
      listeners: `PLAINTEXT://${open[at]},USERS://${sasl[at]},CONTROLLER://${quorum[at]}`,
      "listener.security.protocol.map":
        "PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "controller.listener.names": "CONTROLLER",
      "controller.quorum.voters": quorum.map((address, index) => `${index + 1}@${address}`),
      "sasl.enabled.mechanisms": "PLAIN",
      "listener.name.users.plain.sasl.jaas.config": `${LOGIN_MODULE} user_alice="test";`,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
      "offsets.topic.num.partitions": 3,
      ...configure?.(at),
      ...overrides,
    });
    if (!brokers[at]) {
      execFileSync(BROKER, ["format", "-c", config, "-t", clusterId], { stdio: "pipe" });
      writeFileSync(logs[at], "");
    }
    const args = ["run", "-c", config, "--announce-ready"];
    brokers[at] = (await start(BROKER, args, /Server started/, logs[at])).child;
  };
  await Promise.all(racks.map((_, at) => run(at)));
  const restart = async (at, overrides) => {
    if (!brokers[at].kill()) throw new Error(`a broker has exited: see ${logs[at]}`);
    await once(brokers[at], "exit");
    await run(at, overrides);
  };
  const alice = writeProperties("alice", {
    "bootstrap.servers": sasl,
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.jaas.config": `${LOGIN_MODULE} username="alice" password="test";`,
  });
  return { brokers, bootstrap: open[0], sasl, alice, logs, restart };
}

export function writeProperties(name, properties) {
  const path = join(directory, `${name}.properties`);
  writeFileSync(path, Object.entries(properties).map((entry) => `${entry.join("=")}\n`).join(""));
  return path;
}

/** Starts `barnabas-broker dev` with a schema registry. */
export async function startWithRegistry(port, pagePort, registryPort) {
  await start(BROKER, [
    "dev", "--port", port, "--page-port", pagePort, "--dir", `${directory}/dev`,
    "--registry", "--registry-port", registryPort, "--rest-port", 0,
  ], /Stop with/);
  const [bootstrap, registry] = [`127.0.0.1:${port}`, `http://127.0.0.1:${registryPort}`];
  return { bootstrap, registry, cli: cliFor(bootstrap, "--registry", registry) };
}
