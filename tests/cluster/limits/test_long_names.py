"""A name stands once in a request, above a list. A node must not copy it for each item."""
import pathlib
import resource

import pytest

from guarded import guarded_node
from messages import APIS, ask, encode, has

LONG, MINE = "n" * 32767, "mine"
LONGEST_TOPIC = "t" * 249
ITEMS = 4000  # with a copy of the name for every second item, they take 65 MB
GROWTH_MAX_KB = 40 << 10
CAP_KB = 1 << 20
TOPIC_AUTHORIZATION_FAILED, INVALID_REQUEST, SESSION_NOT_FOUND = 29, 42, 70
# With these values, a request gets past the first checks.
USUAL = {"session_epoch": 0, "acks": 1, "timeout_ms": 1000, "resource_type": 2,
         "session_timeout_ms": 10000, "rebalance_timeout_ms": 100, "replica_id": -1,
         "member_id": "", "group_instance_id": None}


def status_kb(pid, name):
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split(f"{name}:")[1].split()[0])


class Watched:
    """A node with ACLs and a cap on its memory."""

    def __init__(self, node):
        self.node, self.pid = node, node.cluster.pid(1)
        cap = (status_kb(self.pid, "VmData") + CAP_KB) << 10
        # A sanitizer keeps freed memory. Then nothing is measured.
        self.sanitized = b"san_init" in pathlib.Path(f"/proc/{self.pid}/exe").read_bytes()
        if not self.sanitized:
            resource.prlimit(self.pid, resource.RLIMIT_DATA, (cap, cap))
        with node.as_user("admin") as conn:
            made = ask(conn, "CreateTopics", 7, timeout_ms=10000, topics=[
                {"name": name, "num_partitions": 1, "replication_factor": 1}
                for name in (MINE, LONGEST_TOPIC)])["topics"]
            self.served = {key["api_key"]: key for key in ask(conn, "ApiVersions", 0)["api_keys"]}
        self.topic_id = made[0]["topic_id"]

    def growth_kb(self, conn, name, version, body):
        """Returns how far the node's memory rose while it served the request."""
        pathlib.Path(f"/proc/{self.pid}/clear_refs").write_text("5")  # resets the peak
        before = status_kb(self.pid, "VmRSS")
        conn.receive(APIS[name].key, version, conn.send(APIS[name].key, version, body))
        return 0 if self.sanitized else status_kb(self.pid, "VmHWM") - before


@pytest.fixture(scope="module")
def watched(request):
    for node in guarded_node(request, group_initial_rebalance_delay_ms=0):
        yield Watched(node)


def pairs(struct, version, above=(), path=()):
    """Yields (a string, the path to a list) for each string that stands above a list."""
    fields = [field for field in struct.fields if has(field, version)]
    above += tuple(field for field in fields if field.type == "string" and not field.is_array)
    for field in fields:
        if field.is_array:
            yield from ((string, (*path, field)) for string in above)
        if field.struct is not None:
            yield from pairs(field.struct, version, above, (*path, field))


def cases(served):
    """Yields each pair of each API, in the newest version that has it."""
    for api in APIS.values():
        newest = {}
        for version in range(api.versions[0], served.get(api.key, {}).get("max_version", -1) + 1):
            for string, path in pairs(api.messages["request"].root, version):
                newest[id(string), id(path[-1])] = (api, version, string, path)
        yield from newest.values()


def element(field, string, path, number, topic_id):
    if field.struct is not None:
        return filled(field.struct, string, path, number, topic_id)
    if field.type == "string":
        return f"item-{number}" if number else MINE
    return {"uuid": topic_id, "bytes": b"", "records": b"", "int8": 0}.get(field.type, number)


def filled(struct, string, path, number, topic_id):
    """Half of the list's items are about what exists, and the others all differ."""
    values = {}
    for field in struct.fields:
        if field is string:
            values[field.name] = LONG
        elif path and field is path[0]:
            numbers = [n * (n % 2) for n in range(1 if path[1:] else ITEMS)]
            items = [element(field, string, path[1:], n, topic_id) for n in numbers]
            values[field.name] = items if field.is_array else items[0]
        elif field.name in USUAL:
            values[field.name] = USUAL[field.name]
        elif not field.is_array and (field.type in ("string", "uuid") or field.name in (
                "index", "partition", "partition_index")):
            values[field.name] = element(field, string, (), number, topic_id)
    return values


def test_no_api_copies_a_long_name_for_each_item_of_a_list(watched):
    conns = {user: watched.node.as_user(user) for user in ("alice", "admin")}
    grown, count = [], 0
    for api, version, string, path in cases(watched.served):
        body = encode(api.name, version,
                      filled(api.messages["request"].root, string, path, 0, watched.topic_id))
        for user, conn in conns.items():
            count += 1
            growth_kb = watched.growth_kb(conn, api.name, version, body)
            if growth_kb > GROWTH_MAX_KB:
                grown.append(f"{api.name} v{version}: {string.name} above {path[-1].name}, "
                             f"as {user}: {growth_kb >> 10} MB")
    assert count > 100 and not grown, "\n".join(grown)


def many_partitions(name, topic, count):
    """Returns a request that names a topic's first partition again and again."""
    if name == "ElectLeaders":
        return encode(name, 1, {"topic_partitions": [{"topic": topic, "partitions": [0] * count}]})
    version, size = {"OffsetCommit": (2, 14), "OffsetDelete": (0, 4)}[name]
    body = encode(name, version, {"group_id": MINE, "topics": [{"name": topic}]})
    return body[:-4] + count.to_bytes(4, "big") + bytes(size * count)


@pytest.mark.parametrize("name, version", [("OffsetCommit", 2), ("OffsetDelete", 0),
                                           ("ElectLeaders", 1)])
def test_a_command_that_is_too_large_does_not_grow_with_its_names(watched, name, version):
    count = 400_000  # with the name in each item, the command has 100 MB, and is copied once
    with watched.node.as_user("admin") as conn:
        conn.call(APIS["OffsetCommit"].key, 2, many_partitions("OffsetCommit", MINE, 1))
        growth_kb = watched.growth_kb(conn, name, version,
                                      many_partitions(name, LONGEST_TOPIC, count))
    assert growth_kb < 140 << 10


def test_an_offsets_metadata_is_not_copied_without_end(watched):
    with watched.node.as_user("admin") as conn:
        ask(conn, "OffsetCommit", 2, group_id="noted", topics=[{"name": MINE, "partitions": [
            {"partition_index": 0, "committed_offset": 1, "committed_metadata": "m" * 4096}]}])
        answer = ask(conn, "OffsetFetch", 2, group_id="noted", topics=[
            {"name": MINE, "partition_indexes": [0] * 300_000}])
    assert answer["error_code"] == INVALID_REQUEST


def test_a_name_that_no_topic_can_have_gets_its_error_and_no_fetch_session(watched):
    def fetch(conn, topic, **session):
        return ask(conn, "Fetch", 7, replica_id=-1, **session,
                   topics=[{"topic": topic, "partitions": [{"partition": 0}]}])
    with watched.node.as_user("alice") as conn:
        answer = fetch(conn, LONG, session_epoch=0)
        assert answer["responses"][0]["partitions"][0]["error_code"] == TOPIC_AUTHORIZATION_FAILED
        assert answer["session_id"] == 0
        session = fetch(conn, LONGEST_TOPIC, session_epoch=0)["session_id"]
        assert session != 0
        answer = fetch(conn, LONG, session_id=session, session_epoch=1)
        assert answer["error_code"] == SESSION_NOT_FOUND
