"""ApiVersions, and what a broker does with requests it cannot serve (T01-T08, C15)."""
import struct

import pytest

from raw import api, groups, wire
from raw.wire import Reader


def test_t01_produce_is_advertised_from_0_so_that_old_librdkafka_compresses(admin):
    assert api.api_versions(admin, 3).keys[wire.PRODUCE][0] == 0


def test_t02_join_group_is_advertised_from_0_so_that_old_librdkafka_finds_coordinators(admin):
    keys = api.api_versions(admin, 3).keys
    for key in (wire.JOIN_GROUP, wire.SYNC_GROUP, wire.HEARTBEAT, wire.LEAVE_GROUP,
                wire.FIND_COORDINATOR):
        assert keys[key][0] == 0


@pytest.mark.parametrize("version", range(6))
def test_t05_every_api_versions_answer_has_a_header_without_tags(admin, version):
    answer = api.api_versions(admin, version)
    assert answer.error == 0
    assert answer.keys[wire.API_VERSIONS] == (0, 5)


@pytest.mark.parametrize("version", [6, 9, 300])
def test_t06_unknown_api_versions_version_is_answered_in_v0_with_the_range(admin, version):
    sent = admin.send(wire.API_VERSIONS, version, api.api_versions_body(3))
    r = Reader(admin.receive_frame())
    assert (r.i32(), r.i16()) == (sent, 35)
    keys = r.array(lambda: (r.i16(), r.i16(), r.i16()))
    assert (wire.API_VERSIONS, 0, 5) in keys
    assert api.api_versions(admin, 3).error == 0, "the connection goes on"


@pytest.mark.parametrize("name", ["a b", "", "-x", "x-", "ü"])
def test_t07_bad_client_software_name_is_an_invalid_request(admin, name):
    assert api.api_versions(admin, 3, name=name).error == 42


def test_t07_good_client_software_names_are_taken(admin):
    for name in ("a", "lib.rd-kafka9", "A.B"):
        assert api.api_versions(admin, 3, name=name).error == 0


def test_t08_features_with_minimum_zero_are_hidden_before_version_4(admin):
    r = Reader(api.api_versions(admin, 3).tags.get(0, b"\x01"), flexible=True)
    for _, low, _, _ in r.array(lambda: (r.string(), r.i16(), r.i16(), r.tags())):
        assert low > 0


def test_t08_finalized_features_have_an_epoch(admin):
    tags = api.api_versions(admin, 4).tags
    if 2 in tags:
        assert struct.unpack(">q", tags[1])[0] >= 0


def test_c15_version_5_with_the_right_cluster_and_node_is_served(admin):
    answer = api.metadata(admin, [], 4)
    node = next(n for n, address in answer.brokers.items() if address == admin.address)
    for cluster_id, node_id in ((answer.cluster_id, node), (None, -1)):
        assert api.api_versions(admin, 5, cluster_id=cluster_id, node_id=node_id).error == 0


def test_c15_version_5_with_only_one_of_cluster_and_node_is_an_invalid_request(admin):
    answer = api.metadata(admin, [], 4)
    assert api.api_versions(admin, 5, cluster_id=answer.cluster_id, node_id=-1).error == 42
    assert api.api_versions(admin, 5, cluster_id=None, node_id=1).error == 42


def test_c15_version_5_with_a_wrong_cluster_or_node_says_rebootstrap(target, admin, kind):
    answer = api.metadata(admin, [], 4)
    node = next(n for n, address in answer.brokers.items() if address == admin.address)
    for cluster_id, node_id in ("elsewhere", node), (answer.cluster_id, node + 1):
        with target.connect(admin.address) as conn:
            assert api.api_versions(conn, 5, cluster_id=cluster_id, node_id=node_id).error == 129
            if kind == "millrace":  # Java does not close a connection that it made to a coordinator
                assert conn.is_closed()


def test_java_at_the_wrong_broker_of_its_cluster_is_only_disconnected(target, admin, kind):
    if kind != "millrace":
        pytest.skip("Apache Kafka answers REBOOTSTRAP_REQUIRED")
    answer = api.metadata(admin, [], 4)
    node = next(n for n, address in answer.brokers.items() if address == admin.address)
    java = {"name": "apache-kafka-java", "node_id": node + 1}
    with target.connect(admin.address) as conn:
        conn.send(wire.API_VERSIONS, 5,
                  api.api_versions_body(5, cluster_id=answer.cluster_id, **java))
        assert conn.is_closed()
    with target.connect(admin.address) as conn:
        assert api.api_versions(conn, 5, cluster_id="elsewhere", **java).error == 129


def test_c15_every_node_tells_the_same_cluster_id(target):
    ids = set()
    for address in target.addresses:
        with target.connect(address) as conn:
            ids.add(api.metadata(conn, [], 4).cluster_id)
            ids.add(api.describe_cluster(conn).cluster_id)
    assert len(ids) == 1 and ids.pop()


# Versions that are too old. cluster_abuse has those that are too new, and malformed frames.
CLOSED = {
    "produce_v0_though_advertised": (wire.PRODUCE, 0, b""),
    "produce_v2_though_advertised": (wire.PRODUCE, 2, api.produce_body("x", b"", 3)[2:]),
    "fetch_v3": (wire.FETCH, 3, api.fetch_body([("x", 0, 0)], 4)),
}


@pytest.mark.parametrize("name", CLOSED)
def test_request_that_cannot_be_served_closes_its_connection_only(target, admin, name):
    with target.connect() as conn:
        conn.send(*CLOSED[name])
        assert conn.is_closed()
    assert api.api_versions(admin, 3).error == 0


def test_null_client_id_is_served(target):
    with target.connect() as conn:
        conn.send_frame(struct.pack(">hhih", wire.API_VERSIONS, 0, 5, -1))
        assert Reader(conn.receive_frame()).i32() == 5


def test_find_coordinator_may_be_the_first_request_of_a_connection(target, group):
    with target.connect() as conn:
        groups.find_coordinator(conn, group, version=0)


def test_b01_pipelined_requests_are_answered_in_order(target, shared_topic):
    with target.leader(shared_topic) as conn:
        end = end_of(conn, shared_topic)
        slow = conn.send(wire.FETCH, 4, api.fetch_body([(shared_topic, 0, end)], max_wait_ms=300))
        quick = [conn.send(wire.API_VERSIONS, 0, b"") for _ in range(20)]
        conn.receive(wire.FETCH, 4, slow)
        for sent in quick:
            conn.receive(wire.API_VERSIONS, 0, sent)


def end_of(conn, topic):
    return api.list_offsets(conn, topic, -1).offset
