// The form that produces a record, by default with the topic's schemas.

import { can, detail, features } from "../api.js";
import { el, redraw } from "../dom.js";
import { example } from "../example.js";
import { button, selectField, textArea, textField } from "../forms.js";
import { indent } from "../json.js";
import { viewState } from "../router.js";
import {
  PARTITION, disabled, formState, number, pairProblem, pairs, recordPreview, withPreview, written,
} from "../submit.js";
import { empty, errorNotice, link, notice } from "../widgets.js";
import { headersCard } from "./headers.js";

/** @import { Fields } from "../submit.js" */

/** @param {string} topic @returns {Content} */
export function produceTab(topic) {
  if (!can("produce")) return disabled("produce");
  const [keySubject, valueSubject] = ["key", "value"].map((it) => lookUp(`${topic}-${it}`));
  if (!keySubject || !valueSubject) return empty("Loading…");
  /** @param {string} part @param {string} encoding */
  const partState = (part, encoding) => formState(`produce ${part}`, {
    encoding, text: "", subject: `${topic}-${part}`, message: "",
  }).fields;
  const key = partState("key", keySubject.data ? "schema" : "null");
  const value = partState("value", valueSubject.data ? "schema" : "text");
  const state = formState("produce", { partition: "", headers: "" });
  const request = {
    topic,
    partition: number(state.fields.partition),
    key: partInput(key),
    value: partInput(value),
    headers: pairs(state.fields.headers),
  };
  const { error } = valueSubject;
  return [
    error?.isTransient && errorNotice(error, "Whether the topic has a schema is unknown."),
    withPreview("actions/produce", state, {
      label: "Produce a record",
      inputs: [
        partFields("Key", key, "No key", key.subject === `${topic}-key` && keySubject.data),
        partFields("Value", value, "Tombstone (null)",
          value.subject === `${topic}-value` && valueSubject.data),
        textArea("Headers", state.fields, "headers", { hint: "One name=value per line.", rows: 2 }),
      ],
      controls: textField("Partition", state.fields, "partition", PARTITION),
      request,
      problem: pairProblem(request.headers, false),
      details: ({ record, ignored_subjects }) => [
        ignored_subjects.map((subject) => notice("warning", "Consumers may fail to decode this.", [
          "It is plain text, but the topic has the schema ", link("schemas", subject), ".",
        ])),
        recordPreview(record),
        headersCard(record),
      ],
      plan: ({ partition }) => [
        `Produce ${request.value ? "" : "tombstone "}to partition ${partition}`,
        { ...request, partition },
      ],
      done: written,
    }),
  ];
}

/** The first response, so that the defaults do not change. @param {string} subject */
function lookUp(subject) {
  if (!features().registry) return {};
  const first = viewState(`subject ${subject}`, () => ({
    /** @type {import("../api.js").Reply<"subject"> | undefined} */
    reply: undefined,
  }));
  const { data, error } = first.reply ?? detail("subject", { subject }, "once");
  if (data || error) first.reply ??= { data, error };
  return first.reply;
}

/**
 * @param {string} label
 * @param {Fields} part
 * @param {string} nullLabel
 * @param {SubjectDetail | false} [schema]
 */
function partFields(label, part, nullLabel, schema) {
  const encodings = [["text", "Text"], ["null", nullLabel]];
  if (features().registry) encodings.push(["schema", "JSON, encoded with the latest schema"]);
  const hasSchema = part.encoding === "schema";
  const sample = hasSchema && schema && !part.text && example(schema, part.message.trim());
  const insert = () => {
    part.text = indent(sample || "");
    redraw();
  };
  return [
    el("div.fields", [
      selectField(`${label} format`, part, "encoding", encodings),
      hasSchema && textField(`${label} subject`, part, "subject", { required: true }),
      hasSchema && textField(`${label} message (Protobuf)`, part, "message", {
        placeholder: "The first in the schema",
      }),
    ]),
    part.encoding !== "null" && textArea(label, part, "text", { placeholder: sample }),
    sample && button(`Insert example ${label.toLowerCase()}`, insert),
  ];
}

/** @param {Fields} part @returns {PartInput | null} */
function partInput({ encoding, text, subject, message }) {
  if (encoding === "null") return null;
  if (encoding === "text") return { text, subject: null, message: null };
  return { text, subject, message: message.trim() || null };
}
