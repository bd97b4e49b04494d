// Sign-in and sign-out on the shared console. Loopback hosts have no sessions.

import { RequestError, send } from "./api.js";
import { el, redraw } from "./dom.js";
import { button, form, submitButton, textField } from "./forms.js";
import { buttonLink, errorNotice, heading, icon, notice, text } from "./widgets.js";

const ENDED = "Your session has expired or was ended. Sign in again to continue.";
const NO_COOKIE = "The browser did not keep the session. Use HTTPS and allow cookies.";

/** @type {Session | null | undefined} `null` on a loopback host. */
export let session;
/** @type {string | undefined} Why the user has to sign in again. */
let reason;
/** @type {RequestError | undefined} Of the last sign-in or sign-out. */
let failure;
let isBusy = false;
let isReloading = false;
const credentials = { username: "", password: "" };

export const isSignedOut = () => session?.user === null;

/**
 * Serializes the changes of the cookie across tabs, because a refresh token may work only once.
 * @param {string} path
 * @param {object} [body]
 */
async function auth(path, body) {
  const attempt = () => send(`/auth/${path}`, body);
  const isShared = location.protocol === "https:" || session && isSecureContext;
  return isShared ? await navigator.locks.request("barnabas-session", attempt) : attempt();
}

/**
 * Also refreshes an expired access token. A new user gets a new page, without the previous
 * user's data. Returns the error, if any.
 */
export async function loadSession() {
  if (session === null || isReloading) return undefined;
  const { data, error } = await auth("session");
  // An Ingress without a ready broker may also respond with 404.
  if (error && (session || error.status !== 404 || location.protocol === "https:")) return error;
  if (session && data?.user && data.user !== session.user) return reload();
  const hasEnded = session?.user && !data?.user;
  session = data ?? null;
  if (isSignedOut()) reason ??= session?.message ?? (hasEnded ? ENDED : undefined);
  if (hasEnded) dispatchEvent(new Event("signedout"));
  return undefined;
}

/** Returns an error unless the same user is still signed in. @param {RequestError} rejection */
export async function renewSession(rejection) {
  return await loadSession() ?? (session?.user && !isReloading ? undefined : rejection);
}

/** @returns {undefined} */
function reload() {
  if (!isReloading) location.reload();
  isReloading = true;
}

async function signIn() {
  [isBusy, failure] = [true, undefined];
  redraw();
  const error = (await auth("login", credentials)).error ?? await loadSession();
  if (isReloading) return;
  [isBusy, failure, credentials.password] = [false, error ?? new RequestError(NO_COOKIE, 401), ""];
  redraw();
}

async function signOut() {
  [isBusy, failure] = [true, undefined];
  redraw();
  const { error } = await auth("logout", {});
  if (error && error.status !== 401) {
    [isBusy, failure] = [false, error];
    redraw();
  } else {
    history.replaceState(null, "", "#/");
    reload();
  }
}

/** Replaces the view without changing the address, so a deep link survives the sign-in. */
export function signInView() {
  const provider = `/auth/oidc?${new URLSearchParams({ next: location.hash || "#/" })}`;
  return el("div.card.sign-in", [
    heading("Sign in"),
    el("p.muted", "Your Kafka ACLs determine what you can see and do."),
    session?.oidc && buttonLink("Continue with single sign-on", provider),
    session?.oidc && session.password && el("p.divider", "or"),
    session?.password && form("Sign in", [
      textField("Username", credentials, "username", { required: true, autocomplete: "username" }),
      textField("Password", credentials, "password", {
        type: "password", required: true, autocomplete: "current-password",
      }),
      submitButton("Sign in", isBusy),
    ], signIn),
  ], { key: "sign-in" });
}

export function sessionNotice() {
  if (!isSignedOut()) return failure && notice("bad", "Sign-out failed.", failure.message);
  if (failure) return errorNotice(failure, "Sign-in failed.");
  return reason && notice("warning", "You are signed out.", text(reason));
}

/** The browser opens and closes the popover, and returns the focus on Escape. */
export const userMenu = () => session?.user && [
  el("button.user", [icon("user"), text(session.name ?? session.user)], {
    popovertarget: "account",
  }),
  el("div", el("div.card", [
    el("p", [el("small.muted", "Signed in as"), el("br"), text(session.user)]),
    button("Sign out", signOut, { "aria-disabled": isBusy }),
  ]), { id: "account", popover: "auto" }),
];
