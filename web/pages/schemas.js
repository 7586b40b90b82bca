// All subjects of the schema registry.
import { session } from "../lib/data.js";
import { Filter, PagedTable } from "../lib/list.js";
import { Heading, html, link } from "../lib/view.js";

const NO_REGISTRY =
  "This broker has no schema registry. Set schema.registry.listener for its own, " +
  "or schema.registry.url for another one.";

/** @param {Subject} subject */
export const topicLink = ({ topic }) => topic && link("topic", { name: topic }, topic);

/** @type {Column<Subject>[]} */
const NAMES = [
  { title: "Subject", kind: "long", cell: ({ name }) => link("subject", { name }, name) },
  { title: "Topic", kind: "long", cell: topicLink },
];

/** @type {Column<Subject>[]} */
const LATEST = [
  { title: "Type", cell: (s) => s.type },
  { title: "Latest version", kind: "number", cell: (s) => s.version },
  { title: "Id", kind: "number", cell: (s) => s.id },
];

export default function Schemas() {
  const columns = session.registry === "own" ? [...NAMES, ...LATEST] : NAMES;
  const empty = session.registry === "none" ? NO_REGISTRY : "No subjects yet.";
  return html`
    <${Heading} title="Schemas"><${Filter} label="Filter subjects" /><//>
    <${PagedTable} path="subjects" noun="subject" columns=${columns} empty=${empty} />`;
}
