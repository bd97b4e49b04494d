// What ACLs say about reading and writing a topic.

/** @typedef {"Allowed" | "Denied" | null} Verdict */
/** @typedef {{ principal: string, host: string, read: Verdict, write: Verdict }} Access */

const EVERYONE = "User:*";

/** Whether an ACL's pattern covers a resource name. @param {Acl} acl @param {string} name */
export const covers = ({ resource, is_prefix }, name) =>
  is_prefix ? name.startsWith(resource) : resource === name || resource === "*";

/**
 * Lists the principals and hosts that the ACLs of one topic name. As in Kafka, a denial wins.
 * @param {Acl[]} acls
 * @returns {Access[]}
 */
export function access(acls) {
  /** @type {Map<string, Acl[]>} */
  const byClient = new Map();
  for (const acl of acls) {
    const client = `${acl.host} ${acl.principal}`;
    byClient.set(client, [...byClient.get(client) ?? [], acl]);
  }
  const all = [...byClient.values()].map(([{ principal, host }]) => {
    const applying = [host, "*"].flatMap((from) =>
      [principal, EVERYONE].flatMap((who) => byClient.get(`${from} ${who}`) ?? []));
    /** @param {string} operation @returns {Verdict} */
    const verdict = (operation) => {
      const found = applying.filter((it) => [operation, "All"].includes(it.operation));
      if (!found.length) return null;
      return found.every((it) => it.is_allowed) ? "Allowed" : "Denied";
    };
    return { principal, host, read: verdict("Read"), write: verdict("Write") };
  });
  return all.filter((it) => it.read || it.write);
}
