// The cluster's ACLs.

import { el } from "../dom.js";
import { table } from "../table.js";
import { badge, heading, text } from "../widgets.js";
import { whenListed } from "./listing.js";

/**
 * @typedef {object} Acl
 * @property {string} principal
 * @property {string} host
 * @property {boolean} is_allowed
 * @property {string} operation
 * @property {string} resource_type
 * @property {string} resource
 * @property {boolean} is_prefix
 */

export const aclsView = () => [heading("ACLs"), whenListed("acls", aclTable)];

/** @param {Acl} acl */
const permission = (acl) => acl.is_allowed ? "Allow" : "Deny";

/** @param {Acl[]} acls */
const aclTable = (acls) => el("div.card", table("ACLs", acls, [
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
  filterBy: (it) =>
    [it.principal, permission(it), it.operation, it.resource_type, it.resource].join(" "),
}));
