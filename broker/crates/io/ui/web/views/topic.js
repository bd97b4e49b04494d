// One topic: its records, partitions, consumers and configs.

import { can, detail } from "../api.js";
import { chart } from "../chart.js";
import { el } from "../dom.js";
import { byteRate, bytes, compact, integer } from "../format.js";
import { series } from "../history.js";
import { table } from "../table.js";
import {
  badge, chip, facts, gaps, heading, healthBadge, href, notFound, whenLoaded,
} from "../widgets.js";
import { produceTab } from "./actions.js";
import { topicConfigs } from "./configs.js";
import { GROUP_COLUMNS } from "./groups.js";
import { recordsTab } from "./records.js";
import { subjectTable } from "./schemas.js";

/** @type {{ id: string, label: string, render: (name: string, cluster: Cluster) => Content }[]} */
const TABS = [
  { id: "records", label: "Records", render: recordsTab },
  { id: "partitions", label: "Partitions", render: partitionsTab },
  { id: "consumers", label: "Consumers", render: consumersTab },
  { id: "schemas", label: "Schemas", render: (name, cluster) => subjectTable(cluster, name) },
  { id: "configs", label: "Configuration", render: topicConfigs },
  { id: "produce", label: "Produce", render: produceTab },
];

/** @param {Cluster} cluster @param {string} name @param {string} [tabId] */
export function topicView(cluster, name, tabId) {
  const topic = cluster.topics.find((it) => it.name === name);
  if (!topic) return notFound("Topic", name);
  const tabs = TABS.filter((tab) => tab.id !== "produce" || can("produce"));
  const current = TABS.find((tab) => tab.id === tabId) ?? TABS[0];
  const hasSize = topic.bytes !== null || !cluster.gaps.sizes;
  return [
    el("div.row.spread", [
      heading(name, healthBadge(topic), topic.is_internal && chip("neutral", "Internal")),
      facts([
        ["Partitions", integer(topic.partitions)],
        ["Replication factor", integer(topic.replication_factor)],
        ["Records", integer(topic.records)],
        ["Size", bytes(topic.bytes)],
      ]),
    ]),
    gaps(cluster, "offsets"),
    el("div.columns.compact", [
      chart("Throughput", "records per second", [
        { label: "Produced", tone: "accent", points: series("produced", name) },
      ]),
      hasSize && chart("Data rate", "after compression", [
        { label: "Written", tone: "teal", points: series("bytes", name) },
      ], byteRate),
    ]),
    el("nav.tabs", tabs.map((tab) => el("a", tab.label, {
      href: href("topics", name, tab.id),
      "aria-current": tab === current && "page",
    })), { "aria-label": "Topic" }),
    el("div.card", current.render(name, cluster)),
    gaps(cluster, "sizes"),
  ];
}

/** @param {string} name */
function partitionsTab(name) {
  const path = `topics/${encodeURIComponent(name)}/partitions`;
  return whenLoaded(detail(path), (/** @type {Partition[]} */ partitions) =>
    table("partitions", partitions, [
      { title: "Partition", value: (it) => it.index },
      {
        title: "Leader",
        value: (it) => it.leader,
        cell: (it) => it.leader === null ? badge("bad", "Offline") : `Broker ${it.leader}`,
      },
      { title: "Replicas", cell: (it) => it.replicas.map((id) => replica(it, id)) },
      { title: "Start offset", value: (it) => it.start, format: integer },
      { title: "End offset", value: (it) => it.end, format: integer },
      { title: "Records/s", value: (it) => it.record_rate, format: compact },
      { title: "Size", value: (it) => it.bytes, format: bytes },
    ]));
}

/** @param {Partition} partition @param {number} id */
function replica({ isr, adding, removing }, id) {
  if (adding.includes(id)) return chip("accent", `${id} adding`);
  if (!isr.includes(id)) return chip("warning", `${id} out of sync`);
  return chip("neutral", removing.includes(id) ? `${id} removing` : String(id));
}

/** @param {string} name @param {Cluster} cluster */
function consumersTab(name, cluster) {
  const groups = cluster.groups.flatMap((group) =>
    group.topics.filter(([topic]) => topic === name).map(([, lag]) => ({ ...group, lag })));
  const columns = [GROUP_COLUMNS.name, GROUP_COLUMNS.state, GROUP_COLUMNS.lag];
  const ifEmpty = "No group has committed offsets for this topic.";
  return [gaps(cluster, "groups"), table("consumer groups", groups, columns, { ifEmpty })];
}
