// A record's headers, and the labels of a binary or decoded part.

import { el } from "../dom.js";
import { bytes, count, schemaType } from "../format.js";
import { table } from "../table.js";
import { card, chip, text } from "../widgets.js";

/** A longer value, such as a stack trace, is folded. */
const UNFOLDED = { chars: 300, lines: 3 };
const SUMMARY_CHARS = 100;

/** @param {Pick<KafkaRecord, "headers" | "headers_left_out">} record */
export function headersCard({ headers, headers_left_out }, title = "Headers") {
  const shown = headers_left_out ? `${headers.length} of ` : "";
  return headers.length > 0 && card(title, table(title.toLowerCase(), headers, [
    { title: "Name", cell: ([name]) => folded(name) },
    { title: "Value", cell: ([, value]) => folded(value), style: "wide" },
  ]), el("small.muted", shown + count(headers.length + headers_left_out, "header")));
}

/** @param {Part} part */
export const encoding = (part) => [
  !part.error && part.format && chip("accent", `${schemaType(part.format)} #${part.schema_id}`),
  part.long && chip("neutral", `or int64 ${part.long}`),
  part.is_hex && chip("neutral", part.integer ? `int${4 * part.text.length}` : "hex"),
];

/** @param {Excerpt | null} part */
function folded(part) {
  if (!part) return el("em.muted", "null");
  const lines = part.text.split("\n", UNFOLDED.lines + 1);
  if (part.text.length <= UNFOLDED.chars && lines.length <= UNFOLDED.lines) return excerpt(part);
  const summary = el("summary", el("code", text(`${lines[0].slice(0, SUMMARY_CHARS)} …`)));
  return el("details", [summary, excerpt(part)]);
}

/** @param {Excerpt} part */
const excerpt = (part) => [
  encoding(part),
  el("code", text(part.integer ? `${part.integer} (0x${part.text})` : part.text)),
  part.left_out > 0 && el("span.muted", ` … ${bytes(part.left_out)} more`),
];
