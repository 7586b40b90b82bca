"""A subscription by regular expression matches only the topics that the member may describe."""
import ssl

import pytest
from confluent_kafka import Consumer

from members import MODERN
from messages import ask
from millrace_cluster import until
from raw import consumer_groups
from raw.consumer_groups import Member
from raw.wire import Connection

TOPIC, GROUP = 2, 3
DESCRIBE, READ = 8, 3
ALLOW = 3
MOVED = (14, 15, 16)  # coordinator is loading, not available, or another node


class World:
    """Three nodes with certificates. The administrator may do everything, the client what ACLs
    allow."""

    def __init__(self, cluster):
        self.cluster = cluster
        cluster.up(3, secure=True)

    def certificate(self, name):
        return str(self.cluster.dir / "certificates" / f"{name}.pem")

    def connect(self, who, node=None):
        context = ssl.create_default_context(cafile=self.certificate("authority"))
        context.check_hostname = False
        context.load_cert_chain(self.certificate(who))
        return Connection(self.cluster.address(node or self.cluster.live()[0]), tls=context,
                          timeout_s=5)

    def ask(self, name, version, **values):
        with self.connect("admin") as conn:
            return ask(conn, name, version, **values)

    def coordinator(self, group):
        def look():
            found, = self.ask("FindCoordinator", 4, key_type=0,
                              coordinator_keys=[group])["coordinators"]
            return found["error_code"] == 0 and found["node_id"] in self.cluster.live() and found
        return until(look, what=f"a coordinator of {group}")["node_id"]

    def member(self, who, group, regex):
        return Member(lambda: self.connect(who, self.coordinator(group)), group, who, regex=regex)

    def describe(self, group):
        with self.connect("admin", self.coordinator(group)) as conn:
            return consumer_groups.describe(conn, group)

    def create_topics(self, *names):
        """Returns the topic ids."""
        made = self.ask("CreateTopics", 7, topics=[
            {"name": name, "num_partitions": 2, "replication_factor": 3} for name in names])
        assert [t["error_code"] for t in made["topics"]] == [0] * len(names)
        return [t["topic_id"] for t in made["topics"]]

    def allow(self, operation, resource, name):
        answer = self.ask("CreateAcls", 2, creations=[
            {"resource_type": resource, "resource_name": name, "principal": "User:CN=client",
             "host": "*", "operation": operation, "permission_type": ALLOW}])
        assert answer["results"][0]["error_code"] == 0

    def forbid(self, name):
        """Removes the ACLs of a topic."""
        answer = self.ask("DeleteAcls", 2, filters=[
            {"resource_type_filter": TOPIC, "resource_name_filter": name, "pattern_type_filter": 3,
             "principal_filter": None, "host_filter": None, "operation": 1, "permission_type": 1}])
        assert len(answer["filter_results"][0]["matching_acls"]) == 1


@pytest.fixture(scope="module")
def world(make_shared):
    return World(make_shared(0, group_consumer_assignment_interval_ms="0"))


def test_a_consumer_gets_the_topics_that_it_may_describe(world):
    world.create_topics("follow-open", "follow-closed")
    world.allow(READ, GROUP, "follow")
    world.allow(READ, TOPIC, "follow-open")
    consumer = Consumer({
        "bootstrap.servers": world.cluster.bootstrap(), "group.id": "follow", **MODERN,
        "security.protocol": "SSL", "ssl.ca.location": world.certificate("authority"),
        "ssl.certificate.location": world.certificate("client"),
        "ssl.key.location": world.certificate("client"), "log_level": 2})
    consumer.subscribe(["^follow-.*"])

    def has(*names):
        message = consumer.poll(0.05)
        assert message is None or message.error() is None, message.error()
        return {(p.topic, p.partition) for p in consumer.assignment()} == {
            (name, p) for name in names for p in (0, 1)}
    try:
        until(lambda: has("follow-open"), what="the topic that it may read")
        member, = world.describe("follow").members.values()
        assert {name for name, _ in member.target} == {"follow-open"}
        world.allow(READ, TOPIC, "follow-closed")
        until(lambda: has("follow-open", "follow-closed"), what="both topics")
    finally:
        consumer.close()


def test_each_member_has_its_own_rights_at_the_next_coordinator_too(world):
    group = "own"
    opened, closed = world.create_topics("own-open", "own-closed")
    world.allow(READ, GROUP, group)
    world.allow(DESCRIBE, TOPIC, "own-open")
    client, admin = (world.member(who, group, "own-.*") for who in ("client", "admin"))

    def beat():
        errors = {member.beat().error for member in (client, admin)}
        assert errors <= {0, *MOVED}
        return errors == {0}

    def have(client_topics, admin_topics):
        return beat() and len(client.partitions() | admin.partitions()) == 4 and [
            {topic for topic, _ in m.partitions()} for m in (client, admin)] == [
                client_topics, admin_topics]

    assert client.join().error == 0
    assert {topic for topic, _ in client.partitions()} == {opened}  # even as the only member
    assert admin.join().error == 0
    until(lambda: have({opened}, {closed}), what="the closed topic at the administrator alone")
    before = world.describe(group)
    world.cluster.kill(world.coordinator(group))
    until(beat, what="the next coordinator")
    after = world.describe(group)
    assert (after.epoch, after.members) == (before.epoch, before.members)
    world.forbid("own-open")
    until(lambda: have(set(), {opened, closed}), what="nothing at who may describe nothing")
    world.cluster.up_again()


def test_a_topic_without_acls_can_be_open(make_cluster):
    cluster = make_cluster(
        1, allow_everyone_if_no_acl_found="true",
        authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    topic = cluster.create_topic("open", 1, 1)

    def allow(who):
        with Connection(f"127.0.0.1:{cluster.port + 1000}") as admin:
            answer = ask(admin, "CreateAcls", 2, creations=[
                {"resource_type": TOPIC, "resource_name": topic, "principal": f"User:{who}",
                 "host": "127.0.0.1", "operation": READ, "permission_type": ALLOW}])
        assert answer["results"][0]["error_code"] == 0

    member = Member(lambda: cluster.connect(1), "open", "m", regex="o.*")
    assert member.join().error == 0 and len(member.partitions()) == 1
    for who, count in ("somebody", 0), ("ANONYMOUS", 1):
        allow(who)
        until(lambda n=count: member.beat().error == 0 and len(member.partitions()) == n)
