// One topic: its records, partitions, consumers and configs.

import { detail } from "../api.js";
import { chart } from "../chart.js";
import { el, redraw } from "../dom.js";
import { byteRate, bytes, compact, count, dateTime, integer, schemaType } from "../format.js";
import { series } from "../history.js";
import { table } from "../table.js";
import {
  badge, chip, facts, gaps, heading, healthBadge, href, notFound, notice, text, whenLoaded,
} from "../widgets.js";
import { GROUP_COLUMNS } from "./groups.js";
import { subjectTable } from "./schemas.js";

/** @type {{ id: string, label: string, render: (name: string, cluster: Cluster) => Content }[]} */
const TABS = [
  { id: "records", label: "Latest records", render: recordsTab },
  { id: "partitions", label: "Partitions", render: partitionsTab },
  { id: "consumers", label: "Consumers", render: consumersTab },
  { id: "schemas", label: "Schemas", render: (name, cluster) => subjectTable(cluster, name) },
  { id: "configs", label: "Configuration", render: configsTab },
];

/** Characters of a key, value or header that are shown until the user expands them. */
const PREVIEW = { text: 1000, hex: 128 };

let isExpanded = false;

/** @param {Cluster} cluster @param {string} name @param {string} [tabId] */
export function topicView(cluster, name, tabId) {
  const topic = cluster.topics.find((it) => it.name === name);
  if (!topic) return notFound("Topic", name);
  const current = TABS.find((tab) => tab.id === tabId) ?? TABS[0];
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
    gaps(cluster, "offsets", "sizes"),
    el("div.columns", [
      chart("Throughput", "records per second", [
        { label: "Produced", tone: "accent", points: series("produced", name) },
      ]),
      chart("Data rate", "after compression", [
        { label: "Written", tone: "teal", points: series("bytes", name) },
      ], byteRate),
    ]),
    el("nav.tabs", TABS.map((tab) => el("a", tab.label, {
      href: href("topics", name, tab.id),
      "aria-current": tab === current && "page",
    })), { "aria-label": "Topic" }),
    el("div.card", current.render(name, cluster)),
  ];
}

/** @param {string} name @param {string} part */
const path = (name, part) => `topics/${encodeURIComponent(name)}/${part}`;

/** Fetches records again only after the offsets have changed. @param {string} name */
function recordsTab(name) {
  return whenLoaded(detail(path(name, "partitions")), (/** @type {Partition[]} */ partitions) => {
    const version = partitions.map(({ start, end }) => `${start}-${end}`).join();
    return whenLoaded(detail(path(name, "records"), version), recordTable);
  });
}

/** @param {{ records: KafkaRecord[], is_partial: boolean }} newest */
const recordTable = ({ records, is_partial }) => [
  is_partial && notice("neutral", "Some records are missing.", "They are too large or unreadable."),
  table("records", records, [
    { title: "Time", cell: (it) => dateTime(it.timestamp_ms), style: "nowrap muted" },
    { title: "Key", cell: (it) => excerpt(it.key) },
    { title: "Value", cell: (it) => excerpt(it.value), style: "wide" },
    { title: "Headers", cell: headers },
    { title: "Partition", value: (it) => it.partition, format: String },
    { title: "Offset", value: (it) => it.offset, format: String },
  ], {
    filterBy: (it) => parts(it).map((part) => part?.text).join(" "),
    controls: [
      records.flatMap(parts).some((it) => it && it.text.length > previewLength(it)) && expander(),
      el("small.muted", `Latest ${count(records.length, "record")}`),
    ],
  }),
  records.some((it) => it.headers_left_out || parts(it).some((part) => part?.left_out)) && notice(
    "neutral",
    "Some records are truncated.",
    "The filter does not search the rest. Use barnabas consume to read them in full.",
  ),
];

/** @param {KafkaRecord} record */
const parts = (record) => [record.key, record.value, ...record.headers.flat()];

/** @param {Excerpt} part */
const previewLength = (part) => part.is_hex ? PREVIEW.hex : PREVIEW.text;

function expander() {
  const oninput = () => {
    isExpanded = !isExpanded;
    redraw();
  };
  const checkbox = el("input", null, { type: "checkbox", checked: isExpanded, oninput });
  return el("label", [checkbox, "Expand long values"]);
}

/** @param {Excerpt | null} part */
function excerpt(part) {
  if (!part) return el("em.muted", "null");
  const shown = isExpanded ? part.text : part.text.slice(0, previewLength(part));
  const rest = part.text.slice(shown.length);
  const hidden = part.left_out + new TextEncoder().encode(rest).length / (part.is_hex ? 2 : 1);
  return [
    !part.error && part.format && chip("accent", `${schemaType(part.format)} #${part.schema_id}`),
    part.is_hex && chip("neutral", "hex"),
    el("code", text(shown)),
    hidden > 0 && el("span.muted", ` … ${bytes(hidden)} more`),
    part.error && el("div.muted", [`Cannot decode with ID ${part.schema_id}: `, text(part.error)]),
  ];
}

/** @param {KafkaRecord} record */
const headers = (record) => [
  record.headers.map(([name, value]) => el("div", [excerpt(name), ": ", excerpt(value)])),
  record.headers_left_out > 0 && el("span.muted", `${integer(record.headers_left_out)} more`),
];

/** @param {string} name */
function partitionsTab(name) {
  return whenLoaded(detail(path(name, "partitions")), (/** @type {Partition[]} */ partitions) =>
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

/** @param {string} name */
function configsTab(name) {
  return whenLoaded(detail(path(name, "configs")), (/** @type {Config[]} */ configs) =>
    table("configs", configs, [
      { title: "Override", value: (it) => it.name },
      { title: "Value", cell: (it) => el("code", text(it.value ?? "(hidden)")) },
    ], { ifEmpty: "This topic uses the broker defaults." }));
}
