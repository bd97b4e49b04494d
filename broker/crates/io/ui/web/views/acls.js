// The cluster's ACLs, and who can read and write a topic.

import { el } from "../dom.js";
import { UNKNOWN } from "../format.js";
import { table } from "../table.js";
import { badge, heading, text } from "../widgets.js";
import { slowDetail, whenListed } from "./listing.js";

const LIMITS = "A row for a narrower host takes precedence, also one for User:*. A user also has " +
  "the ACLs of its groups, and a denial wins. Super users bypass ACLs. Blocks are not shown.";

/** @param {Cluster} cluster */
export function aclsView({ topics, groups }) {
  const names = new Set([...topics, ...groups].map((it) => it.name.toLowerCase()));
  const list = (/** @type {Acl[]} */ acls) => el("div.card", aclTable(acls, names));
  return [heading("ACLs"), whenListed(slowDetail("acls"), list)];
}

/** @param {string} topic */
export const accessTab = (topic) => whenListed(slowDetail("acls", { topic }), (acls) => [
  whenListed(slowDetail("topics/{topic}/access", { topic }), accessTable),
  el("p.muted", [
    LIMITS,
    !acls.length && " With allow.everyone.if.no.acl.found, everyone has access to this topic.",
  ]),
  acls.length > 0 && [el("h2", "ACLs that apply"), aclTable(acls)],
]);

/** @param {TopicAccess[]} rows */
const accessTable = (rows) => table("principals", rows, [
  { title: "Principal", value: (it) => it.principal, cell: (it) => text(it.principal) },
  { title: "Read", value: (it) => String(it.read), cell: (it) => verdict(it.read) },
  { title: "Write", value: (it) => String(it.write), cell: (it) => verdict(it.write) },
  { title: "Host", value: (it) => it.host, cell: (it) => text(it.host) },
], { ifEmpty: "No ACL allows or denies reading or writing this topic." });

/** @param {boolean | null} isAllowed */
function verdict(isAllowed) {
  if (isAllowed === null) return UNKNOWN;
  return isAllowed ? badge("good", "Allowed") : badge("bad", "Denied");
}

/** @param {Acl} acl */
const permission = (acl) => acl.is_allowed ? "Allow" : "Deny";

/** @param {Acl[]} acls @param {Set<string>} [names] In lower case. */
const aclTable = (acls, names = new Set()) => table("ACLs", acls, [
  { title: "Principal", value: (it) => it.principal, cell: (it) => text(it.principal) },
  {
    title: "Permission",
    value: permission,
    cell: (it) => badge(it.is_allowed ? "good" : "bad", permission(it)),
  },
  { title: "Operation", value: (it) => it.operation },
  { title: "Resource type", value: (it) => it.resource_type },
  { title: "Resource", value: (it) => it.resource, cell: (it) => text(it.resource) },
  { title: "Pattern", value: (it) => it.is_prefix ? "Prefixed" : "Literal" },
  { title: "Host", value: (it) => it.host, cell: (it) => text(it.host) },
], {
  filterBy: (it, needle) => {
    // Only the name of a topic or a group finds the wildcard, not `allow` or `alice`.
    const isCovered = it.is_prefix
      ? needle.startsWith(it.resource.toLowerCase())
      : it.resource === "*" && names.has(needle);
    const words = [it.principal, permission(it), it.operation, it.resource_type, it.resource];
    return isCovered ? needle : words.join(" ");
  },
});
