// The latest backup, and the brokers' backup failures.

import { el } from "../dom.js";
import { bytes, count, dateTime, duration } from "../format.js";
import { card, empty, facts, heading, notice, text } from "../widgets.js";
import { slowDetail, whenListed } from "./listing.js";

const DISABLED = "Backups are disabled. Set spec.tieredStorage.backup in the KafkaCluster, or " +
  "barnabas.backup.enable on standalone brokers.";

export const backupsView = () => [heading("Backups"), whenListed(slowDetail("backups"), backups)];

/** @param {BrokerBackups[]} brokers @returns {Content} */
function backups(brokers) {
  // The broker with the lowest ID is the coordinator.
  const status = brokers.find((it) => it.status?.enabled)?.status;
  return [brokers.map(failures), status ? generations(status) : el("div.card", empty(DISABLED))];
}

/** @param {BrokerBackups} report */
const failures = ({ broker, status, error }) => [
  ["did not report its status", error],
  ["failed to back up", status?.error],
  ["failed to verify a backup", status?.verifyError],
  ["failed to clean up the bucket", status?.sweepError],
  ["found objects of unknown topics", status?.unknownTopics.join(", ")],
].map(([what, cause]) => cause && notice("warning", `Broker ${broker} ${what}:`, text(cause)));

/** @param {BackupStatus} status @returns {Content} */
const generations = ({ lastComplete, lastPartial, lastVerified, running, waitingFor }) => [
  lastPartial && notice("warning", `Generation ${lastPartial.generation} is partial.`, [
    `It has ${count(lastPartial.staleCount, "stale partition")}, including `,
    `${lastPartial.stalePartitions.join(", ")}.`,
  ]),
  card("Latest complete backup", lastComplete ? facts([
    ["Generation", String(lastComplete.generation)],
    ["Recovery point", dateTime(lastComplete.startedMs)],
    ["Completed", dateTime(lastComplete.completedMs)],
    ["Age", duration(Math.max(0, Date.now() - lastComplete.startedMs) / 1000)],
    ["Size", bytes(lastComplete.logBytes)],
    ["Credentials", lastComplete.hasCredentials ? "Included" : "Not included"],
    ["Last verification", lastVerified ? dateTime(lastVerified.verifiedMs) : "None yet"],
  ]) : empty("No complete backup is known yet.")),
  running && card("In progress", facts([
    ["Generation", String(running.generation)],
    ["Started", dateTime(running.startedMs)],
    ["Phase", running.phase],
    ["Waiting for", waitingFor.join(", ") || "No partition"],
  ])),
];
