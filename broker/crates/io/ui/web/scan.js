// Runs searches and downloads as series of short requests (see src/scan.rs).

import { get, post } from "./api.js";
import { redraw } from "./dom.js";
import { download } from "./forms.js";
import { viewSignal } from "./router.js";

/** @import { Loaded, RequestError } from "./api.js" */
/** @typedef {KafkaRecord & { exact_timestamp?: string, transaction?: string }} ExactRecord */
/** @typedef {{ start: unknown, partition?: number, filter: object, follow: boolean }} ScanQuery */

/** A search pauses when it has used any of these. The time does not limit following. */
const BUDGET = { bytes: 2 ** 30, ms: 60_000, matches: 100 };
export const KEPT_MAX = 1000;
const SKIPPED_MAX = 100;
const DOWNLOAD_CHARS_MAX = 2 ** 28;
const PAUSE_MS = 1000;
/** Consecutive attempts without progress. Enough for a broker to restart. */
const ATTEMPTS_MAX = 15;

/** @param {string} topic @param {string} part */
export const topicPath = (topic, part) => `topics/${encodeURIComponent(topic)}/${part}`;

/** @param {KafkaRecord} record */
export const parts = (record) => [record.key, record.value, ...record.headers.flat()];

/** @param {KafkaRecord} record */
export const isTruncated = (record) =>
  record.headers_left_out > 0 || parts(record).some((part) => part?.left_out);

export class Scan {
  /** @type {"running" | "done" | "cancelled" | "full" | "spent" | "stalled"} */
  state = "running";
  /** @type {KafkaRecord[]} The last matches, in the order found. */
  records = [];
  totals = { matches: 0, scanned: 0, bytes: 0, advanced: 0, undecoded: 0, skipped: 0 };
  remaining = 0;
  isThrottled = false;
  /** @type {{ partition: number, offsets: { start: number, end: number }, reason: string }[]} */
  skipped = [];
  /** @type {[number, string][]} */
  unavailable = [];
  /** @type {[number, number] | null} */
  firstUndecoded = null;
  /** @type {RequestError | undefined} */
  error;
  /** @type {unknown[]} */
  #cursor = [];
  /** @type {unknown} */
  #initialTopic;
  #controller = new AbortController();

  /** @param {string} topic @param {ScanQuery} query */
  constructor(topic, query) {
    this.topic = topic;
    this.query = query;
    this.isSearch = Object.values(query.filter).some(Boolean);
  }

  cancel() {
    this.#controller.abort();
    this.state = "cancelled";
  }

  /** Starts or continues, with a new budget. */
  async run() {
    this.#controller = new AbortController();
    this.state = "running";
    this.error = undefined;
    const signal = AbortSignal.any([this.#controller.signal, viewSignal()]);
    const { totals, query } = this;
    const before = { ...totals, ms: Date.now() };
    for (let idle = 0; !signal.aborted;) {
      const body = { ...query, cursor: this.#cursor, topic: this.#initialTopic };
      const request = () => post(topicPath(this.topic, "scan"), body, signal);
      const { data, error } = await retry(request, signal);
      if (signal.aborted) return;
      this.error = error;
      if (data) this.#add(data);
      idle = data?.advanced || data?.is_done || this.isThrottled ? 0 : idle + 1;
      if (error || (!query.follow && idle >= ATTEMPTS_MAX)) this.state = "stalled";
      else if (!query.follow && data.is_done) this.state = "done";
      else if (totals.bytes - before.bytes >= BUDGET.bytes) this.state = "spent";
      else if (!query.follow && Date.now() - before.ms >= BUDGET.ms) this.state = "spent";
      else if (!query.follow && totals.matches - before.matches >= BUDGET.matches) {
        this.state = "full";
      }
      redraw();
      if (this.state !== "running") return;
      const pause = Math.max(data.throttle_ms, query.follow || idle ? PAUSE_MS : 0);
      if (pause) await sleep(pause);
    }
  }

  /** @param {any} slice */
  #add(slice) {
    this.#cursor = slice.cursor;
    this.#initialTopic = slice.topic;
    this.records = [...this.records, ...slice.records].slice(-KEPT_MAX);
    this.totals.matches += slice.records.length;
    for (const name of /** @type {const} */ (["scanned", "bytes", "advanced", "undecoded"])) {
      this.totals[name] += slice[name];
    }
    for (const { offsets } of slice.skipped) this.totals.skipped += offsets.end - offsets.start;
    this.skipped = [...this.skipped, ...slice.skipped].slice(0, SKIPPED_MAX);
    this.firstUndecoded ??= slice.first_undecoded;
    this.remaining = slice.remaining;
    this.unavailable = slice.unavailable;
    this.isThrottled = slice.throttle_ms > 0;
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
      /** @type {string} */
      const path = topicPath(topic, `record?partition=${record.partition}&offset=${record.offset}`);
      /** @type {Loaded<KafkaRecord>} */
      const whole = await retry(() => get(path, signal), signal);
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
 * @param {ExactRecord} record
 */
export function jsonLine(topic, record) {
  /** @param {string} name @param {Excerpt | null} part */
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

/** @param {() => Promise<Loaded<any>>} request @param {AbortSignal} signal */
async function retry(request, signal) {
  for (let attempt = 1; ; attempt += 1) {
    const loaded = await request();
    if (!loaded.error?.isTransient || signal.aborted || attempt === ATTEMPTS_MAX) return loaded;
    await sleep(PAUSE_MS);
  }
}

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
