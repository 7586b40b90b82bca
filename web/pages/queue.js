// One share group: its records over time, its members, pause and redrive.
import { Charts } from "../lib/chart.js";
import { href, pathOf, send, useApi, withParams } from "../lib/data.js";
import { Action, Field, PositionFields, positionOf, Select } from "../lib/forms.js";
import { pager, tabs } from "../lib/list.js";
import { partitionLink } from "../lib/replicas.js";
import {
  badge,
  count,
  counted,
  duration,
  facts,
  Heading,
  html,
  link,
  loaded,
  nothing,
  table,
} from "../lib/view.js";
import { EventsOf, Why } from "../lib/why.js";
import { groupTitle } from "./groups.js";
import { DEPTH_COLUMNS } from "./queues.js";

const ROWS_A_PAGE = 100;
const LETTERS_A_PAGE = 1000;

/** @type {[string, string][]} */
const TABS = [
  ["", "Records"],
  ["members", "Members"],
  ["why", "Why"],
];

const COPIES = [
  ["none", "Leave them out"],
  ["also", "Produce their copies"],
  ["only", "Produce their copies, and do nothing else"],
];

const SINCE = [
  ["last", "The last redrive"],
  ["oldest", "The oldest letter"],
  ["time", "A time"],
];

/** @type {Column<QueueMember>[]} */
const MEMBER_COLUMNS = [
  { title: "Client ID", kind: "long", cell: (m) => m.client_id },
  { title: "Host", cell: (m) => m.host },
  { title: "Partitions", kind: "number", cell: (m) => count(m.partitions) },
  { title: "Member ID", kind: "long", cell: (m) => m.id },
];

/** @type {Column<QueuePartition>[]} */
const PARTITION_COLUMNS = [
  { title: "Partition", kind: "long", cell: partitionLink },
  ...DEPTH_COLUMNS,
  { title: "Start", kind: "number", cell: (p) => p.start },
  { title: "End", kind: "number", cell: (p) => p.end },
];

/** @param {QueueDetails} queue */
function pause({ name, state }) {
  const paused = state === "Paused";
  async function run() {
    await send(paused ? "DELETE" : "PUT", pathOf("queues", name, "/pause"));
    return `Queue ${name} was ${paused ? "resumed" : "paused"}.`;
  }
  const text = paused
    ? "Its members get records again."
    : "Its members get no more records. They can still acknowledge those that they hold.";
  return html`<${Action} label=${paused ? "Resume" : "Pause"} run=${run}><p>${text}</p><//>`;
}

/**
 * Goes through the letters. Unless it only counts them, it takes `rate` letters a second.
 * @param {string} topic @param {Params} params @param {number} rate
 */
async function redriveAll(topic, params, rate) {
  /** @type {Redriven} */
  const sum = { letters: 0, redriven: 0, gone: 0, copied: 0, copyable: 0, remembered: true };
  /** @type {Params} */
  let place = {};
  do {
    const path = pathOf("topics", topic, "/redrive");
    /** @type {Redriven & {next: string | null, until: string}} */
    const page = await send("POST", withParams(path, { ...params, ...place }));
    sum.letters += page.letters;
    sum.redriven += page.redriven;
    sum.gone += page.gone;
    sum.copied += page.copied;
    sum.copyable += page.copyable;
    sum.remembered = page.remembered;
    place = { after: page.next, until: page.until };
    const restMs = page.next && !params.dry_run ? (1000 * page.letters) / rate : 0;
    await new Promise((resolve) => setTimeout(resolve, restMs));
  } while (place.after);
  return sum;
}

/** @param {QueueDetails} queue */
function redrive({ name, dead_letters: topic }) {
  if (!topic) return null;
  /** @param {Query} values @param {boolean} dryRun */
  const ask = (values, dryRun) => {
    const rate = Number(values.rate);
    const limit = dryRun ? LETTERS_A_PAGE : Math.min(rate, LETTERS_A_PAGE);
    const from = values.position === "last" ? null : positionOf(values);
    const params = { group: name, from, limit, copies: values.copies, dry_run: dryRun || null };
    return redriveAll(topic, params, rate);
  };
  /** @param {Query} values */
  async function preview(values) {
    const { letters } = await ask(values, true);
    return html`<p>${topic} has ${counted(letters, "letter")} of this queue.</p>`;
  }
  /** @param {Query} values */
  async function run(values) {
    const { redriven, gone, copied, copyable, remembered } = await ask(values, false);
    const repeats = !remembered && values.copies !== "only";
    const sentences = [
      `Made ${counted(redriven, "record")} available again.`,
      copied > 0 && `Produced the copies of ${counted(copied, "record")}.`,
      gone > 0 && `The topic no longer has ${counted(gone, "record")}.`,
      copyable > 0 && `Redrive can produce the copies in ${counted(copyable, "letter")}.`,
      repeats && `The next redrive repeats them, because you may not read group ${name}.redrive.`,
    ];
    return sentences.filter(Boolean).join(" ");
  }
  return html`<${Action} label="Redrive" kind="primary" run=${run} preview=${preview}>
    <p>The records of the dead letters are delivered again, to this group only. A copy is a new
      record, which every group reads. Keep this page open until it ends.</p>
    <div class="fields"><${PositionFields} label="Letters since" options=${SINCE} /></div>
    <${Select} label="Deleted records" name="copies" options=${COPIES} />
    <${Field} label="Records a second" name="rate" type="number" min="1" value="100" required />
  <//>`;
}

/** @param {QueueDetails} queue */
function remove({ name }) {
  async function run() {
    await send("DELETE", pathOf("groups", name));
    location.assign(href("queues"));
    return `Queue ${name} was deleted.`;
  }
  return html`<${Action} label="Delete" title="Delete ${name}" kind="danger" run=${run}>
    <p>The group forgets which records it has finished. Its topics stay.</p>
  <//>`;
}

/**
 * One page of the partitions, those with the most available records first.
 * @param {QueuePartition[]} partitions @param {number} first
 */
function partitionTable(partitions, first) {
  if (partitions.length === 0) return nothing("The group has no partitions.");
  const end = first + ROWS_A_PAGE;
  const sorted = partitions.toSorted((a, b) => (b.available ?? 0) - (a.available ?? 0));
  const items = sorted.slice(first, end);
  const next = end < partitions.length ? String(end) : null;
  return [
    table("partitions", PARTITION_COLUMNS, items),
    pager({ items, next, total: partitions.length }, "partition"),
  ];
}

/** @param {QueueDetails} queue @param {Query} query */
function tabContent({ name, member_list: members, partitions }, { tab, after }) {
  if (tab === "why") return html`<${Why} path=${pathOf("why/group", name)} />`;
  if (tab === "members") {
    return html`
      ${members.length > 0 ? table("members", MEMBER_COLUMNS, members) : nothing("No members.")}
      <${EventsOf} resource="group" subject=${name} />`;
  }
  return html`
    <${Charts} path=${pathOf("queues", name, "/history")} kinds=${["queue"]} />
    ${partitionTable(partitions, Number(after) || 0)}`;
}

/** @param {QueueDetails} queue */
function numbers({ dead_letters: letters, partitions, ...queue }) {
  const stuck = partitions.find((p) => p.waits_for);
  return [
    facts({
      Available: count(queue.available),
      Held: count(queue.held),
      Delayed: count(queue.delayed),
      Oldest: duration(queue.oldest_seconds),
      Members: count(queue.members),
      "Dead letters": letters && link("topic", { name: letters }, letters),
      "Waiting for their letters": count(queue.archiving),
      "Waiting for their keys": count(queue.blocked),
      "Not read yet": count(queue.unread),
    }),
    stuck &&
      html`<p class="note warning">${stuck.topic}-${stuck.partition}: ${stuck.waits_for}</p>`,
  ];
}

/** @param {{query: Query}} props */
export default function QueuePage({ query }) {
  const { name = "" } = query;
  /** @type {Answer<QueueDetails>} */
  const answer = useApi(pathOf("queues", name), 3000);
  const { data } = answer;
  return html`
    <${Heading} title=${groupTitle(name)} beside=${data && badge(data.state)}>
      ${data && [pause(data), redrive(data), remove(data)]}
    <//>
    ${loaded(answer, (queue) => [
      numbers(queue),
      tabs("tab", TABS, { name }),
      tabContent(queue, query),
    ])}`;
}
