// The consumer group list, and one group with its offsets and members.

import { can, detail } from "../api.js";
import { chart, sparkline } from "../chart.js";
import { el } from "../dom.js";
import { UNKNOWN, compact, count, integer, words } from "../format.js";
import { series } from "../history.js";
import { table } from "../table.js";
import {
  badge, buttonLink, card, gaps, heading, href, link, notFound, text, whenLoaded,
} from "../widgets.js";

const TOPICS_SHOWN = 3;
/** @type {Record<string, Tone>} The other states occur during a rebalance. */
const STATE_TONES = { Stable: "good", Active: "good", Empty: "neutral", Dead: "neutral" };

/** @satisfies {Record<string, import("../table.js").Column<Group>>} */
export const GROUP_COLUMNS = {
  name: { title: "Group", value: (it) => it.name, cell: (it) => link("groups", it.name) },
  state: { title: "State", value: (it) => it.state, cell: state },
  topics: { title: "Topics", cell: topicLinks },
  trend: { title: "Lag trend", cell: (it) => sparkline(series("lag", it.name), "orange") },
  lag: { title: "Lag", value: (it) => it.lag, format: integer },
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
  const query = new URLSearchParams({ group: name });
  // The development broker reports only the number of members.
  const size = group.members !== null && el("span.muted", count(group.members, "member"));
  return [
    el("div.row.spread", [
      heading(name, state(group), size),
      can("reset-offsets") && buttonLink("Reset offsets", href("groups", name, "reset")),
    ]),
    gaps(cluster, "groups", "offsets"),
    el("div.columns", [
      chart("Lag", "records", [{ label: "Total", tone: "orange", points: series("lag", name) }]),
      chart("Throughput", "records per second", [
        { label: "Consumed", tone: "teal", points: series("consumed", name) },
      ]),
    ]),
    !size && card("Assignments", whenLoaded(detail(`members?${query}`), memberTable)),
    card("Offsets", whenLoaded(detail(`offsets?${query}`), offsetTable)),
  ];
}

/** @param {Offset[]} offsets */
const offsetTable = (offsets) => table("committed offsets", offsets, [
  { title: "Topic", value: (it) => it.topic, cell: (it) => link("topics", it.topic) },
  { title: "Partition", value: (it) => it.index, format: String },
  { title: "Committed offset", value: (it) => it.committed, format: integer },
  { title: "End offset", value: (it) => it.end, format: integer },
  { title: "Lag", value: (it) => it.lag, format: integer },
]);

/** @param {Member[]} members */
const memberTable = (members) => table("members", members, [
  { title: "Client ID", value: (it) => it.client, cell: (it) => text(it.client) },
  { title: "Host", value: (it) => it.host },
  { title: "Member ID", cell: (it) => el("code", text(it.id)) },
  { title: "Partitions", cell: assignment },
], { ifEmpty: "No member has partitions assigned." });

/** @param {Member} member */
const assignment = ({ partitions }) => [...Map.groupBy(partitions, ([topic]) => topic)]
  .map(([topic, own]) => el("div", [text(topic), `: ${own.map(([, index]) => index).join(", ")}`]));

/** @param {Group} group */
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
