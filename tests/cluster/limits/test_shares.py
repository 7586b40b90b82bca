"""A user who has used up the share of client.memory.max.bytes is refused. Others are served."""
import contextlib
import json
import socket

import pytest

from console_api import Api
from guarded import PASSWORDS, acl, create_acls
from messages import APIS, ask, encode
from metrics import scrape, value
from millrace_cluster import until
from raw import api
from raw.records import batch
from raw.streams_groups import Members, subtopology
from watched import watched_node

BUDGET = 32 << 20
GROWTH_MAX = 2 * BUDGET  # each test asks for several times as much
NOT_AVAILABLE = 15
TOPIC, PARTITIONS = "wide", 3
CLOSED = "its user has used up the share of client.memory.max.bytes"


@pytest.fixture(scope="module")
def node(request):
    for watched in watched_node(request, client_memory_max_bytes=BUDGET, num_network_threads=1,
                                group_min_session_timeout_ms=100):
        with watched.node.as_user("admin") as admin:
            create_acls(admin, *(acl(user, "ALL", kind, "*") for user in ("alice", "bob")
                                 for kind in ("TOPIC", "GROUP")))
            ask(admin, "CreateTopics", 7, timeout_ms=30000, topics=[
                {"name": name, "num_partitions": count, "replication_factor": 1}
                for name, count in ((TOPIC, PARTITIONS), ("large", 1))])
        yield watched


@pytest.fixture
def held(node):
    """Closes what a test holds. Then all memory must come back."""
    with contextlib.ExitStack() as stack:
        yield stack
    until(lambda: charged(node) < 2 << 20, what="the end of the charges")


def charged(node):
    return value(scrape(node.cluster, 1), "millrace_client_memory_bytes") or 0


def console(node, user):
    return Api(node.cluster, login=f"{user}:{PASSWORDS[user]}")


def join(conn, group, size):
    return ask(conn, "JoinGroup", 3, group_id=group, session_timeout_ms=600000,
               protocol_type="x", protocols=[{"name": "x", "metadata": bytes(size)}])


def test_members_of_classic_groups(node, held):
    alice, bob = (held.enter_context(node.node.as_user(user)) for user in ("alice", "bob"))
    with node.cost() as cost:
        joined = {f"big-{n}": join(alice, f"big-{n}", 1 << 20) for n in range(100)}
    assert {answer["error_code"] for answer in joined.values()} == {0, NOT_AVAILABLE}
    assert cost.lasting < GROWTH_MAX
    joined["of-bob"] = join(bob, "of-bob", 1 << 20)
    assert joined["of-bob"]["error_code"] == 0
    assert 'used up its share, refusing it limit=client.memory.max.bytes who="alice"' in \
        node.cluster.log(1)
    for group, answer in joined.items():
        ask(bob, "LeaveGroup", 0, group_id=group, member_id=answer["member_id"])


def test_members_of_consumer_groups(node, held):
    alice = held.enter_context(node.node.as_user("alice"))
    names = [f"{n:0200}" for n in range(2500)]

    def beat(member, **fields):
        return ask(alice, "ConsumerGroupHeartbeat", 1, group_id=f"new-{member}",
                   member_id=str(member), **fields)["error_code"]
    errors = [beat(n, rebalance_timeout_ms=1000, subscribed_topic_names=names, topic_partitions=[])
              for n in range(40)]
    assert set(errors) == {0, NOT_AVAILABLE}
    assert {beat(n, member_epoch=-1) for n, error in enumerate(errors) if error == 0} == {0}


def test_topologies_of_streams_groups(node, held):
    alice = held.enter_context(node.node.as_user("alice"))
    subtopologies = [subtopology(0, [f"{n:0200}" for n in range(2500)])]
    members = [Members(lambda n=n, **fields: ask(alice, "StreamsGroupHeartbeat", 1,
                                                 group_id=f"app-{n}", **fields), subtopologies)
               for n in range(40)]
    errors = [group.join("m")["error_code"] for group in members]
    assert set(errors) == {0, NOT_AVAILABLE}
    for n in (n for n, error in enumerate(errors) if error == 0):
        assert members[n].beat("m", -1)["error_code"] == 0
        assert ask(alice, "DeleteGroups", 2, groups_names=[f"app-{n}"])["results"][0][
            "error_code"] == 0


def test_fetch_sessions(node, held):
    """They outlive their clients, so they must leave room for the user's requests."""
    alice, bob = (held.enter_context(node.node.as_user(user)) for user in ("alice", "bob"))
    body = api.fetch_body([(TOPIC, 1000 + n, 0) for n in range(5000)], 7, session=(0, 0))

    def session(conn):
        answer = conn.call(APIS["Fetch"].key, 7, body)
        return answer.i32(), answer.i16(), answer.i32()
    ids = []
    while len(ids) < 40 and 0 not in ids:
        ids.append(session(alice)[2])
    assert 2 < len(ids) < 40
    assert alice.call(APIS["Fetch"].key, 7, api.fetch_body(
        [(TOPIC, 1000 + n, 0) for n in range(15000)], 7)).data
    ids.append(session(bob)[2])
    assert ids[-1] != 0
    for one in ids:
        ask(bob, "Fetch", 7, replica_id=-1, session_id=one, session_epoch=-1)


def deaf(node, held, user):
    conn = held.enter_context(node.node.as_user(user, mechanism="PLAIN"))
    conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    return conn


@pytest.mark.parametrize("parked", [False, True])
def test_answers_that_nobody_reads(node, held, parked):
    """They wait in the connection, or behind a request that waits."""
    body = encode("DescribeConfigs", 1, {"resources": [
        {"resource_type": 2, "resource_name": TOPIC, "configuration_keys": None}] * 300})
    closed = node.cluster.log(1).count(CLOSED)
    with node.cost() as cost:
        for _ in range(10):
            conn = deaf(node, held, "alice")
            if parked:
                conn.send(APIS["Fetch"].key, 4, api.fetch_body([(TOPIC, 0, 0)], 4, 600000))
            for _ in range(40):
                conn.send(APIS["DescribeConfigs"].key, 1, body)
        # No exact count is right. A connection is charged only for the answers that wait in it,
        # and a refusal frees room, so their order decides how many fit into the share. The exact
        # promise is the bound on the node's memory below.
        until(lambda: node.cluster.log(1).count(CLOSED) >= closed + 5, 90)
        with node.node.as_user("bob") as bob:
            assert len(bob.call(APIS["DescribeConfigs"].key, 1, body).data) > 300_000
    assert cost.peak < GROWTH_MAX


def test_requests_that_wait_do_not_keep_the_memory_of_requests(make_cluster):
    cluster = make_cluster(1, queued_max_request_bytes=1 << 20)
    cluster.create_topic("quiet", 1, 1)
    with cluster.connect(1) as waiting, cluster.connect(1) as other:
        waiting.send(APIS["Fetch"].key, 12, encode("Fetch", 12, {
            "replica_id": -1, "max_wait_ms": 600000, "min_bytes": 1 << 30, "max_bytes": 1 << 30,
            "rack_id": "r" * 32000, "topics": [{"topic": "quiet", "partitions": [{}]}],
            "forgotten_topics_data": [{"topic": "t" * 32000}] * 30}))
        for _ in range(5):
            assert api.produce(other, "quiet", batch([bytes(200_000)])).error == 0


def test_a_fetch_that_is_woken_again_and_again_does_not_grow(node, held):
    alice, bob = (held.enter_context(node.node.as_user(user)) for user in ("alice", "bob"))
    alice.send(APIS["Fetch"].key, 4, api.fetch_body(
        [(TOPIC, 1, 0)] + [(TOPIC, 2, 0)] * 2000, 4, 600000, min_bytes=1 << 25))
    with node.cost() as cost:
        for _ in range(100):
            assert api.produce(bob, TOPIC, batch([b"x"]), partition=1).error == 0
    assert cost.lasting < 4 << 20


def test_a_list_whose_answer_would_not_fit_is_not_served(node):
    body = encode("OffsetFetch", 1, {"group_id": "g", "topics": [{"name": TOPIC}]})
    count = 1_000_000
    with node.cost() as cost, node.node.as_user("alice") as conn:
        conn.send(APIS["OffsetFetch"].key, 1,
                  body[:-4] + count.to_bytes(4, "big") + bytes(4 * count))
        assert conn.is_closed()
    assert cost.peak < GROWTH_MAX


def test_a_long_list_of_offsets_is_answered_like_short_ones(node):
    def fetched(partitions):
        answer = ask(conn, "OffsetFetch", 7, group_id="listed", require_stable=True, topics=[
            {"name": name, "partition_indexes": partitions} for name in (TOPIC, "large", "none")])
        return [topic["partitions"][:4] for topic in answer["topics"]]
    with node.node.as_user("alice") as conn:
        ask(conn, "OffsetCommit", 2, group_id="listed", topics=[{"name": name, "partitions": [
            {"partition_index": index, "committed_offset": len(name) + index,
             "committed_metadata": name * index} for index in indexes]}
            for name, indexes in ((TOPIC, (0, 2)), ("large", (0,)))])
        assert fetched(list(range(400))) == fetched(list(range(4)))
        assert [p["committed_offset"] for p in fetched([0, 1, 2])[0]] == [4, -1, 6]


def test_bodies_of_the_console(node):
    body = b'{"name":[' + b"0," * 1_000_000 + b"0]}"
    with node.cost() as cost:
        assert console(node, "alice").refusal("POST", "topics", body) == (413, "MESSAGE_TOO_LARGE")
    assert cost.peak < 10 * len(body)


@pytest.mark.parametrize("route", ["messages?whole=true", "messages/download"])
def test_large_records_in_the_console(node, held, route):
    """The record is small on the disk, and in JSON larger than a socket's buffers."""
    path = f"/api/v1/topics/large/{route}"
    with node.node.as_user("alice") as conn:
        if api.list_offsets(conn, "large", -1).offset == 0:
            assert api.produce(conn, "large", batch([bytes(900_000)], codec=1)).error == 0
    alice, statuses = console(node, "alice"), []
    with node.cost() as cost:
        for _ in range(24):
            connection = held.enter_context(contextlib.closing(alice.connect()))
            connection.sock = socket.socket()
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            connection.sock.connect(("127.0.0.1", alice.port))
            connection.request("GET", path, headers=alice.headers)
            statuses.append(held.enter_context(connection.getresponse()).status)
    assert set(statuses) == {200, 429} and cost.peak < GROWTH_MAX
    assert console(node, "bob").get("topics/large/messages")["items"]


def test_tails(node, held):
    alice, path = console(node, "alice"), f"topics/{TOPIC}/messages/tail"
    for _ in range(32):
        held.enter_context(alice.lines(path, partition=0))
    assert alice.refusal("GET", path) == (429, "THROTTLING_QUOTA_EXCEEDED")
    assert console(node, "admin").ask("GET", f"topics/{TOPIC}/messages/download")[0] == 200


def doubling(count):
    return "WITH a0 AS (SELECT 1 x), " + ", ".join(
        f"a{n + 1} AS (SELECT (SELECT x FROM a{n}) + (SELECT x FROM a{n}) x)"
        for n in range(count)) + f" SELECT * FROM a{count}"


ONE_FUNCTION = "SELECT length(trim(printf('%.*c',200000,'a'), printf('%.*c',20000,'b')||'a'))"


@pytest.mark.parametrize("query, said", [(doubling(21), "stopped"), (ONE_FUNCTION, "after 2 s")],
                         ids=["compiling", "one function"])
def test_sql_is_stopped_wherever_it_is(node, query, said):
    with node.cost() as cost:
        status, answer = console(node, "admin").ask("POST", "sql", {"query": query})
    assert status == 400 and said in answer["message"] and cost.peak < 4 << 20


def test_one_row_of_sql_is_not_larger_than_an_answer_may_be(node):
    query = "SELECT " + ", ".join(["hex(zeroblob(120000))"] * 40)
    answer = console(node, "admin").do("POST", "sql", {"query": query})
    assert answer["cut"] and answer["rows"] == []


def test_sql_does_not_get_the_variables_of_the_node(node):
    def variables():
        with contextlib.suppress(OSError):
            for file in (node.proc / "task").glob("*/children"):
                for child in (node.proc.parent / pid for pid in file.read_text().split()):
                    if (child / "cmdline").read_bytes() not in (b"", own):
                        return [(child / "environ").read_bytes()]
        return None
    own = (node.proc / "cmdline").read_bytes()
    assert b"MALLOC_" in (node.proc / "environ").read_bytes()
    with contextlib.closing((sql := console(node, "admin")).connect()) as connection:
        connection.request("POST", "/api/v1/sql", json.dumps({"query": ONE_FUNCTION}),
                           {"Content-Type": "application/json", **sql.headers})
        assert b"MALLOC_" not in until(variables)[0]
        connection.getresponse().read()


def test_sql_does_not_hold_up_a_stop(make_cluster):
    cluster = make_cluster(1)
    with contextlib.closing(Api(cluster).connect()) as connection:
        def is_running():
            connection.close()
            connection.request("POST", "/api/v1/sql", json.dumps({"query": ONE_FUNCTION}),
                               {"Content-Type": "application/json"})
            return Api(cluster).ask("POST", "sql", {"query": "SELECT 1"})[0] == 429
        until(is_running)
        cluster.stop(1)
    assert "node: stopped" in cluster.log(1)
