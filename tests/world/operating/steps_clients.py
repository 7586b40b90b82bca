"""What applications do: they write, commit and work. And who is allowed to."""
import json
import time

from .compare import some
from .promises import Queue, Record
from .sites import Finding, Refused, eventually, expect
from .steps import step, topics, when

USERS = ("alice", "bob")


def new_records(w, topic):
    """In each partition, some keys are written again and again, and one only now."""
    number = w.number()
    return [Record(p, f"k{i}" if i else f"only{number}", f"<{number}.{p}.{i}>", number)
            for p in range(topic.partitions) for i in range(5)]


def send(site, name, records):
    for partition in sorted({r.partition for r in records}):
        lines = [json.dumps({"key": r.key, "value": r.value}) + "\n"
                 for r in records if r.partition == partition]
        try:
            site.ask("produce", name, "-p", partition, text="".join(lines))
        except Refused as reason:
            raise Finding("writes", reason) from None


@step("always", topics(), lingers=True)
def write(w, name):
    records = new_records(w, w.topics[name])
    send(w.site, name, records)
    w.note_sent(w.topics[name], records)
    for record in records:
        record.acknowledge()


@step("clients", topics(lambda t: True, "commit", "abort"), lingers=True)
def transact(w, name, end):
    w.traffic.transact(name, new_records(w, w.topics[name]), end == "commit")


@step("clients", topics(lambda t: t.needed(), "first", "last"))
def commit(w, name, where):
    topic = w.topics[name]
    record = [r for r in topic.needed() if r.offset is not None][0 if where == "first" else -1]

    def reset(site):
        done = site.ask("group", "reset", "readers", "-t", f"{name}:{record.partition}",
                        "--to", record.offset + 1, "-y")
        expect(done[0]["new"] == record.offset + 1, "offsets", f"{site.name} answers {done}")
    eventually(lambda: reset(w.site))
    topic.offsets[record.partition] = record.offset + 1


# ---- queues

def take(w, name, count):
    """A worker finishes up to `count` jobs."""
    queue = w.topics[name].queue
    done = w.site.run("queue", "consume", f"workers-{name}", name, "-c", count, "--timeout", 1000)
    values = [row["value"] for row in done.rows()]
    wrong = []
    for value in values:
        if value not in queue.waiting | queue.may_repeat:
            wrong.append(value)
        queue.waiting.discard(value)
        queue.finished_at[value] = time.monotonic()
        if "not acknowledged" in done.stderr:
            queue.may_repeat.add(value)
        else:
            queue.may_repeat.discard(value)
    expect(not wrong, "repeats", f"{some(wrong)} of {name} were finished, or were never jobs")


def await_begun(w, name):
    def look():
        take(w, name, 1)
        found = w.site.ask("queue", "describe", f"workers-{name}")[0]["partitions"]
        expect(sum(p["start"] is not None for p in found) == w.topics[name].partitions,
               "jobs", f"the queue does not begin: {found}")
    eventually(look)


@step("clients", topics(lambda t: not t.queue), 4)
def subscribe(w, name):
    """The group begins at the end, as it does by default."""
    w.site.do("config", "set", "group", f"workers-{name}", "share.isolation.level=read_committed")
    w.traffic.finish()
    w.topics[name].queue = Queue({"share.isolation.level": "read_committed"})
    await_begun(w, name)
    write(w, name)


@step("clients", topics(lambda t: t.queue and t.records, "some", "all"), 2)
def work(w, name, amount):
    topic = w.topics[name]
    wanted = {r.value for r in topic.jobs()}
    left = len(wanted) // 2 if amount == "some" else 0

    def attempt():
        if len(wanted & topic.queue.waiting) > left:
            again = len(topic.queue.may_repeat - topic.queue.waiting)
            take(w, name, len(topic.queue.waiting) - left + again)
        expect(len(wanted & topic.queue.waiting) <= left, "jobs",
               f"{some(wanted & topic.queue.waiting)} of {name} are not delivered")
    eventually(attempt)


def finish_jobs(w):
    for name, topic in w.topics.items():
        if topic.queue:
            work(w, name, "all")


# ---- access

def user_set(site, name, wanted):
    def attempt():
        if any(row["name"] == name for row in site.ask("user", "list")) != wanted:
            site.ask("user", *(("create", name) if wanted else ("delete", name, "-y")),
                     text="a long password\n")
    eventually(attempt)


@step("access", when(lambda w: True, *USERS), 0.5)
def user(w, name):
    """Creates or deletes. A mirror copies no passwords without TLS."""
    w.promises.users ^= {name}
    for site in w.sites():
        user_set(site, name, name in w.promises.users)


@step("access", when(lambda w: True, *USERS), 2)
def acl(w, name):
    """Grants or revokes."""
    def attempt(site):
        if name in w.promises.acls:
            site.ask("acl", "allow", name, "read", "-t", "*")
        elif any(row["principal"] == f"User:{name}" for row in site.ask("acl", "list")):
            site.ask("acl", "remove", name, "read", "-t", "*", "-y")
    w.promises.acls ^= {name}
    eventually(lambda: attempt(w.site))


@step("access", when(lambda w: True, *USERS))
def quota(w, name):
    w.promises.quotas[name] = rate = 1000000 + w.number()
    w.site.do("quota", "set", f"producer_byte_rate={rate}", "--for-user", name)
