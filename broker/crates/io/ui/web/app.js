// The entry point: polling, routing and the page frame.

import {
  adoptToken, clearDetails, features, loadCluster, onUnauthenticated, storage, updates,
} from "./api.js";
import { byId, el, update } from "./dom.js";
import { clock, compact } from "./format.js";
import { record, totals } from "./history.js";
import { enterView, route } from "./router.js";
import { installSearch } from "./search.js";
import {
  isSignedOut, loadSession, renewSession, session, sessionNotice, signInView, userMenu,
} from "./session.js";
import { forgetWrites } from "./submit.js";
import { aclsView } from "./views/acls.js";
import { createTopicView, resetView } from "./views/actions.js";
import { backupsView } from "./views/backups.js";
import { brokerView, brokersView } from "./views/brokers.js";
import { connectView, inKubernetes } from "./views/connect.js";
import { connectionsView } from "./views/connections.js";
import { groupView, groupsView } from "./views/groups.js";
import { linksView } from "./views/links.js";
import { operationsView } from "./views/operations.js";
import { overview } from "./views/overview.js";
import { partitionsView } from "./views/partitions.js";
import { recordView } from "./views/record.js";
import { offersSchemas, schemasView, subjectView } from "./views/schemas.js";
import { tenantsView } from "./views/tenants.js";
import { topicView } from "./views/topic.js";
import { topicsView } from "./views/topics.js";
import { badge, empty, heading, href, icon, notice } from "./widgets.js";

const POLL_MS = 2000;
const SECTIONS = /** @type {const} */ ([
  ["overview", "Overview"],
  ["brokers", "Brokers"],
  ["topics", "Topics"],
  ["schemas", "Schemas"],
  ["groups", "Consumer groups"],
  ["connections", "Connections"],
  ["connect", "Connect"],
  ["operations", "Operations"],
  ["acls", "ACLs"],
  ["tenants", "Tenants"],
  ["links", "Cluster links"],
  ["backups", "Backups"],
]);
const NO_QUORUM = "Data may be out of date, and changes fail until a majority of the controllers " +
  "is running.";

/** @type {Cluster | undefined} The last successful response. */
let cluster;
/** @type {import("./api.js").RequestError | undefined} */
let failure;
let updatedAt = 0;
/** Ends the wait for the next poll. */
let wake = () => {};

/** @param {Cluster} data @param {string[]} route @returns {Content} */
function view(data, [section, name, tab]) {
  switch (section) {
    case "overview": return overview(data);
    case "brokers": return name ? brokerView(data, name) : brokersView(data);
    case "partitions": return partitionsView(data);
    case "create-topic": return createTopicView();
    case "topics":
      if (tab === "record") return recordView(name);
      return name ? topicView(data, name, tab) : topicsView(data);
    case "schemas": return name ? subjectView(name, tab) : schemasView(data);
    case "groups":
      if (tab === "reset") return resetView(name);
      return name === undefined ? groupsView(data) : groupView(data, name);
    case "connections": return connectionsView(name);
    case "connect": return connectView(data, name, tab);
    case "operations": return operationsView(data);
    case "acls": return aclsView(data);
    case "tenants": return tenantsView(data, name);
    case "links": return linksView(name);
    case "backups": return backupsView();
    default: return heading("Page not found");
  }
}

function render() {
  update(byId("navigation"), navigation());
  update(byId("controls"), controls());
  const mode = features().actions.length ? "Connected to" : "Read-only view of";
  const label = [mode, session && " cluster"];
  update(byId("connection"), cluster && [el("small.muted", label), cluster.name]);
  update(byId("alert"), [
    sessionNotice(),
    !isSignedOut() && failureNotice(),
    cluster?.failed_probes.some((it) => it.startsWith("no active controller")) &&
      notice("bad", "The cluster has no quorum.", NO_QUORUM),
  ]);
  update(byId("view"), isSignedOut() ? signInView() : page());
  const wasSignedOut = document.body.classList.contains("signed-out");
  if (document.body.classList.toggle("signed-out", isSignedOut()) && !wasSignedOut) {
    /** @type {HTMLElement | null} */ (byId("view").querySelector("a, input"))?.focus();
  }
  const title = document.querySelector("h1")?.textContent;
  document.title = title ? `${title} · Barnabas` : "Barnabas";
}

function page() {
  if (!cluster) return failure ? heading("Not connected") : empty("Connecting…");
  return [
    cluster.is_truncated && notice(
      "warning", "Lists and totals are truncated.", "There are too many topics, groups or moves."),
    view(cluster, route()),
  ];
}

function failureNotice() {
  if (!failure) return null;
  const title = {
    401: session ? "The session was rejected." : "A valid token is required.",
    403: "Access denied.",
    429: "Too many requests.",
  }[failure.status] ?? "Connection lost.";
  const retry = failure.isTransient && !updates.arePaused && " Retrying automatically.";
  const age = cluster && ` Showing data from ${clock(updatedAt)}.`;
  return notice("bad", title, [failure.message.replace(/\.?\s*$/, "."), retry, age]);
}

function navigation() {
  /** @type {Record<string, number | undefined>} */
  const counts = {
    brokers: cluster?.brokers.length,
    topics: cluster && totals(cluster).topics.length,
    groups: cluster?.groups.length,
    operations: cluster?.moves.length,
  };
  const { describes_cluster, describes_configs, has_tenant } = cluster?.scope ?? {};
  /** @type {Record<string, unknown>} The other sections need no permission. */
  const usable = {
    schemas: offersSchemas(),
    connect: cluster && inKubernetes(cluster),
    operations: describes_cluster || cluster?.status,
    acls: describes_cluster,
    tenants: describes_configs || has_tenant,
    links: describes_configs,
    backups: describes_configs,
  };
  const shown = SECTIONS.filter(([name]) => !(name in usable) || usable[name]);
  const current = ["create-topic", "partitions"].includes(route()[0]) ? "topics" : route()[0];
  return shown.map(([name, label]) =>
    el("a", [icon(name), label, counts[name] ? el("small", compact(counts[name])) : null], {
      key: name,
      href: href(name),
      "aria-current": name === current && "page",
    }));
}

function controls() {
  const { dataset } = document.documentElement;
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const other = (dataset.theme || system) === "dark" ? "light" : "dark";
  const switchTheme = () => {
    dataset.theme = other === system ? "" : other;
    storage()?.setItem("theme", dataset.theme);
    render();
  };
  const togglePause = () => {
    updates.arePaused = !updates.arePaused;
    render();
    wake();
  };
  const problem = failure?.status === 429 ? "Throttled" : "Disconnected";
  const state = failure ? badge("bad", problem) : cluster && badge("good", "Live");
  const title = `Switch to ${other} theme`;
  return [
    updates.arePaused ? badge("neutral", "Paused") : state,
    el("button", updates.arePaused ? [icon("resume"), "Resume"] : [icon("pause"), "Pause"], {
      onclick: togglePause,
    }),
    el("button", icon("theme"), { title, "aria-label": title, onclick: switchTheme }),
    userMenu(),
  ];
}

async function poll() {
  if (cluster && (updates.arePaused || document.hidden)) return;
  if (session === undefined) failure = await loadSession();
  if (session === undefined || isSignedOut()) return render();
  const { data, error } = await loadCluster();
  if (isSignedOut() || cluster && updates.arePaused) return;
  failure = error;
  if (data) {
    [cluster, updatedAt] = [data, Date.now()];
    record(data, updatedAt);
  }
  render();
}

async function pollForever() {
  for (;;) {
    await poll().catch(reportError);
    await new Promise((resolve) => {
      wake = () => resolve(undefined);
      setTimeout(wake, POLL_MS);
    });
  }
}

adoptToken();
enterView({ forget: true });
onUnauthenticated(renewSession);
installSearch(() => cluster);
byId("skip").onclick = () => byId("main").focus();
addEventListener("redraw", render);
addEventListener("written", () => wake());
addEventListener("signedout", () => {
  cluster = undefined;
  enterView({ forget: true });
  forgetWrites();
  clearDetails();
  render();
});
// The user may have signed in or out in another tab.
addEventListener("focus", () => session && loadSession());
document.addEventListener("visibilitychange", () => wake());
addEventListener("hashchange", () => {
  if (adoptToken()) wake();
  const previous = document.title;
  const isRestored = enterView();
  clearDetails();
  render();
  // Switching between the tabs of one page keeps the focus and the scroll position.
  if (document.title === previous) return;
  byId("main").focus({ preventScroll: true });
  if (!isRestored) scrollTo(0, 0);
});
render();
pollForever();
