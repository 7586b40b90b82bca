"""A second site. A mirror is named after its source."""
import copy
import functools

from compare import compare, same
from sites import Finding, Refused, Site, eventually, expect
from steps import step, when
from steps_clients import USERS, new_records, send, user_set
from steps_schemas import register_unseen
from steps_topics import remove


def users_copy(w):
    for name in USERS:
        user_set(w.copy, name, name in w.promises.users)


@step("sites", when(lambda w: w.topics and not w.copy and not w.lost, 1, 3), 6)
def mirror(w, size):
    w.copy = Site(w.folder, "west" if w.site.name == "east" else "east", size)
    w.kept = {}
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
    w.copy.do("mirror", "create", w.site.name, "--source", w.site.bootstrap())
    users_copy(w)


def starts(site, name):
    found = site.ask("queue", "describe", f"workers-{name}")[0]["partitions"]
    expect(all(p["start"] is not None for p in found), "jobs", f"{site.name} has {found}")
    return {p["partition"]: p["start"] for p in found}


def prepare(w):
    """The operator waits until the copy has everything. Of a queue that is the start, so jobs that
    were finished out of turn come again."""
    compare(w.copy, w.promises, is_copy=True)
    for name, topic in w.topics.items():
        if topic.queue:
            eventually(lambda: same(w.copy, "jobs", starts(w.copy, name), starts(w.site, name)))
            first = eventually(lambda: starts(w.site, name))
            topic.queue.may_repeat |= {r.value for r in topic.records
                                       if r.offset is None or r.offset >= first[r.partition]}


def turn(w):
    w.site, w.copy = w.copy, w.site
    w.backup = w.saved = None
    for topic in w.topics.values():
        topic.settings = topic.copied_settings()


def await_problem(site, text):
    def look():
        try:
            site.ask("mirror", "status")
        except Refused as said:
            if text in str(said):
                return
        raise Finding("silence", f"{site.name} does not say: {text}")
    eventually(look)


def has_copy(w):
    return w.copy and w.topics


@step("sites", when(has_copy), 3)
def reverse(w):
    prepare(w)
    w.site.ask("mirror", "reverse", w.copy.name, "--source", w.copy.bootstrap(), "-y")
    turn(w)


@step("sites", when(has_copy), 0.5)
def promote(w):
    """A move: the former site is switched off."""
    prepare(w)
    w.copy.ask("mirror", "promote", w.site.name, "-y")
    turn(w)
    w.site.do("mirror", "delete", w.copy.name, "-y")
    w.copy.end()
    w.copy = None


def take_over(w, lost_topics):
    w.copy.do("mirror", "failover", w.site.name, "-y")
    w.lost_topics = {name: topic.number for name, topic in lost_topics.items()}
    turn(w)
    w.lost, w.copy = w.copy, None


@step("sites", when(has_copy, "even", "behind"))
def fail_over(w, how):
    """If the copy is behind, the lost site has records that must never show again."""
    prepare(w)
    if how == "behind":
        w.copy.end()
        for name, topic in w.topics.items():
            send(w.site, name, new_records(w, topic))
        register_unseen(w)
    w.site.end()
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
    take_over(w, w.topics)


def beside_a_copy(restore):
    """The copy of a restored site has to keep all that it has, and to say why. It takes over."""
    @functools.wraps(restore)
    def run(w, *args):
        if not w.copy:
            restore(w, *args)
            return
        prepare(w)
        better, promises, w.copy = w.copy, copy.deepcopy(w.promises), None
        try:
            restore(w, *args)
        finally:
            w.copy = better
        w.site.settle()
        compare(w.site, w.promises)
        await_problem(w.copy, "was restored")
        w.site.end()
        restored, w.promises = w.topics, promises
        take_over(w, restored)
    return run


def lacks_deletion(w, name):
    """A copy that has missed records keeps those before them, though its source has none left."""
    return any(there["first_offset"] > here["first_offset"]
               for there, here in zip(w.site.partitions(name), w.copy.partitions(name)))


@step("sites", when(lambda w: w.lost and w.topics), 4)
def fail_back(w):
    """A mirror deletes no topic, so the operator repeats such deletions."""
    w.copy, w.lost = w.lost, None
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
    for name in (row["topic"] for row in w.copy.do("topic", "list") if not row["internal"]):
        if (name not in w.topics or w.lost_topics.get(name) != w.topics[name].number
                or lacks_deletion(w, name)):
            remove(w.copy, name)
    w.copy.do("mirror", "failback", w.site.name, "--source", w.site.bootstrap(), "-y")
    users_copy(w)


@step("sites", when(has_copy), 0.5)
def kill_copy(w):
    w.copy.end()
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
