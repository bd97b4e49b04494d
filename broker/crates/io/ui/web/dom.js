// Describes and updates the DOM with Preact. Strings always become text nodes, never markup.

import { h, render } from "./vendor/preact.mjs";

/** @typedef {string | number | boolean | undefined | ((event: any) => unknown)} Attribute */

/** The properties for which `false` is a value. */
const FLAGS = ["checked", "spellcheck"];

/**
 * @param {string} selector A tag name with optional classes, such as `p.notice.bad`.
 * @param {Content} [content]
 * @param {Record<string, Attribute>} [attributes] `false` and `undefined` are omitted. An element
 *   with a `key` keeps its state and the focus when its siblings change.
 * @returns {Tag}
 */
export function el(selector, content, attributes = {}) {
  const [tag, ...classes] = selector.split(".");
  const entries = Object.entries(attributes);
  const given = entries.filter(([name, value]) => value !== false || FLAGS.includes(name));
  const names = [...classes, attributes.class].filter(Boolean).join(" ");
  return h(tag, { ...Object.fromEntries(given), class: names || undefined }, content);
}

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Requests a new rendering after a change of state. */
export const redraw = () => dispatchEvent(new Event("redraw"));

/** @param {Element} parent @param {Content} content */
export function update(parent, content) {
  const focused = document.activeElement;
  render(content, parent);
  // An element that is moved loses the focus.
  if (focused instanceof HTMLElement && document.activeElement === document.body) {
    focused.focus({ preventScroll: true });
  }
}
