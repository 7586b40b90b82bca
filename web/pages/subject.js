// One version of a subject, and how it differs from another one.
import { href, hrefWith, pathOf, useApi, withParams } from "../lib/data.js";
import { difference } from "../lib/diff.js";
import { Select } from "../lib/forms.js";
import { jsonLines } from "../lib/json.js";
import { counted, facts, Heading, html, link, loaded, table } from "../lib/view.js";
import { useMemo } from "../vendor/preact.js";
import { topicLink } from "./schemas.js";

const REFRESH_MS = 30_000;
const ELEMENTS = { " ": "div", "+": "ins", "−": "del" };

/** @param {string} name @param {string} [version] @returns {Answer<SubjectVersion>} */
const useVersion = (name, version) =>
  useApi(withParams(pathOf("subjects", name), { version }), REFRESH_MS);

/**
 * The references are lines too, since two versions may differ in nothing else.
 * @param {SubjectVersion} version
 */
const linesOf = ({ schema, references }) => [
  ...references.map((r) => `// ${r.name} is version ${r.version} of ${r.subject}`),
  ...(jsonLines(schema) ?? schema.trimEnd().replaceAll("\t", "  ").split(/\r?\n/)),
];

/** @param {{shown: SubjectVersion, other?: SubjectVersion}} props */
function Lines({ shown, other = shown }) {
  const lines = useMemo(() => difference(linesOf(other), linesOf(shown)), [shown, other]);
  const [added, removed] = ["+", "−"].map((sign) => lines.filter((l) => l.sign === sign).length);
  const change = `${counted(added, "line")} added, ${removed} removed`;
  const summary = `From version ${other.version} to ${shown.version}: ${change}.`;
  return html`
    ${other !== shown && html`<p class="muted" role="status">${summary}</p>`}
    <div class="card code lines">
      ${lines.map(({ sign, text }) => html`<${ELEMENTS[sign]} data-sign=${sign}>${text}<//>`)}
    </div>`;
}

/** @param {{shown: SubjectVersion, version: string}} props */
const Compared = ({ shown, version }) =>
  loaded(useVersion(shown.name, version), (other) => html`<${Lines} ...${{ shown, other }} />`);

/** @param {SubjectVersion} shown */
function referenceTable({ name: from, references }) {
  const context = from.match(/^:\.[^:]*:/)?.[0] ?? "";
  /** @param {Reference} reference */
  const target = ({ subject, version }) =>
    link(
      "subject",
      { name: subject.startsWith(":.") ? subject : context + subject, version },
      subject,
    );
  /** @type {Column<Reference>[]} */
  const columns = [
    { title: "Reference", kind: "long", cell: (r) => r.name },
    { title: "Subject", kind: "long", cell: target },
    { title: "Version", kind: "number", cell: (r) => r.version },
  ];
  return references.length > 0 && table("references", columns, references);
}

/** @param {SubjectVersion} shown @param {string} [against] */
function details(shown, against) {
  const all = shown.versions.map(String).reverse();
  const current = String(shown.version);
  const other = against ?? all[all.indexOf(current) + 1] ?? "none";
  const others = [["none", "Nothing"], ...all.filter((version) => version !== current)];
  /** @param {string} version */
  const show = (version) => location.assign(href("subject", { name: shown.name, version }));
  /** @param {string} version */
  const compare = (version) => location.assign(hrefWith({ against: version }));
  const { type, id, compatibility } = shown;
  return html`
    ${facts({ Type: type, Id: id, Compatibility: compatibility, Topic: topicLink(shown) })}
    <div class="row">
      <${Select} label="Version" value=${current} options=${all} onPick=${show} />
      <${Select} label="Compare with" value=${other} options=${others} onPick=${compare} />
    </div>
    <${other === "none" ? Lines : Compared} key=${other} shown=${shown} version=${other} />
    ${referenceTable(shown)}`;
}

/** @param {{query: Query}} props */
export default function SubjectPage({ query: { name = "", version, against } }) {
  return html`
    <${Heading} title=${name} />
    ${loaded(useVersion(name, version), (shown) => details(shown, against))}`;
}
