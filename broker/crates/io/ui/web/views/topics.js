// The topic list.

import { can } from "../api.js";
import { sparkline } from "../chart.js";
import { el } from "../dom.js";
import { byteRate, bytes, compact, integer } from "../format.js";
import { series } from "../history.js";
import { params, setParams } from "../router.js";
import { table } from "../table.js";
import { buttonLink, gaps, heading, href, link } from "../widgets.js";
import { topicStatus, urgency } from "./partitions.js";

export const NO_TOPICS = "No topics yet, or none that your ACLs allow you to describe.";

/** @satisfies {Record<string, import("../table.js").Column<Topic>>} */
export const TOPIC_COLUMNS = {
  name: { title: "Topic", value: (it) => it.name, cell: (it) => link("topics", it.name) },
  status: { title: "Status", value: urgency, cell: topicStatus },
  trend: { title: "Trend", cell: (it) => sparkline(series("produced", it.name), "accent") },
  rate: { title: "Records/s", value: (it) => it.record_rate, format: compact },
  byteRate: { title: "Written", value: (it) => it.byte_rate, format: byteRate },
  partitions: {
    title: "Partitions", value: (it) => it.partitions, format: integer, cell: partitionCount,
  },
  replicas: { title: "Replicas", value: (it) => it.replication_factor, format: integer },
  records: { title: "Records", value: (it) => it.records, format: integer },
  size: { title: "Size", value: (it) => it.bytes, format: bytes },
  local: { title: "Local", value: (it) => it.local_bytes, format: bytes },
  remote: { title: "Remote", value: (it) => it.remote_bytes, format: bytes },
};

/** @param {Topic} topic */
export function partitionCount({ name, partitions }) {
  return el("a", integer(partitions), { href: href("topics", name, "partitions") });
}

/** @param {Cluster} cluster */
export function topicsView(cluster) {
  const showsInternal = params().has("internal");
  const oninput = () => setParams({ internal: showsInternal ? null : 1 }, { replace: true });
  const checkbox = el("input", null, { type: "checkbox", checked: showsInternal, oninput });
  const topics = cluster.topics.filter((topic) => showsInternal || !topic.is_internal);
  return [
    el("div.row.spread", [
      heading("Topics"),
      can("create-topic") && buttonLink("Create topic", href("create-topic")),
    ]),
    gaps(cluster, "offsets"),
    el("div.card", table("topics", topics, Object.values(TOPIC_COLUMNS), {
      filterBy: (topic) => topic.name,
      controls: el("label", [checkbox, "Show internal topics"]),
      ifEmpty: NO_TOPICS,
    })),
    gaps(cluster, "sizes"),
  ];
}
