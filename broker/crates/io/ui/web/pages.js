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
  /** @type {Record<Direction, Slice["cursor"]>} */
  cursors = { older: [], newer: [] };
  /** Whether the last slice in each direction found nothing left to read. */
  isDone = { older: false, newer: false };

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
      ranges.set(partition, [partition, behind === "older" ? 0 : offset, offset]);
    }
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
}

/** One partition is shown in the order of its log. @param {KafkaRecord[]} records */
function sort(records) {
  const isOnePartition = records.every((it) => it.partition === records[0].partition);
  return records.sort((a, b) =>
    !isOnePartition && b.timestamp_ms - a.timestamp_ms || b.offset - a.offset);
}
