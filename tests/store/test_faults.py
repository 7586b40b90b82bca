"""Whatever the store does, each offset reads once, and the bucket has what the metadata names."""
import base64
import concurrent.futures
import dataclasses
import threading

import pytest

import metrics
from load import read_messages
from millrace_cluster import until
from raw import api
from s3 import KEY_ID, SECRET, Message, Proxy, refusal
from tiers import FIRST_PENDING, Tier, tier_settings

KAFKA_STORAGE_ERROR = 56
PREFIX = "faults/of.the_store"


@pytest.fixture(scope="module")
def proxy(server):
    with Proxy(server) as running:
        yield running


@pytest.fixture(scope="module")
def settings(server, proxy):
    return {**tier_settings(""), **server.settings(PREFIX, proxy.endpoint),
            "remote_storage_sweep_interval_ms": 500,  # SeaweedFS needs seconds for 1000 deletions
            "remote_storage_timeout_ms": 10000 if server.kind == "seaweedfs" else 1000}


class Bucket(Tier):
    def folder(self, topic):
        topic_id = self.nodes.metadata(self.nodes.live()[0], [topic], 12).topics[0].id
        name = base64.urlsafe_b64encode(topic_id.bytes).decode().rstrip("=")
        return "/".join([*self.store.keys(PREFIX)[0].split("/")[:3], name, "0", ""])

    def check(self, topic, values):
        self.await_only_in_store(topic, len(values))
        read = read_messages(self.nodes.bootstrap(), topic, 1, **{"fetch.error.backoff.ms": 50})
        assert [m.value() for m in read] == values
        folder = self.folder(topic)

        def is_exact():
            ranges = [tuple(map(int, key[len(folder):].split("-")[:2]))
                      for key in self.store.keys(folder) if key.endswith(".log")]
            return [0, *(end for _, end in ranges)] == [*(base for base, _ in ranges), len(values)]
        until(is_exact, what="one object for each offset")
        for node in self.nodes.ids():
            assert SECRET not in self.nodes.log(node) and KEY_ID not in self.nodes.log(node)


@pytest.fixture
def tier(shared, server):
    return Bucket(shared, server)


def flipped(body):
    return body[:len(body) // 2] + bytes([body[len(body) // 2] ^ 1]) + body[len(body) // 2 + 1:]


def test_records_come_back_through_pages_and_a_delay_of_150_ms(tier, proxy):
    topic = tier.create_topic("slow")
    values = tier.fill(topic, 600)
    tier.await_only_in_store(topic, 600)
    assert any(key.endswith(".page") for key in tier.store.keys(tier.folder(topic)))
    proxy.delay_s = 0.15
    try:
        tier.check(topic, values)
    finally:
        proxy.delay_s = 0


UPLOADS = {
    "busy": lambda proxy, request: refusal(503, "SlowDown"),
    "error_in_a_200": lambda proxy, request: refusal(200, "InternalError"),
    "200_of_a_web_server": lambda proxy, request: Message(200, b"Welcome"),
    "flipped_bit": lambda proxy, request: proxy.forward(
        dataclasses.replace(request, body=flipped(request.body)))}


@pytest.mark.parametrize("fault", UPLOADS)
def test_a_failed_upload_stops_no_producer_and_frees_no_disk(tier, proxy, fault):
    topic = tier.create_topic(f"up_{fault}")
    leader = tier.nodes.leader(topic)
    with proxy.faulty(lambda r: UPLOADS[fault](proxy, r) if r.method == "PUT" else None):
        values = tier.fill(topic, 20)
        until(lambda: metrics.value(metrics.scrape(tier.nodes, leader),
                                    "millrace_tier_failing_partitions", topic=topic),
              what="a failure")
        values += tier.fill(topic, 25)
        assert tier.offset(topic, FIRST_PENDING).offset <= 0
    tier.check(topic, values)


def test_an_upload_that_lands_after_its_timeout_and_its_leader_is_garbage(tier, proxy):
    topic = tier.create_topic("late")
    leader, thaw, landed = tier.nodes.leader(topic), threading.Event(), []

    def stall(request):
        if request.method != "PUT":
            return None
        proxy.hits += 1
        thaw.wait()
        landed.append(proxy.forward(request))
        return landed[-1]

    with proxy.faulty(stall):
        values = tier.fill(topic, 10)
        until(lambda: "no answer for" in tier.nodes.log(leader), what="a timeout")
        tier.nodes.stop(leader)
    tier.nodes.await_leader(topic, other_than=leader)
    values += tier.fill(topic, 30)
    tier.await_only_in_store(topic, 40)
    thaw.set()
    until(lambda: any(answer.status == 200 for answer in landed), what="the late upload")
    tier.nodes.start(leader)
    values += tier.fill(topic, 5)
    tier.check(topic, values)


def cut(proxy, request):
    answer = proxy.forward(request)
    return Message(answer.status, answer.body[:-9],
                   {**answer.headers, "content-length": len(answer.body)})


def damaged(proxy, request):
    answer = proxy.forward(request)
    return dataclasses.replace(answer, body=flipped(answer.body))


def ranged(proxy, request, wanted):
    headers = {k: v for k, v in {**request.headers, "range": wanted}.items() if v}
    return proxy.forward(dataclasses.replace(request, headers=headers))


READS = {"cut_body": cut, "flipped_bit": damaged,
         "200_for_a_range": lambda proxy, request: ranged(proxy, request, None),
         "other_range": lambda proxy, request: ranged(proxy, request, "bytes=1-20"),
         "missing": lambda proxy, request: refusal(404, "NoSuchKey")}


def test_a_failed_read_is_a_storage_error_and_never_a_skip(tier, proxy):
    topics = {fault: tier.create_topic(f"down_{fault}") for fault in READS}
    values = {topic: tier.fill(topic, 40) for topic in topics.values()}
    for topic in values:
        tier.await_only_in_store(topic, 40)
    faults = {tier.folder(topic): READS[fault] for fault, topic in topics.items()}

    def fail(request):
        found = [fault for folder, fault in faults.items() if folder in request.path]
        return found[0](proxy, request) if found and "range" in request.headers else None

    with concurrent.futures.ThreadPoolExecutor(len(topics)) as pool:
        with proxy.faulty(fail):
            for answer in pool.map(lambda topic: tier.fetch(topic, 7), values):
                assert (answer.error, bool(answer.records)) == (KAFKA_STORAGE_ERROR, False)
        list(pool.map(tier.check, values, values.values()))


@pytest.mark.parametrize("bulk", [True, False])
def test_a_deleted_topic_leaves_nothing_also_where_bulk_deletes_are_refused(tier, proxy, bulk):
    topic = tier.create_topic(f"deleted_{bulk}")
    tier.fill(topic, 40)
    tier.await_only_in_store(topic, 40)
    folder, singles = tier.folder(topic), []
    with concurrent.futures.ThreadPoolExecutor(4) as pool:  # more than one list has
        list(pool.map(lambda i: tier.store.ask("PUT", f"{folder}{i}"), range(1010 * bulk)))

    def watch(request):
        singles.extend([request] * (request.method == "DELETE" and folder in request.path))
        return refusal(501, "NotImplemented") if request.method == "POST" and not bulk else None

    with proxy.faulty(watch):
        with tier.nodes.connect(1) as conn:
            api.delete_topics(conn, [topic])
        until(lambda: not tier.store.keys(folder), 90, "an empty folder")
    assert bool(singles) != bulk
