// The schema registry's subjects and their versions.

import { features } from "../api.js";
import { diff } from "../diff.js";
import { el } from "../dom.js";
import { UNKNOWN, count, integer, schemaType } from "../format.js";
import { selectField } from "../forms.js";
import { params, setParams } from "../router.js";
import { session } from "../session.js";
import { table } from "../table.js";
import {
  card, chip, codeBlock, empty, facts, heading, href, link, text, whenLoaded,
} from "../widgets.js";
import { slowDetail } from "./listing.js";

/** Links to versions on each side of the selected one. */
const NEIGHBORS = 5;
/** Unchanged lines on each side of a change. */
const CONTEXT = 5;

/** The topic under the default subject name strategy. @param {string} subject */
const topicOf = (subject) => /^(.+)-(?:key|value)$/.exec(subject)?.[1] ?? "";

/** Without a registry, the pages only say how to add one, which a console's users cannot. */
export const offersSchemas = () => features().registry || !session;

/** @param {Cluster} cluster */
export const schemasView = (cluster) => [heading("Schemas"), el("div.card", subjectTable(cluster))];

/** @param {Cluster} cluster @param {string} [topic] Shows only this topic's subjects. */
export function subjectTable(cluster, topic) {
  return whenLoaded(slowDetail("subjects"), (list) => {
    const remedy = session ? "" : " Restart the command with --registry.";
    if (!list) return empty(`No schema registry is configured.${remedy}`);
    const topics = new Set(cluster.topics.map((it) => it.name));
    const rows = list.subjects.filter((it) => !topic || topicOf(it.name) === topic);
    return table("subjects", rows, [
      { title: "Subject", value: (it) => it.name, cell: (it) => link("schemas", it.name) },
      { title: "Type", value: (it) => schemaType(it.latest?.format) },
      {
        title: "Topic",
        cell: ({ name }) => topics.has(topicOf(name)) ? link("topics", topicOf(name)) : UNKNOWN,
      },
      { title: "Latest version", value: (it) => it.latest?.version, format: String },
      { title: "Schema ID", value: (it) => it.latest?.id, format: String },
    ], {
      filterBy: (it) => it.name,
      controls: list.left_out > 0 && el("small.muted", `${integer(list.left_out)} more not loaded`),
      ifEmpty: "No subjects yet, or none that your ACLs allow you to describe.",
    });
  });
}

/** @param {string} name @param {string} [version] By default, the latest. */
export function subjectView(name, version) {
  const loaded = slowDetail("subject", { subject: name, version });
  const { data } = loaded;
  return [
    el("div.row.spread", [
      heading(name, data && chip("accent", schemaType(data.format))),
      data && facts([
        ["Schema ID", String(data.id)],
        ["Versions", integer(data.versions.length)],
        ["Compatibility", data.compatibility ?? UNKNOWN],
      ]),
    ]),
    whenLoaded(loaded, (subject) => [
      versionTabs(name, subject),
      schemaCard(name, subject),
      subject.references.length > 0 && card("References", referenceTable(name, subject)),
    ]),
  ];
}

/** @param {string} name @param {SubjectDetail} subject */
function schemaCard(name, subject) {
  const state = {
    get compare() { return params().get("compare") ?? ""; },
    set compare(compare) { setParams({ compare }); },
  };
  const others = subject.versions.filter((it) => it !== subject.version).reverse();
  const choices = [["", "None"], ...others.map((it) => [String(it), `Version ${it}`])];
  const query = { subject: name, version: state.compare };
  const content = state.compare
    ? whenLoaded(slowDetail("subject", query), (other) => changes([other, subject]))
    : codeBlock(subject.text);
  const picker = others.length > 0 && selectField("Compare with", state, "compare", choices);
  return card("Schema", content, picker);
}

/** @param {SubjectDetail[]} pair */
function changes(pair) {
  const [older, newer] = pair.toSorted((a, b) => a.version - b.version);
  // Two versions may differ only in their references.
  const [before, after] = [older, newer].map((it) => [
    it.text,
    ...it.references.map(([name, subject, version]) => `Reference ${name}: ${subject} v${version}`),
  ].join("\n"));
  if (before === after) return empty("The versions are identical.");
  return [
    el("p.muted", `Changes from version ${older.version} to version ${newer.version}`),
    el("pre.diff", el("code", diff(before, after).map(diffRun))),
  ];
}

/** @param {import("../diff.js").Run} run */
function diffRun({ sign, lines }) {
  const tag = { " ": "span", "-": "del.bad", "+": "ins.good" }[sign];
  const block = (/** @type {string[]} */ part) =>
    el(tag, text(part.map((line) => `${sign} ${line}`).join("\n")));
  if (sign !== " " || lines.length <= 3 * CONTEXT) return block(lines);
  const fold = el("span.divider", count(lines.length - 2 * CONTEXT, "unchanged line"));
  return [block(lines.slice(0, CONTEXT)), fold, block(lines.slice(-CONTEXT))];
}

/** @param {string} name @param {SubjectDetail} subject */
function versionTabs(name, { versions, version }) {
  const selected = versions.indexOf(version);
  const shown = versions.filter((_, index) =>
    index === 0 || index === versions.length - 1 || Math.abs(index - selected) <= NEIGHBORS);
  return el("nav.tabs", shown.reverse().map((number) => el("a", `Version ${number}`, {
    href: href("schemas", name, String(number)),
    "aria-current": number === version && "page",
  })), { "aria-label": "Versions" });
}

/**
 * An unqualified reference is in its referrer's context.
 * @param {string} referrer
 * @param {SubjectDetail} subject
 */
function referenceTable(referrer, { references }) {
  const context = /^:\.[^:]*:/.exec(referrer)?.[0] ?? "";
  return table("references", references, [
    { title: "Name", cell: ([name]) => text(name) },
    {
      title: "Subject",
      cell: ([, subject, version]) => el("a", text(subject), {
        href: href("schemas", (subject.startsWith(":.") ? "" : context) + subject, String(version)),
      }),
    },
    { title: "Version", value: ([, , version]) => version, format: String },
  ]);
}
