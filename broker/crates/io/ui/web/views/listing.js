// Loads the views that a cluster may deny or not support.

import { detail } from "../api.js";
import { count } from "../format.js";
import { notice, whenLoaded } from "../widgets.js";

/** @template T @typedef {{ rows: T[], left_out: number, unsupported: string | null }} Listing */

const REFRESH_MS = 10_000;

/** For data that changes slowly. @param {string} path */
export const slowDetail = (path) => detail(path, Math.floor(Date.now() / REFRESH_MS));

/** @template T @param {string} path @param {(rows: T[]) => Content} render @returns {Content} */
export const whenListed = (path, render) =>
  whenLoaded(slowDetail(path), (/** @type {Listing<T>} */ listing) => listed(listing, render));

/**
 * @template T
 * @param {Listing<T>} listing
 * @param {(rows: T[]) => Content} render
 * @returns {Content}
 */
export function listed({ rows, left_out, unsupported }, render) {
  if (unsupported) return notice("neutral", "Not available on this cluster.", unsupported);
  return [
    left_out > 0 && notice("warning", `${count(left_out, "row")} omitted.`, "The CLI lists all."),
    render(rows),
  ];
}
