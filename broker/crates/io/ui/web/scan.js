// Runs searches as series of short requests (see src/scan.rs).

import { post, updates } from "./api.js";
import { redraw } from "./dom.js";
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
 * @property {boolean} uncommitted
 * @property {boolean} isLive
 */

/** A search pauses when it has used any of these. Only the bytes limit following. */
const BUDGET = { bytes: 2 ** 30, ms: 60_000, matches: 50 };
export const SKIPPED_MAX = 100;
export const PAUSE_MS = 1000;
const RESUME_MS = 200;
/** Consecutive attempts without progress. Enough for a broker to restart. */
export const ATTEMPTS_MAX = 15;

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

/** @param {ScanQuery} query */
const startTime = ({ start }) => typeof start === "object" && "time" in start ? start.time : null;

export class Scan {
  /** @type {"running" | "done" | "cancelled" | "full" | "spent" | "stalled"} */
  state = "running";
  totals = { matches: 0, scanned: 0, bytes: 0, advanced: 0, undecoded: 0 };
  /** @type {Map<string, Skipped>} */
  skipped = new Map();
  /** @type {Set<number>} The partitions in which an open transaction hides records. */
  held = new Set();
  /** Whether the user has loaded records that precede the start. */
  hasLeftStart = false;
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
    this.pages = new Pages({
      isBounded: query.direction === "newer" && query.stop !== null,
      startsAtTime: startTime(query) !== null,
    });
    this.isSearch = Object.values(query.filter).some(Boolean);
  }

  /** Whether the pages hold all records of the query, and no others. */
  get isComplete() {
    const { query, pages: { isDone, records, total } } = this;
    const isExact = !this.hasLeftStart && !this.skipped.size && !this.totals.undecoded;
    return !query.isLive && isDone[query.direction] && total === records.length && isExact;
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
    const { signal } = this.#controller;
    // Back restores the view, and the user can then continue.
    viewSignal().addEventListener("abort", () => this.state === "running" && this.cancel(), {
      signal,
    });
    const { totals, topic } = this;
    const before = { ...totals, ms: Date.now() };
    const isLive = this.query.isLive && direction === "newer";
    let follow = direction === "newer" && this.runs > 1 && !this.pages.isBounded;
    for (let idle = 0; !signal.aborted; follow = false) {
      const body = this.#request(follow || isLive);
      const { data, error } = await readSlice(topic, body, signal);
      while (isLive && updates.arePaused && !signal.aborted) await sleep(RESUME_MS);
      if (signal.aborted) return;
      this.error = error;
      if (body.follow && data) this.held.clear();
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
      if (!data || this.state !== "running") return this.#controller.abort();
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

  /** @param {boolean} follow @returns {Partial<ScanRequest>} */
  #request(follow) {
    return {
      ...firstRequest(this.query),
      ...this.#bounds(),
      follow,
      backward: this.direction === "older",
      cursor: this.pages.cursors[this.direction],
      topic: this.last?.topic,
      window: this.last?.window,
    };
  }

  /**
   * A window applies in both directions. Without a stop, the user may page past the start.
   * @returns {Pick<ScanRequest, "start" | "stop">}
   */
  #bounds() {
    const { start, stop, direction } = this.query;
    const time = startTime(this.query);
    if (this.direction === direction) {
      return { start: time !== null && this.hasLeftStart ? "earliest" : start, stop };
    }
    if (stop !== null) return { start: { time: stop }, stop: time };
    return { start: time === null ? start : "latest", stop };
  }

  /** @param {Slice} slice */
  #add(slice) {
    this.last = slice;
    if (this.direction === this.query.direction) this.remaining = slice.remaining;
    this.pages.add(this.direction, slice);
    this.hasLeftStart ||= slice.records.some((it) => this.#precedesStart(it));
    for (const partition of slice.held) this.held.add(partition);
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

  /** @param {KafkaRecord} record */
  #precedesStart({ partition, offset, timestamp_ms }) {
    const { start, isLive } = this.query;
    if (isLive) return offset < (this.pages.origins.get(partition) ?? 0);
    if (typeof start === "string") return false;
    return "time" in start ? timestamp_ms < start.time : offset < start.offset;
  }
}

/** The first request of a query. @param {ScanQuery} query @returns {Partial<ScanRequest>} */
export const firstRequest = ({ start, stop, direction, partition, filter, uncommitted }) =>
  ({ start, stop, backward: direction === "older", partition, filter, uncommitted });

/** @param {string} topic @param {Partial<ScanRequest>} body @param {AbortSignal} signal */
export const readSlice = (topic, body, signal) =>
  retry(() => post("topics/{topic}/scan", body, { topic }, signal), signal);

/** @template T @param {() => Promise<Loaded<T>>} request @param {AbortSignal} signal */
export async function retry(request, signal) {
  for (let attempt = 1; ; attempt += 1) {
    const loaded = await request();
    if (!loaded.error?.isTransient || signal.aborted || attempt === ATTEMPTS_MAX) return loaded;
    await sleep(PAUSE_MS);
  }
}

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
