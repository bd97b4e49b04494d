// Replica moves from the Kafka protocol; rollouts, plans and balance from the KafkaCluster status.

import { el } from "../dom.js";
import {
  UNKNOWN, byteRate, bytes, count, dateTime, duration, integer, percent, sum, words,
} from "../format.js";
import { table } from "../table.js";
import {
  badge, bar, card, chip, empty, facts, gaps, heading, href, link, notice,
} from "../widgets.js";

const PHASES = ["Canary", "Soaking", "Progressing", "Succeeded"];
/** @type {Record<string, Tone>} Rollout phases and node states. The others are transient. */
const TONES = {
  Succeeded: "good", Running: "good",
  RollingBack: "warning", RolledBack: "warning", Fenced: "warning",
  Failed: "bad", Missing: "bad",
};

/** @param {Cluster} cluster */
export function operationsView(cluster) {
  const { status } = cluster;
  const hint = "Connect with kubectl barnabas ui to see the operator's rollouts and plans.";
  return [
    heading("Operations"),
    gaps(cluster, "status"),
    conditionNotice(status),
    status && el("div.columns", [rolloutCard(status), balanceCard(status)]),
    status && planCard(status),
    movesCard(cluster),
    status ? nodesCard(status) : !cluster.gaps.status && card("Rollout", empty(hint)),
  ];
}

/** One line about the work in progress, if there is any. @param {Cluster} cluster */
export function activity({ moves, status }) {
  const more = [" ", el("a", "View operations", { href: href("operations") })];
  const total = sum(moves.map((move) => move.bytes));
  const copied = bytes(sum(moves.map((move) => move.bytes_copied)));
  const message = [total ? `${copied} of ${bytes(total)} copied.` : null, more];
  const title = `Moving ${count(moves.length, "partition")}.`;
  return conditionNotice(status, more) ?? (moves.length > 0 && notice("accent", title, message));
}

/**
 * Shows the most important abnormal condition.
 * @param {ClusterStatus | null} status
 * @param {Content} [suffix]
 */
function conditionNotice(status, suffix) {
  /** @param {string} type @param {string} value @param {Tone} tone @param {string} title */
  const show = (type, value, tone, title) => {
    const found = status?.conditions?.find((it) => it.type === type && it.status === value);
    return found && notice(tone, `${title} (${found.reason}).`, [found.message, suffix]);
  };
  return show("Stalled", "True", "bad", "Stalled")
    ?? show("Reconciling", "True", "accent", "In progress")
    ?? show("Ready", "False", "warning", "Not ready");
}

/** @param {string} state */
const stateBadge = (state) => badge(TONES[state] ?? "accent", words(state));

/** @param {ClusterStatus} status */
function rolloutCard({ rollout, nodePools = [] }) {
  if (!rollout) return card("Rollout", empty("The operator has not reported a rollout."));
  const reached = PHASES.indexOf(rollout.phase);
  const updated = sum(nodePools.map((pool) => pool.updatedReplicas));
  /** @type {[string, string]} In a rollback, the pools count nodes with the restored revision. */
  const nodes = ["Nodes updated", `${updated} of ${sum(nodePools.map((pool) => pool.replicas))}`];
  const started = Date.parse(rollout.startTime);
  const seconds = rollout.durationSeconds ?? Math.max(0, Date.now() - started) / 1000;
  return card("Rollout", [
    reached >= 0 && el("ol.steps", PHASES.map((phase, index) => el("li", phase, {
      class: index <= reached && (TONES[rollout.phase] ?? "accent"),
      "aria-current": index === reached && "step",
    }))),
    rollout.message && el("p", rollout.message),
    facts([
      ...(rollout.phase === "RolledBack" || rollout.phase === "RollingBack" ? [] : [nodes]),
      ["Duration", duration(seconds)],
      ["Failed probes", `${integer(rollout.failedProbes)} of ${integer(rollout.probes)}`],
      ["Longest wait", `${integer(rollout.longestWaitMilliseconds)} ms`],
    ]),
    el("small.muted", `Revision ${rollout.revision}, started ${dateTime(started)}`),
  ], stateBadge(rollout.phase));
}

/** @param {ClusterStatus} status */
function balanceCard({ balancing }) {
  if (!balancing) return null;
  const { replicas, leaders, bytes: stored, traffic } = balancing.imbalance;
  const rows = { Replicas: replicas, Leaders: leaders, Stored: stored, Traffic: traffic };
  return card("Imbalance", [
    Object.entries(rows).map(([label, value]) => typeof value === "number" && el("div.load", [
      el("span.muted", label),
      bar(value / 100, "orange"),
      el("span.number", percent(value / 100)),
    ])),
    el("small.muted", balancing.proposedMoves
      ? `${count(balancing.proposedMoves, "move")} proposed (${bytes(balancing.proposedBytes)})`
      : "No moves proposed"),
  ]);
}

/** @param {ClusterStatus} status */
function planCard({ plan }) {
  if (!plan?.actions?.length) return null;
  const { id, heldBy, nextWindowTime } = plan;
  return card("Plan", table("planned actions", plan.actions, [
    { title: "Action", cell: (it) => words(it.type), style: "nowrap" },
    { title: "Reason", cell: (it) => it.reason },
    { title: "Nodes", cell: (it) => chips(it.nodes ?? []) },
    { title: "Partitions", value: (it) => it.partitions, format: integer },
    { title: "Data", value: (it) => it.bytes, format: bytes },
  ]), el("div.row", [
    nextWindowTime && el("small.muted", `Next window: ${dateTime(Date.parse(nextWindowTime))}`),
    el("code.muted", id),
    heldBy && badge("warning", words(heldBy)),
  ]));
}

/** @param {Cluster} cluster */
function movesCard(cluster) {
  const totals = cluster.status?.moves;
  /** @param {Move} move @param {number[]} excluded */
  const without = (move, excluded) => move.replicas.filter((id) => !excluded.includes(id));
  return card("Replica moves", [
    totals && facts([
      ["Active", integer(totals.active)],
      ["Pending", integer(totals.pending)],
      ["Left to copy", bytes(totals.bytesLeft)],
      ["Throttle", byteRate(totals.throttle)],
      ["Estimated time", duration(totals.estimatedSeconds)],
    ]),
    cluster.gaps.moves ? gaps(cluster, "moves") : table("replica moves", cluster.moves, [
      { title: "Topic", value: (it) => it.topic, cell: (it) => link("topics", it.topic) },
      { title: "Partition", value: (it) => it.index },
      { title: "From brokers", cell: (it) => chips(without(it, it.adding)) },
      { title: "To brokers", cell: (it) => chips(without(it, it.removing), it.adding) },
      { title: "Progress", cell: progress },
      { title: "Data", value: (it) => it.bytes, format: bytes },
    ], { ifEmpty: "No replicas are moving." }),
  ]);
}

/** @param {number[]} ids @param {number[]} highlighted */
const chips = (ids, highlighted = []) =>
  ids.map((id) => chip(highlighted.includes(id) ? "accent" : "neutral", String(id)));

/** @param {Move} move */
function progress(move) {
  if (!move.bytes || move.bytes_copied === null) return UNKNOWN;
  const fraction = move.bytes_copied / move.bytes;
  return el("div.progress", [bar(fraction, "accent"), percent(fraction)]);
}

/** @param {ClusterStatus} status */
const nodesCard = ({ nodes = [], rollout }) => card("Nodes", table("nodes", nodes, [
  { title: "ID", value: (it) => it.id },
  {
    title: "Pod",
    cell: (it) => [it.pod, " ", it.id === rollout?.canary && chip("accent", "Canary")],
  },
  { title: "Rack", value: (it) => it.rack },
  { title: "State", value: (it) => it.state, cell: (it) => stateBadge(it.state) },
  { title: "Pending restart", cell: (it) => it.restart ?? UNKNOWN },
]));
