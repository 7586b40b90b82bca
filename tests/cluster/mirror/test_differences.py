"""What a mirror chooses, what `verify` finds, and what `promote` and `reverse` refuse."""
import re

import pytest

import moves
from cluster_fixtures import clusters
from messages import ask
from millrace_cluster import until
from raw import api


class Site(moves.Side):
    def mirror(self, verb, other, name, *words, **options):
        return self.run("mirror", verb, name, "--source", other.bootstrap(), "--topics",
                        f"{name}.*", "--groups", f"{name}.*", *words, **options)

    def differences(self, name, *words):
        said = self.run("mirror", "verify", name, *words, status=1)
        return set(re.findall(r"^! .* \[(.*)\]$", said, re.M))


@pytest.fixture(scope="module")
def both(request, tmp_path_factory):
    for make in clusters(tmp_path_factory.mktemp("sites"), lambda: request.session.testsfailed):
        yield [Site(make(1, **moves.GUARDED, auto_create_topics_enable="true")) for _ in range(2)]


@pytest.fixture
def sites(both):
    yield both
    for site in both:
        site.delete_mirrors()


def test_verify_names_a_difference_of_each_kind(make_cluster):
    east, west = (Site(make_cluster(1, **moves.GUARDED)) for _ in range(2))
    east.create("all")
    east.send("all", range(10))
    east.allow("bob", "all")
    east.run("quota", "set", "producer_byte_rate=1000", "--for-user", "bob")
    for group in "all-reset", "all-further":
        east.commit(group, "all", 5)
    west.mirror("create", east, "all")
    assert "offsets were compared: 2" in west.run("mirror", "verify", "all")
    west.run("mirror", "pause", "all")
    until(lambda: west.status("all")["offsets_age_ms"] > 1500, what="the end of the last round")

    east.create("all-new")
    east.set("all", "retention.ms", "7200000")
    for group, offset in ("all-reset", 1), ("all-further", 9), ("all-new", 3):
        east.commit(group, "all", offset)
    east.run("acl", "remove", "bob", "--topic", "all", "--yes")
    east.allow("ann", "all")
    east.run("quota", "set", "producer_byte_rate=2000", "--for-user", "bob")
    east.set_password("ann", "hers")
    east.run("config", "set", "group", "all-jobs", "share.auto.offset.reset=earliest")
    east.run("queue", "consume", "all-jobs", "all", "--count", 2)
    found = west.differences("all")
    assert found == {
        "topics:all-new", "settings:all:retention.ms", "offsets:all-reset:all:0",
        "offsets:all-further:all:0", "offsets:all-new:all:0", "queues:all-jobs:all:0",
        "queues:all-jobs:share.auto.offset.reset", "acls:User:bob:TOPIC:all:READ:allows",
        "acls:User:ann:TOPIC:all:READ:allows", "quotas:user=bob:producer_byte_rate",
        "users:ann:SCRAM-SHA-256"}
    assert found - west.differences("all", "--accept", "users,offsets:all-new,topics:all") == {
        "users:ann:SCRAM-SHA-256", "offsets:all-new:all:0"}
    west.run("mirror", "verify", "all", "--accept", ",".join(found))
    west.run("mirror", "verify", "all", "--accept", "ofsets", status=2)


@pytest.mark.parametrize("verb", ["promote", "reverse"])
def test_the_sides_change_only_if_each_difference_is_accepted(sites, verb):
    east, west = sites

    def change(*words, **options):
        if verb == "promote":
            return west.run("mirror", verb, verb, "--yes", *words, **options)
        return east.mirror(verb, west, verb, "--yes", *words, **options)
    east.create(verb)
    west.mirror("create", east, verb)
    east.set_password("ann", "hers")
    try:
        assert "user ann is missing here" in change("--accept", "users:bob", status=1)
        assert west.states(verb) == {verb: "following"} and east.send(verb, ["east"]) == []
        change("--accept", "users:ann")
    finally:
        east.set_password("ann", None)
    until(lambda: west.send(verb, ["west"]) == [])
    assert "users:ann" not in str([site.status(verb) for site in sites])


def test_what_was_set_here_is_listed_and_holds_nothing_up(make_cluster):
    east, west = (Site(make_cluster(1, **moves.GUARDED)) for _ in range(2))
    east.create("own")
    east.send("own", range(10))
    east.commit("own", "own", 5)
    west.run("acl", "allow", "admin", "alter", "--cluster")
    west.run("quota", "set", "producer_byte_rate=1000", "--for-user", "admin")
    west.mirror("create", east, "own")
    west.run("mirror", "verify", "own", "--accept", "acls,quotas")
    west.commit("own", "own", 9)  # as a consumer that assigns its partitions itself
    said = west.run("mirror", "verify", "own")
    assert said.count("exists only here") == 2 and "own is further on here" in said
    west.run("mirror", "promote", "own", "--yes")


def test_a_lost_range_can_be_accepted_and_the_next_one_is_new(sites):
    east, west = sites
    east.create("lost")
    east.send("lost", ["kept"])
    west.mirror("create", east, "lost")
    for end in 3, 6:
        until(lambda: west.values("lost").count("kept") == end // 3)
        west.run("mirror", "pause", "lost")
        east.send("lost", ["lost"] * 2)
        east.send("lost", ["kept"])
        with east.cluster.connect(1) as conn:
            assert api.delete_records(conn, "lost", end) == (end, 0)
        west.run("mirror", "resume", "lost")
        west.await_sentence("lost", f"to {end - 1} of topic lost")
        name = f"lost:lost:0:{end - 1}"
        assert name in west.run("mirror", "status", "lost", status=1)
        assert name in west.run("mirror", "promote", "lost", "--yes", status=1)
        west.run("mirror", "set", "lost", "--accept", name)
        west.run("mirror", "verify", "lost")
        west.run("mirror", "status", "lost")


def test_verify_finds_old_records_that_are_missing_within_a_batch(sites):
    east, west = sites
    east.create("part")
    east.send("part", range(10), **{"linger.ms": 5000})
    west.mirror("create", east, "part")
    west.run("mirror", "promote", "part", "--yes")
    west.run("topic", "empty", "part", "--before", 3, "--yes")
    assert "partition 0, offset 0" in west.run("mirror", "verify", "part", status=1)


def test_a_providers_topics_and_excepted_ones_are_left_out(sites):
    east, west = sites
    for topic in "_schemas", "_scratch", "__amazon_msk_canary", "__strimzi_canary":
        east.create(topic)
    said = west.run("mirror", "create", "some", "--source", east.bootstrap(),
                    "--topics", "_.*,__strimzi_canary", "--except", "_scr.*,_typo")
    assert "__amazon_msk_canary is left out" in said and 'matches "_typo"' in said
    assert set(west.states("some")) == {"_schemas", "__strimzi_canary"}
    west.run("mirror", "verify", "some")
    west.run("mirror", "promote", "some", "--yes")


def test_a_chosen_name_is_not_created_automatically_until_the_move_is_over(sites):
    east, west = sites

    def is_created(topic):
        with west.cluster.connect(1) as conn:
            ask(conn, "Metadata", 4, topics=[{"name": topic}], allow_auto_topic_creation=True)
        return west.partitions(topic) > 0
    east.create("auto")
    west.mirror("create", east, "auto")
    assert not is_created("auto-new")
    until(lambda: is_created("own"))
    west.run("mirror", "promote", "auto", "--yes")
    until(lambda: is_created("auto-new"))
