// The start page.

import { chart } from "../chart.js";
import { el } from "../dom.js";
import { byteRate, bytes, compact, count, integer, sum } from "../format.js";
import { series, totals } from "../history.js";
import { table } from "../table.js";
import { card, gaps, heading, href, scopeNote, stats } from "../widgets.js";
import { racks } from "./brokers.js";
import { GROUP_COLUMNS } from "./groups.js";
import { activity } from "./operations.js";
import { partitionsLink } from "./partitions.js";
import { findings, verdict } from "./problems.js";
import { NO_TOPICS, TOPIC_COLUMNS } from "./topics.js";

const TOP_ROWS = 5;

/** @param {Cluster} cluster */
export function overview(cluster) {
  const { brokers, groups } = cluster;
  const { topics, ...total } = totals(cluster);
  const online = brokers.filter((broker) => broker.is_online).length;
  const offline = brokers.length - online;
  // Before Kafka 4.0, only the replicas of the user's topics reveal an offline broker.
  const allOnline = cluster.scope.is_unrestricted ? "All online" : "None reported offline";
  const partitions = partitionsLink(count(cluster.health.partitions, "partition"), {});
  const hasInternal = topics.length < cluster.topics.length;
  const unknown = groups.filter((group) => group.lag === null || group.unknown_partitions).length;
  const coverage = count(groups.length, "group") + (unknown ? `, ${unknown} incomplete` : "");
  return [
    heading("Overview", verdict(cluster)),
    scopeNote(cluster),
    findings(cluster),
    gaps(cluster, "quorum", "offsets", "groups"),
    activity(cluster),
    stats([
      ["Brokers", `${online} / ${brokers.length}`, offline ? `${offline} offline` : allOnline],
      ["Topics", integer(topics.length), [partitions, hasInternal && " with internal topics"]],
      ["Records/s", compact(total.produced), total.bytes === null ? "" : byteRate(total.bytes)],
      ["Consumer lag", compact(total.lag), coverage],
      stored(cluster),
    ]),
    el("div.columns", [
      chart("Throughput", "records per second", [
        { label: "Produced", tone: "accent", points: series("produced") },
        { label: "Consumed", tone: "teal", points: series("consumed") },
      ]),
      chart("Consumer lag", "records", [
        { label: "All groups", tone: "orange", points: series("lag") },
      ]),
    ]),
    racks(cluster),
    el("div.columns", [busiestTopics(topics), laggingGroups(groups)]),
    gaps(cluster, "sizes"),
  ];
}

/** @param {Cluster} cluster */
function stored({ brokers, topics }) {
  const replicated = sum(brokers.map((it) => it.bytes));
  if (replicated !== null) return ["Stored", bytes(replicated), "Including replicas"];
  return ["Stored", bytes(sum(topics.map((it) => it.bytes))), "Without replicas"];
}

/** @param {Topic[]} topics */
function busiestTopics(topics) {
  const { name, trend, rate, size } = TOPIC_COLUMNS;
  const rows = top(topics, (topic) => topic.record_rate);
  const list = table("topics", rows, [name, trend, rate, size], { ifEmpty: NO_TOPICS });
  return card("Busiest topics", list, el("a", "All topics", { href: href("topics") }));
}

/** @param {Group[]} groups */
function laggingGroups(groups) {
  const { name, state, trend, lag } = GROUP_COLUMNS;
  const list = table("consumer groups", top(groups, (it) => it.lag), [name, lag, state, trend]);
  return card("Highest lag", list, el("a", "All groups", { href: href("groups") }));
}

/** @template T @param {T[]} rows @param {(row: T) => Measure} value */
const top = (rows, value) =>
  rows.toSorted((a, b) => (value(b) ?? 0) - (value(a) ?? 0)).slice(0, TOP_ROWS);
