// The clients that are connected, with their libraries.
import { Filter, PagedTable } from "../lib/list.js";
import { count, duration, Heading, html, muted } from "../lib/view.js";

/** @type {Column<KafkaClient>[]} */
const COLUMNS = [
  { title: "Client ID", kind: "long", cell: (c) => c.client_id || null },
  {
    title: "Library",
    kind: "long",
    cell: (c) => (c.software ? html`${c.software} ${muted(c.version)}` : null),
  },
  { title: "User", kind: "long", cell: (c) => c.user },
  { title: "From", cell: (c) => c.address },
  { title: "Broker", cell: (c) => html`${c.broker} ${muted(c.listener)}` },
  { title: "Connections", kind: "number", cell: (c) => count(c.connections) },
  { title: "Idle", kind: "number", cell: (c) => duration(c.idle_seconds) },
];

export default function Clients() {
  return html`
    <${Heading} title="Clients"><${Filter} label="Filter clients" /><//>
    <${PagedTable} path="clients" noun="client" columns=${COLUMNS}
      empty="No client is connected." />`;
}
