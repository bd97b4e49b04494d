// Cluster links, their lag and their problems.

import { el } from "../dom.js";
import { count, duration, integer, words } from "../format.js";
import { table } from "../table.js";
import { badge, card, facts, heading, href, link, notice, stats, text } from "../widgets.js";
import { listed, slowDetail, whenListed } from "./listing.js";

/** @param {string} [name] */
export function linksView(name) {
  return name
    ? [heading(name), whenListed(slowDetail("links", { link: name }), linkDetail)]
    : [heading("Cluster links"), whenListed(slowDetail("links"), linkTable)];
}

/** @type {import("../format.js").Format} */
const lagTime = (ms) => duration(ms && ms / 1000);

/** @param {ClusterLink} status */
function health({ problems, is_known }) {
  if (problems.length) return badge("warning", count(problems.length, "problem"));
  return is_known ? badge("good", "No problems") : badge("neutral", "Unknown");
}

/** @param {ClusterLink[]} links */
const linkTable = (links) => el("div.card", table("links", links, [
  {
    title: "Link",
    value: (it) => it.name,
    cell: (it) => el("a", text(it.name), { href: href("links", it.name) }),
  },
  { title: "State", value: (it) => words(it.state) },
  { title: "Health", cell: health },
  { title: "Source", cell: (it) => text(it.source) },
  { title: "Topics", value: (it) => it.topic_count, format: integer },
  { title: "Lag", value: (it) => it.lag_records, format: integer },
  { title: "Time behind", value: (it) => it.lag_ms, format: lagTime },
], { ifEmpty: "This cluster has no links." }));

/** @param {ClusterLink[]} links @returns {Content} */
const linkDetail = ([it]) => [
  facts([["State", words(it.state)], ["Source", it.source]]),
  !it.is_known && notice("neutral", "Lag is unknown.", "No broker is observing the source."),
  Boolean(it.missing_records || it.late_records) && notice("warning", "The copy lacks records.", [
    `Offsets missing at the cut-over: ${integer(it.missing_records)}. `,
    `Written to the source since: ${integer(it.late_records)}. Run barnabas link verify.`,
  ]),
  stats([
    ["Topics", integer(it.topic_count)],
    ["Partitions", integer(it.partition_count)],
    ["Lag", integer(it.lag_records)],
    ["Time behind", lagTime(it.lag_ms)],
  ]),
  problemCard("Problems", it.problems),
  problemCard("Promotion blockers", it.blockers),
  card("Topics", listed(it.topics, (topics) => table("topics", topics, [
    { title: "Topic", value: ([name]) => name, cell: ([name]) => link("topics", name) },
    { title: "Access", value: ([, isWritable]) => isWritable ? "Writable" : "Read-only" },
    { title: "Lag", value: ([, , lag]) => lag, format: integer },
    { title: "Time behind", value: ([, , , ms]) => ms, format: lagTime },
  ], { filterBy: ([name]) => name }))),
];

/** @param {string} title @param {LinkProblem[]} problems */
const problemCard = (title, problems) =>
  problems.length > 0 && card(title, table(title.toLowerCase(), problems, [
    { title: "Affects", cell: (it) => text(it.subject || "The whole link") },
    { title: "Message", cell: (it) => text(it.message) },
  ]));
