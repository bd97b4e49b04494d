// The records of a scan, one line each. One of them can be open.

import { el, redraw } from "../dom.js";
import { Export, RECORDS_MAX } from "../export.js";
import { count, integer, localTime } from "../format.js";
import { button, download } from "../forms.js";
import { unescape } from "../json.js";
import { opposite, position } from "../pages.js";
import { viewSignal } from "../router.js";
import { parts } from "../scan.js";
import { needleOf, table } from "../table.js";
import { chip, live, notice, text } from "../widgets.js";
import { encoding } from "./headers.js";
import { recordDetails, recordTime, transactionChip } from "./record.js";

/** @import { Direction } from "../pages.js" */
/** @import { Scan } from "../scan.js" */
/**
 * @typedef {object} ListState
 * @property {string} [opened] The position of the open record.
 * @property {Export} [file] The last download.
 * @property {AbortController} [download] Present during a download.
 */

/** Later years have five digits. */
const TIME_MAX = 253_402_214_400_000;
/** More than a wide screen shows. */
const LINE_CHARS = 300;

/**
 * @param {Scan} scan
 * @param {ListState} state
 * @param {string} ifEmpty
 * @param {boolean} isOutdated Whether the form has changed since the scan began.
 * @returns {Content}
 */
export function recordList(scan, state, ifEmpty, isOutdated) {
  const { topic, query, pages } = scan;
  // The list begins where the user has started, and continues downward.
  const downward = query.isLive ? "older" : query.direction;
  const records = downward === "older" ? pages.records : pages.records.toReversed();
  /** @param {KafkaRecord} record */
  const isOpen = (record) => state.opened === position(record);
  /** @param {KafkaRecord} record */
  const opener = (record) => el("button", shortTime(record), {
    type: "button",
    title: `Open offset ${record.offset} of partition ${record.partition}, ${recordTime(record)}`,
    "aria-expanded": String(isOpen(record)),
  });
  /** @param {KafkaRecord} record */
  const toggle = (record) => {
    state.opened = isOpen(record) ? undefined : position(record);
    if (state.opened && query.isLive && scan.state === "running") scan.cancel();
    redraw();
  };
  const total = pages.total > records.length ? `${integer(records.length)} of ` : "";
  return [
    live([extent(scan), outcome(state)]),
    table("records", records, [
      { title: "Time", cell: opener },
      { title: "Key", cell: (it) => line(it.key) },
      { title: "Value", cell: (it) => [transactionChip(it), line(it.value)] },
      { title: "Partition", value: (it) => it.partition, format: String },
      { title: "Offset", value: (it) => it.offset, format: String },
    ], {
      ifEmpty,
      expansion: { key: position, toggle, content: (it) => isOpen(it) && recordDetails(topic, it) },
      filterBy: searchable,
      controls: el("div.row", [
        el("small.muted", isOutdated
          ? "Select Search to apply the changed form."
          : total + count(pages.total, "record")),
        state.download && el("small.muted", `${integer(state.file?.lines.length)} to save…`),
        !query.isLive && more(scan, opposite(downward)),
        button(state.download ? "Stop download" : "Download", () => save(scan, state), {
          title: `Saves all records of this search and filter, up to ${integer(RECORDS_MAX)}`,
          "aria-disabled": !state.download && (isOutdated || !scan.last),
        }),
      ]),
    }),
    more(scan, downward),
  ];
}

/** Says how the list differs from the form. @param {Scan} scan */
const extent = ({ pages: { records, total }, hasLeftStart }) => [
  total > records.length && notice(
    "neutral",
    `The list holds only ${count(records.length, "record")} at a time.`,
    "Load older or newer ones to see the others, or download them all.",
  ),
  hasLeftStart &&
    notice("neutral", "You have loaded records from before the start.", "A download omits them."),
];

/** @param {ListState} state */
function outcome({ file, download }) {
  if (!file || download) return null;
  if (file.signal.aborted) return notice("neutral", "Download stopped.", "No file was saved.");
  const { lines, omissions, isHeld } = file;
  const saved = `Saved ${count(lines.length, "record")}.`;
  const held = isHeld && " An open transaction hid the newest ones.";
  if (!omissions.length) return notice("good", saved, held);
  const sentences = [saved, ...omissions, "Narrow the search, or use barnabas consume."];
  return notice("warning", "The file is incomplete.", [sentences.join(" "), held]);
}

/** @param {Scan} scan @param {Direction} direction */
function more(scan, direction) {
  const { query, pages } = scan;
  const isFinal = pages.isDone[direction] && (direction === "older" || pages.isBounded);
  const load = () => {
    scan.run(direction);
    redraw();
  };
  const isBusy = scan.state === "running" && !query.isLive;
  return button(`Load ${direction}`, load, { "aria-disabled": isFinal || isBusy || !scan.last });
}

/** Omits the time zone, to leave room for the value. @param {KafkaRecord} record */
function shortTime(record) {
  const ms = record.timestamp_ms;
  if (ms < 0 || ms >= TIME_MAX) return recordTime(record);
  return `${localTime(ms).replace("T", " ")}.${String(ms % 1000).padStart(3, "0")}`;
}

/** @param {KafkaRecord} record */
const searchable = (record) => parts(record).map((part) => readable(part)).join(" ");

/** @param {Part | null} part */
const readable = (part, length = Infinity) =>
  part?.integer ?? unescape(part?.text.slice(0, length) ?? "");

/** @param {Part | null} part */
const line = (part) => part ? [
  part.error && chip("warning", "Not decoded"),
  encoding(part),
  el("code", text(readable(part, LINE_CHARS))),
] : el("em.muted", "null");

/** Starts or stops a download. @param {Scan} scan @param {ListState} state */
async function save(scan, state) {
  if (state.download) return state.download.abort();
  const stop = state.download = new AbortController();
  viewSignal().addEventListener("abort", () => state.download === stop && stop.abort());
  const needle = needleOf("records");
  /** @param {KafkaRecord} record */
  const isWanted = (record) => !needle || searchable(record).toLowerCase().includes(needle);
  const file = state.file = new Export(scan, isWanted, stop.signal);
  redraw();
  await file.run(redraw);
  const name = `${scan.topic}${file.omissions.length ? "-incomplete" : ""}.jsonl`;
  if (!stop.signal.aborted) download(name, file.lines);
  state.download = undefined;
  redraw();
}
