// Shows the problems that the server has found.

import { el } from "../dom.js";
import { count } from "../format.js";
import { badge, href, link, notice, text } from "../widgets.js";
import { brokerLink, partitionsLink } from "./partitions.js";

/** @type {Record<Problem["severity"], [Tone, string]>} Most severe first. */
const SEVERITIES = {
  outage: ["bad", "Unhealthy"],
  degraded: ["warning", "Degraded"],
  warning: ["warning", "Needs attention"],
};
/** @type {Record<string, Condition>} */
const CONDITIONS = {
  PartitionsOffline: "offline",
  PartitionsUnderMinIsr: "under_min_isr",
  RecordsLost: "lost",
  ReplicasDamaged: "damaged",
  PartitionsUnderReplicated: "under_replicated",
};
/** @type {Record<string, string>} */
const SUBJECTS = { volumes: "free space", tenants: "the limits of tenants" };
const LIST = new Intl.ListFormat("en", { type: "disjunction" });

/** @param {Cluster} cluster */
export function verdict({ problems, failed_probes, unchecked, hidden, brokers, gaps }) {
  if (failed_probes.length) return badge(...SEVERITIES.outage);
  for (const [severity, look] of Object.entries(SEVERITIES)) {
    if (problems.some((it) => it.severity === severity)) return badge(...look);
  }
  const offline = brokers.filter((it) => !it.is_online).length;
  if (offline) return badge("neutral", `${count(offline, "broker")} offline`);
  if (unchecked.length) return badge("neutral", "Partly checked");
  if (hidden.length) return badge("neutral", "No problems visible to you");
  return gaps.quorum ? badge("neutral", "Partly checked") : badge("good", "Healthy");
}

/** @param {Cluster} cluster */
export const findings = ({ problems, failed_probes, unchecked, hidden }) => [
  failed_probes.map((it) => notice("bad", "Health check failed:", text(it))),
  problems.map(problemNotice),
  unchecked.map((it) => notice("neutral", "Partly checked:", text(`${it}.`))),
  hidden.length > 0 && el("p.muted", [
    "Your permissions do not let this page check ",
    `${LIST.format(hidden.map((it) => SUBJECTS[it] ?? it))}.`,
  ]),
];

/** @param {Problem} problem */
export function problemNotice(problem) {
  const { kind, severity, summary, nextStep, partitions, brokers, topics, tenants } = problem;
  const condition = CONDITIONS[kind];
  const step = nextStep.split("`").map((it, at) => at % 2 ? el("code", it) : it);
  return el(`div.notice.stack.${SEVERITIES[severity][0]}`, [
    el("p", [
      el("strong", text(`${summary[0].toUpperCase()}${summary.slice(1)}.`)),
      " Next step: ", step, ".",
    ]),
    el("p.row", [
      condition && partitionsLink(count(partitions, "partition"), { condition }),
      brokers.map((id) => brokerLink(id)),
      topics.map((name) => link("topics", name)),
      tenants.map((name) => el("a", ["Tenant ", text(name)], { href: href("tenants", name) })),
      kind.startsWith("Volume") &&
        el("a", "Topics by size", { href: `${href("topics")}?topics.sort=-Local` }),
      kind === "BackupFailing" && el("a", "Backups", { href: href("backups") }),
      kind === "StorageOvercommitted" && el("a", "Tenants", { href: href("tenants") }),
    ]),
  ], { key: kind });
}
