"""A second site. A mirror is named after its source."""
import copy
import functools
import re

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
        w.may_refuse(f"[lost:{name}:", topic.shortened)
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
    w.lost_topics = copy.deepcopy(lost_topics)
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
            named.update(possible.intersection(re.findall(r"--accept (\S+)\.$", str(reason), re.M)))
            raise
    said = eventually(attempt)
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
