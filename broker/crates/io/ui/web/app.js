// The entry point: polling, routing and the page frame.

import { adoptToken, clearDetails, loadCluster, storage } from "./api.js";
import { byId, el, update } from "./dom.js";
import { clock, compact } from "./format.js";
import { record, totals } from "./history.js";
import { installSearch } from "./search.js";
import { brokersView } from "./views/brokers.js";
import { connectView, inKubernetes } from "./views/connect.js";
import { groupView, groupsView } from "./views/groups.js";
import { operationsView } from "./views/operations.js";
import { overview } from "./views/overview.js";
import { schemasView, subjectView } from "./views/schemas.js";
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
  ["connect", "Connect"],
  ["operations", "Operations"],
]);

/** @type {Cluster | undefined} The last successful response. */
let cluster;
/** @type {import("./api.js").RequestError | undefined} */
let failure;
let updatedAt = 0;
let isPaused = false;
/** Ends the wait for the next poll. */
let wake = () => {};

/** Returns the section, name and tab in the address. `#NAME` is short for a topic. */
function route() {
  const path = location.hash.slice(1);
  if (path.length && !path.startsWith("/")) return ["topics", path];
  try {
    return (path.slice(1) || "overview").split("/").map(decodeURIComponent);
  } catch {
    return [path];
  }
}

/** @param {Cluster} data @param {string[]} route @returns {Content} */
function view(data, [section, name, tab]) {
  switch (section) {
    case "overview": return overview(data);
    case "brokers": return brokersView(data);
    case "topics": return name ? topicView(data, name, tab) : topicsView(data);
    case "schemas": return name ? subjectView(name, tab) : schemasView(data);
    case "groups": return name === undefined ? groupsView(data) : groupView(data, name);
    case "connect": return connectView(data, name, tab);
    case "operations": return operationsView(data);
    default: return heading("Page not found");
  }
}

function render() {
  update(byId("navigation"), navigation());
  update(byId("controls"), controls());
  update(byId("connection"), cluster && [el("small.muted", "Read-only view of"), cluster.name]);
  update(byId("alert"), failureNotice());
  update(byId("view"), cluster ? [
    cluster.is_truncated && notice(
      "warning", "Lists and totals are truncated.", "There are too many topics, groups or moves."),
    view(cluster, route()),
  ] : !failure && empty("Connecting…"));
  const title = document.querySelector("h1")?.textContent;
  document.title = title ? `${title} · Barnabas` : "Barnabas";
}

function failureNotice() {
  const title = failure?.status === 401 ? "A valid token is required." : "Connection lost.";
  const age = cluster && ` Showing data from ${clock(updatedAt)}.`;
  return failure && notice("bad", title, [failure.message, age]);
}

function navigation() {
  /** @type {Record<string, number | undefined>} */
  const counts = {
    brokers: cluster?.brokers.length,
    topics: cluster && totals(cluster).topics.length,
    groups: cluster?.groups.length,
    operations: cluster?.moves.length,
  };
  const shown = SECTIONS.filter(([name]) => name !== "connect" || cluster && inKubernetes(cluster));
  return shown.map(([name, label]) =>
    el("a", [icon(name), label, counts[name] ? el("small", compact(counts[name])) : null], {
      href: href(name),
      "aria-current": name === route()[0] && "page",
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
    isPaused = !isPaused;
    render();
    wake();
  };
  const state = failure ? badge("bad", "Disconnected") : cluster && badge("good", "Live");
  const title = `Switch to ${other} theme`;
  return [
    isPaused ? badge("neutral", "Paused") : state,
    el("button", isPaused ? [icon("resume"), "Resume"] : [icon("pause"), "Pause"], {
      onclick: togglePause,
    }),
    el("button", icon("theme"), { title, "aria-label": title, onclick: switchTheme }),
  ];
}

async function poll() {
  if (cluster && (isPaused || document.hidden)) return;
  const { data, error } = await loadCluster();
  if (cluster && isPaused) return;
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
installSearch(() => cluster);
byId("skip").onclick = () => byId("main").focus();
addEventListener("redraw", render);
document.addEventListener("visibilitychange", () => wake());
addEventListener("hashchange", () => {
  if (adoptToken()) wake();
  const previous = document.title;
  clearDetails();
  render();
  // Switching between the tabs of one page keeps the focus and the scroll position.
  if (document.title === previous) return;
  byId("main").focus({ preventScroll: true });
  scrollTo(0, 0);
});
render();
pollForever();
