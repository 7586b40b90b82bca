"""A second site. A mirror is named after its source."""
import copy
import functools
import re
import time

from clients import errors

from .compare import compare, is_well, same
from .sites import Finding, Refused, eventually, expect
from .steps import step, when
from .steps_clients import USERS, new_records, send, user_set
from .steps_schemas import register_unseen
from .steps_topics import remove


def users_copy(w):
    for name in USERS:
        user_set(w.copy, name, name in w.promises.users)


@step("sites", when(lambda w: w.topics and not w.copy and not w.lost, 1, 3), 6)
def mirror(w, size):
    w.copy = w.new_site("west" if w.site.name == "east" else "east", size)
    w.kept, w.compared = {}, w.counter
    w.copy.do("mirror", "create", w.site.name, "--source", w.site.bootstrap())
    users_copy(w)


def starts(site, name):
    found = site.ask("queue", "describe", f"workers-{name}")[0]["partitions"]
    expect(all(p["start"] is not None for p in found), "jobs", f"{site.name} has {found}")
    return {p["partition"]: p["start"] for p in found}


def compare_copy(w):
    """A copy that has missed deleted records says so, and keeps its older ones. The operator
    deletes it, so that it is copied anew."""
    if any(topic.shortened > w.compared for topic in w.topics.values()):
        w.site.rest()
        said = w.copy.complaint("mirror", "status", "-b", w.copy.bootstrap())
        for name in sorted({*re.findall(r"add lost:([^:]+):", said)} & w.topics.keys()):
            expect(w.topics[name].shortened > w.compared, "records", said)
            w.copy.ask("topic", "delete", name, "-y")
    compare(w.copy, w.promises, is_copy=True)
    w.compared = w.counter


def prepare(w):
    """The operator waits until the copy has everything. Of a queue that is the start, so jobs that
    were finished out of turn come again. Returns the moment up to which it has."""
    began_at = time.monotonic()
    compare_copy(w)
    for name, topic in w.topics.items():
        if topic.queue:
            eventually(lambda: same(w.copy, "jobs", starts(w.copy, name), starts(w.site, name)))
            first = eventually(lambda: starts(w.site, name))
            topic.queue.may_repeat |= {r.value for r in topic.records
                                       if r.offset is None or r.offset >= first[r.partition]}
    return began_at


def check_copy(w):
    if w.copy:
        compare_copy(w)
        is_well(w.copy)
        w.copy.do("mirror", "verify", w.site.name)


def turn(w):
    w.traffic.halt()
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
    """No record is lost. But a consumer that still commits to the former site reads some again."""
    began_at = prepare(w)
    w.traffic.allow(errors.POLICY_VIOLATION)
    w.site.ask("mirror", "reverse", w.copy.name, "--source", w.copy.bootstrap(), "-y")
    turn(w)
    w.promises.forget_commits(began_at)


@step("sites", when(has_copy), 0.5)
def promote(w):
    """A move: the former site is switched off."""
    w.traffic.finish()
    prepare(w)
    w.copy.ask("mirror", "promote", w.site.name, "-y")
    turn(w)
    w.site.do("mirror", "delete", w.copy.name, "-y")
    w.copy.end()
    w.copy = None


def take_over(w, lost_topics):
    w.copy.do("mirror", "failover", w.site.name, "--accept=torn-transactions", "-y")
    w.lost_topics = copy.deepcopy(lost_topics)
    turn(w)
    w.lost, w.copy = w.copy, None


@step("sites", when(has_copy, "even", "behind"))
def fail_over(w, how):
    """If the copy is behind, the lost site has records that must never show again."""
    copied_at = prepare(w)
    if how == "behind":
        w.copy.end()
        for name, topic in w.topics.items():
            send(w.site, name, new_records(w, topic))
        register_unseen(w)
    w.site.end()
    w.traffic.halt()
    w.promises = w.promises.as_of(copied_at, tears=True)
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
        w.traffic.finish()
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


def losses(w):
    """What only the returning site has, by the names for --accept: what a failback has to name, and
    what it may name. The model does not know whether a log begins with markers."""
    certain, possible = set(), set()
    for name in w.lost_topics.keys() & w.topics.keys():
        was, topic = w.lost_topics[name], w.topics[name]
        if was.number != topic.number:
            certain.add(f"topics:{name}")
            continue
        first = [p["first_offset"] for p in w.site.partitions(name)]
        if any(r.offset is not None and r.offset < first[r.partition]
               for r in was.needed() if r.partition < len(first)):
            certain.add(f"lost:{name}")
        if any(p["first_offset"] < offset for p, offset in zip(w.copy.partitions(name), first)):
            possible.add(f"lost:{name}")
        if was.queue and not topic.queue:
            possible.add(f"queues:workers-{name}:{name}")
    return certain, certain | possible


@step("sites", when(lambda w: w.lost and w.topics), 4)
def fail_back(w):
    """The operator accepts the losses that the model expects. A mirror deletes no topic, so the
    operator repeats the deletions of the other site."""
    w.copy, w.lost = w.lost, None
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
    command = ["mirror", "failback", w.site.name, "--source", w.site.bootstrap(), "-y"]
    certain, possible = losses(w)
    named = set()

    def attempt():
        try:
            return str(w.copy.ask(*command, *["--accept", ",".join(named)] * bool(named)))
        except Refused as reason:
            # Its mirror may come from a backup that is older than a restore of the other site.
            if (w.site.was_restored and w.copy.has_restored_mirrors
                    and "resume --cut" in str(reason)):
                w.copy.ask("mirror", "resume", w.site.name, "--cut", "-y")
            named.update(possible.intersection(re.findall(r"--accept (\S+)\.$", str(reason), re.M)))
            raise
    said = eventually(attempt)
    w.copy.has_restored_mirrors = False
    anew = {f"lost:{name}" for name in w.topics if f"Topic {name} is copied anew" in said}
    expect(certain <= named | anew, "silence", f"a failback does not name {certain}: {said}")
    for name in w.lost_topics.keys() - w.topics.keys():
        expect(f"Topic {name} has no copy" in said, "silence", f"{name} stays, but: {said}")
        remove(w.copy, name)
    users_copy(w)


@step("sites", when(has_copy), 0.5)
def kill_copy(w):
    w.copy.end()
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
