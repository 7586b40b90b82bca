// All consumer groups, or those of one topic.
import { withParams } from "../lib/data.js";
import { Filter, PagedTable } from "../lib/list.js";
import { badge, count, duration, Heading, html, link, muted } from "../lib/view.js";

const TOPICS_NAMED = 3;

/**
 * Kafka allows a group whose name is empty or blank.
 * @param {string} name
 */
export const groupTitle = (name) => (name.trim() ? name : `"${name}"`);

/** @param {{topics: string[]}} group */
export function topicLinks({ topics }) {
  const others = topics.length - TOPICS_NAMED;
  return [
    topics.slice(0, TOPICS_NAMED).map((name, i) => [i > 0 && ", ", link("topic", { name }, name)]),
    others > 0 && muted(` and ${count(others)} more`),
  ];
}

/** @type {Column<Lag>[]} */
export const LAG_COLUMNS = [
  { title: "Lag in records", kind: "number", sort: "-lag", cell: (row) => count(row.lag) },
  { title: "Lag in time", kind: "number", cell: (row) => duration(row.lag_seconds) },
  { title: "Without a commit", kind: "number", cell: (row) => count(row.records_without_commit) },
];

/** @type {Column<Group>[]} */
const COLUMNS = [
  {
    title: "Name",
    kind: "long",
    sort: "name",
    cell: ({ name }) => link("group", { name }, groupTitle(name)),
  },
  { title: "State", cell: (g) => badge(g.state) },
  ...LAG_COLUMNS,
  { title: "Members", kind: "number", cell: (g) => count(g.members) },
  { title: "Topics", kind: "long", cell: topicLinks },
];

/** @param {{topic?: string}} props */
export const GroupTable = ({ topic }) => html`
  <${PagedTable} path=${withParams("groups", { topic })} noun="group" columns=${COLUMNS}
    order="name" empty="No groups yet. A group appears when a consumer joins or commits." />`;

export default function Groups() {
  return html`<${Heading} title="Groups"><${Filter} label="Filter groups" /><//><${GroupTable} />`;
}
