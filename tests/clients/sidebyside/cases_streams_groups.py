"""Streams groups (KIP-1071): heartbeats, topologies, and the APIs that read such groups."""
from cases_admin import GROUP, SET, TOPIC, newest, resource, shown as settings_of, versions
from compare import by
from millrace_cluster import until
from raw.streams_groups import NO_TASKS, Members, count, internal, subtopology, word_count

HEARTBEAT = "StreamsGroupHeartbeat"


class Group(Members):
    """It assigns at once. `shape` makes the subtopologies from its name and its source topic."""

    def __init__(self, side, version, shape=word_count, partitions=2, **settings):
        self.side, self.version = side, version
        self.name, self.topic = side.name("g"), side.topic(partitions)
        super().__init__(lambda **fields: self.ask(HEARTBEAT, version, **{
            "group_id": self.name, **fields}), shape(self.name, self.topic))
        self.set(**{"initial_rebalance_delay_ms": 0, "assignment_interval_ms": 0, **settings})

    def set(self, **settings):
        self.side.change(1, "IncrementalAlterConfigs", 1, resources=[resource(GROUP, self.name, *(
            (f"streams.{k.replace('_', '.')}", SET, str(v)) for k, v in settings.items()))])

    def ask(self, name, version, **values):
        return self.side.at_coordinator(self.name, name, version, **values)

    def describe(self, **more):
        group = self.ask("StreamsGroupDescribe", self.version, group_ids=[self.name],
                         **more)["groups"][0]
        group["members"] = by("member_id", group["members"])
        for member in group["members"]:
            member["client_host"] = ""
            for key in ("assignment", "target_assignment"):
                member[key] = {role: count(tasks) for role, tasks in member[key].items()}
        return group

    def settle(self, *members):
        def stable():
            for member in members:
                self.beat(member)
            return self.describe()["group_state"] == "Stable"
        until(stable)
        return [self.counts(member) for member in members]

    def commit(self, member, epoch, partition=0, version=9):
        answer = self.ask("OffsetCommit", version, group_id=self.name, member_id=member,
                          generation_id_or_member_epoch=epoch, topics=[{
                              "name": self.topic, "partitions": [{
                                  "partition_index": partition, "committed_offset": 7}]}])
        return answer["topics"][0]["partitions"][0]["error_code"]

    def fetch(self, member=None, epoch=-1):
        group = self.ask("OffsetFetch", 9, groups=[{
            "group_id": self.name, "member_id": member, "member_epoch": epoch,
            "topics": [{"name": self.topic, "partition_indexes": [0]}]}])["groups"][0]
        return [group["error_code"],
                [p["committed_offset"] for t in group["topics"] for p in t["partitions"]]]


def plain(_, source):
    return [subtopology(0, [source])]


def shown(answer):
    """The epoch of the endpoints only has to change with them."""
    return {**answer, **{role: count(answer[role]) for role in NO_TASKS},
            "message": answer["error_message"], "endpoint_information_epoch": None}


@versions(HEARTBEAT)
def streams_group_heartbeat(side, version):
    g = Group(side, version, plain)
    yield shown(g.beat("a", 1))["error_code"]
    yield shown(g.join("a"))
    yield shown(g.beat("a"))
    yield shown(g.join("b"))
    yield shown(g.beat("a"))
    yield shown(g.beat("b"))
    yield shown(g.beat("a"))
    yield shown(g.beat("b"))
    yield shown(g.beat("a", g.epochs["a"] - 1))
    yield shown(g.beat("a", 77))
    yield shown(g.beat("b", 1))
    yield shown(g.beat("nobody", 1))
    yield shown(g.beat("nobody", -1))
    for subtopology_id, partition in (("9", 0), ("0", 2)):
        yield shown(g.beat("a", active_tasks=[{"subtopology_id": subtopology_id,
                                               "partitions": [partition]}]))
    yield shown(g.beat("b", -1, shutdown_application=True))
    yield shown(g.beat("a"))
    yield shown(g.beat("a", -1))
    yield shown(g.join("c"))


@newest(HEARTBEAT)
def streams_heartbeats_that_are_wrong(side, version):
    g = Group(side, version, plain)
    some = [{"subtopology_id": "0", "partitions": [0]}]
    for wrong in ({"member_id": ""}, {"instance_id": " "}, {"rack_id": ""}, {"topology": None},
                  {"rebalance_timeout_ms": -1}, {"active_tasks": some}, {"active_tasks": None},
                  {"standby_tasks": some}, {"warmup_tasks": None}):
        yield shown(g.join("a", **wrong))
    for wrong in (subtopology(0, ["__consumer_offsets"]), subtopology(0, ["a b"]),
                  subtopology(0, [g.topic], stores=[internal("s", 3)]),
                  {**subtopology(0), "source_topic_regex": ["a.*"]},
                  subtopology(0, [g.topic], repartitioned=[internal("r")]),
                  subtopology(0, sinks=["r"], repartitioned=[internal("r")])):
        yield shown(g.join("a", topology={"epoch": 0, "subtopologies": [wrong]}))
    yield g.describe()["error_code"]
    yield shown(g.join("a", topology={"epoch": 1, "subtopologies": g.subtopologies}))
    yield shown(g.beat("a", topology={"epoch": 1, "subtopologies": g.subtopologies}))
    yield shown(g.beat("a", -2))
    yield shown(g.beat("a", -3))
    yield shown(g.beat("a", standby_tasks=None))
    for epoch in (2, 1, 0):
        yield shown(g.join("b", topology={"epoch": epoch, "subtopologies": plain(None, "other")}))


@newest(HEARTBEAT)
def streams_topics_that_do_not_fit(side, version):
    wide = side.topic(3)
    for shape in (lambda _, t: [subtopology(0, [t, "absent-b", "absent-a"])],
                  lambda _, t: [subtopology(0, [t, wide], joined=True)],
                  lambda _, t: [subtopology(0, [t], stores=[internal(wide)])],
                  lambda g, t: [subtopology(0, [wide], [f"{g}-r"]), subtopology(
                      1, [t], repartitioned=[internal(f"{g}-r", 5)], joined=True)]):
        g = Group(side, version, shape)
        yield shown(g.join("a"))
        yield g.describe()


@newest(HEARTBEAT)
def streams_internal_topics_are_created(side, version):
    wide = side.topic(3)

    def shape(g, t):
        return [subtopology(0, [wide], [f"{g}-joined", f"{g}-free", f"{g}-fixed"]),
                subtopology(1, [t], repartitioned=[internal(f"{g}-joined")], joined=True,
                            stores=[internal(f"{g}-store", replicas=2, cleanup_policy="compact")]),
                subtopology(2, repartitioned=[internal(f"{g}-free"), internal(f"{g}-fixed", 4)])]

    g = Group(side, version, shape)
    yield [status["status_code"] for status in g.join("a")["status"]]
    yield g.settle("a")
    side.settle()
    topics = side.call(1, "Metadata", 12, topics=[
        {"name": f"{g.name}-{end}"} for end in ("joined", "free", "fixed", "store")])["topics"]
    yield [(t["name"], len(t["partitions"]), len(t["partitions"][0]["replica_nodes"]))
           for t in by("name", topics)]
    yield settings_of(side, TOPIC, f"{g.name}-store", "cleanup.policy")
    yield g.describe()["topology"]


@newest(HEARTBEAT)
def streams_standby_tasks_and_endpoints(side, version):
    g = Group(side, version, num_standby_replicas=1)
    for port, member in enumerate("ab", 80):
        g.join(member, user_endpoint={"host": "h", "port": port})
    yield g.settle("a", "b")
    told = g.beat("a", endpoint_information_epoch=-1)
    yield [[sorted((t["topic"], len(t["partitions"])) for t in endpoint[role])
            for role in ("active_partitions", "standby_partitions")]
           for endpoint in told["partitions_by_user_endpoint"]]
    yield g.beat("a", endpoint_information_epoch=told["endpoint_information_epoch"])[
        "partitions_by_user_endpoint"]
    g.beat("b", -1)
    yield [{**shown(g.beat("a")), "member_epoch": None, "partitions_by_user_endpoint": None}
           for _ in range(3)]
    g.join("b")
    g.set(num_standby_replicas=0, rack_aware_assignment_tags="zone,rack")
    yield g.settle("a", "b")
    yield g.beat("a")["status"]


@newest(HEARTBEAT)
def streams_assignments_that_wait(side, version):
    g = Group(side, version, plain, initial_rebalance_delay_ms=60000)
    yield shown(g.join("a"))
    yield shown(g.join("b"))
    yield g.describe()
    g = Group(side, version, plain)
    g.join("a"), g.beat("a", -1)
    g.set(initial_rebalance_delay_ms=60000)
    yield shown(g.join("b"))
    g = Group(side, version, plain, assignment_interval_ms=15000)
    yield shown(g.join("a"))
    yield shown(g.join("b"))
    yield g.describe()["group_state"]


@newest(HEARTBEAT)
def streams_static_members(side, version):
    g = Group(side, version, plain)
    same = {"instance_id": "i", "process_id": "p"}
    yield shown(g.join("a", **same))
    yield shown(g.join("b", **same))
    yield shown(g.beat("b", 2, instance_id="i"))
    yield shown(g.beat("a", instance_id="j"))
    yield shown(g.beat("a", -2, instance_id="i"))
    yield g.describe()
    yield shown(g.join("b", **same))
    yield shown(g.beat("b", -1, instance_id="i"))
    yield g.describe()


@newest(HEARTBEAT)
def streams_offsets(side, version):
    g = Group(side, version, plain)
    yield g.commit("", -1)  # the group is a classic one now
    first = g.join("a")["member_epoch"]
    yield g.fetch()
    g.join("b")
    yield g.settle("a", "b")
    kept, lost = (g.tasks[m]["active_tasks"][0]["partitions"][0] for m in "ab")
    now = g.epochs["a"]
    yield [g.commit("a", now, lost), g.commit("a", first, kept), g.commit("a", first, lost),
           g.commit("a", now + 1), g.commit("c", now), g.commit("", -1), g.commit("a", now, 0, 8)]
    yield [g.fetch("a", now), g.fetch("a", first), g.fetch("c", now)]
    offsets = {"group_id": g.name, "topics": [
        {"name": g.topic, "partitions": [{"partition_index": 0}]}]}
    yield g.ask("OffsetDelete", 0, **offsets)
    yield g.ask("DeleteGroups", 2, groups_names=[g.name])
    g.beat("a", -1), g.beat("b", -1)
    yield [g.commit("", -1), g.fetch()]
    yield g.ask("DeleteGroups", 2, groups_names=[g.name])
    yield [g.describe()["error_code"], g.fetch()]


@newest(HEARTBEAT)
def streams_groups_among_the_others(side, version):
    g = Group(side, version, plain)

    def listed():
        return [one for one in g.ask("ListGroups", 5)["groups"] if one["group_id"] == g.name]

    def join_classic():
        return g.ask("JoinGroup", 3, group_id=g.name, session_timeout_ms=30000,
                     rebalance_timeout_ms=1000, protocol_type="consumer",
                     protocols=[{"name": "stream", "metadata": b""}])

    g.join("a")
    yield listed()
    yield join_classic()["error_code"]
    yield g.ask("ConsumerGroupHeartbeat", 1, group_id=g.name, member_id="c", topic_partitions=[],
                rebalance_timeout_ms=1000, subscribed_topic_names=[g.topic])["error_code"]
    yield g.ask("DescribeGroups", 6, groups=[g.name])["groups"][0]["error_code"]
    yield g.ask("ConsumerGroupDescribe", 1, group_ids=[g.name])["groups"][0]["error_code"]
    yield g.commit("a", g.epochs["a"])
    g.beat("a", -1)
    yield listed()
    classic = join_classic()
    yield [classic["error_code"], g.fetch(), g.join("a")["error_code"]]
    g.ask("LeaveGroup", 1, group_id=g.name, member_id=classic["member_id"])
    yield [g.join("a")["error_code"], g.fetch()]


@versions("StreamsGroupDescribe")
def streams_group_describe(side, version):
    g = Group(side, version, plain)
    yield g.describe()
    g.join("a", rack_id="r", user_endpoint={"host": "h", "port": 80},
           client_tags=[{"key": "zone", "value": "z"}])
    g.beat("a", **{key: [{"subtopology_id": "0", "partition": 1, "offset": offset}]
                   for key, offset in (("task_offsets", 5), ("task_end_offsets", 9))})
    yield g.describe(include_authorized_operations=True)
    if version >= 1:
        yield g.describe(include_topology_description=True)["topology_description_status"]
    g.beat("a", -1)
    yield g.describe()


@versions("StreamsGroupTopologyDescriptionUpdate")
def streams_group_topology_description_update(side, version):
    yield side.at_coordinator("g", "StreamsGroupTopologyDescriptionUpdate", version, group_id="g",
                              member_id="m")


@newest(HEARTBEAT)
def streams_topology_that_changes(side, version):
    g = Group(side, version, lambda _, source: [subtopology(0, [source, "z"], joined=True)])
    yield g.join("a")["error_code"]
    g.subtopologies[0]["copartition_groups"][0]["source_topics"].reverse()
    yield g.join("b")["error_code"]
    for member in "ab":
        g.beat(member, -1)
    g.subtopologies = plain(None, g.topic)
    yield g.join("c")["error_code"]
