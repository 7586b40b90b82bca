"""Topics, their settings and their tier."""
import time

from clients import errors

from .compare import some
from .promises import LOCAL, PARTITIONS_MAX, TIER, Topic
from .sites import eventually, expect
from .steps import step, topics, when
from .steps_clients import await_begun, write

NAMES = ("orders", "mails")
COMPACT = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"}
KINDS = {"plain": {}, "compacted": COMPACT, "tiered": {TIER: "true"},
         "thin": {TIER: "true", LOCAL: "1"}, "tiered-compacted": {TIER: "true", **COMPACT}}


def pairs(settings):
    return [f"{key}={value}" for key, value in settings.items()]


def note_settings(topic, settings):
    topic.settings |= settings
    topic.thinned |= topic.tiered and (topic.compacted or topic.settings.get(LOCAL) == "1")


def change(w, name, settings):
    w.site.ask("topic", "set", name, *pairs(settings))
    note_settings(w.topics[name], settings)


@step("always", lambda w: [(n, kind) for n in NAMES if n not in w.topics for kind in KINDS], 8,
      lingers=True)
def create(w, name, kind):
    topic = w.topics[name] = Topic(w.number(), {})
    w.site.do("topic", "create", name, "--if-not-exists", "-p", topic.partitions,
              *(word for pair in pairs(KINDS[kind]) for word in ("-c", pair)))
    note_settings(topic, KINDS[kind])
    write(w, name)


def remove(site, name):
    def attempt():
        if any(row["topic"] == name for row in site.ask("topic", "list")):
            site.ask("topic", "delete", name, "-y")
    eventually(attempt)


@step("topics", topics(), 2, lingers=True)
def delete(w, name):
    """A copy keeps a deleted topic, until it is deleted there, too."""
    if w.copy:
        w.copy.partitions(name)
    w.traffic.allow(errors.UNKNOWN_TOPIC_OR_PARTITION, w.topics[name])
    for site in w.sites():
        remove(site, name)
    w.traffic.halt(w.topics[name])
    w.give_up_objects(w.topics.pop(name))


def keep_deleted(site, time_ms):
    site.do("config", "set", "broker", "default", f"deleted.topic.retention.ms={time_ms}")


@step("topics", lambda w: [] if w.copy or w.lost else topics()(w), 2, lingers=True)
def delete_by_mistake(w, name):
    """Every record and every commit comes back."""
    keep_deleted(w.site, 86400000)
    w.traffic.allow(errors.UNKNOWN_TOPIC_OR_PARTITION, w.topics[name])
    remove(w.site, name)
    w.traffic.halt(w.topics[name])
    keep_deleted(w.site, 0)
    w.kept[name] = w.topics.pop(name)
    w.kept[name].readers = set(w.promises.acls)


@step("topics", lambda w: [(name,) for name in w.kept], 3, lingers=True)
def undelete(w, name):
    if name in w.topics:
        w.traffic.finish()
    words = "topic", "undelete", name, *["--replace"] * (name in w.topics)
    if gains := w.promises.acls - w.kept[name].readers:
        said = w.site.complaint(*words, "-b", w.site.bootstrap())
        expect(all(user in said for user in gains), "silence", f"{gains} could read, but: {said}")
    w.site.ask(*words, *["--accept", "readers"] * bool(gains))
    if name in w.topics:
        w.give_up_objects(w.topics[name])
    w.topics[name] = w.kept.pop(name)


def shorten(w, name):
    """The operator has given up the oldest records. The cluster knows where that has ended."""
    w.traffic.finish()
    w.topics[name].begin_at([p["first_offset"] for p in w.site.partitions(name)])
    w.topics[name].shortened = w.number()


@step("topics", topics(lambda t: t.records and not t.compacted), 0.7, lingers=True)
def empty(w, name):
    topic, began_at = w.topics[name], time.monotonic()
    w.site.do("topic", "empty", name, "-y")
    shorten(w, name)
    left = [r.value for r in topic.records if r.sure_at < began_at]
    expect(not left, "records", f"{name} was emptied, but has {some(left)}")
    w.give_up_objects(topic)


@step("topics", topics(lambda t: t.partitions < PARTITIONS_MAX), 0.5)
def grow(w, name):
    topic = w.topics[name]
    w.site.ask("topic", "grow", name, topic.partitions + 1)
    topic.partitions += 1
    if topic.queue:
        w.traffic.finish()
        await_begun(w, name)


@step("topics", topics(), 0.5)
def retain(w, name):
    change(w, name, {"retention.ms": str(86400000 + w.number())})


@step("topics", topics(lambda t: not t.compacted), 0.5, lingers=True)
def compact(w, name):
    change(w, name, COMPACT)
    w.give_up_objects(w.topics[name])  # the manual asks for a new backup


@step("tier", topics(lambda t: not t.tiered), 2, lingers=True)
def tier_on(w, name):
    w.may_refuse("No broker has reached the store yet",
                 not w.site.do("tier", "status")[0]["has_store"])
    change(w, name, {TIER: "true"})


@step("tier", topics(lambda t: t.tiered), 0.7, lingers=True)
def thin(w, name):
    """Switches between keeping nothing and all on the disks."""
    change(w, name, {LOCAL: "-2" if w.topics[name].settings.get(LOCAL) == "1" else "1"})


@step("tier", topics(lambda t: t.tiered and not t.compacted), 2, lingers=True)
def tier_off(w, name):
    """This gives up what the operator has let leave the disks, once. It gives up nothing else."""
    topic = w.topics[name]
    change(w, name, {TIER: "false", "remote.log.delete.on.disable": "true"})
    w.give_up_objects(topic)
    if topic.settings.get(LOCAL) == "1":
        eventually(lambda: expect(name not in w.site.stored(), "stuck", f"{name} keeps its tier"))
    if topic.thinned:
        w.site.rest()
        shorten(w, name)
        topic.thinned = False


@step("tier", when(lambda w: any(topic.tiered for topic in w.topics.values())), lingers=True)
def fill_store(w):
    disk = w.site.store_disk
    capacity, disk.capacity_bytes = disk.capacity_bytes, disk.used_bytes
    time.sleep(w.rng.uniform(1, 5))
    disk.capacity_bytes = capacity


@step("always", when(lambda w: True), 0)
def rest(w):
    w.site.rest()
