// The two ways to read a topic: a search in bounded steps, and a live tail.
import { get, request, useSignal, withParams } from "../../lib/data.js";
import { useLayoutEffect, useState } from "../../vendor/preact.js";

const TAIL_ROWS_MAX = 200;
const TAIL_DRAW_MS = 200;
/** The server sends a blank line every 2 s. */
const TAIL_SILENCE_MS = 15_000;

/** @param {Found | undefined} before @param {Found} step @returns {Found} */
function joined(before, step) {
  if (!before) return step;
  const records = before.read.records + step.read.records;
  const bytes = before.read.bytes + step.read.bytes;
  const undecoded = before.read.undecoded + step.read.undecoded;
  const unavailable = [...new Set([before, step].flatMap((found) => found.unavailable ?? []))];
  const items = [...before.items, ...step.items];
  return { items, unavailable, next: step.next, read: { ...step.read, records, bytes, undecoded } };
}

/**
 * Runs a search's first step, and again after a change. `more` runs the next step.
 * @param {string} path
 */
export function useSearch(path) {
  const [state, setState] = useState(/** @type {Answer<Found> & {more?: () => void}} */ ({}));
  const change = useSignal("changed");
  useLayoutEffect(() => {
    const controller = new AbortController();
    /** @param {Found} [before] */
    async function step(before) {
      setState({ data: before });
      const news = await get(withParams(path, { after: before?.next }), controller.signal).then(
        (found) => ({ data: joined(before, found) }),
        (error) => ({ data: before, error }),
      );
      if (!controller.signal.aborted) setState({ ...news, more: () => step(news.data) });
    }
    step();
    return () => controller.abort();
  }, [path, change]);
  return state;
}

/**
 * Hands over the whole lines of a stream as they arrive, until it ends, breaks or falls silent.
 * @param {Response} response @param {(lines: string[]) => void} take
 */
async function readLines(response, take) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  while (reader) {
    const silence = setTimeout(() => reader.cancel(), TAIL_SILENCE_MS);
    const chunk = await reader.read().catch(() => null);
    clearTimeout(silence);
    if (!chunk || chunk.done) return;
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop() ?? "";
    take(lines.filter(Boolean));
  }
}

/** @typedef {{items: Message[], arrived: number, open: boolean, error?: Error}} Tail */

/**
 * Counts every new message and keeps the newest ones, newest first.
 * @param {string} path
 */
export function useTail(path) {
  /** @type {Tail} */
  const empty = { items: [], arrived: 0, open: false };
  const [shown, setShown] = useState(empty);
  useLayoutEffect(() => {
    const controller = new AbortController();
    let tail = empty;
    /** @param {string[]} lines */
    function take(lines) {
      const fresh = lines.slice(-TAIL_ROWS_MAX).map((line) => JSON.parse(line));
      const refusal = fresh.at(-1)?.error && fresh.pop();
      const items = [...fresh.reverse(), ...tail.items].slice(0, TAIL_ROWS_MAX);
      tail = { items, arrived: tail.arrived + lines.length - (refusal ? 1 : 0), open: true };
      if (refusal) throw new Error(refusal.message, { cause: refusal.error });
    }
    request(path, { signal: controller.signal })
      .then((response) => readLines(response, take))
      .then(() => Promise.reject(new Error("The connection ended. Start the live tail again.")))
      .catch((error) => {
        tail = { ...tail, open: false, error };
      });
    const timer = setInterval(() => setShown(tail), TAIL_DRAW_MS);
    return () => {
      controller.abort();
      clearInterval(timer);
    };
  }, [path]);
  return shown;
}
