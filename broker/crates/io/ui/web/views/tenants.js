// Tenants' usage against their limits.

import { el } from "../dom.js";
import { byteRate, bytes, duration, integer, percent } from "../format.js";
import { table } from "../table.js";
import { badge, bar, card, empty, gaps, heading, href, text } from "../widgets.js";
import { slowDetail, whenListed } from "./listing.js";
import { TOPIC_COLUMNS } from "./topics.js";

/** @type {Record<string, [string, import("../format.js").Format]>} */
const RESOURCES = {
  topics: ["Topics", integer],
  partitions: ["Partitions", integer],
  storageBytes: ["Reserved local storage", bytes],
  remoteStorageBytes: ["Reserved remote storage", bytes],
  storedBytes: ["Stored data", bytes],
  localBytes: ["Data on volumes", bytes],
  remoteBytes: ["Data in the bucket", bytes],
  sharedProducerByteRate: ["Produce rate per broker", byteRate],
  sharedConsumerByteRate: ["Fetch rate per broker", byteRate],
  sharedRequestPercentage: ["Request time per broker", (it) => percent(it && it / 100)],
  connections: ["Connections per broker", integer],
  producerIdRate: ["Producer ID rate per broker", integer],
  groups: ["Groups", integer],
  transactionalIds: ["Transactional IDs", integer],
  schemas: ["Schemas", integer],
  policy: ["Rules and limits on topics", integer],
};
const STATUSES = /** @type {const} */ ({
  ok: ["good", "Within limit"],
  near: ["warning", "Near limit"],
  reached: ["bad", "Limit reached"],
});

/** @param {Cluster} cluster @param {string} [name] Shows only this tenant. */
export const tenantsView = (cluster, name) => [
  heading(name || "Tenants"),
  whenListed(slowDetail("tenants"), (all) => {
    const tenants = all.filter((it) => !name || it.name === name);
    const absent = name ? "Tenant not found." : "This cluster has no tenants.";
    if (!tenants.length) return el("div.card", empty(absent));
    return [
      el("div.card.usage", usageTable(tenants)),
      card("Largest topics", largestTopics(cluster, tenants)),
      gaps(cluster, "sizes"),
    ];
  }),
];

/** @param {Cluster} cluster @param {Tenant[]} tenants */
function largestTopics({ topics }, tenants) {
  const prefixes = new Set(tenants.flatMap((it) => it.topic_prefixes));
  const lengths = [...new Set([...prefixes].map((it) => it.length))];
  const rows = topics.filter((it) => lengths.some((end) => prefixes.has(it.name.slice(0, end))));
  rows.sort((a, b) => (b.bytes ?? -1) - (a.bytes ?? -1));
  const { name, size, local, remote, byteRate: written, partitions } = TOPIC_COLUMNS;
  const ifEmpty = "No topics that your ACLs allow you to describe.";
  return table("topics", rows, [name, size, local, remote, written, partitions], { ifEmpty });
}

/** @param {Tenant[]} tenants */
function usageTable(tenants) {
  const rows = tenants.flatMap(({ name, usage }) => usage.map((it) => {
    const [label, format] = RESOURCES[it.resource] ?? [it.resource, integer];
    const share = it.used === null || it.limit === null ? null : it.limit ? it.used / it.limit : 1;
    return { ...it, name, label, format, share, level: it.status && STATUSES[it.status] };
  }));
  rows.sort((a, b) => (b.share ?? -1) - (a.share ?? -1));
  return table("resources", rows, [
    {
      title: "Tenant",
      value: (it) => it.name,
      cell: (it) => el("a", text(it.name), { href: href("tenants", it.name) }),
    },
    { title: "Resource", value: (it) => it.label },
    { title: "Used", value: (it) => it.used, format: integer, cell: (it) => it.format(it.used) },
    {
      title: "Limit",
      format: integer,
      cell: (it) => el("span.limit", it.limit === null ? "None" : it.format(it.limit)),
    },
    {
      title: "Utilization",
      value: (it) => it.share,
      format: percent,
      cell: ({ share, level }) =>
        level && el("div.progress", [bar(share ?? 0, level[0]), percent(share)]),
    },
    { title: "Status", cell: ({ level }) => level && badge(level[0], level[1]) },
    {
      title: "Last rejection",
      value: (it) => it.rejectedSecondsAgo,
      cell: ({ rejectedSecondsAgo: age }) => age === null ? null : `${duration(age)} ago`,
    },
  ], {
    filterBy: (it) => `${it.name} ${it.label}`,
    controls: el("small.muted", "Usage per broker is that of the busiest broker."),
  });
}
