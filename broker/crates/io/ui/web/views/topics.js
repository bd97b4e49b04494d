// The topic list.

import { can } from "../api.js";
import { sparkline } from "../chart.js";
import { el } from "../dom.js";
import { bytes, compact, integer } from "../format.js";
import { series } from "../history.js";
import { params, setParams } from "../router.js";
import { table } from "../table.js";
import { buttonLink, gaps, heading, healthBadge, href, link } from "../widgets.js";

export const NO_TOPICS = "No topics yet, or none that your ACLs allow you to describe.";

/** @satisfies {Record<string, import("../table.js").Column<Topic>>} */
export const TOPIC_COLUMNS = {
  name: { title: "Topic", value: (it) => it.name, cell: (it) => link("topics", it.name) },
  status: {
    title: "Status",
    value: (it) => it.offline || it.lost ? 0 : it.under_replicated || it.damaged ? 1 : 2,
    cell: healthBadge,
  },
  trend: { title: "Trend", cell: (it) => sparkline(series("produced", it.name), "accent") },
  rate: { title: "Records/s", value: (it) => it.record_rate, format: compact },
  partitions: { title: "Partitions", value: (it) => it.partitions, format: integer },
  replicas: { title: "Replicas", value: (it) => it.replication_factor, format: integer },
  records: { title: "Records", value: (it) => it.records, format: integer },
  size: { title: "Size", value: (it) => it.bytes, format: bytes },
};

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
