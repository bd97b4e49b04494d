// The start page.

import { chart } from "../chart.js";
import { el } from "../dom.js";
import { byteRate, bytes, compact, count, integer, sum } from "../format.js";
import { series, totals } from "../history.js";
import { table } from "../table.js";
import {
  badge, card, gaps, heading, healthBadge, href, notice, scopeNote, stats, text,
} from "../widgets.js";
import { racks } from "./brokers.js";
import { GROUP_COLUMNS } from "./groups.js";
import { activity } from "./operations.js";
import { NO_TOPICS, TOPIC_COLUMNS } from "./topics.js";

const TOP_ROWS = 5;

/** @param {Cluster} cluster */
export function overview(cluster) {
  const { brokers, groups } = cluster;
  const { topics, ...total } = totals(cluster);
  const online = brokers.filter((broker) => broker.is_online).length;
  const offline = brokers.length - online;
  const partitions = sum(topics.map((topic) => topic.partitions)) ?? 0;
  const unknown = groups.filter((group) => group.lag === null || group.unknown_partitions).length;
  const coverage = count(groups.length, "group") + (unknown ? `, ${unknown} incomplete` : "");
  return [
    heading("Overview", verdict(cluster)),
    scopeNote(cluster),
    cluster.problems.map((problem) => notice("bad", "Health check failed:", text(problem))),
    gaps(cluster, "quorum", "offsets", "groups"),
    activity(cluster),
    stats([
      ["Brokers", `${online} / ${brokers.length}`, offline ? `${offline} offline` : "All online"],
      ["Topics", integer(topics.length), count(partitions, "partition")],
      ["Records/s", compact(total.produced), total.bytes === null ? "" : byteRate(total.bytes)],
      ["Consumer lag", compact(total.lag), coverage],
      ["Stored", bytes(sum(brokers.map((broker) => broker.bytes))), "Including replicas"],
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
function verdict(cluster) {
  const { health, problems } = cluster;
  if (problems.length) return badge("bad", "Unhealthy");
  const hasProblem = health.offline || health.under_replicated || health.damaged;
  const isUnknown = cluster.gaps.quorum && !hasProblem;
  return isUnknown ? badge("neutral", "Partly checked") : healthBadge(health);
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
