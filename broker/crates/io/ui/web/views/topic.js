// One topic: its records, partitions, consumers and configs.

import { can, detail } from "../api.js";
import { chart } from "../chart.js";
import { el } from "../dom.js";
import { byteRate, bytes, compact, integer } from "../format.js";
import { series } from "../history.js";
import { table } from "../table.js";
import { chip, empty, facts, gaps, heading, href, notFound, whenLoaded } from "../widgets.js";
import { accessTab } from "./acls.js";
import { isNewTopic } from "./actions.js";
import { topicConfigs } from "./configs.js";
import { GROUP_COLUMNS } from "./groups.js";
import { PARTITION_COLUMNS, topicStatus } from "./partitions.js";
import { produceTab } from "./produce.js";
import { recordsTab } from "./records.js";
import { offersSchemas, subjectTable } from "./schemas.js";
import { partitionCount } from "./topics.js";

/** @type {{ id: string, label: string, render: (name: string, cluster: Cluster) => Content }[]} */
const TABS = [
  { id: "records", label: "Records", render: recordsTab },
  { id: "partitions", label: "Partitions", render: partitionsTab },
  { id: "consumers", label: "Consumers", render: consumersTab },
  { id: "throughput", label: "Throughput", render: throughputTab },
  { id: "schemas", label: "Schemas", render: (name, cluster) => subjectTable(cluster, name) },
  { id: "configs", label: "Configuration", render: topicConfigs },
  { id: "access", label: "Access", render: accessTab },
  { id: "produce", label: "Produce", render: produceTab },
];

/** @param {Cluster} cluster @param {string} name @param {string} [tabId] */
export function topicView(cluster, name, tabId) {
  const topic = cluster.topics.find((it) => it.name === name);
  if (!topic && isNewTopic(name)) return [heading(name), empty("Loading…")];
  if (!topic) return notFound("Topic", name);
  /** @type {Record<string, boolean>} */
  const usable = {
    access: cluster.scope.describes_cluster, produce: can("produce"), schemas: offersSchemas(),
  };
  const tabs = TABS.filter((tab) => usable[tab.id] ?? true);
  const current = TABS.find((tab) => tab.id === tabId) ?? TABS[0];
  return [
    el("div.row.spread", [
      heading(name, topicStatus(topic), topic.is_internal && chip("neutral", "Internal")),
      facts([
        ["Partitions", partitionCount(topic)],
        ["Replication factor", integer(topic.replication_factor)],
        ["Records", integer(topic.records)],
        ["Size", bytes(topic.bytes)],
        ["Local", bytes(topic.local_bytes)],
        ["Remote", bytes(topic.remote_bytes)],
      ]),
    ]),
    gaps(cluster, "offsets"),
    el("nav.tabs", tabs.map((tab) => el("a", tab.label, {
      href: href("topics", name, tab.id),
      "aria-current": tab === current && "page",
    })), { "aria-label": "Topic" }),
    el(current.id === "throughput" ? "div.columns" : "div.card", current.render(name, cluster)),
    gaps(cluster, "sizes"),
  ];
}

/** @param {string} name @param {Cluster} cluster */
function throughputTab(name, cluster) {
  const hasSize = !cluster.gaps.sizes || series("bytes", name).some((it) => it.value !== null);
  return [
    chart("Throughput", "records per second", [
      { label: "Produced", tone: "accent", points: series("produced", name) },
    ]),
    hasSize && chart("Data rate", "after compression", [
      { label: "Written", tone: "teal", points: series("bytes", name) },
    ], byteRate),
  ];
}

/** @param {string} topic */
function partitionsTab(topic) {
  return whenLoaded(detail("topics/{topic}/partitions", { topic }), (partitions) =>
    table("partitions", partitions, [
      { title: "Partition", value: (it) => it.index },
      PARTITION_COLUMNS.status,
      { ...PARTITION_COLUMNS.leader, value: (it) => it.leader },
      PARTITION_COLUMNS.replicas,
      { title: "Start offset", value: (it) => it.start, format: integer },
      { title: "End offset", value: (it) => it.end, format: integer },
      { title: "Records/s", value: (it) => it.record_rate, format: compact },
      { title: "Size", value: (it) => it.bytes, format: bytes },
      { title: "Local", value: (it) => it.local_bytes, format: bytes },
      { title: "Remote", value: (it) => it.remote_bytes, format: bytes },
    ]));
}

/** @param {string} name @param {Cluster} cluster */
function consumersTab(name, cluster) {
  const groups = cluster.groups.flatMap((group) =>
    group.topics.filter(([topic]) => topic === name).map(([, lag]) => ({ ...group, lag })));
  const columns = [GROUP_COLUMNS.name, GROUP_COLUMNS.lag, GROUP_COLUMNS.state];
  const ifEmpty = "No group has committed offsets for this topic.";
  return [gaps(cluster, "groups"), table("consumer groups", groups, columns, { ifEmpty })];
}
