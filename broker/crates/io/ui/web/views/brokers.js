// Brokers by rack, with their load.

import { el } from "../dom.js";
import { UNKNOWN, bytes, compact, count, integer, percent } from "../format.js";
import { table } from "../table.js";
import { badge, bar, card, chip, gaps, heading, notice, scopeNote, text } from "../widgets.js";
import { brokerConfigs } from "./configs.js";
import { brokerLink, partitionList, partitionsLink } from "./partitions.js";
import { problemNotice } from "./problems.js";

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

/** @param {Broker} broker @param {(typeof LOADS)[number]} load */
function loadOf(broker, { field, format }) {
  const shown = format(broker[field]);
  if (field === "replicas") return partitionsLink(shown, { broker: broker.id });
  return field === "leaders" ? partitionsLink(shown, { broker: broker.id, role: "leader" }) : shown;
}

/** @param {Cluster} cluster */
export const brokersView = (cluster) => [
  heading("Brokers"),
  scopeNote(cluster),
  gaps(cluster, "offsets"),
  racks(cluster),
  card("Details", table("brokers", cluster.brokers, [
    { title: "ID", value: (it) => it.id, cell: (it) => brokerLink(it.id) },
    { title: "Status", cell: status },
    ...cluster.brokers.some((it) => it.address) ? [ADDRESS] : [],
    { title: "Rack", value: (it) => rackOf(cluster, it) || UNKNOWN },
    ...LOADS.map((load) => ({
      ...load,
      value: (/** @type {Broker} */ it) => it[load.field],
      cell: (/** @type {Broker} */ it) => loadOf(it, load),
    })),
    ...cluster.scope.describes_cluster ? [VOLUME] : [],
    ...cluster.brokers.some((it) => it.repairs) ? [REPAIRS] : [],
  ])),
  gaps(cluster, "volumes"),
];

/** @param {Cluster} cluster @param {string} id */
export function brokerView(cluster, id) {
  const broker = cluster.brokers.find((it) => String(it.id) === id);
  if (!broker) {
    const cause = "It is not registered, and has no replica of a topic that you can see.";
    return [heading(`Broker ${id}`), notice("neutral", "Broker not found.", cause)];
  }
  return [
    heading(`Broker ${id}`, status(broker)),
    scopeNote(cluster),
    cluster.problems.filter((it) => it.brokers.includes(broker.id)).map(problemNotice),
    card("Replicas", partitionList({ broker: id })),
    broker.is_online && cluster.scope.describes_configs &&
      card("Effective configs", brokerConfigs(id)),
  ];
}

/** @param {Cluster} cluster */
export function racks(cluster) {
  const { brokers, controller } = cluster;
  const highest = LOADS.map(({ field }) => Math.max(...brokers.map((it) => it[field] ?? 0)));
  const tile = (/** @type {Broker} */ broker) => el("div.card.broker", [
    el("div.row", [
      el("h4", brokerLink(broker.id)),
      broker.id === controller && chip("accent", "Controller"),
      status(broker),
    ]),
    LOADS.map((load, index) => el("div.load", [
      el("span.muted", load.title),
      bar((broker[load.field] ?? 0) / highest[index], broker.is_online ? load.tone : "neutral"),
      el("span.number", loadOf(broker, load)),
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
function status({ id, is_online, out_of_sync, damaged }) {
  /** @param {string} role @param {string} label */
  const warning = (role, label) => partitionsLink(badge("warning", label), { broker: id, role });
  if (!is_online) return badge("bad", "Offline");
  if (!damaged && !out_of_sync) return badge("good", "Online");
  return [
    damaged > 0 && warning("damaged", count(damaged, "damaged replica")),
    out_of_sync > 0 && warning("out_of_sync", `${integer(out_of_sync)} out of sync`),
  ];
}
