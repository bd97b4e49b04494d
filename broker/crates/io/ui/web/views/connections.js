// The clients that are connected to the brokers.

import { el } from "../dom.js";
import { UNKNOWN, bytes, duration, integer } from "../format.js";
import { table } from "../table.js";
import { badge, heading, href, notice, text, whenLoaded } from "../widgets.js";
import { listed, slowDetail } from "./listing.js";

const SCOPE = "Connections outside your user and tenant need DescribeConfigs on the cluster.";

/** @param {string} [user] Shows only this user's connections. */
export const connectionsView = (user) => [
  heading(user ? `Connections of ${user}` : "Connections"),
  whenLoaded(slowDetail("connections", { user }), ({ listing, missing }) => [
    missing.map(([broker, cause]) =>
      notice("warning", `The connections of broker ${broker} are missing:`, text(cause))),
    listed(listing, (rows) => el("div.card", connectionTable(rows)), "Select a user to see fewer."),
  ]),
];

/** @param {Connection} connection */
function credential({ credential: it }) {
  if (typeof it === "string") return it[0].toUpperCase() + it.slice(1);
  return `Expires ${new Date(it.certificate.expiresMs).toISOString().split("T")[0]}`;
}

/** @param {string} title @param {(row: Connection) => string} value */
const untrusted = (title, value) =>
  ({ title, value, cell: (/** @type {Connection} */ it) => text(value(it) || UNKNOWN) });

/** @param {Connection[]} rows */
const connectionTable = (rows) => table("connections", rows, [
  {
    title: "User",
    value: (it) => it.user,
    cell: (it) => el("a", text(it.user), { href: href("connections", it.user) }),
  },
  untrusted("Client ID", (it) => it.client_id),
  untrusted("Software", (it) => it.software),
  { title: "Address", value: (it) => it.address },
  { title: "Broker", value: (it) => it.broker, format: integer, cell: (it) => String(it.broker) },
  { title: "Listener", value: (it) => it.listener },
  { title: "Mechanism", value: (it) => it.mechanism },
  {
    title: "Credential",
    value: credential,
    cell: (it) => it.credential === "outdated" ? badge("warning", credential(it)) : null,
  },
  { title: "Age", value: (it) => it.age_seconds, format: duration },
  { title: "Idle", value: (it) => it.idle_seconds, format: duration },
  { title: "In", value: (it) => it.bytes_in, format: bytes },
  { title: "Out", value: (it) => it.bytes_out, format: bytes },
], {
  filterBy: (it) =>
    [it.user, it.client_id, it.software, it.address, it.mechanism, credential(it)].join(" "),
  controls: el("small.muted", SCOPE),
});
