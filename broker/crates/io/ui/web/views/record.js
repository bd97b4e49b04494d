// One whole record, on its own page or in a list.

import { detail } from "../api.js";
import { el } from "../dom.js";
import { jsonLine } from "../export.js";
import { dateTime } from "../format.js";
import { button, download } from "../forms.js";
import { indent } from "../json.js";
import { position } from "../pages.js";
import { params, setParams, viewState, withParams } from "../router.js";
import { isTruncated } from "../scan.js";
import {
  buttonLink, card, chip, codeBlock, facts, heading, href, notice, text, whenLoaded,
} from "../widgets.js";
import { resendCard } from "./actions.js";
import { encoding, headersCard } from "./headers.js";

/** @param {string} topic @param {number} partition @param {number} offset */
export const recordUrl = (topic, partition, offset) =>
  withParams(href("topics", topic, "record"), { partition, offset });

/** @param {KafkaRecord} record */
export const recordTime = ({ exact_timestamp, timestamp_ms }) =>
  exact_timestamp ? `${exact_timestamp} ms` : dateTime(timestamp_ms);

/** Marks a record that read_committed consumers do not receive. @param {KafkaRecord} record */
export const transactionChip = ({ transaction }) => transaction && (transaction === "aborted"
  ? chip("warning", "Aborted")
  : chip("neutral", "Pending when read"));

/** @param {string} topic @returns {Content} */
export function recordView(topic) {
  const at = { partition: params().get("partition"), offset: params().get("offset") };
  const list = href("topics", topic, "records");
  return [
    el("div.row.spread", [
      heading(`Record in ${topic}`),
      el("div.row", [
        buttonLink("Newest records", list),
        buttonLink("Browse from this offset", withParams(list, { start: "offset", ...at })),
      ]),
    ]),
    whenLoaded(load(topic, at), (record) => recordCards(topic, record)),
  ];
}

/**
 * Reads a listed record again only if the list has cut it.
 * @param {string} topic
 * @param {KafkaRecord} record
 */
export function recordDetails(topic, record) {
  const { partition, offset } = record;
  const isWhole = !isTruncated(record) && !record.key?.error && !record.value?.error;
  const loaded = isWhole ? { data: record } : load(topic, { partition, offset });
  const link = buttonLink("Open as page", recordUrl(topic, partition, offset));
  return el("div.stack", whenLoaded(loaded, (whole) => recordCards(topic, whole, link)));
}

/** Records never change. @param {string} topic @param {import("../api.js").Parameters} at */
const load = (topic, at) => detail("topics/{topic}/record", { topic, ...at }, "once");

/** @param {string} topic @param {KafkaRecord} record @param {Content} [link] */
function recordCards(topic, record, link) {
  const { partition, offset } = record;
  const isRaw = params().has("raw");
  const save = () => download(`${topic}-${partition}-${offset}.jsonl`, [jsonLine(topic, record)]);
  const toggle = () => setParams({ raw: isRaw ? null : 1 }, { replace: true });
  /** @param {string} title @param {Part} part */
  const formatted = (title, part) =>
    viewState(`${position(record)} ${title}`, () => part.integer ?? indent(part.text));
  /** @param {string} title @param {Part | null} part */
  const partCard = (title, part) => card(title, part?.text ? [
    codeBlock(isRaw ? part.text : formatted(title, part)),
    decodingError(part),
  ] : el("em.muted", part ? "empty" : "null"), part && el("div", encoding(part)));
  return [
    el("div.card", el("div.row.spread", [
      facts([["Partition", `${partition}`], ["Offset", `${offset}`], ["Time", recordTime(record)]]),
      el("div.row", [
        transactionChip(record),
        button(isRaw ? "Show formatted" : "Show unformatted", toggle),
        button("Download record", save),
        link,
      ]),
    ])),
    isTruncated(record) &&
      notice("warning", "This record is truncated.", "Use barnabas consume to read it in full."),
    partCard("Key", record.key),
    partCard("Value", record.value),
    headersCard(record),
    record.transaction !== "aborted" && resendCard(topic, record),
  ];
}

/** @param {Part} part */
const decodingError = ({ error, schema_id }) =>
  error && el("div.muted", [`Cannot decode with ID ${schema_id}: `, text(error)]);
