// Builds and updates the DOM. Strings always become text nodes, never markup.

/** @typedef {string | number | boolean | undefined | ((event: any) => unknown)} Attribute */

const SVG_TAGS = new Set(["svg", "path", "rect", "line", "text"]);
/** Properties that `update` copies, because attributes do not reflect them. */
const PROPERTIES = [
  "onclick", "oninput", "onkeydown", "onblur", "onpointermove", "onpointerleave",
  "onchange", "onsubmit", "value", "checked",
];

/**
 * @param {string} selector A tag name with optional classes, such as `p.notice.bad`.
 * @param {Content} [content]
 * @param {Record<string, Attribute>} [attributes] `false` and `undefined` are omitted.
 * @returns {Element}
 */
export function el(selector, content, attributes = {}) {
  const [tag, ...classes] = selector.split(".");
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  element.classList.add(...classes);
  // A `select` needs its options before its value.
  for (const node of nodes(content)) element.append(node);
  for (const [name, value] of Object.entries(attributes)) {
    if (PROPERTIES.includes(name)) Reflect.set(element, name, value);
    else if (value !== false && value !== undefined) element.setAttribute(name, String(value));
  }
  return element;
}

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Requests a new rendering after a change of state. */
export const redraw = () => dispatchEvent(new Event("redraw"));

/**
 * Changes only what differs, which preserves focus, text selection and a screen reader's position.
 * Nodes are matched by index, and replaced if their `data-key` differs.
 * @param {Element} parent
 * @param {Content} content
 */
export function update(parent, content) {
  const wanted = nodes(content);
  alignFocus(parent, wanted);
  wanted.forEach((next, index) => {
    const node = parent.childNodes[index];
    if (!node) parent.append(next);
    else if (node.nodeName !== next.nodeName || keyOf(node) !== keyOf(next)) node.replaceWith(next);
    else if (node instanceof Element && next instanceof Element) updateElement(node, next);
    else if (node.nodeValue !== next.nodeValue) node.nodeValue = next.nodeValue;
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild?.remove();
}

/** @param {Node | undefined} node */
const keyOf = (node) => node instanceof Element ? node.getAttribute("data-key") : null;

/**
 * Shifts the keyed child with the focus to its new index. Moving the child itself would blur it.
 * @param {Element} parent
 * @param {Node[]} wanted
 */
function alignFocus(parent, wanted) {
  if (!parent.contains(document.activeElement)) return;
  let index = [...parent.childNodes].findIndex((it) => it.contains(document.activeElement));
  const focused = parent.childNodes[index];
  const key = keyOf(focused);
  if (!key || key === keyOf(wanted[index])) return;
  const target = wanted.findIndex((it) => keyOf(it) === key);
  if (target < 0) return;
  for (; index < target; index += 1) focused.before("");
  for (; index > target; index -= 1) focused.previousSibling?.remove();
}

/** @param {Element} element @param {Element} next */
function updateElement(element, next) {
  for (const name of element.getAttributeNames()) {
    if (!next.hasAttribute(name)) element.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (element.getAttribute(name) !== value) element.setAttribute(name, value);
  }
  // Read first: moving the options out of a `select` changes its value.
  const values = PROPERTIES.map((name) => Reflect.get(next, name));
  update(element, [...next.childNodes]);
  PROPERTIES.forEach((name, index) => {
    if (Reflect.get(element, name) !== values[index]) Reflect.set(element, name, values[index]);
  });
}

/**
 * Absent content becomes an empty text node, so that its siblings keep their positions.
 * @param {Content} content
 * @returns {Node[]}
 */
function nodes(content) {
  if (Array.isArray(content)) return content.length ? content.flatMap(nodes) : nodes(null);
  return [content instanceof Node ? content : new Text(content || "")];
}
