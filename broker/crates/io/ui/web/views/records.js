// The records of a topic: the newest, from an offset or a time, live, or those that match.

import { detail } from "../api.js";
import { el, redraw } from "../dom.js";
import { bytes, count, integer, percent } from "../format.js";
import { button, checkbox, form, selectField, submitButton, textField } from "../forms.js";
import { params, setParams, viewSignal, viewState } from "../router.js";
import { KEPT_MAX, Scan, downloadRecords, isTruncated, parts, topicPath } from "../scan.js";
import { table } from "../table.js";
import { bar, errorNotice, live, notice, text, whenLoaded } from "../widgets.js";
import { excerpt, recordTime, recordUrl, transactionChip } from "./record.js";

/**
 * @typedef {object} Panel
 * @property {string} topic
 * @property {Record<string, string>} fields The form, by URL parameter.
 * @property {boolean} isExpanded
 * @property {Scan} [scan] Absent for the newest records.
 * @property {string} [problem] Why the URL is invalid.
 * @property {AbortController} [download] Present during a download.
 * @property {number} [truncated] The truncated records of the last download.
 */

const TERMS = ["key", "header", "text", "field"];
const FIELDS = ["start", "offset", "time", "partition", ...TERMS];
const STARTS = [
  ["", "Newest"], ["earliest", "Beginning"], ["offset", "Offset"], ["time", "Time"],
  ["latest", "Now (live)"],
];
const STATES = {
  running: "Searching…",
  done: "Reached the end.",
  cancelled: "Stopped.",
  full: "Paused. Continue to read more from each partition.",
  spent: "Paused at the budget of 1 GiB or 1 minute.",
  stalled: "Stopped before the end: the remaining records cannot be read now.",
};
const NUMBER = { inputmode: "numeric", pattern: "[0-9]{1,15}", title: "Digits only", size: 10 };
/** Characters of a key, value or header that are shown until the user expands them. */
const PREVIEW = { text: 1000, hex: 128 };
/** Partitions that a notice names. */
const LISTED_MAX = 3;

/** @param {string} topic @returns {Content} */
export function recordsTab(topic) {
  const panel = viewState("records", () => {
    const fields = Object.fromEntries(FIELDS.map((name) => [name, params().get(name) ?? ""]));
    return begin({ topic, fields, isExpanded: false });
  });
  const { scan, problem, truncated = 0 } = panel;
  const isRejected = scan?.error && !scan.error.isTransient && !scan.totals.advanced;
  return [
    searchForm(panel),
    live([
      problem && notice("warning", "The search is invalid.", problem),
      scan && !isRejected && el("strong", summary(scan)),
      scan?.error && errorNotice(scan.error),
      truncated > 0 && notice("warning", `The file has ${count(truncated, "truncated record")}.`,
        "They are marked is_truncated. Use barnabas consume to read them in full."),
    ]),
    scan ? !isRejected && results(panel, scan) : !problem && newest(panel),
  ];
}

/** Starts what the fields describe. @param {Panel} panel */
function begin(panel) {
  const { fields } = panel;
  panel.scan?.cancel();
  Object.assign(panel, { scan: undefined, problem: undefined, truncated: 0 });
  if (fields.partition || TERMS.some((name) => fields[name])) fields.start ||= "earliest";
  if (fields.start !== "offset") fields.offset = "";
  if (fields.start !== "time") fields.time = "";
  const { start, offset, partition } = fields;
  const time = Date.parse(fields.time);
  if (![offset, partition].every((it) => /^\d{0,15}$/.test(it))) {
    panel.problem = "Enter the partition and the offset as digits.";
  } else if (start === "time" && Number.isNaN(time)) {
    panel.problem = "Enter a date and a time.";
  } else if (start) {
    if (start === "time") fields.time = localTime(time);
    panel.scan = new Scan(panel.topic, {
      start: start === "offset" ? { offset: Number(offset) } : start === "time" ? { time } : start,
      partition: partition ? Number(partition) : undefined,
      filter: Object.fromEntries(TERMS.map((name) => [name, fields[name]])),
      follow: start === "latest",
    });
    panel.scan.run();
  }
  return panel;
}

/** The value of a `datetime-local` field. @param {number} ms */
const localTime = (ms) =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);

/** @param {Panel} panel */
function searchForm(panel) {
  const { fields } = panel;
  const submit = (changes = {}) => {
    Object.assign(fields, changes);
    begin(panel);
    // In UTC, so that a shared URL means the same time everywhere.
    const time = new Date(fields.time).toJSON();
    setParams({ ...fields, time, "records.page": null, "records.filter": null });
  };
  return form("Find records", [
    el("div.fields", [
      textField("Contains text", fields, "text", { placeholder: "Case-sensitive" }),
      textField("Key", fields, "key", { placeholder: "The whole key" }),
      textField("Header", fields, "header", { placeholder: "name=value" }),
      textField("JSON field", fields, "field", { placeholder: "customer.id=42" }),
    ]),
    el("div.fields", [
      selectField("Start at", fields, "start", STARTS),
      fields.start === "offset" &&
        textField("Offset", fields, "offset", { ...NUMBER, required: true }),
      fields.start === "time" && textField("Local time", fields, "time", {
        type: "datetime-local", step: 1, required: true,
      }),
      textField("Partition", fields, "partition", { ...NUMBER, placeholder: "All" }),
      submitButton("Search"),
      button("Follow live", () => submit({ start: "latest" })),
      button("Clear", () => submit(Object.fromEntries(FIELDS.map((name) => [name, ""])))),
    ]),
  ], submit);
}

/** Fetches records again only after the offsets have changed. @param {Panel} panel */
function newest(panel) {
  const loaded = detail(topicPath(panel.topic, "partitions"));
  return whenLoaded(loaded, (/** @type {Partition[]} */ partitions) => {
    const version = partitions.map(({ start, end }) => `${start}-${end}`).join();
    return whenLoaded(detail(topicPath(panel.topic, "records"), version), (found) => [
      found.is_partial &&
        notice("neutral", "Some records are missing.", "They are too large or unreadable."),
      recordTable(panel, found.records, `Latest ${count(found.records.length, "record")}`),
    ]);
  });
}

/** Omits running totals, which a screen reader would announce constantly. @param {Scan} scan */
function summary({ state, query, totals }) {
  if (state === "running") return query.follow ? "Following new records…" : STATES.running;
  const caveat = totals.skipped || totals.undecoded ? " Some records were not searched." : "";
  return `Found ${count(totals.matches, "record")}. ${STATES[state]}${caveat}`;
}

/** @param {Panel} panel @param {Scan} scan */
function results(panel, scan) {
  const { state, totals, remaining, query } = scan;
  const fraction = state === "done" ? 1 : totals.advanced / (totals.advanced + remaining || 1);
  const toggle = () => {
    if (scan.state === "running") scan.cancel();
    else scan.run();
    redraw();
  };
  const isOnePartition = scan.records.every((it) => it.partition === scan.records[0].partition);
  const records = scan.records.toSorted((a, b) =>
    isOnePartition ? a.offset - b.offset : a.timestamp_ms - b.timestamp_ms);
  if (query.follow) records.reverse();
  const kept = totals.matches > KEPT_MAX ? `The last ${integer(KEPT_MAX)} of ` : "";
  const isComplete = state === "done" && !totals.skipped && !totals.undecoded;
  const none = scan.isSearch ? "No records match the search." : "No records from this position.";
  return [
    el("div.row.spread", [
      el("div.row", [
        !query.follow && el("div.progress", [bar(fraction, "accent"), percent(fraction)]),
        el("span.muted", [
          `Read ${count(totals.scanned, "record")} (${bytes(totals.bytes)}).`,
          remaining > 0 && ` ${count(remaining, "offset")} ${query.follow ? "behind" : "left"}.`,
          scan.isThrottled && " Your quota limits the speed.",
        ]),
      ]),
      button(state === "running" ? "Cancel" : "Continue", toggle, {
        "aria-disabled": state === "done",
      }),
    ]),
    omissions(scan),
    recordTable(panel, records, kept + count(totals.matches, "record"),
      isComplete ? none : "Nothing found in the records read so far."),
  ];
}

/** @param {Scan} scan */
const omissions = ({ topic, totals, unavailable, skipped, firstUndecoded }) => [
  unavailable.length > 0 && notice(
    "warning",
    `${count(unavailable.length, "partition")} cannot be read.`,
    text(unavailable.slice(0, LISTED_MAX).map((it) => `Partition ${it.join(": ")}`).join("; ")),
  ),
  totals.skipped > 0 && notice(
    "warning",
    `Skipped ${count(totals.skipped, "offset")}.`,
    skipped.slice(0, LISTED_MAX).map(({ partition, offsets, reason }) =>
      `Partition ${partition}, offsets ${offsets.start}–${offsets.end - 1}: ${reason} `),
  ),
  firstUndecoded && notice(
    "warning",
    `${count(totals.undecoded, "record")} cannot be decoded and may also match.`,
    el("a", "Open the first one", { href: recordUrl(topic, ...firstUndecoded) }),
  ),
];

/**
 * @param {Panel} panel
 * @param {KafkaRecord[]} records
 * @param {string} caption
 * @param {string} [ifEmpty]
 */
function recordTable(panel, records, caption, ifEmpty) {
  /** @param {Excerpt | null} part */
  const preview = (part) => excerpt(part, panel.isExpanded ? Infinity : previewLength(part));
  /** @param {KafkaRecord} record */
  const headers = (record) => [
    record.headers.map(([name, value]) => el("div", [preview(name), ": ", preview(value)])),
    record.headers_left_out > 0 && el("span.muted", `${integer(record.headers_left_out)} more`),
  ];
  /** @param {KafkaRecord} record */
  const opener = (record) => el("a", recordTime(record), {
    href: recordUrl(panel.topic, record.partition, record.offset),
    title: `Open offset ${record.offset} of partition ${record.partition}`,
  });
  return [
    table("records", records, [
      { title: "Time", cell: opener, style: "nowrap" },
      { title: "Key", cell: (it) => preview(it.key) },
      { title: "Value", cell: (it) => [transactionChip(it), preview(it.value)], style: "wide" },
      { title: "Headers", cell: headers },
      { title: "Partition", value: (it) => it.partition, format: String },
      { title: "Offset", value: (it) => it.offset, format: String },
    ], {
      ifEmpty,
      filterBy: (it) => parts(it).map((part) => part?.text).join(" "),
      controls: el("div.row", [
        records.flatMap(parts).some((it) => it && it.text.length > previewLength(it)) &&
          checkbox("Expand long values", panel, "isExpanded"),
        el("small.muted", caption),
        button(panel.download ? "Stop download" : "Download", () => save(panel, records), {
          "aria-disabled": !panel.download && !records.length,
        }),
      ]),
    }),
    records.some(isTruncated) && notice("neutral", "Some records are truncated in this list.",
      "Open one to read it in full. Search covers whole records; the list's filter does not."),
  ];
}

/** @param {Excerpt | null} part */
const previewLength = (part) => part?.is_hex ? PREVIEW.hex : PREVIEW.text;

/** Starts or stops a download. @param {Panel} panel @param {KafkaRecord[]} records */
async function save(panel, records) {
  if (panel.download) return panel.download.abort();
  panel.download = new AbortController();
  const signal = AbortSignal.any([panel.download.signal, viewSignal()]);
  redraw();
  panel.truncated = await downloadRecords(panel.topic, records, signal);
  panel.download = undefined;
  redraw();
}
