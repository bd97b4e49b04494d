// Formats numbers and times.

export const UNKNOWN = "–";
const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
const SCHEMA_TYPES = new Map([["AVRO", "Avro"], ["PROTOBUF", "Protobuf"], ["JSON", "JSON Schema"]]);
const INTEGER = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const COMPACT = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });
const CLOCK = new Intl.DateTimeFormat("en", { timeStyle: "medium", hourCycle: "h23" });
const DATE_TIME = new Intl.DateTimeFormat("en", {
  year: "numeric", month: "short", day: "numeric", hour: "2-digit", minute: "2-digit",
  second: "2-digit", fractionalSecondDigits: 3, hourCycle: "h23", timeZoneName: "short",
});

/** @typedef {(value: Measure | undefined) => string} Format */

/** @param {(value: number) => string} format @returns {Format} */
const known = (format) => (value) => typeof value === "number" ? format(value) : UNKNOWN;

export const integer = known(INTEGER.format);
export const compact = known((value) => COMPACT.format(value < 10 ? value : Math.round(value)));
export const percent = known((fraction) => `${Math.round(fraction * 100)}%`);

export const bytes = known((value) => {
  const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), BYTE_UNITS.length - 1);
  const scaled = value / 1024 ** power;
  return `${Number(scaled.toFixed(power && scaled < 100 ? 1 : 0))} ${BYTE_UNITS[power]}`;
});

export const byteRate = known((value) => `${bytes(value)}/s`);

export const duration = known((seconds) => {
  const minutes = Math.floor(seconds / 60);
  if (minutes >= 48 * 60) return `${Math.floor(minutes / (24 * 60))} days`;
  if (minutes >= 60) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return `${minutes ? `${minutes} min ` : ""}${Math.floor(seconds % 60)} s`;
});

export const clock = known(CLOCK.format);

/** Producers choose timestamps, so a value may be outside the range of `Date`. */
export const dateTime = known((ms) => {
  if (ms === -1) return UNKNOWN;
  return Number.isNaN(new Date(ms).getTime()) ? `${ms} ms` : DATE_TIME.format(ms);
});

/** The value of a `datetime-local` field. @param {number} ms */
export const localTime = (ms) =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);

/**
 * Parses a local time. One that still shows `previous` keeps it, because the hour before the end of
 * daylight saving time occurs twice.
 * @param {string} text
 * @param {number} previous
 */
export const instant = (text, previous) =>
  !Number.isNaN(previous) && text === localTime(previous) ? previous : Date.parse(text);

/** @param {number} number @param {string} noun */
export const count = (number, noun) => `${integer(number)} ${noun}${number === 1 ? "" : "s"}`;

export const schemaType = (name = UNKNOWN) => SCHEMA_TYPES.get(name) ?? name;

/** Turns `RollingBack` into `Rolling back`. @param {string} name */
export const words = (name) => name.replace(/(?<=[a-z])[A-Z]/g, (it) => ` ${it.toLowerCase()}`);

/**
 * Sums the known values. The result is unknown instead of zero if any value is unknown.
 * @param {Measure[]} values
 * @returns {Measure}
 */
export function sum(values) {
  const total = values.filter((value) => value !== null).reduce((a, b) => a + b, 0);
  return total === 0 && values.includes(null) ? null : total;
}
