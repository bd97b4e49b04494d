// Forms for the actions. A URL opens a form, but never submits it.

import { can, features, post } from "../api.js";
import { el, redraw } from "../dom.js";
import { count } from "../format.js";
import {
  button, download, form, selectField, submitButton, textArea, textField,
} from "../forms.js";
import { params, viewSignal, viewState, withParams } from "../router.js";
import { table } from "../table.js";
import {
  card, codeBlock, errorNotice, heading, href, link, live, notice, text,
} from "../widgets.js";

/** @import { Loaded } from "../api.js" */
/** @typedef {Record<string, string>} Fields */
/** @typedef {Loaded<any> & { isBusy?: boolean, input?: string }} Call */
/** @typedef {{ fields: Fields, preview: Call, write: Call }} State */
/** @typedef {{ topic: string, partition: number, before: number | null, after: number }} Change */

/** After any other failure, a write may have been applied. */
const REJECTED = [400, 401, 403, 404, 413, 429];
const PARTITION = { type: "number", min: 0, max: 2 ** 31 - 1, placeholder: "Automatic" };

/** @param {string} topic @returns {Content} */
export function produceTab(topic) {
  if (!can("produce")) return disabled("produce");
  const { fields, write } = formState("produce", { partition: "", headers: "" });
  const [key, value] = ["key", "value"].map((part) => formState(`produce ${part}`, {
    encoding: part === "key" ? "null" : "text", text: "", subject: `${topic}-${part}`, message: "",
  }).fields);
  const submit = () => send(write, "produce", {
    topic,
    partition: number(fields.partition),
    key: partInput(key),
    value: partInput(value),
    headers: pairs(fields.headers),
  });
  return [
    form("Produce a record", [
      partFields("Key", key, "No key"),
      partFields("Value", value, "Tombstone (null)"),
      textArea("Headers", fields, "headers", { hint: "One name=value per line.", rows: 2 }),
      el("div.fields", [
        textField("Partition", fields, "partition", PARTITION),
        submitButton(value.encoding === "null" ? "Produce tombstone" : "Produce", write.isBusy),
      ]),
    ], submit),
    live([failure(write, true), write.data && written(write.data)]),
  ];
}

/** @param {string} topic @param {{ partition: number, offset: number }} record */
export function resendCard(topic, record) {
  if (!can("resend")) return null;
  const { partition, offset } = record;
  const state = formState(`resend ${partition} ${offset}`, { topic: "", partition: "" });
  const { fields } = state;
  return card("Resend", withPreview("resend", state, {
    label: "Resend this record",
    controls: [
      textField("Target topic", fields, "topic", { placeholder: "From dead-letter headers" }),
      textField("Target partition", fields, "partition", PARTITION),
    ],
    request: {
      letter: { topic, partition, offset },
      topic: fields.topic.trim() || null,
      partition: number(fields.partition),
    },
    details: ({ note, key, value, headers }) => [
      notice("warning", "Every group of the target topic will receive this record.", text(note)),
      el("h3", "Key"), excerpt(key, "No key"),
      el("h3", "Value"), excerpt(value, "Tombstone: deletes the key from a compacted topic"),
      el("p", count(headers, "header")),
    ],
    confirm: (plan) => `Resend to ${plan.topic}, partition ${plan.partition}`,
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
  const time = `@${fields.time.trim().replace(/^@/, "")}`;
  const position = to === "offset" ? fields.offset : to === "time" ? time : to;
  return [title, card("New position", withPreview("reset-offsets", state, {
    label: "Reset offsets",
    controls: [
      textField("Topic", fields, "topic", { placeholder: "All with offsets" }),
      textField("Partition", fields, "partition", { ...PARTITION, placeholder: "All" }),
      selectField("Reset to", fields, "to", [
        ["start", "Earliest"], ["end", "Latest"], ["time", "A time"], ["offset", "An offset"],
        ["shift", "Skip or rewind"],
      ]),
      to === "time" && textField("Time", fields, to, {
        required: true, hint: "2026-12-31T23:59:59Z, or -5m for five minutes ago.",
      }),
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
    details: ({ plan, notes }) => [
      notes.length > 0 && notice("warning", `${count(notes.length, "offset")} adjusted.`, notes[0]),
      changeTable(plan.changes),
    ],
    confirm: (plan) => `Reset ${count(plan.changes.length, "partition")}`,
    done: () => notice("good", "Offsets reset.", link("groups", group)),
  }))];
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
  const request = {
    name: fields.name.trim(),
    partitions: number(fields.partitions),
    replicas: number(fields.replicas),
    configs: Object.fromEntries(pairs(fields.configs).map(([key, it]) => [key, it?.trim() ?? ""])),
  };
  const { yaml, unvalidated } = current(write, request) ?? {};
  return [title, card("Settings", el("div.stack", [
    form("Create a topic", [
      el("div.fields", [
        textField("Name", fields, "name", { required: true }),
        textField("Partitions", fields, "partitions", amount),
        textField("Replicas", fields, "replicas", amount),
      ]),
      textArea("Configs", fields, "configs", { hint: "One name=value per line." }),
      el("div.row", submitButton(managed ? "Show YAML" : "Create topic", write.isBusy)),
    ], () => send(write, "create-topic", request)),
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

/**
 * A form whose plan is shown first, and can be applied once while the fields are unchanged.
 * @param {string} action
 * @param {State} state
 * @param {{
 *   label: string, controls: Content, request: object, details: (preview: any) => Content,
 *   confirm: (plan: any) => string, done: (result: any) => Content
 * }} options
 */
function withPreview(action, { preview, write }, options) {
  const { label, controls, request, details, confirm, done } = options;
  const data = current(preview, request);
  const isBusy = preview.isBusy || write.isBusy;
  const load = () => {
    write.data = write.error = undefined;
    send(preview, `${action}/preview`, request);
  };
  const apply = () => {
    if (!write.isBusy && !write.data && !write.error) send(write, action, data.plan);
  };
  // `disabled` would drop the keyboard focus.
  const isUsed = Boolean(write.isBusy || write.data || write.error);
  return el("div.stack", [
    form(label, el("div.fields", [controls, submitButton("Preview", isBusy)]), load),
    data && el("div.stack", [
      details(data),
      el("div.row", el("button.danger", confirm(data.plan), {
        type: "button", onclick: apply, "aria-disabled": isUsed && "true",
      })),
    ]),
    live([
      data && !isUsed && el("p.muted", "This is a preview. Nothing changes until you confirm."),
      write.isBusy && el("p.muted", "Applying…"),
      failure(preview, false),
      failure(write, true),
      write.data && done(write.data),
    ]),
  ]);
}

/** @param {string} key @param {Fields} fields @returns {State} */
const formState = (key, fields) => viewState(key, () => ({ fields, preview: {}, write: {} }));

/** Leaving the page does not abort. @param {Call} call @param {string} path @param {object} body */
async function send(call, path, body) {
  if (call.isBusy) return;
  const visit = viewSignal();
  call.data = call.error = undefined;
  Object.assign(call, { isBusy: true, input: JSON.stringify(body) });
  redraw();
  Object.assign(call, await post(`actions/${path}`, body), { isBusy: false });
  redraw();
  // A user who does not see the outcome would submit again.
  const outcome = document.querySelector("[role=status] > .notice");
  if (!visit.aborted) outcome?.scrollIntoView({ block: "nearest" });
}

/** The response, unless the form has changed since. @param {Call} call @param {object} request */
const current = (call, request) => call.input === JSON.stringify(request) ? call.data : undefined;

/** @param {Call} call @param {boolean} isWrite */
function failure({ error }, isWrite) {
  if (!error) return null;
  if (!isWrite || REJECTED.includes(error.status)) return errorNotice(error, "Nothing changed.");
  return notice("warning", "Not confirmed: the change may have been applied.", text(error.message));
}

/** @param {string} action */
const disabled = (action) =>
  notice("neutral", "This action is off.", `An administrator can enable ${action}.`);

/** @param {{ topic: string, partition: number, offset: number }} result */
function written({ topic, partition, offset }) {
  const url = withParams(href("topics", topic, "record"), { partition, offset });
  return notice("good", "Record written.", offset < 0
    ? link("topics", topic)
    : el("a", `${topic}, partition ${partition}, offset ${offset}`, { href: url }));
}

/** @param {string} label @param {Fields} part @param {string} nullLabel */
function partFields(label, part, nullLabel) {
  /** @type {[string, string][]} */
  const encodings = [["text", "Text"], ["null", nullLabel]];
  if (features().registry) encodings.push(["schema", "JSON, encoded with the latest schema"]);
  const hasSchema = part.encoding === "schema";
  return [
    el("div.fields", [
      selectField(`${label} format`, part, "encoding", encodings),
      hasSchema && textField(`${label} subject`, part, "subject", { required: true }),
      hasSchema && textField(`${label} message (Protobuf)`, part, "message", {
        placeholder: "The first in the schema",
      }),
    ]),
    part.encoding !== "null" && textArea(label, part, "text"),
  ];
}

/** @param {Fields} part */
function partInput({ encoding, text, subject, message }) {
  if (encoding === "null") return null;
  return encoding === "text" ? { text } : { text, subject, message: message.trim() || null };
}

/** @param {Excerpt | null} part @param {string} nullLabel */
const excerpt = (part, nullLabel) => part
  ? codeBlock(`${part.is_hex ? "0x" : ""}${part.text}${part.left_out ? "…" : ""}`)
  : el("em.muted", nullLabel);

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

/** @param {string} value */
const number = (value) => value === "" ? null : Number(value);

/** A line without `=` has a null value. @param {string} all @returns {[string, string | null][]} */
const pairs = (all) => all.split("\n").filter((line) => line.trim()).map((line) => {
  const at = line.indexOf("=");
  return at < 0 ? [line.trim(), null] : [line.slice(0, at).trim(), line.slice(at + 1)];
});
