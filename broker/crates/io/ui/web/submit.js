// Previews and submits the forms of actions. A URL opens a form, but never submits it.

import { RequestError, post } from "./api.js";
import { el, redraw } from "./dom.js";
import { schemaType } from "./format.js";
import { form, submitButton } from "./forms.js";
import { indent } from "./json.js";
import { viewSignal, viewState, withParams } from "./router.js";
import { chip, codeBlock, errorNotice, href, link, live, notice, text } from "./widgets.js";

/** @import { Loaded } from "./api.js" */
/** @typedef {Record<string, string>} Fields */
/** @template T @typedef {Loaded<T> & { isBusy?: boolean, input?: string, shown?: string }} Call */
/** @typedef {{ fields: Fields, preview: Call<any>, write: Call<any> }} State */
/** @typedef {"actions/produce" | "actions/resend" | "actions/reset-offsets"} Previewed */
/** @template {Previewed} A @typedef {Routes[`${A}/preview`]["response"]} PreviewOf */

/** After any other failure, a write may have been applied. */
const REJECTED = [400, 401, 403, 404, 413, 429];
/** The writes that other pages mention. */
const REMEMBERED = ["actions/resend", "actions/create-topic"];
const WRITES_MAX = 1000;
export const PARTITION = { type: "number", min: 0, max: 2 ** 31 - 1, placeholder: "Automatic" };

/** @type {{ route: string, body: any, data: any, time: number }[]} Of this tab, oldest first. */
let writes = [];

/**
 * A form whose effect is shown first, and can be applied once while the fields are unchanged.
 * @template {Previewed} A
 * @param {A} action
 * @param {State} state
 * @param {object} options
 * @param {string} options.label
 * @param {Content} [options.inputs] Above `controls`, which share a row with the button.
 * @param {Content} options.controls
 * @param {Partial<Routes[`${A}/preview`]["body"]>} options.request
 * @param {string} [options.problem] Why the request must not be sent.
 * @param {(preview: PreviewOf<A>) => Content} options.details
 * @param {(preview: PreviewOf<A>) => [label: string, request: Routes[A]["body"]]} options.plan
 * @param {(result: Routes[A]["response"]) => Content} options.done
 */
export function withPreview(action, { preview, write }, options) {
  const { label, inputs, controls, request, problem, details, plan, done } = options;
  const data = current(preview, request);
  // A success lasts until the next edit, even if the form was edited during the write.
  if (write.data) write.shown ??= JSON.stringify(request);
  const isBusy = preview.isBusy || write.isBusy;
  const load = () => {
    write.data = write.error = write.shown = undefined;
    send(preview, `${action}/preview`, request, problem);
  };
  const apply = () => {
    if (!write.isBusy && !write.data && !write.error) send(write, action, plan(data)[1]);
  };
  // `disabled` would drop the keyboard focus.
  const isUsed = Boolean(write.isBusy || write.data || write.error);
  return el("div.stack", [
    form(label, [inputs, el("div.fields", [controls, submitButton("Preview", isBusy)])], load),
    data && el("div.stack", [
      details(data),
      el("div.row", el("button.danger", plan(data)[0], {
        type: "button", onclick: apply, "aria-disabled": isUsed && "true",
      })),
    ]),
    live([
      data && !isUsed && el("p.muted", "This is a preview. Nothing changes until you confirm."),
      write.isBusy && el("p.muted", "Applying…"),
      failure(preview, false),
      failure(write, true),
      write.shown === JSON.stringify(request) && done(write.data),
    ]),
  ]);
}

/** @param {string} key @param {Fields} fields @returns {State} */
export const formState = (key, fields) =>
  viewState(key, () => ({ fields, preview: {}, write: {} }));

/**
 * Leaving the page does not abort.
 * @template {keyof Routes} R
 * @param {Call<unknown>} call
 * @param {R} route
 * @param {Partial<Routes[R]["body"]>} body
 * @param {string} [problem] Fails the call without a request.
 */
export async function send(call, route, body, problem) {
  if (call.isBusy) return;
  const visit = viewSignal();
  call.data = call.error = undefined;
  Object.assign(call, { isBusy: true, input: JSON.stringify(body) });
  redraw();
  const reply = problem ? { error: new RequestError(problem, 400) } : await post(route, body);
  Object.assign(call, reply, { isBusy: false });
  if (call.data && REMEMBERED.includes(route)) {
    writes = [...writes, { route, body, data: call.data, time: Date.now() }].slice(-WRITES_MAX);
    dispatchEvent(new Event("written"));
  }
  redraw();
  // A user who does not see the outcome would submit again.
  const outcome = [...document.querySelectorAll("form ~ [role=status] > p")].at(-1);
  if (!visit.aborted) outcome?.scrollIntoView({ block: "nearest" });
}

/**
 * @template {keyof Routes} R
 * @param {R} route
 * @param {(body: Routes[R]["body"]) => boolean} isWanted
 * @returns {{ data: Routes[R]["response"], time: number } | undefined}
 */
export const lastWrite = (route, isWanted) =>
  writes.findLast((it) => it.route === route && isWanted(it.body));

export function forgetWrites() {
  writes = [];
}

/**
 * The response, unless the form has changed since.
 * @template T
 * @param {Call<T>} call
 * @param {object} request
 */
export const current = (call, request) =>
  call.input === JSON.stringify(request) ? call.data : undefined;

/** @param {Call<unknown>} call @param {boolean} isWrite */
export function failure({ error }, isWrite) {
  if (!error) return null;
  if (!isWrite || REJECTED.includes(error.status)) return errorNotice(error, "Nothing changed.");
  return notice("warning", "Not confirmed: the change may have been applied.", text(error.message));
}

/** @param {string} action */
export const disabled = (action) =>
  notice("neutral", "This action is off.", `An administrator can enable ${action}.`);

/** @param {Written} result */
export function written({ topic, partition, offset }, title = "Record written.") {
  const url = withParams(href("topics", topic, "record"), { partition, offset });
  return notice("good", title, offset < 0
    ? link("topics", topic)
    : el("a", `${topic}, partition ${partition}, offset ${offset}`, { href: url }));
}

/** What consumers will receive. @param {{ key: Part | null, value: Part | null }} record */
export const recordPreview = ({ key, value }) => [
  partPreview("Key", key, "No key"),
  partPreview("Value", value, "Tombstone: deletes the key from a compacted topic"),
];

/** @param {string} title @param {Part | null} part @param {string} nullLabel */
const partPreview = (title, part, nullLabel) => [
  el("div.row", [
    el("strong", title),
    part?.format && !part.error && chip("accent", `${schemaType(part.format)} #${part.schema_id}`),
  ]),
  part
    ? codeBlock(`${part.is_hex ? "0x" : ""}${indent(part.text)}${part.left_out ? "…" : ""}`)
    : el("em.muted", nullLabel),
  part?.error && notice("warning", `Cannot decode with ID ${part.schema_id}:`, text(part.error)),
];

/** @param {string} value */
export const number = (value) => value === "" ? null : Number(value);

/** A line without `=` has a null value. @param {string} all @returns {[string, string | null][]} */
export const pairs = (all) => all.split("\n").filter((line) => line.trim()).map((line) => {
  const at = line.indexOf("=");
  return at < 0 ? [line.trim(), null] : [line.slice(0, at).trim(), line.slice(at + 1)];
});

/**
 * Describes the first of the `pairs` that is not `name=value`, such as HTTP's `name: value`.
 * @param {[string, string | null][]} all
 * @param {boolean} needsValue
 */
export function pairProblem(all, needsValue) {
  const wrong = all.find(([name, value]) =>
    value === null ? needsValue || name.includes(":") : /:\s/.test(name));
  return wrong && `Write "${wrong[0]}" as name=value.`;
}
