// A line diff, based on the longest common subsequence.

/** Limits time and memory. A larger change appears as one removed and one added block. */
const CELLS_MAX = 4_000_000;

/** @typedef {{ sign: " " | "-" | "+", lines: string[] }} Run */

/** @param {string} before @param {string} after @returns {Run[]} */
export function diff(before, after) {
  const [a, b] = [before.split("\n"), after.split("\n")];
  const shorter = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < shorter && a[head] === b[head]) head += 1;
  while (head + tail < shorter && a.at(-1 - tail) === b.at(-1 - tail)) tail += 1;
  const [from, to] = [a, b].map((lines) => lines.slice(head, lines.length - tail));
  const common = commonLengths(from, to);
  /** @type {Run[]} */
  const runs = [];
  /** @param {Run["sign"]} sign @param {string} line */
  const add = (sign, line) => {
    if (runs.at(-1)?.sign !== sign) runs.push({ sign, lines: [] });
    runs.at(-1)?.lines.push(line);
  };
  for (const line of a.slice(0, head)) add(" ", line);
  for (let i = 0, j = 0; i < from.length || j < to.length;) {
    if (from[i] === to[j]) {
      add(" ", from[i++]);
      j += 1;
    } else if (j === to.length || i < from.length && common(i + 1, j) >= common(i, j + 1)) {
      add("-", from[i++]);
    } else add("+", to[j++]);
  }
  for (const line of a.slice(a.length - tail)) add(" ", line);
  return runs;
}

/**
 * @param {string[]} a
 * @param {string[]} b
 * @returns {(i: number, j: number) => number} The common lines of `a` from `i` and `b` from `j`.
 */
function commonLengths(a, b) {
  if (a.length * b.length > CELLS_MAX) return () => 0;
  const width = b.length + 1;
  const cells = new Uint16Array((a.length + 1) * width);
  const at = (/** @type {number} */ i, /** @type {number} */ j) => cells[i * width + j];
  for (let i = a.length - 1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) {
      cells[i * width + j] =
        a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1));
    }
  }
  return at;
}
