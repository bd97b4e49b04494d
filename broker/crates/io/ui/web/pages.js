// The records that a scan has found, and the cursors at both of their ends (see src/scan.rs).

/** @typedef {"older" | "newer"} Direction */

export const KEPT_MAX = 1000;

/** @param {Direction} direction @returns {Direction} */
export const opposite = (direction) => direction === "older" ? "newer" : "older";

/** @param {{ partition: number, offset: number }} record */
export const position = ({ partition, offset }) => `${partition} ${offset}`;

export class Pages {
  /** @type {KafkaRecord[]} Newest first. */
  records = [];
  /** The distinct records found, including those that were dropped. */
  total = 0;
  /** @type {Record<Direction, Slice["cursor"]>} */
  cursors = { older: [], newer: [] };
  /** Whether the last slice in each direction found nothing left to read. */
  isDone = { older: false, newer: false };
  /** @type {Map<number, number>} The offset at which each partition was started. */
  origins = new Map();
  /** @type {Map<number, [number, number]>} The lowest and highest offset found, by partition. */
  #found = new Map();

  /** With `isBounded`, the records before the origins are out of reach. */
  constructor({ isBounded = false, startsAtTime = false } = {}) {
    this.isBounded = this.isDone.older = isBounded;
    this.startsAtTime = startsAtTime;
  }

  /**
   * Drops the records at the other end if there are too many, and rewinds that cursor to them.
   * @param {Direction} direction
   * @param {Pick<Slice, "cursor" | "started" | "records" | "is_done">} slice
   */
  add(direction, slice) {
    const behind = opposite(direction);
    const ranges = new Map(this.cursors[behind].map((it) => [it[0], it]));
    for (const [partition, offset] of slice.started) {
      if (ranges.has(partition)) continue;
      const isOpen = behind === "older" && !this.isBounded;
      ranges.set(partition, [partition, isOpen ? 0 : offset, offset]);
      this.origins.set(partition, offset);
    }
    // A start time can exclude the first offsets that were read. The way back must include them.
    const mayExclude = this.startsAtTime && behind === "older" && !this.isBounded;
    for (const [partition, next] of mayExclude ? slice.cursor : []) {
      const range = ranges.get(partition);
      if (!range || this.#found.has(partition)) continue;
      range[2] = slice.records.find((it) => it.partition === partition)?.offset ?? next;
    }
    slice.records.forEach((it) => this.#count(it));
    const all = new Map([...this.records, ...slice.records].map((it) => [position(it), it]));
    this.records = sort([...all.values()]);
    const excess = Math.max(this.records.length - KEPT_MAX, 0);
    const dropped = this.records.splice(behind === "newer" ? 0 : KEPT_MAX, excess);
    for (const { partition, offset } of dropped) {
      const range = ranges.get(partition) ?? [partition, 0, 0];
      if (behind === "newer") range[1] = Math.min(range[1], offset);
      else range[2] = Math.max(range[2], offset + 1);
      this.isDone[behind] = false;
    }
    this.cursors[behind] = [...ranges.values()];
    this.cursors[direction] = slice.cursor;
    this.isDone[direction] = slice.is_done;
  }

  /** The matches of a partition arrive without gaps. @param {KafkaRecord} record */
  #count({ partition, offset }) {
    const [low, high] = this.#found.get(partition) ?? [Infinity, -Infinity];
    if (offset < low || offset > high) this.total += 1;
    this.#found.set(partition, [Math.min(low, offset), Math.max(high, offset)]);
  }
}

/** One partition is shown in the order of its log. @param {KafkaRecord[]} records */
function sort(records) {
  const isOnePartition = records.every((it) => it.partition === records[0].partition);
  return records.sort((a, b) =>
    !isOnePartition && b.timestamp_ms - a.timestamp_ms || b.offset - a.offset);
}
