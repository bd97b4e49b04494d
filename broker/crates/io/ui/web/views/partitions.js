// Lists of partitions, and the counts that link to them.

import { detail } from "../api.js";
import { el } from "../dom.js";
import { bytes, count, integer } from "../format.js";
import { params, setParams, withParams } from "../router.js";
import { pager, table } from "../table.js";
import { badge, chip, heading, href, link, scopeNote, whenLoaded } from "../widgets.js";

/**
 * @typedef {object} Selection See src/partitions.rs.
 * @property {string | null} [topic]
 * @property {string | null} [condition]
 * @property {string | number | null} [broker]
 * @property {string | null} [role]
 */

/** @type {Record<string, { tone: Tone, label: string }>} Most urgent first. */
const CONDITIONS = {
  offline: { tone: "bad", label: "offline" },
  under_min_isr: { tone: "bad", label: "below min.insync.replicas" },
  lost: { tone: "bad", label: "with lost records" },
  damaged: { tone: "warning", label: "damaged" },
  under_replicated: { tone: "warning", label: "under-replicated" },
};
/** @type {Record<string, string>} */
const ROLES = { leader: "led by", out_of_sync: "out of sync on", damaged: "damaged on" };

/** @param {Content} label @param {Selection} selection */
export const partitionsLink = (label, selection) =>
  el("a", label, { href: withParams(href("partitions"), { ...selection }) });

/** A linked count for each condition that occurs. @param {Health} health @param {string} [topic] */
const conditionLinks = (health, topic) =>
  Object.entries(CONDITIONS).flatMap(([condition, { tone, label }]) => {
    const total = health[/** @type {Condition} */ (condition)];
    const shown = badge(tone, `${integer(total)} ${label}`);
    return total ? [partitionsLink(shown, { topic, condition })] : [];
  });

/** Does not claim health, because a volume or a limit may reject writes. @param {Topic} topic */
export function topicStatus(topic) {
  const links = conditionLinks(topic, topic.name);
  if (links.length) return el("span.row", links);
  return topic.is_stale ? badge("neutral", "Unknown") : badge("good", "In sync");
}

/** Lower is more urgent. @param {Health} health */
export function urgency(health) {
  const names = /** @type {Condition[]} */ (Object.keys(CONDITIONS));
  const index = names.findIndex((it) => health[it]);
  return index < 0 ? names.length : index;
}

/** @param {Cluster} cluster */
export function partitionsView(cluster) {
  const [topic, condition, broker, role] =
    ["topic", "condition", "broker", "role"].map((it) => params().get(it));
  const state = condition && CONDITIONS[condition];
  return [
    heading("Partitions",
      topic && link("topics", topic),
      state && chip(state.tone, state.label),
      broker && brokerLink(broker, `${ROLES[role ?? ""] ?? "on"} broker ${broker}`)),
    scopeNote(cluster),
    el("div.card", partitionList({ topic, condition, broker, role })),
  ];
}

/** @param {string | number} id @param {string} [label] */
export const brokerLink = (id, label = `Broker ${id}`) =>
  el("a", label, { href: href("brokers", String(id)) });

/** @satisfies {Record<string, import("../table.js").Column<Partition>>} */
export const PARTITION_COLUMNS = {
  status: {
    title: "Status",
    cell: ({ condition }) =>
      condition && badge(CONDITIONS[condition].tone, CONDITIONS[condition].label),
  },
  leader: { title: "Leader", cell: (it) => it.leader === null ? "None" : brokerLink(it.leader) },
  replicas: { title: "Replicas", cell: (it) => it.replicas.map((id) => replica(it, id)) },
};

/** The server selects the page, so the columns cannot be sorted. @param {Selection} selection */
export function partitionList(selection) {
  const wanted = Math.max(parseInt(params().get("page") ?? "") || 1, 1) - 1;
  const loaded = detail("partitions", { ...selection, page: wanted });
  return whenLoaded(loaded, ({ rows, page, total }) => [
    total > 0 && el("p.muted", [
      count(total, "partition"), !selection.topic && ", including those of internal topics",
    ]),
    table("partitions", rows, [
      { title: "Topic", cell: (it) => link("topics", it.topic) },
      { title: "Partition", cell: (it) => String(it.index) },
      ...Object.values(PARTITION_COLUMNS),
      { title: "Size", format: bytes, cell: (it) => bytes(it.bytes) },
    ]),
    pager(total, page, (next) => setParams({ page: next + 1 }, { replace: true })),
  ]);
}

/** @param {Partition} partition @param {number} id */
function replica({ isr, adding, removing, damage }, id) {
  const found = damage.find((it) => it.broker === id);
  if (found?.is_lost) return chip("bad", `${id} lost records`);
  if (found?.is_damaged) return chip("warning", `${id} damaged`);
  if (adding.includes(id)) return chip("accent", `${id} adding`);
  if (!isr.includes(id)) return chip("warning", `${id} out of sync`);
  if (removing.includes(id)) return chip("neutral", `${id} removing`);
  return chip("neutral", found ? `${id} repaired` : String(id));
}
