// The search field in the toolbar, an ARIA combobox.

import { byId, el, update } from "./dom.js";
import { href, text } from "./widgets.js";

const RESULTS_MAX = 10;

/** @typedef {{ kind: string, name: string, target: string[] }} Result */

/** @param {() => Cluster | undefined} cluster */
export function installSearch(cluster) {
  const input = /** @type {HTMLInputElement} */ (byId("search"));
  const list = byId("results");
  /** @type {Result[]} */
  let results = [];
  let active = 0;

  const open = (/** @type {Result} */ result) => {
    input.value = "";
    byId("main").focus();
    location.hash = href(...result.target);
  };
  const render = () => {
    list.hidden = !input.value.trim() || document.activeElement !== input;
    input.setAttribute("aria-expanded", String(!list.hidden));
    input.setAttribute("aria-activedescendant", list.hidden ? "" : `result-${active}`);
    const options = results.map((result, index) =>
      el("div.row.spread", [text(result.name), el("small.muted", result.kind)], {
        id: `result-${index}`,
        role: "option",
        "aria-selected": String(index === active),
        onclick: () => open(result),
      }));
    const none = { id: "result-0", role: "option", "aria-disabled": true };
    update(list, options.length ? options : el("div.muted", "No results", none));
  };

  input.oninput = input.onfocus = () => {
    [results, active] = [find(cluster(), input.value.trim().toLowerCase()), 0];
    render();
  };
  input.onblur = render;
  input.onkeydown = (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step && results.length) active = (active + step + results.length) % results.length;
    else if (event.key === "Enter" && !list.hidden && results.length) open(results[active]);
    else if (event.key === "Escape") input.value = "";
    else return;
    event.preventDefault();
    render();
  };
  // Otherwise the field would lose the focus and hide the list before the click.
  list.onmousedown = (event) => event.preventDefault();
  addEventListener("keydown", (event) => {
    if (event.key !== "/" || document.activeElement?.matches("input, textarea, select")) return;
    event.preventDefault();
    input.focus();
  });
}

/**
 * Ranks early matches first, then short names.
 * @param {Cluster | undefined} cluster
 * @param {string} needle
 * @returns {Result[]}
 */
function find(cluster, needle) {
  if (!cluster || !needle) return [];
  return [
    ...cluster.topics.map(({ name }) => ({ kind: "Topic", name, target: ["topics", name] })),
    ...cluster.groups.map(({ name }) => ({ kind: "Group", name, target: ["groups", name] })),
    ...cluster.brokers.map(({ id, rack, address }) => {
      const name = [`Broker ${id}`, rack, address].filter(Boolean).join(" · ");
      return { kind: "Broker", name, target: ["brokers"] };
    }),
  ]
    .map((result) => ({ ...result, at: result.name.toLowerCase().indexOf(needle) }))
    .filter(({ at }) => at >= 0)
    .sort((a, b) => a.at - b.at || a.name.length - b.name.length)
    .slice(0, RESULTS_MAX);
}
