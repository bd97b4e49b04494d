// Loads the views that a cluster may deny or not support.

import { detail } from "../api.js";
import { count } from "../format.js";
import { notice, whenLoaded } from "../widgets.js";

/** @import { Loaded, Parameters } from "../api.js" */

const REFRESH_MS = 10_000;

/**
 * For data that changes slowly.
 * @template {keyof Routes} R
 * @param {R} route
 * @param {Parameters} [parameters]
 */
export const slowDetail = (route, parameters) =>
  detail(route, parameters, Math.floor(Date.now() / REFRESH_MS));

/** @template T @param {Loaded<Listing<T>>} loaded @param {(rows: T[]) => Content} render */
export const whenListed = (loaded, render) =>
  whenLoaded(loaded, (listing) => listed(listing, render));

/**
 * @template T
 * @param {Listing<T>} listing
 * @param {(rows: T[]) => Content} render
 * @param {string} [advice] How to see the omitted rows.
 * @returns {Content}
 */
export function listed({ rows, left_out, unsupported }, render, advice = "The CLI lists all.") {
  if (unsupported) return notice("neutral", "Not available on this cluster.", unsupported);
  return [
    left_out > 0 && notice("warning", `${count(left_out, "row")} omitted.`, advice),
    render(rows),
  ];
}
