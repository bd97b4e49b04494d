// KafkaConnects, KafkaConnectors and KafkaMirrors, as their statuses describe them.

import { detail } from "../api.js";
import { el } from "../dom.js";
import { UNKNOWN, integer, sum, words } from "../format.js";
import { table } from "../table.js";
import { badge, card, empty, facts, heading, href, notice, text, whenLoaded } from "../widgets.js";

/** @typedef {"connectors" | "mirrors"} Kind */

const REFRESH_MS = 5000;
const NO_KUBERNETES = "Connect resources are shown only through Kubernetes. Restart with -n.";
const ORIGINS = { connectors: "Class", mirrors: "Source" };
/** @type {Map<string, Tone>} The other states are transitions. */
const STATE_TONES = new Map([
  ["RUNNING", "good"], ["PAUSED", "neutral"], ["STOPPED", "neutral"], ["FAILED", "bad"],
]);

/** A tenant has a gap instead of the KafkaCluster's status. @param {Cluster} cluster */
export const inKubernetes = (cluster) => Boolean(cluster.status || cluster.gaps.status);

/** @param {Cluster} cluster @param {string} [kind] @param {string} [name] */
export function connectView(cluster, kind, name) {
  if (!inKubernetes(cluster)) return [heading("Connect"), empty(NO_KUBERNETES)];
  const loaded = detail("connect", {}, Math.floor(Date.now() / REFRESH_MS));
  const isDetail = name && (kind === "connectors" || kind === "mirrors");
  return [
    heading(isDetail ? name : "Connect"),
    whenLoaded(loaded, (all) => [
      all.gaps.map((cause) => notice("neutral", "Some resources are unavailable.", text(cause))),
      isDetail ? resourceView(kind, all[kind].find((it) => it.name === name)) : [
        card("Connect clusters", connectTable(all.connects)),
        card("Connectors", resourceTable("connectors", all.connectors)),
        card("Mirrors", resourceTable("mirrors", all.mirrors)),
      ],
    ]),
  ];
}

/** @param {ConnectCluster[]} connects */
const connectTable = (connects) => table("Connect clusters", connects, [
  { title: "Name", value: (it) => it.name },
  { title: "Status", value: (it) => it.reason, cell: status },
  { title: "Workers", cell: (it) => `${integer(it.ready_workers)} of ${integer(it.workers)}` },
  { title: "Cause", cell: cause },
]);

/** @param {Kind} kind @param {ConnectorResource[]} resources */
const resourceTable = (kind, resources) => table(kind, resources, [
  {
    title: "Name",
    value: (it) => it.name,
    cell: (it) => el("a", text(it.name), { href: href("connect", kind, it.name) }),
  },
  { title: "Status", value: (it) => it.reason, cell: status },
  { title: "Connect", value: (it) => it.connect },
  { title: "Running tasks", value: (it) => total(it, "running"), format: integer },
  { title: "Failed tasks", value: (it) => total(it, "failed"), format: integer },
  { title: "Lag", value: (it) => it.lag, format: integer },
  { title: "Cause", cell: cause },
], { filterBy: resources.length ? (it) => `${it.name} ${it.connect} ${it.origin}` : undefined });

/** @param {Kind} kind @param {ConnectorResource} [resource] */
function resourceView(kind, resource) {
  if (!resource) return notice("neutral", "Not found.", "The resource is not in this namespace.");
  return [
    el("div.row.spread", [
      status(resource),
      facts([["Connect", resource.connect], ["Lag", integer(resource.lag)]]),
    ]),
    !resource.is_ready && notice("warning", "Not ready.", cause(resource)),
    card(ORIGINS[kind], el("pre", el("code", text(resource.origin)))),
    resource.instances.map(connectorCard),
  ];
}

/** @param {Connector} connector */
function connectorCard({ name, state, restarts, tasks, config_errors }) {
  return card(`Tasks of ${name}`, [
    table(`tasks of ${name}`, tasks, [
      { title: "Task", value: (it) => it.id },
      { title: "State", value: (it) => it.state, cell: (it) => stateBadge(it.state) },
      { title: "Worker", value: (it) => it.worker },
      { title: "Error", cell: (it) => it.error ? text(it.error) : UNKNOWN, style: "wide" },
    ], { ifEmpty: "No tasks." }),
    config_errors.length > 0 && table(`config errors of ${name}`, config_errors, [
      { title: "Config", cell: (it) => text(it.field) },
      { title: "Error", cell: (it) => text(it.message), style: "wide" },
    ]),
  ], el("div.row", [
    restarts !== null && el("span.muted", `Automatic restarts: ${integer(restarts)}`),
    state && stateBadge(state),
  ]));
}

/** @param {ConnectorResource} resource @param {"running" | "failed"} field */
const total = ({ instances }, field) => sum(instances.map((it) => it[field]));

/** @param {Readiness} resource */
function status({ is_ready, reason }) {
  const tone = STATE_TONES.get(reason?.toUpperCase() ?? "") ?? "neutral";
  return badge(is_ready ? tone : "warning", words(reason ?? "NotReconciled"));
}

/** @param {Readiness} resource */
const cause = ({ is_ready, message }) => !is_ready && message ? text(message) : UNKNOWN;

/** @param {string} state */
const stateBadge = (state) =>
  badge(STATE_TONES.get(state) ?? "warning", state.slice(0, 1) + state.slice(1).toLowerCase());
