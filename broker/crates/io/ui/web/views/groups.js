// The consumer group list, and one group with its offsets and members.

import { can, detail } from "../api.js";
import { chart, sparkline } from "../chart.js";
import { el } from "../dom.js";
import { UNKNOWN, compact, count, duration, integer, words } from "../format.js";
import { series } from "../history.js";
import { withParams } from "../router.js";
import { table } from "../table.js";
import {
  badge, buttonLink, card, chip, facts, gaps, heading, href, link, notFound, notice, text,
  whenLoaded,
} from "../widgets.js";
import { listed } from "./listing.js";

const TOPICS_SHOWN = 3;
const OWNERS_SHOWN = 2;
/** @type {Record<string, Tone>} The other states occur during a rebalance. */
const STATE_TONES = { Stable: "good", Active: "good", Empty: "neutral", Dead: "neutral" };

/** @satisfies {Record<string, import("../table.js").Column<Group>>} */
export const GROUP_COLUMNS = {
  name: { title: "Group", value: (it) => it.name, cell: (it) => link("groups", it.name) },
  lag: { title: "Lag", value: (it) => it.lag, format: integer, cell: lowerBound },
  state: { title: "State", value: (it) => it.state, cell: state },
  topics: { title: "Topics", cell: topicLinks },
  trend: { title: "Lag trend", cell: (it) => sparkline(series("lag", it.name), "orange") },
  rate: { title: "Records/s", value: (it) => it.commit_rate, format: compact },
};

/** @param {Cluster} cluster */
export const groupsView = (cluster) => [
  heading("Consumer groups"),
  gaps(cluster, "groups", "offsets"),
  el("div.card", table("groups", cluster.groups, Object.values(GROUP_COLUMNS), {
    filterBy: (group) => [group.name, ...group.topics.map(([topic]) => topic)].join(" "),
    ifEmpty: "No consumer groups yet, or none that your ACLs allow you to describe.",
  })),
];

/** @param {Cluster} cluster @param {string} name */
export function groupView(cluster, name) {
  const group = cluster.groups.find((it) => it.name === name);
  if (!group) return [notFound("Group", name), gaps(cluster, "groups")];
  const loaded = detail("group", { group: name });
  const canReset = can("reset-offsets") && loaded.data && loaded.data.kind !== "share";
  return [
    el("div.row.spread", [
      heading(name, state(loaded.data ?? group)),
      canReset && buttonLink("Reset offsets", href("groups", name, "reset")),
    ]),
    whenLoaded(loaded, groupCards),
    el("div.columns", [
      chart("Lag", "records", [{ label: "Total", tone: "orange", points: series("lag", name) }]),
      chart("Throughput", "records per second", [
        { label: "Consumed", tone: "teal", points: series("consumed", name) },
      ]),
    ]),
  ];
}

/** @param {GroupDetail} group @returns {Content} */
function groupCards(group) {
  const { kind, lag, lag_seconds, warnings, members, partitions } = group;
  /** @param {Measure} value @param {boolean} isPartial */
  const atLeast = (value, isPartial) => isPartial && value !== null ? "≥ " : "";
  return [
    el("div.card", facts([
      ["Lag", atLeast(lag, group.is_lag_partial) + integer(lag)],
      ["Time behind", atLeast(lag_seconds, group.is_age_partial) + duration(lag_seconds)],
      ["Members", integer(members.length)],
      ["Type", kind],
    ])),
    warnings.map((it) => notice("warning", `${it[0].toUpperCase()}${it.slice(1)}.`, null)),
    card("Partitions", listed(partitions, (rows) => partitionTable(rows, members, kind))),
    card("Members", memberTable(members)),
  ];
}

/** @param {Offset[]} rows @param {Member[]} members @param {string} kind */
function partitionTable(rows, members, kind) {
  const assigned = members.flatMap((member) => member.partitions.map((at) => ({ at, member })));
  const owners = Map.groupBy(assigned, ({ at }) => at.join(" "));
  /** @param {Offset} row */
  const ownersOf = (row) => (owners.get(`${row.topic} ${row.index}`) ?? []).map((it) => it.member);
  const committed = kind === "share" ? "Start offset" : "Committed offset";
  const mostBehindFirst = rows.toSorted((a, b) =>
    (b.lag_seconds ?? 0) - (a.lag_seconds ?? 0) || (b.lag ?? 0) - (a.lag ?? 0));
  return table("partitions", mostBehindFirst, [
    { title: "Topic", value: (it) => it.topic, cell: (it) => link("topics", it.topic) },
    { title: "Partition", value: (it) => it.index, format: String },
    { title: "Lag", value: (it) => it.lag ?? inLog(it), format: integer, cell: partitionLag },
    { title: "Time behind", value: (it) => it.lag_seconds, format: duration },
    { title: committed, value: (it) => it.committed, format: integer, cell: commit },
    { title: "End offset", value: (it) => it.end, format: integer },
    { title: "Owner", value: (it) => ownersOf(it)[0]?.client, cell: (it) => names(ownersOf(it)) },
    { title: "Next unread", cell: nextUnread },
  ], { ifEmpty: "The group has no offsets and no assigned partitions." });
}

/** @param {Offset} row */
const inLog = ({ start, end }) => start === null || end === null ? null : end - start;

/** Without a commit, the consumer's `auto.offset.reset` decides. @param {Offset} row */
const partitionLag = (row) =>
  row.lag === null && inLog(row) ? `up to ${integer(inLog(row))}` : integer(row.lag);

/** @param {Offset} row */
const commit = ({ committed, deleted_unread, is_beyond_end }) => [
  deleted_unread !== null && chip("warning", `${integer(deleted_unread)} deleted unread`),
  is_beyond_end && chip("warning", "Beyond the end"),
  committed === null ? "None" : integer(committed),
];

/** @param {Member[]} members */
const names = (members) => members.length ? [
  members.slice(0, OWNERS_SHOWN).map(({ id, client, host }) =>
    el("div", [text(client), el("small.muted", ` ${host}`)], { title: id })),
  members.length > OWNERS_SHOWN && el("span.muted", `+${members.length - OWNERS_SHOWN} more`),
] : UNKNOWN;

/** A list, because the offset may be a gap or a transaction marker. @param {Offset} row */
function nextUnread({ topic, index, next_unread }) {
  const start = { start: "offset", offset: next_unread, partition: index };
  const url = withParams(href("topics", topic, "records"), start);
  return next_unread === null ? UNKNOWN : el("a", `Offset ${next_unread}`, { href: url });
}

/** @param {Group} group */
function lowerBound({ lag, unknown_partitions }) {
  if (!unknown_partitions || lag === null) return integer(lag);
  const title = `Unknown in ${count(unknown_partitions, "partition")}`;
  return el("span", `≥ ${integer(lag)}`, { title });
}

/** @param {Member[]} members */
const memberTable = (members) => table("members", members, [
  { title: "Client ID", value: (it) => it.client, cell: (it) => text(it.client) },
  { title: "Host", value: (it) => it.host },
  { title: "Member ID", cell: (it) => el("code", text(it.id)) },
  { title: "Partitions", cell: (it) => it.partitions.length ? assignment(it) : "None" },
], { ifEmpty: "The group has no members." });

/** @param {Member} member */
const assignment = ({ partitions }) => [...Map.groupBy(partitions, ([topic]) => topic)]
  .map(([topic, own]) => el("div", [text(topic), `: ${own.map(([, index]) => index).join(", ")}`]));

/** @param {{ state: string }} group */
function state(group) {
  return badge(STATE_TONES[group.state] ?? "warning", words(group.state || "Unknown"));
}

/** @param {Group} group */
function topicLinks({ topics }) {
  if (!topics.length) return UNKNOWN;
  return el("div.row", [
    topics.slice(0, TOPICS_SHOWN).map(([topic]) => link("topics", topic)),
    topics.length > TOPICS_SHOWN && el("span.muted", `+${topics.length - TOPICS_SHOWN} more`),
  ]);
}
