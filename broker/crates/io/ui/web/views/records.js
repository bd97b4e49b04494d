// The records of a topic: the newest, from an offset or a time, live, or those that match.

import { detail, updates } from "../api.js";
import { el, redraw } from "../dom.js";
import { bytes, count, instant, localTime, percent } from "../format.js";
import { button, form, selectField, submitButton, textField, timeField } from "../forms.js";
import { params, setParams, viewState } from "../router.js";
import { SKIPPED_MAX, Scan } from "../scan.js";
import { bar, errorNotice, live, notice, text } from "../widgets.js";
import { recordList } from "./record-list.js";
import { recordUrl } from "./record.js";

/**
 * @typedef {object} Panel
 * @property {string} topic
 * @property {Record<string, string>} fields The form, by URL parameter.
 * @property {string} [applied] The fields at the start of `scan`, as JSON.
 * @property {number[]} times The start and stop time of `scan`, or NaN.
 * @property {import("./record-list.js").ListState} list
 * @property {Scan} [scan]
 * @property {Scan} [reload] Replaces `scan` when it has ended.
 * @property {string} [version] The offsets of the topic at the last reload.
 * @property {string} [problem] Why the URL is invalid.
 */

const FIELDS = [
  "start", "offset", "time", "stop", "partition", "key", "header", "text", "field", "transactions",
];
const TRANSACTIONS = [["", "Committed"], ["all", "Also aborted, open"]];
const STARTS = [
  ["", "Newest"], ["earliest", "Beginning"], ["offset", "Offset"], ["time", "Time"],
  ["latest", "Now (live)"],
];
const STATES = {
  running: "Searching…",
  done: "Reached the end.",
  cancelled: "Stopped.",
  full: "There may be more.",
  spent: "Paused at the budget of 1 GiB or 1 minute.",
  stalled: "Stopped before the end: the remaining records cannot be read now.",
};
const NUMBER = { inputmode: "numeric", pattern: "[0-9]{1,15}", title: "Digits only", size: 10 };
/** Partitions that a notice names. */
const LISTED_MAX = 3;

/** @param {string} topic @returns {Content} */
export function recordsTab(topic) {
  const panel = viewState("records", () => {
    const fields = Object.fromEntries(FIELDS.map((name) => [name, params().get(name) ?? ""]));
    return begin({ topic, fields, times: [NaN, NaN], list: {} });
  });
  const { scan, problem } = panel;
  if (scan) keepNewest(panel, scan);
  const isRejected = scan?.error && !scan.error.isTransient && !scan.totals.advanced;
  const isEventful = scan && !isRejected && (scan.isSearch || scan.query.isLive ||
    ["cancelled", "spent", "stalled"].includes(scan.state) || isSlow(scan));
  return [
    searchForm(panel),
    live([
      problem && notice("warning", "The search is invalid.", problem),
      isEventful && el("strong", summary(scan)),
      scan?.error && errorNotice(scan.error),
      scan && !isRejected && doubts(scan),
    ]),
    isEventful && progress(scan),
    scan && !isRejected &&
      [omissions(scan), recordList(scan, panel.list, ifEmpty(scan), isEdited(panel))],
  ];
}

/** @param {Panel} panel */
const isEdited = ({ fields, applied }) => JSON.stringify(fields) !== applied;

/** Whether one request was not enough for a page. @param {Scan} scan */
const isSlow = ({ state, last }) => state === "running" && last?.is_settled === false;

/** Starts what the fields describe. @param {Panel} panel */
function begin(panel) {
  const { fields } = panel;
  for (const scan of [panel.scan, panel.reload]) scan?.cancel();
  panel.scan = panel.reload = panel.problem = undefined;
  panel.list.download?.abort();
  panel.list = {};
  if (fields.start !== "offset") fields.offset = "";
  if (fields.start !== "time") fields.time = "";
  if (fields.start === "latest") fields.stop = "";
  panel.times = [fields.time, fields.stop].map((it, at) => instant(it, panel.times[at]));
  // Only a forward scan finds all records between two times.
  if (panel.times[1] < panel.times[0]) panel.times.reverse();
  const { start, offset, partition, key, header, text, field } = fields;
  const [time, stop] = panel.times;
  if (![offset, partition].every((it) => /^\d{0,15}$/.test(it))) {
    panel.problem = "Enter the partition and the offset as digits.";
  } else if (start === "time" && Number.isNaN(time) || fields.stop && Number.isNaN(stop)) {
    panel.problem = "Enter a date and a time.";
  } else if (!STARTS.some(([name]) => name === start)) {
    panel.problem = "Choose where to start.";
  } else if (!TRANSACTIONS.some(([name]) => name === fields.transactions)) {
    panel.problem = "Choose which transactions to show.";
  } else {
    fields.time &&= localTime(time);
    fields.stop &&= localTime(stop);
    panel.applied = JSON.stringify(fields);
    const end = start === "earliest" ? start : "latest";
    panel.scan = new Scan(panel.topic, {
      start: start === "offset" ? { offset: Number(offset) } : start === "time" ? { time } : end,
      direction: start ? "newer" : "older",
      stop: fields.stop ? stop : null,
      partition: partition ? Number(partition) : null,
      filter: { key, header, text, field },
      uncommitted: fields.transactions === "all",
      isLive: start === "latest",
    });
    panel.scan.run();
  }
  return panel;
}

/**
 * Reads the newest records again when the offsets change, until the user pages or opens one.
 * @param {Panel} panel
 * @param {Scan} scan
 */
function keepNewest(panel, scan) {
  const { topic, query } = scan;
  const isInUse = () => panel.scan !== scan || scan.runs > 1 || panel.list.opened;
  const isNewest = query.start === "latest" && !query.isLive && !scan.isSearch;
  if (!isNewest || isInUse() || scan.error?.status === 403) return;
  const partitions = detail("topics/{topic}/partitions", { topic }).data;
  const version = partitions?.map(({ start, end }) => `${start}-${end}`).join();
  if (version === panel.version || panel.reload || scan.state === "running") return;
  const reload = new Scan(topic, query);
  Object.assign(panel, { version, reload });
  reload.run().then(() => {
    if (panel.reload !== reload) return;
    panel.reload = undefined;
    if (isInUse() || reload.state === "cancelled") panel.version = undefined;
    else panel.scan = reload;
    redraw();
  });
}

/** @param {Panel} panel */
function searchForm(panel) {
  const { fields } = panel;
  const submit = (changes = {}) => {
    Object.assign(fields, changes);
    const { scan } = panel;
    // Starting again would skip what was written meanwhile.
    if (scan?.query.isLive && !scan.error && !isEdited(panel)) {
      scan.run("newer");
      return redraw();
    }
    begin(panel);
    // In UTC, so that a shared URL means the same time everywhere.
    const [time, stop] = panel.times.map((it) => new Date(it).toJSON());
    setParams({ ...fields, time, stop, "records.filter": null });
  };
  return form("Find records", [
    el("div.fields", [
      textField("Contains text", fields, "text", { placeholder: "Case-sensitive" }),
      textField("Key", fields, "key", { placeholder: "The whole key" }),
      textField("Header", fields, "header", { placeholder: "name=value" }),
      textField("Field", fields, "field", { placeholder: "items[0].price > 10" }),
    ]),
    el("div.fields", [
      selectField("Start at", fields, "start", STARTS),
      fields.start === "offset" &&
        textField("Offset", fields, "offset", { ...NUMBER, required: true }),
      fields.start === "time" && timeField("Start time", fields, "time", { required: true }),
      fields.start !== "latest" && timeField("Stop at", fields, "stop"),
      textField("Partition", fields, "partition", { ...NUMBER, placeholder: "All" }),
      selectField("Transactions", fields, "transactions", TRANSACTIONS),
      submitButton("Search"),
      button("Follow live", () => submit({ start: "latest" })),
      button("Clear", () => submit(Object.fromEntries(FIELDS.map((name) => [name, ""])))),
    ]),
  ], submit);
}

/** Omits running totals, which a screen reader would announce constantly. @param {Scan} scan */
function summary({ state, query, direction, totals, skipped, pages }) {
  if (state === "running") {
    if (!query.isLive || direction === "older") return STATES.running;
    return updates.arePaused ? "Paused. Select Resume to catch up." : "Following new records…";
  }
  const hasStopped = state === "done" && query.stop !== null && direction === query.direction;
  const isPaused = state === "cancelled" && query.isLive;
  const outcome = hasStopped ? "Reached the stop time." : isPaused ? "Paused." : STATES[state];
  const caveat = skipped.size || totals.undecoded ? " Some records were not searched." : "";
  return `Found ${count(pages.total, "record")}. ${outcome}${caveat}`;
}

/** Why a search without matches may be mistaken. @param {Scan} scan */
function doubts({ last, totals, hasField, query }) {
  if (totals.matches) return null;
  if (last?.problem) return notice("warning", "Check the field condition.", last.problem);
  const { key, header, text } = query.filter;
  const which = key || header || text ? "that meets the other conditions" : "that was read";
  return hasField === false &&
    notice("warning", `No record ${which} has this field.`, "Check its name and its path.");
}

/** @param {Scan} scan */
function ifEmpty({ state, isSearch, skipped, totals, last }) {
  if (!last && state === "running") return "Loading…";
  const isComplete = state === "done" && !skipped.size && !totals.undecoded;
  if (!isComplete) return "Nothing found in the records read so far.";
  return isSearch ? "No records match the search." : "No records from this position.";
}

/** @param {Scan} scan */
function progress(scan) {
  const { state, totals, query, remaining } = scan;
  const fraction = state === "done" ? 1 : totals.advanced / (totals.advanced + remaining || 1);
  const halt = query.isLive ? "Pause following" : "Cancel";
  const toggle = () => {
    if (scan.state === "running") scan.cancel();
    else scan.run();
    redraw();
  };
  return el("div.row.spread", [
    el("div.row", [
      !query.isLive && el("div.progress", [bar(fraction, "accent"), percent(fraction)]),
      el("span.muted", [
        `Read ${count(totals.scanned, "record")} (${bytes(totals.bytes)}).`,
        remaining > 0 && ` ${count(remaining, "offset")} ${query.isLive ? "behind" : "left"}.`,
        Boolean(scan.last?.throttle_ms) && " Your quota limits the speed.",
      ]),
    ]),
    button(state === "running" ? halt : "Continue", toggle, {
      "aria-disabled": state === "done" && !query.isLive,
    }),
  ]);
}

/** @param {Scan} scan */
function omissions({ topic, totals, last, skipped, held, firstUndecoded }) {
  const [unavailable, ranges] = [last?.unavailable ?? [], [...skipped.values()]];
  const offsets = ranges.reduce((sum, it) => sum + it.offsets.end - it.offsets.start, 0);
  return [
    unavailable.length > 0 && notice(
      "warning",
      `${count(unavailable.length, "partition")} cannot be read.`,
      text(unavailable.slice(0, LISTED_MAX).map((it) => `Partition ${it.join(": ")}`).join("; ")),
    ),
    offsets > 0 && notice(
      "warning",
      `Skipped ${ranges.length < SKIPPED_MAX ? "" : "at least "}${count(offsets, "offset")}.`,
      ranges.slice(0, LISTED_MAX).map(({ partition, offsets, reason }) =>
        `Partition ${partition}, offsets ${offsets.start}–${offsets.end - 1}: ${reason} `),
    ),
    held.size > 0 && el("small.muted", [
      `An open transaction hides the newest records of ${count(held.size, "partition")}. `,
      "To see them, change Transactions.",
    ]),
    firstUndecoded && notice(
      "warning",
      `${count(totals.undecoded, "record")} cannot be decoded and may also match.`,
      el("a", "Open the first one", { href: recordUrl(topic, ...firstUndecoded) }),
    ),
  ];
}
