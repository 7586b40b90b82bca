"""A second site. A mirror is named after its source."""
from compare import OF_THE_TIER, compare
from sites import Refused, Site, eventually
from steps import step, when
from steps_clients import USERS, finish_jobs, new_records, send, user_set
from steps_topics import note_settings, remove


def users_copy(w):
    for name in USERS:
        user_set(w.copy, name, name in w.promises.users)


@step("sites", when(lambda w: w.topics and not w.copy and not w.lost, 1, 3), 6)
def mirror(w, size):
    w.copy = Site(w.folder, "west" if w.site.name == "east" else "east", size)
    w.turned, w.kept = False, {}
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
    w.copy.do("mirror", "create", w.site.name, "--source", w.site.bootstrap())
    users_copy(w)


def prepare(w):
    """The operator waits until the copy has everything."""
    compare(w.copy, w.promises, is_copy=True)
    if "queues" in w.avoided:
        finish_jobs(w)
        for topic in w.topics.values():
            topic.queue = None
        for row in w.site.do("queue", "list"):
            w.site.do("group", "delete", row["group"], "-y")


def turn(w):
    w.site, w.copy, w.turned = w.copy, w.site, True
    w.backup = w.saved = None
    for name, topic in w.topics.items():
        if "tiers" in w.avoided:
            there = eventually(lambda: w.site.settings("topic", name))
            topic.settings = {k: v for k, v in topic.settings.items() if k not in OF_THE_TIER}
            note_settings(topic, {k: v for k, v in there.items() if k in OF_THE_TIER})


def mirror_delete(site, name):
    if any(row["name"] == name for row in site.do("mirror", "status")):
        site.do("mirror", "delete", name, "--force", "-y")


def has_copy(w):
    return w.copy and w.topics


@step("sites", when(has_copy), 3)
def reverse(w):
    prepare(w)
    try:
        w.site.ask("mirror", "reverse", w.copy.name, "--source", w.copy.bootstrap(), "-y")
    except Refused:
        mirror_delete(w.site, w.copy.name)
        raise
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


@step("sites", when(has_copy, "even", "behind"))
def fail_over(w, how):
    """If the copy is behind, the lost site has records that must never show again."""
    prepare(w)
    if how == "behind":
        w.copy.end()
        for name, topic in w.topics.items():
            send(w.site, name, new_records(w, topic))
    w.site.end()
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
    w.copy.do("mirror", "failover", w.site.name, "-y")
    w.lost_topics = {name: topic.number for name, topic in w.topics.items() if not topic.tiered}
    turn(w)
    w.lost, w.copy = w.copy, None


def access_clear(site):
    for row in site.do("acl", "list"):
        site.do("acl", "remove", row["principal"].removeprefix("User:"), "read", "-t", "*", "-y")
    for row in site.do("quota", "list"):
        site.do("quota", "unset", "producer_byte_rate", "--for-user", row["user"])
    for row in site.do("group", "list"):
        site.do("group", "delete", row["group"], "-y")


@step("sites", when(lambda w: w.lost and w.topics), 4)
def fail_back(w):
    """As the manual says, topics that cannot follow again are deleted first."""
    w.copy, w.lost = w.lost, None
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
    for name in (row["topic"] for row in w.copy.do("topic", "list") if not row["internal"]):
        if name not in w.topics or w.lost_topics.get(name) != w.topics[name].number:
            remove(w.copy, name)
    if "rights" in w.avoided:
        access_clear(w.copy)
    if any(w.lost_topics.get(name) == topic.number for name, topic in w.topics.items()):
        w.copy.do("mirror", "failback", w.site.name, "--source", w.site.bootstrap(), "-y")
    else:
        w.copy.do("mirror", "create", w.site.name, "--source", w.site.bootstrap())
    users_copy(w)


@step("sites", when(has_copy), 0.5)
def kill_copy(w):
    w.copy.end()
    w.copy.start(*w.copy.nodes)
    w.copy.settle()
