// Collects all records of a search as JSON Lines, by repeating it if the list lacks some.

import { get } from "./api.js";
import { count, integer } from "./format.js";
import {
  ATTEMPTS_MAX, PAUSE_MS, firstRequest, isTruncated, readSlice, retry, sleep,
} from "./scan.js";

/** @import { Scan } from "./scan.js" */

export const RECORDS_MAX = 100_000;
const CHARS_MAX = 2 ** 28;
const SLICE_RECORDS = 1000;
const CUT = `It was cut at the limit of ${integer(RECORDS_MAX)} records or 256 MiB.`;

export class Export {
  /** @type {string[]} In reading order. */
  lines = [];
  /** @type {string | undefined} Why reading ended early. */
  failure;
  /** Whether an open transaction hides the newest records, as it does from consumers. */
  isHeld = false;
  #totals = { chars: 0, skipped: 0, undecoded: 0, truncated: 0 };

  /**
   * @param {Scan} scan
   * @param {(record: KafkaRecord) => boolean} isWanted
   * @param {AbortSignal} signal
   */
  constructor(scan, isWanted, signal) {
    this.scan = scan;
    this.isWanted = isWanted;
    this.signal = signal;
  }

  /** A sentence for each way in which the lines differ from the search. */
  get omissions() {
    const { skipped, undecoded, truncated } = this.#totals;
    return [
      this.failure,
      skipped && `It skips ${count(skipped, "offset")} that cannot be read.`,
      undecoded && `It omits ${count(undecoded, "record")} that cannot be decoded and may match.`,
      truncated && `It has ${count(truncated, "truncated record")}, marked is_truncated.`,
    ].filter((it) => typeof it === "string");
  }

  /** @param {() => unknown} onProgress */
  async run(onProgress) {
    const { topic, query, pages, last, held } = this.scan;
    if (this.scan.isComplete) {
      const records = query.direction === "older" ? pages.records : pages.records.toReversed();
      return this.#add({ records, skipped: [], undecoded: 0, held: [...held] });
    }
    /** @type {Partial<ScanRequest>} */
    let body = { ...firstRequest(query), count: SLICE_RECORDS, topic: last?.topic };
    // Live records reach from the start of following to now.
    if (query.isLive) {
      body = { ...body, follow: true, cursor: [...pages.origins].map(([it, at]) => [it, at, at]) };
    }
    for (let idle = 0; !this.signal.aborted; onProgress()) {
      const { data, error } = await readSlice(topic, body, this.signal);
      if (!data) return this.#stop(error?.message);
      await this.#add(data);
      if (this.failure || data.is_done) return;
      idle = data.advanced || data.throttle_ms ? 0 : idle + 1;
      if (idle >= ATTEMPTS_MAX) return this.#stop(data.unavailable[0]?.[1]);
      const { cursor, window } = data;
      // The end of an unavailable partition has yet to be looked up.
      const follow = Boolean(body.follow) && data.unavailable.length > 0;
      body = { ...body, follow, cursor, window, topic: data.topic };
      const pause = Math.max(data.throttle_ms, idle && PAUSE_MS);
      // Browsers delay the timers of a hidden tab, even those of 0 ms.
      if (pause) await sleep(pause);
    }
  }

  #stop(cause = "the remaining records cannot be read now") {
    this.failure = `Reading stopped: ${cause.replace(/\.?\s*$/, ".")}`;
  }

  /** @param {Pick<Slice, "records" | "skipped" | "undecoded" | "held">} slice */
  async #add({ records, skipped, undecoded, held }) {
    const totals = this.#totals;
    for (const { offsets } of skipped) totals.skipped += offsets.end - offsets.start;
    totals.undecoded += undecoded;
    this.isHeld ||= held.length > 0;
    for (const listed of records) {
      const record = isTruncated(listed) ? await this.#whole(listed) : listed;
      if (this.signal.aborted) return;
      if (!this.isWanted(record)) continue;
      if (this.lines.length === RECORDS_MAX || totals.chars >= CHARS_MAX) {
        this.failure = CUT;
        return;
      }
      const line = jsonLine(this.scan.topic, record);
      this.lines.push(line);
      totals.chars += line.length;
      if (isTruncated(record)) totals.truncated += 1;
    }
  }

  /** @param {KafkaRecord} record */
  async #whole(record) {
    const { signal, scan: { topic } } = this;
    const at = { topic, partition: record.partition, offset: record.offset };
    return (await retry(() => get("topics/{topic}/record", at, signal), signal)).data ?? record;
  }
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
