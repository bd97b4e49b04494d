// The cluster, tenants and users that the console's tests share.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync } from "node:fs";

import { see, withPage } from "../page.js";
import { directory } from "../processes.js";
import {
  PASSWORD, addTenant, eventually, json, ports, startConsole, url,
} from "./cluster.js";
import { KEYCLOAK, PREFIX, createRealm } from "./keycloak.js";

/** Everything that a tenant owns contains its name. */
export const TENANTS = [
  { name: "shop", ssoUser: "alice", passwordUser: "shop-ops" },
  { name: "bank", ssoUser: "bob", passwordUser: "bank-ops" },
];

mkdirSync(`${directory}/bucket`);
export const cluster = await startConsole({
  ...await createRealm(TENANTS),
  "barnabas.bucket.url": `file://${directory}/bucket`,
  "barnabas.backup.enable": true,
  "barnabas.backup.interval.ms": 60_000,
});
export const { cli } = cluster;

for (const { name, passwordUser } of TENANTS) {
  cluster.addUser(passwordUser);
  addTenant(cluster, name, [`Group:${PREFIX}/${name}`, passwordUser]);
  cli(`topic create ${name}.orders ${name}.dlq -p 1 -r 3 --set retention.ms=86400000`);
  cli(`produce ${name}.orders`, [0, 1, 2].map((id) => `${name}-order-${id}\n`).join(""));
  cli(`produce ${name}.dlq -H __connect.errors.topic=${name}.orders`, `${name}-letter`);
  cli(`group reset ${name}.app --topic ${name}.orders --to end`);
  const item = { name: "item", type: "string" };
  for (const fields of [[item], [item, { name: "note", type: "string", default: "" }]]) {
    const body = { schema: JSON.stringify({ type: "record", name: `${name}.Order`, fields }) };
    const options = { port: ports.registry[0], auth: `root:${PASSWORD}`, body };
    await eventually(() => json(`/subjects/${name}.orders-value/versions`, options));
  }
}

export const field = (page, label) => page.getByLabel(label, { exact: true });

export const button = (page, name) => page.getByRole("button", { name, exact: true });

export const cookieOf = async (page) =>
  (await page.context().cookies(url)).map(({ name, value }) => `${name}=${value}`).join("; ");

/** Opens `target` in a new profile, and signs in at Keycloak or with a password. */
export const asUser = (user, target, check) => withPage(new URL(target, url).href, async (page) => {
  if (TENANTS.some((it) => it.ssoUser === user)) {
    await page.getByRole("link", { name: "single sign-on" }).press("Enter");
    await page.fill("#username", user);
    await page.fill("#password", PASSWORD);
  } else {
    await field(page, "Username").fill(user);
    await field(page, "Password").fill(PASSWORD);
  }
  await page.keyboard.press("Enter");
  await see(page, "button.user", user);
  await check(page);
}, [KEYCLOAK]);

export const readLogs = () => cluster.logs.map((path) => readFileSync(path, "utf8")).join("");

/** Waits for an audit entry of the user. Each of its fields contains the given text. */
export const expectAudit = (user, fields) => eventually(() => {
  const lines = readLogs().split("\n").filter((it) => it.includes("barnabas_server::audit"));
  const own = lines.map((it) => JSON.parse(it)).filter((it) => it.principal === `User:${user}`);
  const matches = (it) => Object.entries(fields).every(([name, text]) => it[name]?.includes(text));
  assert.ok(own.some(matches), `no ${JSON.stringify(fields)} in ${JSON.stringify(own)}`);
});
