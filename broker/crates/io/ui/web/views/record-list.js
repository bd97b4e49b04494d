// The records of a scan, one line each. One of them can be open.

import { el, redraw } from "../dom.js";
import { count, integer } from "../format.js";
import { button } from "../forms.js";
import { unescape } from "../json.js";
import { opposite, position } from "../pages.js";
import { viewSignal } from "../router.js";
import { downloadRecords, parts } from "../scan.js";
import { table } from "../table.js";
import { chip, live, notice, text } from "../widgets.js";
import { encoding, recordDetails, recordTime, transactionChip } from "./record.js";

/** @import { Direction } from "../pages.js" */
/** @import { Scan } from "../scan.js" */
/**
 * @typedef {object} ListState
 * @property {string} [opened] The position of the open record.
 * @property {AbortController} [download] Present during a download.
 * @property {number} [truncated] The truncated records of the last download.
 */

/** More than a wide screen shows. */
const LINE_CHARS = 300;

/** @param {Scan} scan @param {ListState} state @param {string} ifEmpty @returns {Content} */
export function recordList(scan, state, ifEmpty) {
  const { topic, query, pages } = scan;
  // The list begins where the user has started, and continues downward.
  const downward = query.isLive ? "older" : query.direction;
  const records = downward === "older" ? pages.records : pages.records.toReversed();
  /** @param {KafkaRecord} record */
  const isOpen = (record) => state.opened === position(record);
  /** @param {KafkaRecord} record */
  const opener = (record) => el("button", recordTime(record), {
    type: "button",
    title: `Open offset ${record.offset} of partition ${record.partition}`,
    "aria-expanded": String(isOpen(record)),
  });
  /** @param {KafkaRecord} record */
  const toggle = (record) => {
    state.opened = isOpen(record) ? undefined : position(record);
    if (state.opened && query.isLive && scan.state === "running") scan.cancel();
    redraw();
  };
  return [
    table("records", records, [
      { title: "Time", cell: opener },
      { title: "Key", cell: (it) => line(it.key) },
      { title: "Value", cell: (it) => [transactionChip(it), line(it.value)] },
      { title: "Headers", value: (it) => it.headers.length + it.headers_left_out, format: integer },
      { title: "Partition", value: (it) => it.partition, format: String },
      { title: "Offset", value: (it) => it.offset, format: String },
    ], {
      ifEmpty,
      expansion: { key: position, toggle, content: (it) => isOpen(it) && recordDetails(topic, it) },
      filterBy: (it) => parts(it).map((part) => readable(part)).join(" "),
      controls: el("div.row", [
        el("small.muted", count(records.length, "record")),
        !query.isLive && more(scan, opposite(downward)),
        button(state.download ? "Stop download" : "Download", () => save(topic, state, records), {
          "aria-disabled": !state.download && !records.length,
        }),
      ]),
    }),
    live(Boolean(state.truncated) && notice(
      "warning",
      `The file has ${count(state.truncated ?? 0, "truncated record")}.`,
      "They are marked is_truncated. Use barnabas consume to read them in full.",
    )),
    more(scan, downward),
  ];
}

/** @param {Scan} scan @param {Direction} direction */
function more(scan, direction) {
  const { query, pages } = scan;
  const hasStop = query.stop !== null && direction === query.direction;
  const isFinal = pages.isDone[direction] && (direction === "older" || hasStop);
  const load = () => {
    scan.run(direction);
    redraw();
  };
  const isBusy = scan.state === "running" && !query.isLive;
  return button(`Load ${direction}`, load, { "aria-disabled": isFinal || isBusy || !scan.last });
}

/** @param {Part | null} part */
const readable = (part, length = Infinity) =>
  part?.integer ?? unescape(part?.text.slice(0, length) ?? "");

/** @param {Part | null} part */
const line = (part) => part ? [
  part.error && chip("warning", "Not decoded"),
  encoding(part),
  el("code", text(readable(part, LINE_CHARS))),
] : el("em.muted", "null");

/**
 * Starts or stops a download.
 * @param {string} topic
 * @param {ListState} state
 * @param {KafkaRecord[]} records
 */
async function save(topic, state, records) {
  if (state.download) return state.download.abort();
  state.download = new AbortController();
  const signal = AbortSignal.any([state.download.signal, viewSignal()]);
  redraw();
  state.truncated = await downloadRecords(topic, records, signal);
  state.download = undefined;
  redraw();
}
