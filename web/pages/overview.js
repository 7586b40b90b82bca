// The first view: the cluster's health, its problems, and the latest events.
import { useApi } from "../lib/data.js";
import {
  brokerBadge,
  bytes,
  count,
  facts,
  html,
  link,
  loaded,
  meter,
  muted,
  rate,
  table,
  tagged,
  timeline,
} from "../lib/view.js";

const DISK_WARNING_PERCENT = 85;

/** @param {Broker} broker */
function disk({ disk_total_bytes: total, disk_free_bytes: free }) {
  if (!total || free == null) return null;
  const used = 100 * (1 - free / total);
  return meter(used, `${bytes(free)} free`, used >= DISK_WARNING_PERCENT ? "warning" : "");
}

/** @param {Broker} broker */
const name = ({ id, controller, rack }) =>
  tagged(link("broker", { id }, `Broker ${id}`), rack, controller && "controller");

/** @type {Column<Broker>[]} */
const COLUMNS = [
  { title: "Broker", cell: name },
  { title: "State", cell: brokerBadge },
  { title: "Address", kind: "long", cell: (b) => b.address },
  { title: "Leads", kind: "number", cell: (b) => `${count(b.leaders)} of ${count(b.replicas)}` },
  { title: "In", kind: "number", cell: (b) => rate(b.bytes_in) },
  { title: "Out", kind: "number", cell: (b) => rate(b.bytes_out) },
  { title: "Logs", kind: "number", cell: (b) => bytes(b.size_bytes) },
  { title: "Disk", kind: "long", cell: disk },
];

/** @param {Cluster["problems"][number]} problem */
function problemLine({ sentence, kind, subject }) {
  return html`<li>
    ${`${sentence} `}
    ${kind === "broker" && link("broker", { id: subject }, `Open broker ${subject}`)}
    ${kind === "partitions" && link("map", { state: subject }, "Show on the map")}
  </li>`;
}

/** @param {Cluster} cluster */
function summary({ health, problems, brokers, topics, groups, partitions }) {
  /** @param {keyof Traffic} field */
  const sum = (field) =>
    brokers.some((b) => b[field] != null) ? brokers.reduce((n, b) => n + (b[field] ?? 0), 0) : null;
  return html`
    <div class="note health ${health.state}">
      <p role="status">${health.sentence}</p>
      ${problems.length > 0 && html`<ul>${problems.map(problemLine)}</ul>`}
    </div>
    ${facts({
      Topics: link("topics", {}, count(topics)),
      Partitions: link("map", {}, count(partitions.total)),
      Groups: link("groups", {}, count(groups)),
      In: link("charts", {}, rate(sum("bytes_in"))),
      Out: link("charts", {}, rate(sum("bytes_out"))),
      Logs: link("topics", { sort: "-size_bytes" }, bytes(sum("size_bytes"))),
    })}
    <h2>Brokers</h2>
    ${table("brokers", COLUMNS, brokers)}`;
}

export default function Overview() {
  /** @type {Answer<Cluster>} */
  const cluster = useApi("cluster", 2000);
  /** @type {Answer<List<ClusterEvent>>} */
  const events = useApi("events?limit=8");
  const heading = html`<div class="heading">
    <h1>Overview</h1>${cluster.data && muted(`Cluster ${cluster.data.id}`)}
  </div>`;
  if (cluster.error?.cause === "CLUSTER_AUTHORIZATION_FAILED") {
    return html`${heading}<p class="note">
      The overview needs an ACL that lets you describe the cluster.
      You can open your ${link("topics", {}, "topics")} and ${link("groups", {}, "groups")}.
    </p>`;
  }
  return html`${heading}${loaded(
    cluster,
    (data) => html`
      ${summary(data)}
      <div class="heading"><h2>Latest events</h2>${link("events", {}, "All events")}</div>
      ${loaded(events, ({ items }) => timeline(items))}`,
  )}`;
}
