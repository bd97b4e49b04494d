// The forms that resend a record, reset offsets and create a topic.

import { can, features } from "../api.js";
import { el } from "../dom.js";
import { clock, count, dateTime } from "../format.js";
import {
  button, download, form, selectField, submitButton, textArea, textField, timeField,
} from "../forms.js";
import { params } from "../router.js";
import {
  PARTITION, current, disabled, failure, formState, lastWrite, number, pairProblem, pairs,
  recordPreview, send, withPreview, written,
} from "../submit.js";
import { table } from "../table.js";
import { card, codeBlock, heading, link, live, notice, text } from "../widgets.js";
import { headersCard } from "./headers.js";

/** How long a new topic may be missing from the brokers' snapshots. */
const APPEARS_MS = 15_000;

/** @param {string} topic @param {{ partition: number, offset: number }} record */
export function resendCard(topic, record) {
  if (!can("resend")) return null;
  const { partition, offset } = record;
  const state = formState(`resend ${partition} ${offset}`, { topic: "", partition: "" });
  const { fields } = state;
  const sent = !state.write.data && lastWrite("actions/resend", ({ letter }) =>
    letter.topic === topic && letter.partition === partition && letter.offset === offset);
  return card("Resend", withPreview("actions/resend", state, {
    label: "Resend this record",
    inputs: sent && written(sent.data, `You already resent this record at ${clock(sent.time)}.`),
    controls: [
      textField("Target topic", fields, "topic", { placeholder: "From dead-letter headers" }),
      textField("Target partition", fields, "partition", PARTITION),
    ],
    request: {
      letter: { topic, partition, offset },
      topic: fields.topic.trim() || null,
      partition: number(fields.partition),
    },
    details: ({ note, key, value, ...preview }) => [
      notice("warning", "Every group of the target topic will receive this record.", text(note)),
      recordPreview({ key, value }),
      headersCard(preview, "Headers to send") || el("p", "No headers are sent."),
    ],
    plan: ({ plan }) => [`Resend to ${plan.topic}, partition ${plan.partition}`, plan],
    done: written,
  }));
}

/** @param {string} group @returns {Content} */
export function resetView(group) {
  const title = heading(`Reset offsets of ${group}`);
  if (!can("reset-offsets")) return [title, disabled("reset-offsets")];
  const state = formState("reset", {
    topic: params().get("topic") ?? "",
    partition: params().get("partition") ?? "",
    to: "start", offset: "", time: "", shift: "1",
  });
  const { fields } = state;
  const { to } = fields;
  const time = new Date(fields.time);
  const position = to === "offset" ? fields.offset : to === "time" ? `@${time.toJSON()}` : to;
  return [title, card("New position", withPreview("actions/reset-offsets", state, {
    label: "Reset offsets",
    controls: [
      textField("Topic", fields, "topic", { placeholder: "All with offsets" }),
      textField("Partition", fields, "partition", { ...PARTITION, placeholder: "All" }),
      selectField("Reset to", fields, "to", [
        ["start", "Earliest"], ["end", "Latest"], ["time", "A time"], ["offset", "An offset"],
        ["shift", "Skip or rewind"],
      ]),
      to === "time" && timeField("Local time", fields, to, { required: true }),
      to === "offset" && textField("Offset", fields, to, {
        required: true, type: "number", min: 0,
      }),
      to === "shift" && textField("Records", fields, to, {
        required: true, type: "number", hint: "1 skips a record, -10 rewinds.",
      }),
    ],
    request: {
      group,
      topic: fields.topic.trim() || null,
      partition: number(fields.partition),
      ...to === "shift" ? { shift: number(fields.shift) } : { to: position },
    },
    details: ({ plan, notes, warnings }) => [
      warnings.map((it) => notice("warning", "Check before you reset:", text(`${it}.`))),
      notes.length > 0 && notice("warning", `${count(notes.length, "offset")} adjusted.`, notes[0]),
      to === "time" && el("p", `The first records from ${dateTime(time.getTime())} on:`),
      changeTable(plan.changes),
    ],
    plan: ({ plan }) => [`Reset ${count(plan.changes.length, "partition")}`, plan],
    done: () => notice("good", "Offsets reset.", link("groups", group)),
  }))];
}

/** Whether this tab has only just created the topic. @param {string} name */
export function isNewTopic(name) {
  const last = lastWrite("actions/create-topic", (it) => it.name === name);
  return Boolean(last && "topic" in last.data && Date.now() - last.time < APPEARS_MS);
}

/** @returns {Content} */
export function createTopicView() {
  const title = heading("Create a topic");
  if (!can("create-topic")) return [title, disabled("create-topic")];
  const { fields, write } = formState("create", {
    name: "", partitions: "", replicas: "", configs: "",
  });
  const { managed } = features();
  const amount = { type: "number", min: 1, placeholder: "Cluster default" };
  const configs = pairs(fields.configs);
  const request = {
    name: fields.name.trim(),
    partitions: number(fields.partitions),
    replicas: number(fields.replicas),
    configs: Object.fromEntries(configs.map(([key, it]) => [key, it?.trim() ?? ""])),
  };
  /** @type {TopicOutcome | undefined} */
  const outcome = current(write, request);
  const { yaml, unvalidated } = outcome && "yaml" in outcome ? outcome : {};
  // A second click would report that the topic exists.
  const isUsed = write.isBusy || Boolean(outcome && !yaml);
  return [title, card("Settings", el("div.stack", [
    form("Create a topic", [
      el("div.fields", [
        textField("Name", fields, "name", { required: true }),
        textField("Partitions", fields, "partitions", amount),
        textField("Replicas", fields, "replicas", amount),
      ]),
      textArea("Configs", fields, "configs", { hint: "One name=value per line." }),
      el("div.row", submitButton(managed ? "Show YAML" : "Create topic", isUsed)),
    ], () => send(write, "actions/create-topic", request, pairProblem(configs, true))),
    live([
      failure(write, !managed),
      write.data?.topic && notice("good", "Topic created.", link("topics", write.data.topic)),
      yaml && notice("neutral", "The operator manages this cluster.",
        "To create the topic, commit this resource and apply it in your team's namespace."),
      unvalidated && notice("neutral", "The cluster has not validated it.", unvalidated),
    ]),
    yaml && codeBlock(yaml),
    yaml && el("div.row", button("Download", () => download(`${request.name}.yaml`, [yaml]))),
  ]))];
}

/** @param {Change[]} changes */
const changeTable = (changes) => table("changes", changes, [
  { title: "Topic", value: (it) => it.topic },
  { title: "Partition", value: (it) => String(it.partition) },
  { title: "Current offset", value: (it) => String(it.before ?? "None") },
  { title: "New offset", value: (it) => String(it.after) },
  { title: "Effect", value: effect },
]);

/** @param {Change} change */
function effect({ before, after }) {
  if (before === null) return "First commit";
  if (before === after) return "Unchanged";
  return `${after > before ? "Skips" : "Repeats"} ${count(Math.abs(after - before), "offset")}`;
}
