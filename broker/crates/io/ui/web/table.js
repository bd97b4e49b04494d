// Sortable, filterable tables. Only one page of rows is in the DOM, and the state is in the URL.

import { el } from "./dom.js";
import { UNKNOWN, integer } from "./format.js";
import { button } from "./forms.js";
import { params, setParams } from "./router.js";
import { empty } from "./widgets.js";

/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: T) => string | Measure | undefined} [value] Makes the column sortable.
 * @property {import("./format.js").Format} [format] Makes the column numeric.
 * @property {(row: T) => Content} [cell] By default, the formatted value.
 * @property {string} [style] A CSS class.
 */
/**
 * @template T
 * @typedef {object} Options
 * @property {(row: T, needle: string) => string} [filterBy] Returns the text to look in.
 * @property {Content} [controls] Next to the filter.
 * @property {string} [ifEmpty]
 * @property {Expansion<T>} [expansion] Makes the rows one line each, on a single page.
 */
/**
 * @template T
 * @typedef {object} Expansion
 * @property {(row: T) => string} key
 * @property {(row: T) => void} toggle
 * @property {(row: T) => Content} content Nothing, unless the row is open.
 */
/** @typedef {ReturnType<typeof readState>} State */

const PAGE_ROWS = 50;
const COLLATOR = new Intl.Collator("en", { numeric: true });

/**
 * @template T
 * @param {string} label A plural noun in lower case.
 * @param {T[]} rows
 * @param {Column<T>[]} columns
 * @param {Options<T>} [options]
 * @returns {Content}
 */
export function table(label, rows, columns, { filterBy, controls, ifEmpty, expansion } = {}) {
  const state = readState(label);
  const needle = needleOf(label);
  const matches = rows.filter((row) =>
    !needle || filterBy?.(row, needle).toLowerCase().includes(needle));
  const value = columns.find((column) => column.title === state.sort)?.value;
  if (value) matches.sort((a, b) => compare(value(a), value(b)) * (state.isDescending ? -1 : 1));
  state.page = Math.max(0, Math.min(state.page, Math.ceil(matches.length / PAGE_ROWS) - 1));
  const first = state.page * PAGE_ROWS;
  const page = expansion ? matches : matches.slice(first, first + PAGE_ROWS);
  const grid = el(expansion ? "table.lines" : "table", [
    el("thead", el("tr", columns.map((column) => header(column, state)))),
    el("tbody", expansion ? lines(columns, page, expansion) : tableRows(columns, page)),
  ], { "aria-label": label });
  return [
    filterBy && el("div.row.spread", [filterField(label, state), controls]),
    page.length
      ? el("div.scroll", grid, { role: "group", "aria-label": label, tabindex: 0 })
      : empty(needle ? `No ${label} match the filter.` : ifEmpty ?? `No ${label}.`),
    !expansion && pager(matches.length, state.page, (next) => change(state, "page", next + 1)),
  ];
}

/** What a table's filter looks for, in lower case. @param {string} label */
export const needleOf = (label) => readState(label).filter.trim().toLowerCase();

/** Unknown values sort lowest. @param {unknown} a @param {unknown} b */
function compare(a, b) {
  if (typeof a === "string" && typeof b === "string") return COLLATOR.compare(a, b);
  return Number(a ?? -1) - Number(b ?? -1);
}

/** @param {string} label */
function readState(label) {
  const query = params();
  const [filter, sort, page] = ["filter", "sort", "page"].map((it) => query.get(`${label}.${it}`));
  return {
    label,
    filter: filter ?? "",
    sort: sort?.replace(/^-/, ""),
    isDescending: sort?.startsWith("-"),
    page: (parseInt(page ?? "") || 1) - 1,
  };
}

/** @param {State} state @param {"filter" | "sort" | "page"} name @param {string | number} value */
const change = ({ label }, name, value) =>
  setParams({ [`${label}.page`]: null, [`${label}.${name}`]: value }, { replace: true });

/** @param {string} label @param {State} state */
const filterField = (label, state) => el("input", null, {
  type: "search",
  size: 32,
  placeholder: `Filter these ${label}`,
  "aria-label": `Filter these ${label}`,
  value: state.filter,
  oninput: (event) => change(state, "filter", event.target.value),
});

/** @template T @param {Column<T>} column @param {State} state */
function header({ title, value, format }, state) {
  const isSorted = state.sort === title;
  const isDescending = isSorted ? !state.isDescending : Boolean(format);
  const onclick = () => change(state, "sort", isDescending ? `-${title}` : title);
  return el(format ? "th.number" : "th", value ? button(title, onclick) : title, {
    scope: "col",
    "aria-sort": isSorted && (state.isDescending ? "descending" : "ascending"),
  });
}

/**
 * The first column identifies a row if it can, so the focus follows the row when a poll changes the
 * order.
 * @template T
 * @param {Column<T>[]} columns
 * @param {T[]} rows
 */
function tableRows(columns, rows) {
  const keys = rows.map((row) => String(columns[0].value?.(row)));
  const isUnique = new Set(keys).size === keys.length;
  return rows.map((row, at) => el("tr", cells(columns, row), { key: isUnique && keys[at] }));
}

/** @template T @param {Column<T>[]} columns @param {T[]} rows @param {Expansion<T>} expansion */
const lines = (columns, rows, { key, toggle, content }) => rows.flatMap((row) => {
  const details = content(row);
  // Selecting text ends with a click, too.
  const onclick = (/** @type {PointerEvent} */ event) =>
    (!event.detail || getSelection()?.isCollapsed) && toggle(row);
  const line = el("tr.line-row", cells(columns, row), { key: key(row), onclick });
  if (!details) return line;
  const wide = el("td", details, { colspan: columns.length });
  return [line, el("tr.details", wide, { key: `${key(row)} details` })];
});

/** @template T @param {Column<T>[]} columns @param {T} row */
const cells = (columns, row) => columns.map((it, index) => cell(it, row, !index));

/** @template T @param {Column<T>} column @param {T} row @param {boolean} isHeader */
function cell(column, row, isHeader) {
  const value = column.value?.(row) ?? UNKNOWN;
  const formatted = typeof value === "number" ? (column.format ?? String)(value) : value;
  return el(isHeader ? "th" : "td", column.cell?.(row) ?? formatted, {
    scope: isHeader && "row",
    class: column.format ? "number" : column.style,
  });
}

/**
 * Shows nothing for a single page.
 * @param {number} total
 * @param {number} page From 0.
 * @param {(page: number) => void} open
 */
export function pager(total, page, open) {
  if (total <= PAGE_ROWS) return null;
  const first = page * PAGE_ROWS;
  const last = Math.min(first + PAGE_ROWS, total);
  /** @param {string} label @param {number} step @param {boolean} isDisabled */
  const turn = (label, step, isDisabled) =>
    button(label, () => open(page + step), { "aria-disabled": isDisabled });
  const range = `${integer(first + 1)}–${integer(last)} of ${integer(total)}`;
  return el("div.row.spread", [
    el("span.muted", range, { role: "status" }),
    el("div.row", [turn("Previous", -1, first === 0), turn("Next", 1, last === total)]),
  ]);
}
