// One whole record.

import { detail } from "../api.js";
import { el } from "../dom.js";
import { bytes, count, dateTime, schemaType } from "../format.js";
import { button, download } from "../forms.js";
import { params, setParams, viewState, withParams } from "../router.js";
import { isTruncated, jsonLine, topicPath } from "../scan.js";
import { table } from "../table.js";
import {
  buttonLink, card, chip, codeBlock, facts, heading, href, notice, text, whenLoaded,
} from "../widgets.js";
import { resendCard } from "./actions.js";

/** @import { ExactRecord } from "../scan.js" */

const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|[[\]{},:]|\s+/g;
const INDENT_MAX = 20;

/** @param {string} topic @param {number} partition @param {number} offset */
export const recordUrl = (topic, partition, offset) =>
  withParams(href("topics", topic, "record"), { partition, offset });

/** @param {ExactRecord} record */
export const recordTime = ({ exact_timestamp, timestamp_ms }) =>
  exact_timestamp ? `${exact_timestamp} ms` : dateTime(timestamp_ms);

/** Marks a record that read_committed consumers do not receive. @param {ExactRecord} record */
export const transactionChip = ({ transaction }) => transaction && (transaction === "aborted"
  ? chip("warning", "Aborted")
  : chip("neutral", "Pending when read"));

/** @param {string} topic @returns {Content} */
export function recordView(topic) {
  const position = { partition: params().get("partition"), offset: params().get("offset") };
  const list = href("topics", topic, "records");
  return [
    el("div.row.spread", [
      heading(`Record in ${topic}`),
      el("div.row", [
        buttonLink("Newest records", list),
        buttonLink("Browse from this offset", withParams(list, { start: "offset", ...position })),
      ]),
    ]),
    // Records never change, so the version is constant.
    whenLoaded(detail(withParams(topicPath(topic, "record"), position), "once"), (record) =>
      recordCards(topic, record)),
  ];
}

/** @param {string} topic @param {ExactRecord} record */
function recordCards(topic, record) {
  const { partition, offset } = record;
  const isRaw = params().has("raw");
  const save = () => download(`${topic}-${partition}-${offset}.jsonl`, [jsonLine(topic, record)]);
  const toggle = () => setParams({ raw: isRaw ? null : 1 }, { replace: true });
  /** @param {string} title @param {Excerpt | null} part */
  const partCard = (title, part) => card(title, part?.text ? [
    codeBlock(isRaw ? part.text : viewState(`indented ${title}`, () => indent(part.text))),
    decodingError(part),
  ] : el("em.muted", part ? "empty" : "null"), part && el("div", encoding(part)));
  return [
    el("div.card", el("div.row.spread", [
      facts([["Partition", `${partition}`], ["Offset", `${offset}`], ["Time", recordTime(record)]]),
      el("div.row", [
        transactionChip(record),
        button(isRaw ? "Indent JSON" : "Show unformatted", toggle),
        button("Download", save),
      ]),
    ])),
    isTruncated(record) &&
      notice("warning", "This record is truncated.", "Use barnabas consume to read it in full."),
    partCard("Key", record.key),
    partCard("Value", record.value),
    card("Headers", table("headers", record.headers, [
      { title: "Name", cell: ([name]) => excerpt(name) },
      { title: "Value", cell: ([, value]) => excerpt(value), style: "wide" },
    ]), el("small.muted", count(record.headers.length + record.headers_left_out, "header"))),
    record.transaction !== "aborted" && resendCard(topic, record),
  ];
}

/** @param {Excerpt | null} part @param {number} [length] The characters to show. */
export function excerpt(part, length = Infinity) {
  if (!part) return el("em.muted", "null");
  const rest = part.text.slice(length);
  const hidden = part.left_out + new TextEncoder().encode(rest).length / (part.is_hex ? 2 : 1);
  return [
    encoding(part),
    el("code", text(part.text.slice(0, length))),
    hidden > 0 && el("span.muted", ` … ${bytes(hidden)} more`),
    decodingError(part),
  ];
}

/** @param {Excerpt} part */
const encoding = (part) => [
  !part.error && part.format && chip("accent", `${schemaType(part.format)} #${part.schema_id}`),
  part.is_hex && chip("neutral", "hex"),
];

/** @param {Excerpt} part */
const decodingError = ({ error, schema_id }) =>
  error && el("div.muted", [`Cannot decode with ID ${schema_id}: `, text(error)]);

/** Changes only the white space of JSON, so numbers stay exact. @param {string} source */
function indent(source) {
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(depth, INDENT_MAX))}`;
  try {
    if (typeof JSON.parse(source) !== "object") return source;
    return source.replace(JSON_TOKEN, (token) => {
      switch (token) {
        case "{": case "[": depth += 1; return token + newline();
        case "}": case "]": depth -= 1; return newline() + token;
        case ",": return token + newline();
        case ":": return ": ";
        default: return token.trim();
      }
    });
  } catch {
    return source;
  }
}
