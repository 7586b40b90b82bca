// JSON as a tree that folds. It shows the tokens as they were written, because JSON.parse rounds
// large numbers, reorders names and drops repeated ones.
import { useMemo, useState } from "../vendor/preact.js";
import { counted, html, muted } from "./view.js";

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]:]|[^\s,:{}[\]]+/g;
const OPEN_DEPTH = 3;
const OPEN_CHILDREN_MAX = 50;
const CHILDREN_A_STEP = 500;
const LINE_LENGTH = 100;

/** @typedef {{name?: string, token: string, children?: Item[]}} Item */

/** @param {string} text valid JSON */
function parse(text) {
  const tokens = text.match(TOKEN) ?? [];
  /**
   * The children of each bracket that is open, the innermost last.
   * @type {Item[][]}
   */
  const open = [[]];
  tokens.forEach((token, i) => {
    if (token === "}" || token === "]") {
      open.pop();
    } else if (token !== ":" && tokens[i + 1] !== ":") {
      const name = tokens[i - 1] === ":" ? tokens[i - 2] : undefined;
      const children = token === "{" || token === "[" ? [] : undefined;
      open[open.length - 1].push({ name, token, children });
      if (children) open.push(children);
    }
  });
  return open[0][0];
}

/**
 * A short item is one line, unless it lists objects. So a field of a schema is mostly one line.
 * @param {Item} item @param {string} indent @returns {string[]}
 */
function itemLines({ name, token, children }, indent) {
  const head = `${indent}${name ? `${name}: ` : ""}${token}`;
  if (!children) return [head];
  const end = token === "{" ? "}" : "]";
  const parts = children.map((child) => itemLines(child, `${indent}  `));
  for (const part of parts.slice(0, -1)) part[part.length - 1] += ",";
  const lines = parts.flat();
  const listsObjects = children.length > 0 && children.every((child) => child.token === "{");
  const flat = indent && !listsObjects && lines.length === parts.length;
  const one = flat && head + lines.map((line) => line.trim()).join(" ") + end;
  return one && one.length <= LINE_LENGTH ? [one] : [head, ...lines, indent + end];
}

/**
 * Indents JSON. It returns null for any other text.
 * @param {string} text
 */
export function jsonLines(text) {
  try {
    JSON.parse(text);
    return itemLines(parse(text), "");
  } catch {
    return null;
  }
}

/** @param {{item: Item, depth: number}} props @returns {View} */
function Branch({ item: { name, token, children }, depth }) {
  const [open, setOpen] = useState(
    depth < OPEN_DEPTH && (children ?? []).length <= OPEN_CHILDREN_MAX,
  );
  const [limit, setLimit] = useState(CHILDREN_A_STEP);
  const label = name && `${name}: `;
  if (!children) {
    const kind = token.startsWith('"') ? "string" : "literal";
    return html`<div>${label}<span class=${kind}>${token}</span></div>`;
  }
  const size = children.length;
  const summary = token === "{" ? `{${counted(size, "field")}}` : `[${counted(size, "item")}]`;
  /** @param {Event & {currentTarget: HTMLDetailsElement}} event */
  const toggled = (event) => setOpen(event.currentTarget.open);
  const shown = open ? children.slice(0, limit) : [];
  const more = html`<button onClick=${() => setLimit(limit + CHILDREN_A_STEP)}>Show more</button>`;
  return html`<details open=${open} onToggle=${toggled}>
    <summary>${label}${muted(summary)}</summary>
    ${shown.map((child) => html`<${Branch} item=${child} depth=${depth + 1} />`)}
    ${size > limit && more}
  </details>`;
}

/** @param {{text: string}} props */
export function JsonTree({ text }) {
  const root = useMemo(() => parse(text), [text]);
  return html`<div class="code json"><${Branch} item=${root} depth=${0} /></div>`;
}
