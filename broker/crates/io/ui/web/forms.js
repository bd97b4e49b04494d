// Form controls. Each keeps its value in `state[name]`, so a redraw never loses input.

import { el, redraw } from "./dom.js";

/** @typedef {Record<string, import("./dom.js").Attribute>} Attributes */
/** @typedef {Record<string, any>} State */
/** @typedef {(label: string, state: State, name: string, options?: Attributes) => Tag} Field */

/** Browsers may read a download's URL some time after the click. */
const DOWNLOAD_MS = 60_000;

/** @param {string} tag @param {Content} [content] @returns {Field} */
const field = (tag, content) => (label, state, name, { hint, ...attributes } = {}) => {
  const id = `field-${name}-${label.replace(/\W/g, "")}`;
  return el("div.field", [
    el("label", label, { for: id }),
    el(tag, content, {
      id,
      autocomplete: "off",
      autocapitalize: "none",
      spellcheck: false,
      "aria-describedby": Boolean(hint) && `${id}-hint`,
      ...attributes,
      name,
      value: state[name] ?? "",
      oninput: (event) => {
        state[name] = event.target.value;
        redraw();
      },
    }),
    Boolean(hint) && el("small.muted", String(hint), { id: `${id}-hint` }),
  ], { key: id });
};

export const textField = field("input");
export const textArea = field("textarea");

/**
 * @param {string} label
 * @param {State} state
 * @param {string} name
 * @param {readonly (readonly string[])[]} choices Each has a value and a label.
 */
export function selectField(label, state, name, choices) {
  const options = choices.map(([value, title]) => el("option", title, { value }));
  return field("select", options)(label, state, name);
}

/** Its value is a local time. @type {Field} */
export const timeField = (label, state, name, options) =>
  textField(label, state, name, { type: "datetime-local", step: 1, ...options });

/** @param {string} label @param {Content} content @param {() => unknown} submit */
export const form = (label, content, submit) => el("form.stack", content, {
  "aria-label": label,
  onsubmit: (event) => {
    event.preventDefault();
    if (!event.target.querySelector("[type=submit][aria-disabled=true]")) submit();
  },
});

/** Unlike `disabled`, `aria-disabled` keeps the keyboard focus. @param {string} label */
export const submitButton = (label, isBusy = false) =>
  el("button.primary", label, { type: "submit", "aria-disabled": isBusy });

/** @param {Content} label @param {() => unknown} onclick @param {Attributes} [attributes] */
export const button = (label, onclick, attributes = {}) => el("button", label, {
  type: "button",
  onclick: () => attributes["aria-disabled"] || onclick(),
  ...attributes,
});

/** Saves text as a file. @param {string} filename @param {BlobPart[]} parts */
export function download(filename, parts) {
  const href = URL.createObjectURL(new Blob(parts, { type: "text/plain" }));
  Object.assign(document.createElement("a"), { href, download: filename }).click();
  setTimeout(() => URL.revokeObjectURL(href), DOWNLOAD_MS);
}
