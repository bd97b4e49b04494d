// The time series behind the charts. They last until the tab is closed or reloaded.

import { sum } from "./format.js";

const SPAN_MS = 10 * 60_000;
const SAMPLES_MAX = 300;
/** After a longer pause between samples, charts show a gap. */
const GAP_MS = 45_000;

/** @typedef {"produced" | "bytes" | "consumed" | "lag"} Metric */
/** @typedef {{ time: number, value: Measure }} Point */

/** @type {number[]} */
const times = [];
/** @type {Map<string, number[]>} Each ends at the last of `times`. NaN keeps arrays unboxed. */
let all = new Map();

/** Totals of the cluster, without internal topics. @param {Cluster} cluster */
export function totals({ topics, groups, gaps }) {
  const unlisted = gaps.groups ? null : 0;
  const visible = topics.filter((topic) => !topic.is_internal);
  return {
    topics: visible,
    produced: sum(visible.map((topic) => topic.record_rate)),
    bytes: sum(visible.map((topic) => topic.byte_rate)),
    consumed: sum([unlisted, ...groups.map((group) => group.commit_rate)]),
    lag: sum([unlisted, ...groups.map((group) => group.lag)]),
  };
}

/**
 * Appends a sample, and drops the series of deleted topics and groups.
 * @param {Cluster} cluster
 * @param {number} time
 */
export function record(cluster, time) {
  if (time - (times.at(-1) ?? time) > GAP_MS) {
    times.push(time - 1);
    for (const values of all.values()) values.push(NaN);
  }
  times.push(time);
  while (times.length > SAMPLES_MAX || time - times[0] > SPAN_MS) times.shift();
  const previous = all;
  all = new Map();
  /** @param {string | undefined} name @param {Partial<Record<Metric, Measure>>} metrics */
  const add = (name, metrics) => {
    for (const [metric, value] of Object.entries(metrics)) {
      const values = previous.get(key(metric, name)) ?? [];
      values.push(value ?? NaN);
      values.splice(0, values.length - times.length);
      all.set(key(metric, name), values);
    }
  };
  const { produced, bytes, consumed, lag } = totals(cluster);
  add(undefined, { produced, bytes, consumed, lag });
  for (const it of cluster.topics) add(it.name, { produced: it.record_rate, bytes: it.byte_rate });
  for (const it of cluster.groups) add(it.name, { consumed: it.commit_rate, lag: it.lag });
}

/**
 * @param {Metric} metric
 * @param {string} [name] A topic or group. By default, the whole cluster.
 * @returns {Point[]}
 */
export function series(metric, name) {
  const values = all.get(key(metric, name)) ?? [];
  return values.map((value, index) => ({
    time: times[times.length - values.length + index],
    value: Number.isNaN(value) ? null : value,
  }));
}

/** @param {string} metric @param {string} [name] */
const key = (metric, name) => name === undefined ? metric : `${metric}/${name}`;
