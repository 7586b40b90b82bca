// The settings of a topic or a broker. Those that somebody has set come first.
import { send, useApi } from "./data.js";
import { Action, Field, Select } from "./forms.js";
import { Filter } from "./list.js";
import { bytes, duration, html, loaded, muted, nothing, table, tag } from "./view.js";

const LONG_MAX = "9223372036854775807";

/**
 * A time or a size in units that people read.
 * @param {Setting} setting
 */
function inWords({ name, value }) {
  const number = Number(value);
  if (value === LONG_MAX || (number === -1 && /^(log\.)?retention\./.test(name))) return "no limit";
  if (number >= 1000 && name.endsWith(".ms")) return duration(number / 1000);
  return number >= 1000 && name.endsWith(".bytes") ? bytes(number) : "";
}

/**
 * Where a value can be set. `source` is what the list says of a value that was set there.
 * @typedef {{source: string, path: string, title: string, unset: string}} Scope
 */

/** @param {Scope[]} scopes @param {Setting} setting */
function actions(scopes, { name, value, source, documentation, read_only }) {
  if (read_only) return muted("Only in the file");
  const own = scopes.find((scope) => scope.source === source);
  const first = own ?? scopes[0];
  /** @param {{text?: string, path?: string}} values */
  async function set({ text, path = first.path }) {
    await send("PATCH", path, { settings: { [name]: text?.trim() ?? null } });
    // The value of one broker goes before that of all.
    const hidden = scopes.findIndex((scope) => scope.path === path) < scopes.indexOf(first);
    return `${name} was changed.${hidden ? " This broker keeps its own value." : ""}`;
  }
  const unset = html`<${Action} key="unset" label="Unset" title="Unset ${name}" run=${set}>
    <p>${first.unset}</p>
  <//>`;
  const where = html`<${Select} label="For" name="path" value=${first.path}
    options=${scopes.map(({ path, title }) => [path, title])} />`;
  return html`
    ${own && unset}
    <${Action} key="change" label="Change" title="Change ${name}" run=${set}>
      <${Field} label="Value" name="text" value=${value} />
      ${scopes.length > 1 && where}
      ${documentation && html`<p class="muted">${documentation}</p>`}
    <//>`;
}

/**
 * `scopes` has the widest first.
 * @param {{path: string, scopes: Scope[], filter?: string}} props
 */
export function Settings({ path, scopes, filter = "" }) {
  /** @type {Answer<List<Setting>>} */
  const answer = useApi(path, 30_000);
  /** @param {Setting} setting */
  const own = (setting) => scopes.some(({ source }) => source === setting.source);
  /** @param {Setting} setting */
  const rank = (setting) => Number(own(setting)) + Number(setting.source !== "default");
  /** @type {Column<Setting>[]} */
  const columns = [
    {
      title: "Name",
      kind: "long",
      cell: (s) => (own(s) ? html`<strong>${s.name}</strong>` : s.name),
    },
    {
      title: "Value",
      kind: "long",
      cell: (s) =>
        s.sensitive ? muted("hidden") : html`${s.value} ${inWords(s) && tag(inWords(s))}`,
    },
    { title: "Source", cell: (s) => (s.source === "default" ? muted(s.source) : s.source) },
    { title: "Default", kind: "long", cell: (s) => muted(s.default) },
    { title: "Actions", kind: "actions", cell: (s) => actions(scopes, s) },
  ];
  /** @param {List<Setting>} list */
  function draw({ items }) {
    const rows = items
      .filter(({ name }) => name.includes(filter.trim().toLowerCase()))
      .sort((a, b) => rank(b) - rank(a) || a.name.localeCompare(b.name));
    if (rows.length === 0) return nothing(`No setting matches “${filter}”.`);
    return table("settings", columns, rows, { key: (s) => s.name });
  }
  return html`<div class="row"><${Filter} label="Filter settings" /></div>${loaded(answer, draw)}`;
}
