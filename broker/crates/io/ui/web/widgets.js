// Small components that the views share.

import { el } from "./dom.js";

/** @import { Loaded, RequestError } from "./api.js" */

const ICONS = {
  overview: "M4 4h6v9H4zM14 4h6v4h-6zM4 17h6v3H4zM14 12h6v8h-6z",
  brokers: "M4 4h16v6H4zM4 14h16v6H4zM7.5 7h.01M7.5 17h.01",
  topics: "M4 6h11M19 6h1M4 12h5M13 12h7M4 18h13",
  schemas: "M9 4H6v6l-3 2 3 2v6h3M15 4h3v6l3 2-3 2v6h-3",
  groups: "M3 12h6M9 12l5-7h3M9 12h8M9 12l5 7h3M20 5h1M20 12h1M20 19h1",
  connections: "M3 5h7v6H3zM14 13h7v6h-7zM10 8h7v5M7 11v5h7",
  connect: "M9 3v5M15 3v5M6 8h12v4a6 6 0 0 1-12 0zM12 18v3",
  operations: "M4 8h15l-4-4M20 16H5l4 4",
  acls: "M12 3l7 3v6c0 4-3 7-7 9-4-2-7-5-7-9V6zM9 12l2 2 4-4",
  tenants: "M5 20V4h9v16M14 10h5v10M3 20h18M9 8h1M9 12h1M9 16h1",
  links: "M9 7H8a5 5 0 0 0 0 10h1M15 7h1a5 5 0 0 1 0 10h-1M8 12h8",
  backups: "M3 5h18v4H3zM5 9v11h14V9M10 13h4",
  user: "M12 4a4 4 0 0 0 0 8 4 4 0 0 0 0-8M5 20c1-6 13-6 14 0",
  pause: "M9 6v12M15 6v12",
  resume: "M8 6v12l10-6z",
  theme: "M12 4a8 8 0 0 0 0 16 8 8 0 0 0 0-16v16M15 5v14M17.5 7v10",
};

/** @type {Record<Section, string>} */
const GAP_TITLES = {
  offsets: "Some offsets are missing, so rates and lag are incomplete.",
  sizes: "Sizes are missing.",
  volumes: "The sizes of replicas and volumes are missing.",
  groups: "Consumer group data is incomplete.",
  moves: "Replica moves are unavailable.",
  status: "The KafkaCluster status is unavailable.",
  quorum: "The quorum was not checked:",
};

/** Control characters other than white space, and characters that reorder text. */
const INVISIBLE = /(?![\t\n\r])[\p{Cc}\p{Bidi_Control}]/gu;

/** @param {keyof typeof ICONS} name */
export const icon = (name) => el("svg.icon", el("path", null, { d: ICONS[name] }), {
  viewBox: "0 0 24 24",
  "aria-hidden": "true",
});

/** @param {string[]} segments */
export const href = (...segments) => `#/${segments.map(encodeURIComponent).join("/")}`;

/** Escapes and isolates a client's text, so that it cannot reorder any. @param {string} value */
export const text = (value) =>
  el("bdi", value.replace(INVISIBLE, (it) => `\\u{${it.charCodeAt(0).toString(16)}}`));

/** @param {"topics" | "groups" | "schemas"} kind @param {string} name */
export const link = (kind, name) => el("a", text(name || "(empty)"), { href: href(kind, name) });

/** @param {string} title @param {Content[]} extras */
export const heading = (title, ...extras) => el("div.row", [el("h1", text(title)), extras]);

/** @param {string} title @param {Content} content @param {Content} [aside] */
export const card = (title, content, aside) =>
  el("section.card", [el("div.row.spread", [el("h2", title), aside]), content]);

/** @param {Tone} tone @param {string} label */
export const badge = (tone, label) => el(`span.badge.${tone}`, label);

/** @param {Tone} tone @param {string} label */
export const chip = (tone, label) => el(`span.chip.${tone}`, label);

/** @param {Tone} tone @param {string} title @param {Content} message */
export const notice = (tone, title, message) =>
  el(`p.notice.${tone}`, [el("strong", title), " ", message]);

/** @param {RequestError} error @param {string} [title] For a status without its own title. */
export function errorNotice({ status, message }, title = "The request failed.") {
  if (status === 403) return notice("neutral", "Access denied.", text(message));
  return notice("warning", status === 429 ? "Too many requests." : title, text(message));
}

/** Screen readers announce changes only if this was rendered before. @param {Content} content */
export const live = (content) => el("div.stack", content, { role: "status" });

/** @param {string} value */
export const codeBlock = (value) => el("pre", el("code", text(value)));

/** @param {string} label @param {string} url */
export const buttonLink = (label, url) => el("a.button", label, { href: url });

/** @param {string} message */
export const empty = (message) => el("p.empty", message);

/** @param {Content[][]} items Each has a label, a value and an optional caption. */
export const stats = (items) => el("dl.stats", items.map(term));

/** @param {Content[][]} items Each has a label and a value. */
export const facts = (items) => el("dl.facts", items.map(term));

/** @param {Content[]} item */
const term = ([label, ...values]) => el("div", [el("dt", label), values.map((it) => el("dd", it))]);

/** Decorative: callers also show the value as text. @param {number} fraction @param {Tone} tone */
export function bar(fraction, tone) {
  const width = `${(100 * Math.min(Math.max(fraction || 0, 0), 1)).toFixed(1)}%`;
  const fill = el("rect", null, { width, height: "100%", rx: 3 });
  return el(`svg.bar.${tone}`, fill, { "aria-hidden": "true" });
}

/** Explains missing data. @param {Cluster} cluster @param {Section[]} sections */
export const gaps = (cluster, ...sections) => sections.map((section) => {
  const cause = cluster.gaps[section];
  return cause && notice("neutral", GAP_TITLES[section], cause);
});

/** @param {Cluster} cluster */
export const scopeNote = ({ scope }) => !scope.is_unrestricted &&
  el("p.muted", "Totals, health and load cover only the topics and groups that you can see.");

/** @param {string} kind @param {string} name */
export const notFound = (kind, name) => [
  heading(name),
  notice("neutral", `${kind} not found.`, "It does not exist, or your ACLs do not allow Describe."),
];

/**
 * @template T
 * @param {Loaded<T>} loaded
 * @param {(data: T) => Content} render
 */
export function whenLoaded({ data, error }, render) {
  return [
    error && errorNotice(error, data === undefined ? "Failed to load." : "Failed to refresh."),
    data === undefined ? !error && empty("Loading…") : render(data),
  ];
}
