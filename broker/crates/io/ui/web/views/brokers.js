// Brokers by rack, with their load.

import { el } from "../dom.js";
import { UNKNOWN, bytes, compact, count, integer, percent } from "../format.js";
import { table } from "../table.js";
import { badge, bar, card, chip, gaps, heading, href, scopeNote, text } from "../widgets.js";

const LOADS = /** @type {const} */ ([
  { title: "Replicas", field: "replicas", format: integer, tone: "accent" },
  { title: "Leaders", field: "leaders", format: integer, tone: "accent" },
  { title: "Stored", field: "bytes", format: bytes, tone: "teal" },
  { title: "Records/s", field: "record_rate", format: compact, tone: "teal" },
]);
const ADDRESS = {
  title: "Address",
  cell: (/** @type {Broker} */ it) => text(it.address ?? UNKNOWN),
};
/** @type {import("../table.js").Column<Broker>} */
const VOLUME = { title: "Volume used", value: (it) => it.volume_used, format: percent };
/** @type {import("../table.js").Column<Broker>} */
const REPAIRS = { title: "Repaired segments", value: (it) => it.repairs, format: integer };
/** @type {import("../table.js").Column<Broker>} */
const CONFIGS = {
  title: "Configuration",
  cell: ({ id }) => el("a", `Broker ${id}`, { href: href("brokers", String(id)) }),
};

/** @param {Cluster} cluster */
export const brokersView = (cluster) => [
  heading("Brokers"),
  scopeNote(cluster),
  gaps(cluster, "offsets"),
  racks(cluster),
  card("Details", table("brokers", cluster.brokers, [
    { title: "ID", value: (it) => it.id },
    { title: "Status", cell: status },
    ...cluster.brokers.some((it) => it.address) ? [ADDRESS] : [],
    { title: "Rack", value: (it) => rackOf(cluster, it) || UNKNOWN },
    ...LOADS.map((load) => ({ ...load, value: (/** @type {Broker} */ it) => it[load.field] })),
    ...cluster.scope.describes_cluster ? [VOLUME] : [],
    ...cluster.brokers.some((it) => it.repairs) ? [REPAIRS] : [],
    ...cluster.scope.describes_configs ? [CONFIGS] : [],
  ])),
  gaps(cluster, "sizes"),
];

/** @param {Cluster} cluster */
export function racks(cluster) {
  const { brokers, controller } = cluster;
  const highest = LOADS.map(({ field }) => Math.max(...brokers.map((it) => it[field] ?? 0)));
  const tile = (/** @type {Broker} */ broker) => el("div.card.broker", [
    el("div.row", [
      el("h4", `Broker ${broker.id}`),
      broker.id === controller && chip("accent", "Controller"),
      status(broker),
    ]),
    LOADS.map(({ title, field, format, tone }, index) => el("div.load", [
      el("span.muted", title),
      bar((broker[field] ?? 0) / highest[index], broker.is_online ? tone : "neutral"),
      el("span.number", format(broker[field])),
    ])),
  ]);
  const byRack = [...Map.groupBy(brokers, (broker) => rackOf(cluster, broker))];
  const columns = byRack.sort(([a], [b]) => a.localeCompare(b)).map(([name, members]) => {
    const size = el("span.muted", count(members.length, "broker"));
    return el("div.rack", [el("h3.row.spread", [name || "No rack", size]), members.map(tile)]);
  });
  const part = cluster.scope.is_unrestricted ? "" : "your topics only, ";
  const caption = el("small.muted", `${part}relative to the most loaded broker`);
  return card("Load by rack", el("div.racks", columns), caption);
}

/**
 * The operator also knows the racks of offline brokers.
 * @param {Cluster} cluster
 * @param {Broker} broker
 */
const rackOf = (cluster, { id, rack }) =>
  rack ?? cluster.status?.nodes?.find((node) => node.id === id)?.rack ?? "";

/** @param {Broker} broker */
function status({ is_online, out_of_sync, damaged }) {
  if (!is_online) return badge("bad", "Offline");
  if (damaged) return badge("warning", count(damaged, "damaged replica"));
  if (out_of_sync) return badge("warning", `${integer(out_of_sync)} out of sync`);
  return badge("good", "Online");
}
