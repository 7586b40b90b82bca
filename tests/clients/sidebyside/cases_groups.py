"""Groups of the classic protocol, and the offsets of all groups."""
from cases_admin import versions
from compare import by

STRANGE = "stranger-6ad87a4e-0000-4000-8000-000000000000"
OFFSETS = {"committed_offset": 5, "committed_leader_epoch": -1, "committed_metadata": "m"}


class Member:
    """A member of a classic group. It sends its requests to the coordinator of its side."""

    def __init__(self, side, group, protocols=("range",), **more):
        self.side, self.group, self.id, self.generation = side, group, "", -1
        self.protocols, self.more = protocols, more

    def call(self, name, version, **values):
        return self.side.at_coordinator(self.group, name, version, group_id=self.group, **values)

    def join(self, version=5, **more):
        values = {"session_timeout_ms": 30000, "member_id": self.id, "protocol_type": "consumer",
                  "protocols": [{"name": p, "metadata": b"\0\0"} for p in self.protocols]}
        if version >= 1:
            values["rebalance_timeout_ms"] = 30000
        answer = self.call("JoinGroup", version, **{**values, **self.more, **more})
        if answer["error_code"] in (0, 79):
            self.id = answer["member_id"]
        if answer["error_code"] == 0:
            self.generation = answer["generation_id"]
        return answer

    def sync(self, version=3, **more):
        values = {"generation_id": self.generation, "member_id": self.id,
                  "assignments": [{"member_id": self.id, "assignment": b"mine"}]}
        if version >= 5:
            values.update(protocol_type="consumer", protocol_name="range")
        return self.call("SyncGroup", version, **{**values, **more})

    def beat(self, version=3, **more):
        return self.call("Heartbeat", version, **{
            "generation_id": self.generation, "member_id": self.id, **more})

    def settle(self):
        """Joins and syncs as the only member of the group."""
        if self.join()["error_code"] == 79:
            self.join()
        self.sync()
        return self


def commit(side, group, topic, version, partition=0, partitions=1, node=None, **more):
    part = {**OFFSETS, "partition_index": partition,
            **{k: more.pop(k) for k in list(more) if k in OFFSETS}}
    where = {"topic_id": topic_id(side, topic)} if version >= 10 else {"name": topic}
    return side.at_coordinator(group, "OffsetCommit", version, **{
        "group_id": group, "generation_id_or_member_epoch": -1, "member_id": "",
        "topics": [{**where, "partitions": [part] * partitions}], **more})


def topic_id(side, topic):
    answer = side.call(1, "Metadata", 12, topics=[{"name": topic}])
    return answer["topics"][0]["topic_id"]


@versions("JoinGroup")
def join_group(side, version):
    first = Member(side, side.name("g"), ("range", "roundrobin"))
    if version >= 4:
        yield first.join(version)
    yield first.join(version)
    yield first.join(version)
    yield first.sync()
    yield first.join(version)
    yield first.join(version, protocol_type="connect")
    yield first.join(version, protocols=[{"name": "sticky", "metadata": b""}])
    yield first.join(version, protocols=[])
    yield first.join(version, member_id=STRANGE)
    yield first.join(version, session_timeout_ms=1)
    yield first.join(version, session_timeout_ms=2**31 - 1)
    yield first.join(version, session_timeout_ms=-1)
    yield side.call(1, "JoinGroup", version, group_id="", session_timeout_ms=30000,
                    protocol_type="consumer", protocols=[{"name": "range"}])
    other = Member(side, side.name("g"))
    yield other.join(version, member_id=STRANGE)
    yield other.join(version, protocol_type="", member_id="")
    yield other.join(version, protocols=[], member_id="")
    if version >= 5:
        fixed = Member(side, side.name("g"), group_instance_id="one")
        yield fixed.join(version)
        yield fixed.sync()
        before, fixed.id = fixed.id, ""
        yield fixed.join(version)
        yield fixed.join(version, member_id=before)
        yield fixed.join(version, member_id=STRANGE)
        yield fixed.join(version, group_instance_id="")
        yield fixed.join(version, group_instance_id="two", member_id=STRANGE)


@versions("SyncGroup")
def sync_group(side, version):
    member = Member(side, side.name("g"))
    yield member.sync(version, member_id=STRANGE, generation_id=1)
    member.join()
    member.join()
    yield member.sync(version, generation_id=7)
    yield member.sync(version, generation_id=-1)
    yield member.sync(version, member_id=STRANGE)
    yield member.sync(version, member_id="")
    if version >= 5:
        yield member.sync(version, protocol_type="connect")
        yield member.sync(version, protocol_name="sticky")
        yield member.sync(version, protocol_name=None, protocol_type=None)
    yield member.sync(version)
    yield member.sync(version, assignments=[])
    if version >= 3:
        yield member.sync(version, group_instance_id="unknown")
    yield side.call(1, "SyncGroup", version, group_id="", member_id="m")


@versions("Heartbeat")
def heartbeat(side, version):
    member = Member(side, side.name("g"))
    yield member.beat(version, member_id=STRANGE)
    member.join()
    member.join()
    yield member.beat(version)
    member.sync()
    yield member.beat(version)
    yield member.beat(version, generation_id=9)
    yield member.beat(version, generation_id=-1)
    yield member.beat(version, member_id="")
    yield member.beat(version, member_id=STRANGE)
    if version >= 3:
        yield member.beat(version, group_instance_id="unknown")
    yield side.call(1, "Heartbeat", version, group_id="", member_id="m")


@versions("LeaveGroup")
def leave_group(side, version):
    def leave(member, *ids, **more):
        if version >= 3:
            more = {"members": [{"member_id": i, "group_instance_id": g} for i, g in ids], **more}
        else:
            more = {"member_id": ids[0][0], **more}
        return member.call("LeaveGroup", version, **more)

    member = Member(side, side.name("g"))
    yield leave(member, (STRANGE, None))
    member.settle()
    yield leave(member, (STRANGE, None))
    yield leave(member, ("", None))
    yield leave(member, (member.id, None))
    yield leave(member, (member.id, None))
    if version >= 3:
        fixed = Member(side, side.name("g"), group_instance_id="one").settle()
        yield leave(fixed, (fixed.id, "two"))
        yield leave(fixed, (STRANGE, "one"))
        yield leave(fixed, (STRANGE, None), ("", "one"), ("", "two"))
        yield leave(fixed)
    yield side.call(1, "LeaveGroup", version, group_id="")


@versions("DescribeGroups")
def describe_groups(side, version):
    def describe(group, **more):
        return side.at_coordinator(group, "DescribeGroups", version, groups=[group], **more)

    def shown(answer):
        for group in answer["groups"]:
            for member in group["members"]:
                member["client_host"] = member["client_host"][:1]
        return answer

    group, topic = side.name("g"), side.topic()
    yield describe(group)
    member = Member(side, group)
    member.join()
    yield describe(group)
    member.join()
    side.settle()
    yield shown(describe(group))
    member.sync()
    yield shown(describe(group))
    if version >= 3:
        yield shown(describe(group, include_authorized_operations=True))
    member.call("LeaveGroup", 2, member_id=member.id)
    yield describe(group)
    simple = side.name("g")
    commit(side, simple, topic, 5)
    yield describe(simple)
    yield side.call(1, "DescribeGroups", version, groups=[""])
    yield side.call(1, "DescribeGroups", version, groups=[])


@versions("ListGroups")
def list_groups(side, version):
    def listed(**more):
        found = [side.call(node, "ListGroups", version, **more) for node in (1, 2, 3)]
        return {"errors": [answer["error_code"] for answer in found],
                "groups": by("group_id", [group for answer in found for group in answer["groups"]
                                          if group["group_id"].startswith(side.prefix)])}

    topic = side.topic()
    commit(side, side.name("simple"), topic, 5)
    Member(side, side.name("member")).settle()
    yield listed()
    if version >= 4:
        for states in (["Stable"], ["stable", "Empty"], ["Nonsense"], [""]):
            yield listed(states_filter=states)
    if version >= 5:
        for types in (["classic"], ["Consumer"], ["nonsense"], ["classic", "share"], [""]):
            yield listed(types_filter=types)


@versions("FindCoordinator")
def find_coordinator(side, version):
    def find(*keys, **more):
        more.update({"coordinator_keys": list(keys)} if version >= 4 else {"key": keys[0]})
        answer = side.call(1, "FindCoordinator", version, **more)
        for found in answer.get("coordinators", [answer]):
            found["node_id"] = found["node_id"] in (1, 2, 3)
        return answer

    side.at_coordinator("g", "DescribeGroups", 0, groups=["g"])  # waits for the coordinator
    yield find("g")
    yield find("")
    if version >= 1:
        side.at_coordinator("t", "DescribeTransactions", 0, 1, transactional_ids=["t"])
        yield find("t", key_type=1)
        yield find("", key_type=1)
        yield find("g", key_type=9)
        yield find("g", key_type=-1)
    if version >= 4:
        yield find()
        yield find("g", "g", "h")
    if version >= 6:
        yield find("g", key_type=2)


@versions("OffsetCommit")
def offset_commit(side, version):
    topic, group = side.topic(), side.name("g")
    yield commit(side, group, topic, version)
    yield commit(side, group, topic, version, committed_metadata="x" * 4097)
    yield commit(side, group, topic, version, committed_metadata=None)
    yield commit(side, group, topic, version, committed_offset=-1)
    yield commit(side, group, topic, version, partition=7)
    yield commit(side, group, topic, version, partition=-1)
    yield commit(side, group, topic, version, partitions=2)
    yield commit(side, group, topic, version, generation_id_or_member_epoch=3)
    yield commit(side, group, topic, version, member_id=STRANGE)
    yield commit(side, group, topic, version, topics=[])
    if version < 10:
        yield commit(side, group, "no-such-topic", version)
        yield commit(side, group, "a b", version)
    else:
        yield commit(side, group, "no-such-topic", version)
    if 2 <= version <= 4:
        yield commit(side, group, topic, version, retention_time_ms=-5)
    member = Member(side, side.name("g")).settle()
    mine = {"member_id": member.id, "generation_id_or_member_epoch": member.generation}
    yield commit(side, member.group, topic, version, **mine)
    yield commit(side, member.group, topic, version)
    yield commit(side, member.group, topic, version, **{**mine, "member_id": STRANGE})
    yield commit(side, member.group, topic, version,
                 **{**mine, "generation_id_or_member_epoch": 9})
    if version >= 7:
        yield commit(side, member.group, topic, version, **mine, group_instance_id="unknown")
    yield side.call(1, "OffsetCommit", version, group_id="", topics=[])


@versions("OffsetFetch")
def offset_fetch(side, version):
    topic, group = side.topic(partitions=2), side.name("g")

    def ask(group, topics, **more):
        if version >= 8:
            more = {"groups": [{"group_id": group, "topics": topics, "member_epoch": -1,
                                **{k: more.pop(k) for k in ("member_id", "member_epoch")
                                   if k in more}}], **more}
        else:
            more = {"group_id": group, "topics": topics, **more}
        answer = side.at_coordinator(group, "OffsetFetch", version, **more)
        for found in answer.get("groups", [answer]):
            for t in found["topics"]:
                t["partitions"] = by("partition_index", t["partitions"])
        return answer

    def of(name, *partitions):
        where = {"topic_id": topic_id(side, name)} if version >= 10 else {"name": name}
        return [{**where, "partition_indexes": list(partitions)}]

    yield ask(group, of(topic, 0, 1))
    commit(side, group, topic, 5)
    yield ask(group, of(topic, 0, 1))
    yield ask(group, of(topic, 0, 0, 9, -1))
    yield ask(group, of("no-such-topic", 0))
    yield ask(group, [])
    if version >= 2:
        yield ask(group, None)
        yield ask(side.name("g"), None)
    if version >= 7:
        yield ask(group, of(topic, 0), require_stable=True)
    if version >= 9:
        yield ask(group, of(topic, 0), member_id=STRANGE, member_epoch=3)
        yield ask(group, of(topic, 0), member_id="", member_epoch=3)
    if version >= 8:
        yield side.call(1, "OffsetFetch", version, groups=[])
    else:
        yield side.call(1, "OffsetFetch", version, group_id="", topics=[])


@versions("OffsetDelete")
def offset_delete(side, version):
    topic, group = side.topic(partitions=2), side.name("g")

    def delete(group, name, *partitions):
        answer = side.at_coordinator(group, "OffsetDelete", version, group_id=group, topics=[
            {"name": name, "partitions": [{"partition_index": p} for p in partitions]}])
        for t in answer["topics"]:
            t["partitions"] = by("partition_index", t["partitions"])
        return answer

    yield delete(group, topic, 0)
    commit(side, group, topic, 5)
    commit(side, group, topic, 5, partition=1)
    yield delete(group, topic, 0, 7)
    yield delete(group, "no-such-topic", 0)
    member = Member(side, side.name("g")).settle()
    yield delete(member.group, topic, 0)
    other = Member(side, side.name("g")).settle()
    other.call("LeaveGroup", 2, member_id=other.id)
    yield delete(other.group, topic, 0)
    yield side.call(1, "OffsetDelete", version, group_id="", topics=[])


@versions("DeleteGroups")
def delete_groups(side, version):
    def delete(group, *more):
        answer = side.at_coordinator(group, "DeleteGroups", version, groups_names=[group, *more])
        answer["results"] = by("group_id", answer["results"])
        return answer

    group, topic = side.name("g"), side.topic()
    yield delete(group)
    commit(side, group, topic, 5)
    yield delete(group)
    yield delete(group)
    yield delete(Member(side, side.name("g")).settle().group)
    yield side.call(1, "DeleteGroups", version, groups_names=[""])
    yield side.call(1, "DeleteGroups", version, groups_names=[])
