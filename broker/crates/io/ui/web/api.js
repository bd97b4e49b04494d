// Requests to the server, and a cache for the details of the current view.

import { redraw } from "./dom.js";
import { viewSignal, withParams } from "./router.js";

const TIMEOUT_MS = 60_000;
const UNREACHABLE = location.protocol === "https:"
  ? "The broker did not respond. It may be restarting."
  : "Check that the command serving this page is running.";

/** @template T @typedef {{ data?: T, error?: RequestError }} Loaded */
/** @template {keyof Routes} R @typedef {Loaded<Routes[R]["response"]>} Reply */
/** @typedef {import("./router.js").Changes} Parameters The placeholder's value, and the query. */

/** @type {Map<string, Loaded<any> & { version?: unknown, isLoading?: boolean }>} */
const details = new Map();
/** Counts the polls. */
let generation = 0;
/** @type {string | undefined} Used if the browser blocks storage. */
let token;
/** @type {Features | undefined} */
let enabled;
/** @type {(rejection: RequestError) => Promise<RequestError | undefined>} */
let recover = async (rejection) => rejection;

/** Whether the toolbar's Pause is on. */
export const updates = { arePaused: false };

export class RequestError extends Error {
  /** @param {string} message @param {number} status The HTTP status, or 0 without a response. */
  constructor(message, status) {
    super(message);
    this.status = status;
    this.isTransient = [0, 429, 502, 503, 504].includes(status);
  }
}

/** Moves a token from the address bar to this origin's storage. Returns whether there was one. */
export function adoptToken() {
  const given = /^#token=(\w+)$/.exec(location.hash)?.[1];
  if (!given) return false;
  history.replaceState(null, "", "#/");
  token = given;
  storage()?.setItem("token", given);
  return true;
}

/** Returns `undefined` if the browser blocks storage. */
export function storage() {
  try {
    return localStorage;
  } catch {
    return undefined;
  }
}

/** @returns {Features} */
export const features = () => enabled ?? { actions: [], managed: null, registry: false };

/** Whether an action is enabled. ACLs may still deny it. @param {string} action */
export const can = (action) => features().actions.includes(action);

/** @returns {Promise<Loaded<Cluster>>} */
export async function loadCluster() {
  const [loaded, offered] = await Promise.all([get("cluster"), enabled ? null : get("features")]);
  enabled ??= offered?.data;
  if (offered?.error) return { error: offered.error };
  if (loaded.data) generation += 1;
  return loaded;
}

/**
 * Returns the cached response, and reloads it in the background if `version` has changed. Denied
 * requests are not repeated, because brokers log every denial. A transient error keeps the data.
 * @template {keyof Routes} R
 * @param {R} route
 * @param {Parameters} [parameters]
 * @param {unknown} [version] By default, changes with every poll.
 * @returns {Reply<R>}
 */
export function detail(route, parameters = {}, version = generation) {
  const path = pathOf(route, parameters);
  const entry = details.get(path) ?? {};
  const wanted = entry.error ? generation : version;
  if (!entry.isLoading && entry.version !== wanted && entry.error?.status !== 403) {
    details.set(path, Object.assign(entry, { isLoading: true }));
    get(route, parameters, viewSignal()).then(({ data, error }) => {
      if (!error?.isTransient) entry.data = data;
      Object.assign(entry, { error, isLoading: false });
      entry.version = error ? generation : version;
      redraw();
    });
  }
  return entry;
}

export const clearDetails = () => details.clear();

/**
 * @template {keyof Routes} R
 * @param {R} route
 * @param {Parameters} [parameters]
 * @param {AbortSignal} [signal]
 * @returns {Promise<Reply<R>>}
 */
export const get = (route, parameters = {}, signal) =>
  request(pathOf(route, parameters), undefined, signal);

/**
 * @template {keyof Routes} R
 * @param {R} route
 * @param {Partial<Routes[R]["body"]>} body
 * @param {Parameters} [parameters]
 * @param {AbortSignal} [signal]
 * @returns {Promise<Reply<R>>}
 */
export const post = (route, body, parameters = {}, signal) =>
  request(pathOf(route, parameters), body ?? {}, signal);

/** @param {string} route @param {Parameters} parameters */
function pathOf(route, parameters) {
  const query = { ...parameters };
  const path = route.replace(/\{(\w+)\}/, (_, name) => {
    query[name] = null;
    return encodeURIComponent(parameters[name] ?? "");
  });
  return withParams(path, query);
}

/** @param {typeof recover} handler Returns the error to report, or nothing to retry once. */
export function onUnauthenticated(handler) {
  recover = handler;
}

/** A request that got a 401 had no effect, so repeating it is safe. @type {typeof send} */
async function request(path, body, signal) {
  const attempt = () => send(`/api/${path}`, body, signal);
  const first = await attempt();
  if (first.error?.status !== 401) return first;
  const error = await recover(first.error);
  return error ? { error } : attempt();
}

/**
 * @param {string} url
 * @param {object} [body] Makes the request a POST.
 * @param {AbortSignal} [signal]
 * @returns {Promise<Loaded<any>>}
 */
export async function send(url, body, signal) {
  const bearer = storage()?.getItem("token") ?? token;
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  try {
    const response = await fetch(url, {
      method: body ? "POST" : "GET",
      headers: {
        ...bearer && { authorization: `Bearer ${bearer}` },
        ...body && { "content-type": "application/json", "x-barnabas-ui": "1" },
      },
      body: JSON.stringify(body),
      // A refreshed cookie must arrive even if the tab closes.
      keepalive: url.startsWith("/auth/"),
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    });
    const content = await response.text();
    if (response.ok) return { data: content ? JSON.parse(content) : null };
    return { error: new RequestError(explain(response, content), response.status) };
  } catch {
    return { error: new RequestError(timeout.aborted ? "The request timed out." : UNREACHABLE, 0) };
  }
}

/** An Ingress reports errors as HTML. @param {Response} response @param {string} content */
function explain({ status, headers }, content) {
  if (content && !headers.get("content-type")?.includes("html")) return content;
  return status > 500 ? UNREACHABLE : `The server responded with HTTP status ${status}.`;
}
