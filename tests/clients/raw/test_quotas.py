"""Quotas throttle the client that exceeds them, and no other client (C76)."""
import time

import pytest

from messages import ask
from raw import api, wire
from raw.records import batch
from target import until

RATE = 100_000
BURST = 10 * RATE  # an idle client may use ten seconds of its quota at once


def set_quota(conn, who, key, rate, kind="client-id"):
    """`who` is a client id (None: the default) or an address. A rate of None removes the quota."""
    answer = ask(conn, "AlterClientQuotas", 0, entries=[
        {"entity": [{"entity_type": kind, "entity_name": who}],
         "ops": [{"key": key, "value": rate or 0, "remove": rate is None}]}])
    assert answer["entries"][0]["error_code"] == 0, answer


@pytest.fixture
def client_id(target):
    return target.unique("client")


@pytest.fixture
def quota(admin, client_id):
    made = []

    def make(key, rate=RATE, who=client_id, kind="client-id"):
        set_quota(admin, who, key, rate, kind)
        made.append((who, key, kind))

    yield make
    for who, key, kind in made:
        set_quota(admin, who, key, None, kind)


def produce_over_quota(conn, topic):
    """Produces until throttled. Returns bytes sent, throttle time, and the last latency in ms.
    The third batch exceeds the quota by over two seconds, so a slow sync makes no difference."""
    sent = 0
    while True:
        records = batch([bytes(440_000)])
        began = time.monotonic()
        answer = api.produce(conn, topic, records)
        took_ms = (time.monotonic() - began) * 1000
        sent += len(records)
        assert answer.error == 0 and sent < 3 * BURST
        if answer.throttle:
            return sent, answer.throttle, took_ms


def test_c76_producer_over_its_rate_is_answered_first_and_then_not_read_from(
        target, topic, client_id, quota):
    quota("producer_byte_rate")
    with target.leader(topic, client_id=client_id) as conn, target.leader(topic) as other:
        sent, throttle_ms, took_ms = produce_over_quota(conn, topic)
        assert BURST * 0.9 < sent < BURST * 1.5
        assert took_ms < throttle_ms
        began = time.monotonic()
        waiting = conn.send(wire.PRODUCE, 7, api.produce_body(topic, batch([b"x"])))
        assert api.produce(other, topic, batch([b"y"])).throttle == 0
        conn.receive(wire.PRODUCE, 7, waiting)
        assert time.monotonic() - began > (throttle_ms - took_ms) / 1000 * 0.8


def test_c76_all_connections_of_a_client_id_share_its_quota(target, topic, client_id, quota):
    quota("producer_byte_rate")
    with target.leader(topic, client_id=client_id) as one:
        produce_over_quota(one, topic)
    with target.leader(topic, client_id=client_id) as another:
        assert api.produce(another, topic, batch([bytes(5000)])).throttle > 0


def test_c76_consumer_over_its_rate_gets_nothing_and_all_of_it_later(
        target, topic, client_id, quota):
    with target.leader(topic) as producer:
        for _ in range(150):
            assert api.produce(producer, topic, batch([bytes(10_000)])).error == 0
    quota("consumer_byte_rate")
    with target.leader(topic, client_id=client_id) as conn:
        first = api.fetch(conn, [(topic, 0, 0)], 7, partition_max_bytes=10_000_000)
        assert first.throttle == 0
        got = len(first.partitions[0].records)
        assert 0 < got <= BURST, "one answer has no more than the quota of ten seconds"
        offset = got // 10_000
        # The broker allows up to eleven seconds of the quota, depending on when this arrives.
        second = api.fetch(conn, [(topic, 0, offset)], 7, partition_max_bytes=150_000)
        assert second.throttle > 0 and not any(p.records for p in second.partitions)
        third = api.fetch(conn, [(topic, 0, offset)], 7, partition_max_bytes=15_000)
        while third.throttle:
            third = api.fetch(conn, [(topic, 0, offset)], 7, partition_max_bytes=15_000)
        assert third.partitions[0].records


def test_c76_batch_larger_than_the_quota_gives_at_once_is_not_held_back_for_ever(
        target, topic, client_id, quota):
    """Apache Kafka holds it back for ever."""
    if target.is_kafka:
        pytest.skip("a consumer hangs there")
    with target.leader(topic) as producer:
        for _ in range(2):
            assert api.produce(producer, topic, batch([bytes(100_000)])).error == 0
    quota("consumer_byte_rate", 1000)
    with target.leader(topic, client_id=client_id) as conn:
        first = api.fetch(conn, [(topic, 0, 0)], 7)
        assert first.throttle > 0 and len(first.partitions[0].records) > 100_000
    with target.leader(topic, client_id=client_id) as conn:
        second = api.fetch(conn, [(topic, 0, 1)], 7)
        assert second.throttle > 0 and not any(p.records for p in second.partitions)


def test_c76_quota_that_is_removed_holds_nobody_back(target, topic, client_id, admin):
    set_quota(admin, client_id, "producer_byte_rate", RATE)
    with target.leader(topic, client_id=client_id) as conn:
        produce_over_quota(conn, topic)
    set_quota(admin, client_id, "producer_byte_rate", None)
    with target.leader(topic, client_id=client_id) as conn:
        assert api.produce(conn, topic, batch([bytes(50000)])).throttle == 0


def test_c76_more_specific_quota_counts(target, topic, client_id, quota):
    quota("producer_byte_rate", 1, who=None)
    quota("producer_byte_rate", 1e9)
    with target.leader(topic, client_id=client_id) as conn:
        assert api.produce(conn, topic, batch([bytes(50000)])).throttle == 0
    with target.leader(topic, client_id=f"{client_id}-other") as conn:
        assert api.produce(conn, topic, batch([bytes(50000)])).throttle > 0


def test_c76_client_that_keeps_the_broker_busy_is_held_back(target, client_id, quota):
    quota("request_percentage", 0.01)
    with target.connect(client_id=client_id) as conn, target.connect() as other:
        assert until(lambda: ask(conn, "DescribeConfigs", 4, resources=[
            {"resource_type": 4, "resource_name": "1"}])["throttle_time_ms"], pause_s=0) <= 1000
        assert ask(other, "ListGroups", 4)["throttle_time_ms"] == 0


def new_topics(target, count, partitions=1):
    return [{"name": target.unique("topic"), "num_partitions": partitions,
             "replication_factor": 1} for _ in range(count)]


def test_c76_too_many_partitions_are_refused_to_clients_that_know_it(target, client_id, quota):
    """KIP-599: a burst of any size is accepted, and later requests are throttled for it."""
    quota("controller_mutation_rate", 2)
    with target.connect(client_id=client_id) as conn:
        first, second = (ask(conn, "CreateTopics", 7, timeout_ms=10000, topics=new_topics(
            target, 1, partitions)) for partitions in (30, 1))
        assert first["topics"][0]["error_code"] == 0
        assert second["topics"][0]["error_code"] == 89
        assert 1000 < second["throttle_time_ms"] <= 4000
        name = first["topics"][0]["name"]
        more = ask(conn, "CreatePartitions", 3, timeout_ms=10000, topics=[
            {"name": name, "count": 31, "assignments": None}])
        gone = ask(conn, "DeleteTopics", 6, timeout_ms=10000, topics=[{"name": name}])
        assert more["results"][0]["error_code"] in (0, 89), "by now its time may have come"
        assert gone["responses"][0]["error_code"] in (0, 89)


def test_c76_older_admin_clients_are_slowed_down_instead(target, client_id, quota):
    quota("controller_mutation_rate", 2)
    with target.connect(client_id=client_id) as conn:
        answer = ask(conn, "CreateTopics", 5, timeout_ms=10000, topics=new_topics(target, 1, 30))
        assert answer["topics"][0]["error_code"] == 0
        assert 3000 < answer["throttle_time_ms"] <= 4000


def test_c76_address_that_connects_too_often_is_sent_away_after_a_while(target, quota):
    """KIP-612."""
    address = "127.0.0.76"
    quota("connection_creation_rate", 1, address, "ip")
    for _ in range(40):
        began = time.monotonic()
        with target.connect(source=address) as conn:
            try:
                api.api_versions(conn)
            except wire.Closed:
                break
    else:
        pytest.fail("it may connect as often as it likes")
    assert time.monotonic() - began > 0.3, "not at once, or it would come back at once"
    with target.connect(source="127.0.0.77") as other:
        assert api.api_versions(other).error == 0
