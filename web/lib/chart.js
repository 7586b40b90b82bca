// Line charts of the last hour.
import { useState } from "../vendor/preact.js";
import { useApi, withParams } from "./data.js";
import { bytes, count, html, loaded, muted, nothing, rate, wallClock } from "./view.js";

/**
 * @typedef {object} Kind
 * @property {string} title
 * @property {(n: Measure) => string} format
 * @property {[series: SeriesName, unit: string][]} lines
 */

/** @type {Record<string, Kind>} */
const KINDS = {
  traffic: {
    title: "Traffic",
    format: rate,
    lines: [
      ["bytes_in", "in"],
      ["bytes_out", "out"],
    ],
  },
  records: { title: "Records written", format: count, lines: [["records_in", "per second"]] },
  disk: { title: "Disk", format: bytes, lines: [["size_bytes", "in logs"]] },
  lag: { title: "Lag", format: count, lines: [["lag", "records"]] },
  queue: {
    title: "Records",
    format: count,
    lines: [
      ["available", "available"],
      ["held", "held"],
      ["delayed", "delayed"],
    ],
  },
};

/**
 * A round number at or above the highest value.
 * @param {number} highest
 */
function axisTop(highest) {
  const step = 10 ** Math.floor(Math.log10(Math.max(highest, 1)));
  return step * ([1, 2, 4, 6, 8].find((factor) => step * factor > highest) ?? 10);
}

/**
 * An SVG path in a box of 100 by 100. A missing value leaves a gap.
 * @param {Measure[]} values @param {number} top
 */
function linePath(values, top) {
  const steps = values.map((value, i) => {
    if (value == null) return "";
    const point = `${(100 * i) / (values.length - 1)},${100 - (100 * value) / top}`;
    return values[i - 1] == null ? `M${point}h0` : `L${point}`;
  });
  return steps.join("");
}

/**
 * The caption has the newest values, or those below the pointer.
 * @param {Kind & {hour: LastHour}} props
 */
function Chart({ title, format, lines, hour }) {
  const [pointed, setPointed] = useState(/** @type {number | null} */ (null));
  const last = hour.times.length - 1;
  const at = Math.round((pointed ?? 1) * last);
  const highest = Math.max(...lines.flatMap(([name]) => hour[name].map((n) => n ?? 0)));
  const top = axisTop(highest);
  /** @param {number} index */
  const clock = (index) => wallClock(hour.times[index]).clock;
  /** @param {PointerEvent & {currentTarget: Element}} event */
  function point(event) {
    const box = event.currentTarget.getBoundingClientRect();
    setPointed(Math.min(1, Math.max(0, (event.clientX - box.left) / box.width)));
  }
  return html`<figure class="card chart">
    <figcaption class="row">
      <strong>${title}</strong>
      ${pointed != null && muted(clock(at))}
      ${lines.map(
        ([name, unit], i) =>
          html`<span class="line-${i}">${format(hour[name][at])} ${muted(unit)}</span>`,
      )}
    </figcaption>
    <div class="axis-y">${[top, top / 2, 0].map((n) => muted(format(n)))}</div>
    <svg viewBox="0 0 100 100" preserveAspectRatio="none" role="img"
      aria-label="${title} since ${clock(0)}, at most ${format(highest)}"
      onPointerMove=${point} onPointerLeave=${() => setPointed(null)}>
      <path d="M0,0H100M0,50H100M0,100H100" />
      ${pointed != null && html`<path d="M${(100 * at) / last},0V100" />`}
      ${lines.map(([name], i) => html`<path class="line-${i}" d=${linePath(hour[name], top)} />`)}
    </svg>
    <div class="axis-x">
      ${muted(clock(0))}${muted(`${clock(last)} ${wallClock(hour.times[last]).zone}`)}
    </div>
  </figure>`;
}

/**
 * `of` names a topic, a group or a broker, or nothing for the cluster. A queue has its own `path`.
 * @param {{of?: Params, kinds: string[], path?: string}} props
 */
export function Charts({ of = {}, kinds, path = withParams("history", of) }) {
  /** @type {Answer<LastHour>} */
  const answer = useApi(path);
  return loaded(answer, (hour) =>
    hour.times.length < 2
      ? nothing(`No chart yet. The nodes take a sample every ${hour.step_seconds} s.`)
      : html`<div class="charts">
          ${kinds.map((kind) => html`<${Chart} ...${KINDS[kind]} hour=${hour} />`)}
        </div>`,
  );
}
