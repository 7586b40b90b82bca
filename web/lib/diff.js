// The difference between two texts, by lines. Pure.

/** Above this, all between the first and the last change counts as replaced. */
const CELLS_MAX = 4_000_000;

/** @typedef {{sign: " " | "+" | "−", text: string}} Line */

/**
 * The lengths of the longest common subsequences of all ends of `a` and `b`.
 * @param {string[]} a @param {string[]} b
 */
function commonLengths(a, b) {
  const rows = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i--)
    for (let k = b.length - 1; k >= 0; k--)
      rows[i][k] =
        a[i] === b[k] ? rows[i + 1][k + 1] + 1 : Math.max(rows[i + 1][k], rows[i][k + 1]);
  return rows;
}

/**
 * A comma at the end of a line is no change: it follows from the next line.
 * @param {string[]} before @param {string[]} after
 */
export function difference(before, after) {
  const [a, b] = [before, after].map((lines) => lines.map((line) => line.replace(/,$/, "")));
  let start = 0;
  while (start < a.length && a[start] === b[start]) start++;
  while (Math.min(a.length, b.length) > start && a.at(-1) === b.at(-1)) {
    a.pop();
    b.pop();
  }
  const small = (a.length - start) * (b.length - start) <= CELLS_MAX;
  const common = small ? commonLengths(a.slice(start), b.slice(start)) : null;
  /** @param {number} i @param {number} k */
  const kept = (i, k) => common?.[i - start][k - start] ?? 0;
  /** @type {Line[]} */
  const lines = [];
  for (let i = 0, k = 0; i < before.length || k < after.length;) {
    if (a[i] === b[k]) {
      lines.push({ sign: " ", text: after[k++] });
      i++;
    } else if (k === b.length || (i < a.length && kept(i + 1, k) >= kept(i, k + 1))) {
      lines.push({ sign: "−", text: before[i++] });
    } else {
      lines.push({ sign: "+", text: after[k++] });
    }
  }
  return lines;
}
