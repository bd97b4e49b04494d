// The address of a view is `#/PATH?PARAMETERS`. Its other state returns with Back and Forward.

import { redraw } from "./dom.js";

/** @typedef {Record<string, string | number | null | undefined>} Changes */

/** @typedef {{ id: number, url: string, states: Map<string, any> }} View */

/** A list of records can hold megabytes. */
const LEFT_MAX = 3;

/** @type {View} `id` is also the state of its entries in the history. */
let view = { id: 0, url: "", states: new Map() };
/** @type {View[]} Most recent first. */
let left = [];
let visit = new AbortController();

/** Returns the path and the query. @param {string} url */
function split(url) {
  const [path, ...query] = url.split("?");
  return [path, query.join("?")];
}

/** Returns the segments of the path. `#NAME` is short for a topic. */
export function route() {
  const [path] = split(location.hash.slice(1));
  if (path.length && !path.startsWith("/")) return ["topics", path];
  try {
    return (path.slice(1) || "overview").split("/").map(decodeURIComponent);
  } catch {
    return [path];
  }
}

export const params = () => new URLSearchParams(split(location.hash)[1]);

/** An empty value removes its parameter. @param {string} url @param {Changes} changes */
export function withParams(url, changes) {
  const [path, query] = split(url);
  const merged = new URLSearchParams(query);
  for (const [name, value] of Object.entries(changes)) {
    if ((value ?? "") === "") merged.delete(name);
    else merged.set(name, String(value));
  }
  return merged.size ? `${path}?${merged}` : path;
}

/** Changes the address without leaving the view. @param {Changes} changes */
export function setParams(changes, { replace = false } = {}) {
  const url = withParams(location.hash || "#/", changes);
  if (url !== location.hash) history[replace ? "replaceState" : "pushState"](view.id, "", url);
  view.url = location.hash;
  redraw();
}

/** @template T @param {string} key @param {() => T} initial @returns {T} */
export function viewState(key, initial) {
  const { states } = view;
  if (!states.has(key)) states.set(key, initial());
  return states.get(key);
}

/** Aborts when the user leaves the current view. */
export const viewSignal = () => visit.signal;

/** Starts the view of the current address. Returns whether its earlier state is restored. */
export function enterView({ forget = false } = {}) {
  visit.abort();
  visit = new AbortController();
  const recent = forget ? [] : [view, ...left];
  const earlier = recent.find(({ id, url }) => id === history.state && url === location.hash);
  view = earlier ?? { id: Math.random(), url: location.hash, states: new Map() };
  left = recent.filter((it) => it !== earlier).slice(0, LEFT_MAX);
  history.replaceState(view.id, "");
  return Boolean(earlier);
}
