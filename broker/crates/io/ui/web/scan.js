// Runs searches and downloads as series of short requests (see src/scan.rs).

import { get, post } from "./api.js";
import { redraw } from "./dom.js";
import { download } from "./forms.js";
import { KEPT_MAX, Pages } from "./pages.js";
import { viewSignal } from "./router.js";

/** @import { Loaded, RequestError } from "./api.js" */
/** @import { Direction } from "./pages.js" */
/**
 * @typedef {object} ScanQuery
 * @property {Start} start
 * @property {Direction} direction From `start` to `stop`.
 * @property {number | null} stop
 * @property {number | null} partition
 * @property {Filter} filter
 * @property {boolean} isLive
 */

/** A search pauses when it has used any of these. Only the bytes limit following. */
const BUDGET = { bytes: 2 ** 30, ms: 60_000, matches: 50 };
export const SKIPPED_MAX = 100;
const DOWNLOAD_CHARS_MAX = 2 ** 28;
const PAUSE_MS = 1000;
/** Consecutive attempts without progress. Enough for a broker to restart. */
const ATTEMPTS_MAX = 15;

/** @param {KafkaRecord} record */
export const parts = (record) => [record.key, record.value, ...record.headers.flat()];

/** @param {KafkaRecord} record */
export const isTruncated = (record) =>
  record.headers_left_out > 0 || parts(record).some((part) => part?.left_out);

/**
 * A search pauses in any case before its first matches are dropped.
 * @type {(found: number, slice: Slice) => boolean}
 */
const isPage = (found, { is_settled, unavailable }) =>
  found >= (is_settled || unavailable.length ? BUDGET.matches : KEPT_MAX / 2);

export class Scan {
  /** @type {"running" | "done" | "cancelled" | "full" | "spent" | "stalled"} */
  state = "running";
  pages = new Pages();
  totals = { matches: 0, scanned: 0, bytes: 0, advanced: 0, undecoded: 0 };
  /** @type {Map<string, Skipped>} */
  skipped = new Map();
  /** @type {[number, number] | null} */
  firstUndecoded = null;
  /** @type {boolean | null} Whether any record had the field of the filter. */
  hasField = null;
  /** @type {Slice | undefined} */
  last;
  /** @type {RequestError | undefined} */
  error;
  /** Offsets left in the direction of the query. */
  remaining = 0;
  /** How often the user has asked for records. */
  runs = 0;
  #controller = new AbortController();

  /** @param {string} topic @param {ScanQuery} query */
  constructor(topic, query) {
    this.topic = topic;
    this.query = query;
    this.direction = query.direction;
    this.isSearch = Object.values(query.filter).some(Boolean);
  }

  cancel() {
    this.#controller.abort();
    this.state = "cancelled";
  }

  /** Starts or continues, with a new budget. */
  async run(direction = this.direction) {
    this.#controller.abort();
    this.#controller = new AbortController();
    Object.assign(this, { direction, state: "running", error: undefined, runs: this.runs + 1 });
    const signal = AbortSignal.any([this.#controller.signal, viewSignal()]);
    const { totals, topic } = this;
    const before = { ...totals, ms: Date.now() };
    const isLive = this.query.isLive && direction === "newer";
    const hasStop = this.query.stop !== null && direction === this.query.direction;
    let follow = direction === "newer" && this.runs > 1 && !hasStop;
    for (let idle = 0; !signal.aborted; follow = false) {
      const body = this.#request(follow || isLive, hasStop);
      const request = () => post("topics/{topic}/scan", body, { topic }, signal);
      const { data, error } = await retry(request, signal);
      if (signal.aborted) return;
      this.error = error;
      if (data) this.#add(data);
      idle = data?.advanced || data?.is_done || data?.throttle_ms ? 0 : idle + 1;
      const found = totals.matches - before.matches;
      if (!data || (!isLive && idle >= ATTEMPTS_MAX)) this.state = "stalled";
      else if (!isLive && data.is_done) this.state = "done";
      else if (totals.bytes - before.bytes >= BUDGET.bytes) this.state = "spent";
      else if (!isLive && Date.now() - before.ms >= BUDGET.ms) this.state = "spent";
      else if (!isLive && isPage(found, data)) this.state = "full";
      if (["done", "full"].includes(this.state)) this.#turnBack();
      redraw();
      if (!data || this.state !== "running") return;
      await sleep(Math.max(data.throttle_ms, data.is_done || idle ? PAUSE_MS : 0));
    }
  }

  /** A page in the other direction says nothing about how far the search has come. */
  #turnBack() {
    const { direction, isLive } = this.query;
    if (this.direction === direction) return;
    this.direction = direction;
    this.state = isLive ? "cancelled" : this.pages.isDone[direction] ? "done" : "full";
  }

  /** @param {boolean} follow @param {boolean} hasStop @returns {Partial<ScanRequest>} */
  #request(follow, hasStop) {
    const { start, stop, partition, filter } = this.query;
    return {
      start, partition, filter, follow,
      stop: hasStop ? stop : null,
      backward: this.direction === "older",
      cursor: this.pages.cursors[this.direction],
      topic: this.last?.topic,
      window: this.last?.window,
    };
  }

  /** @param {Slice} slice */
  #add(slice) {
    this.last = slice;
    if (this.direction === this.query.direction) this.remaining = slice.remaining;
    this.pages.add(this.direction, slice);
    this.totals.matches += slice.records.length;
    for (const name of /** @type {const} */ (["scanned", "bytes", "advanced", "undecoded"])) {
      this.totals[name] += slice[name];
    }
    for (const it of slice.skipped.slice(0, SKIPPED_MAX - this.skipped.size)) {
      this.skipped.set(`${it.partition} ${it.offsets.end}`, it);
    }
    this.firstUndecoded ??= slice.first_undecoded;
    if (!this.hasField) this.hasField = slice.has_field ?? this.hasField;
  }
}

/**
 * Saves records as JSON Lines, after reading the truncated ones in full.
 * @param {string} topic
 * @param {KafkaRecord[]} records
 * @param {AbortSignal} signal
 * @returns {Promise<number>} How many records remain truncated.
 */
export async function downloadRecords(topic, records, signal) {
  const lines = [];
  let [size, truncated] = [0, 0];
  for (let record of records) {
    if (isTruncated(record) && size < DOWNLOAD_CHARS_MAX) {
      /** @type {import("./api.js").Parameters} */
      const at = { topic, partition: record.partition, offset: record.offset };
      const whole = await retry(() => get("topics/{topic}/record", at, signal), signal);
      if (signal.aborted) return 0;
      record = whole.data ?? record;
    }
    const line = jsonLine(topic, record);
    lines.push(line);
    size += line.length;
    if (isTruncated(record)) truncated += 1;
  }
  download(`${topic}.jsonl`, lines);
  return truncated;
}

/**
 * Keys and values stay strings, so that no reader rounds their numbers.
 * @param {string} topic
 * @param {KafkaRecord} record
 */
export function jsonLine(topic, record) {
  /** @param {string} name @param {Part | null} part */
  const fields = (name, part) => ({
    [name]: part?.text ?? null,
    [`${name}_encoding`]: part?.is_hex ? "hex" : undefined,
    [`${name}_schema_id`]: part?.schema_id,
    [`${name}_error`]: part?.error,
  });
  const json = JSON.stringify({
    topic,
    partition: record.partition,
    offset: record.offset,
    transaction: record.transaction,
    ...fields("key", record.key),
    ...fields("value", record.value),
    headers: record.headers.map(([k, v]) => ({ ...fields("key", k), ...fields("value", v) })),
    is_truncated: isTruncated(record) || undefined,
  });
  return `${json.slice(0, -1)},"timestamp_ms":${record.exact_timestamp ?? record.timestamp_ms}}\n`;
}

/** @template T @param {() => Promise<Loaded<T>>} request @param {AbortSignal} signal */
async function retry(request, signal) {
  for (let attempt = 1; ; attempt += 1) {
    const loaded = await request();
    if (!loaded.error?.isTransient || signal.aborted || attempt === ATTEMPTS_MAX) return loaded;
    await sleep(PAUSE_MS);
  }
}

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
