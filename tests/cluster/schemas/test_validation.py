"""Topics that accept only records with a registered schema."""
import json
import struct
import uuid
from calm import PAUSED_STAY
from concurrent.futures import ThreadPoolExecutor

import manual
import pytest
from cluster_fixtures import clusters
from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import SerializationContext
from console_api import Api
from millrace_cluster import until
from moves import Side
from queue_member import REJECT, Queue
from raw import api, wire
from raw.records import batch
from registries import Registry, with_registry

IDS = {"confluent.value.schema.validation": "true"}
CONTENT = {"value.schema.content.validation": "true"}
NOT_LEADER, INVALID_RECORD = 6, 87
NOTE = b"\4hi"


def record(name="shop.Order", **more):
    return json.dumps({"type": "record", "name": name,
                       "fields": [{"name": "note", "type": "string"}], **more})


def framed(number, body=NOTE):
    return struct.pack(">bi", 0, number) + body


@pytest.fixture(scope="module")
def nodes(request, tmp_path_factory):
    """Their caches hold one schema, so most requests wait for a parser."""
    made = clusters(tmp_path_factory.mktemp("nodes"), lambda: request.session.testsfailed)
    yield with_registry(next(made), 3, **{"schema.registry.cache.bytes": 0})
    next(made, None)


@pytest.fixture
def registry(nodes):
    return Registry(nodes, 1)


def refusals(cluster, topic, values, **fields):
    """Sends one batch, and returns the reasons by index."""
    def attempt():
        with cluster.connect(cluster.leader(topic)) as conn:
            answer = api.produce(conn, topic, batch(values, **fields), version=9)
        return answer.error != NOT_LEADER and answer
    answer = until(attempt)
    assert answer.error == (INVALID_RECORD if answer.record_errors else 0)
    return dict(answer.record_errors)


def await_end(cluster, topic, offset):
    def look():
        with cluster.connect(cluster.leader(topic)) as conn:
            return api.list_offsets(conn, topic, -1).offset == offset
    until(look, what=f"{offset} records in {topic}")


def test_the_manuals_commands_let_a_real_serializer_pass_and_nothing_else(nodes, registry):
    nodes.create_topic("orders")
    assert not [name for name in Side(nodes).settings("orders") if "validation" in name]
    for command, in manual.blocks("schemas.md", "Validation"):
        manual.run(f"{command} -b {nodes.bootstrap()}", nodes, 1)
    with nodes.connect(nodes.leader("orders")) as conn:
        until(lambda: "content.validation" in str(api.describe_configs(conn, 2, "orders")))
    serializer = AvroSerializer(SchemaRegistryClient({"url": registry.url}), record())
    good = serializer({"note": "hi"}, SerializationContext("orders", "value"))
    producer = Producer({"bootstrap.servers": nodes.bootstrap(), "enable.idempotence": True})
    errors = []
    for value in good, good + b"!", good:
        producer.produce("orders", value, on_delivery=lambda e, _: errors.append(e and e.code()))
        assert producer.flush(60) == 0
    assert errors == [None, INVALID_RECORD, None]
    assert "no schema id" in manual.run("echo a | millrace produce orders", nodes, 1, status=1)
    status, answer = Api(nodes).ask("POST", "topics/orders/messages", {"value": "a"})
    assert status == 400 and "no schema id" in str(answer)
    await_end(nodes, "orders", 2)


@pytest.mark.parametrize("codec", [0, 1])
def test_bad_records_are_named_by_index_and_their_batch_is_not_stored(nodes, registry, codec):
    topic = nodes.create_topic(f"ids-{codec}", **IDS)
    good = framed(registry.register(f"{topic}-value", record()), b"any content")
    foreign = framed(registry.register(f"{topic}-key", record("Key")))
    assert refusals(nodes, topic, [good, b"text", None, framed(9999), foreign], codec=codec) == {
        1: "the value has no schema id; this topic needs a schema registry's serializer",
        3: "the value has the schema id 9999, which is not in this cluster's registry",
        4: f"the value has the schema id {foreign[4]}, which is not registered under the subject "
           f"{topic}-value"}
    assert list(refusals(nodes, topic, [b""] * 1500, codec=codec)) == list(range(1000))
    assert not refusals(nodes, topic, [good, None], keys=[b"a", b"b"], codec=codec)
    await_end(nodes, topic, 2)


@pytest.mark.parametrize("kind, schema, good, bad, words", [
    ("AVRO", record(), NOTE, b"\2\xff", "field note: a string is not UTF-8"),
    ("PROTOBUF", 'syntax = "proto3"; message M { string note = 1; }', b"\0\n\2hi", b"\0\n\3hi", ""),
    ("JSON", '{"type": "object"}', b"{}", b"{", ""),
], ids=["avro", "protobuf", "json"])
def test_content_must_decode(nodes, registry, kind, schema, good, bad, words):
    topic = nodes.create_topic(kind, **CONTENT)
    number = registry.register(f"{topic}-value", schema, kind)
    (index, reason), = refusals(nodes, topic, [framed(number, good), framed(number, bad)]).items()
    assert index == 1 and f"does not fit it: {words}" in reason


def test_a_key_may_have_a_guid_in_a_header_until_its_version_is_gone(nodes, registry):
    topic = nodes.create_topic("keyed", **{"key.schema.content.validation": "true"})
    guid = registry.ok("POST", "/subjects/keyed-key/versions", {"schema": record("K")})["guid"]
    headers = [(b"__key_schema_id", value) for value in (b"old", b"\1" + uuid.UUID(guid).bytes)]

    def send():
        return refusals(nodes, topic, [b"v", b"v"], keys=[NOTE, b""], headers=headers)

    registry.ok("DELETE", "/subjects/keyed-key")
    assert list(send()) == [1]
    registry.ok("DELETE", "/subjects/keyed-key?permanent=true")
    assert f"the key has the schema {guid}, which is not" in until(lambda: send().get(0))


@pytest.mark.parametrize("topic, strategy, prefix", [
    ("named", "io.confluent.kafka.serializers.subject.RecordNameStrategy", ""),
    ("both", "TopicRecordNameStrategy", "both-")])
def test_a_subject_may_be_named_after_the_record(nodes, registry, topic, strategy, prefix):
    nodes.create_topic(topic, **IDS, confluent_value_subject_name_strategy=strategy)
    avro = registry.register(prefix + "a.Paid", record("a.Paid"))
    two = registry.register(prefix + "a.First", "package a; message First {} message Second {}",
                            "PROTOBUF")
    nameless = registry.register(f"{topic}-value", '"string"')
    found = refusals(nodes, topic, [framed(avro), framed(two, b"\0"), framed(two, b"\2\2"),
                                    framed(nameless)])
    assert list(found) == [2, 3]
    assert found[2].endswith(f"subject {prefix}a.Second") and "no record name" in found[3]


def test_a_topic_may_name_the_context_of_its_schemas(nodes, registry):
    topic = nodes.create_topic("apart", **CONTENT, confluent_schema_validation_context_name=".shop")
    registry.register("apart-value", '"boolean"')
    own = registry.register(":.shop:apart-value", record())
    other = registry.register(":.shop:other", record("Other"))
    found = refusals(nodes, topic, [framed(own), framed(other), framed(other + 1)])
    assert list(found) == [1, 2]
    assert found[1].endswith("subject :.shop:apart-value") and found[2].endswith("context .shop")


def test_requests_that_wait_for_schemas_and_for_roles_keep_their_order(nodes, registry):
    topic = nodes.create_topic("ordered", replicas=1, **CONTENT)
    leader = nodes.leader(topic)
    values = [framed(registry.register("ordered-value", record(slow=[i] * 3000))) for i in range(3)]
    bodies = [api.produce_body(topic, batch(each), acks=1) for each in (values, [None]) * 2]

    def create(name):
        spec = api.topic_spec(name, -1, -1, assignments=[(i, [leader]) for i in range(40)])
        with nodes.connect(leader) as conn:
            api.create_topics(conn, [spec])

    offsets = []
    with nodes.connect(leader) as conn, ThreadPoolExecutor() as pool:
        for name in "abcde":
            creation = pool.submit(create, name)
            first = api.produce_body(name, batch([None]), partition=39, acks=1)
            while not creation.done() or not offsets:
                sent = [conn.send(wire.PRODUCE, 7, body) for body in (first, *bodies)]
                answers = [api.read_produce(conn.receive(wire.PRODUCE, 7, i), 7) for i in sent]
                assert {answer.error for answer in answers[1:]} <= {0, NOT_LEADER}
                offsets += [answer.base_offset for answer in answers[1:] if answer.error == 0]
        conn.send(wire.PRODUCE, 7, bodies[0])  # and leaves while it waits
    assert offsets == sorted(offsets)
    assert not refusals(nodes, topic, values)


def test_an_idempotent_producer_loses_only_its_bad_batches(nodes, registry):
    """Several batches are in flight behind each refused one, and the very first is refused."""
    topic = nodes.create_topic("pipelined", **IDS)
    number = registry.register(f"{topic}-value", record())
    values = [framed(number if i % 8 else 9999, b"%d" % i) for i in range(24)]
    producer = Producer({"bootstrap.servers": nodes.bootstrap(), "enable.idempotence": True,
                         "batch.num.messages": 1})
    errors, offsets = {}, []

    def delivered(error, message):
        errors[message.value()] = error and error.code()
        if not error:
            offsets.append(message.offset())

    for value in values:
        producer.produce(topic, value, partition=0, on_delivery=delivered)
    assert producer.flush(60) == 0
    assert [errors[value] for value in values] == ([INVALID_RECORD] + [None] * 7) * 3
    assert offsets == list(range(21))


def test_dead_letters_are_not_checked(nodes):
    nodes.create_topic("dlq.jobs", **CONTENT, errors_deadletterqueue_group_enable="true")
    queue = Queue(nodes, "jobs", errors_deadletterqueue_topic_name="dlq.jobs",
                  errors_deadletterqueue_copy_record_enable="true")
    queue.produce([b"unreadable"])
    with queue.member() as member:
        member.answer(member.take(), REJECT)
    await_end(nodes, "dlq.jobs", 1)


def test_a_mirror_copies_all_records_and_the_settings_once_there_are_schemas(make_cluster):
    source, target = Side(make_cluster(1)), Side(with_registry(make_cluster, 1))
    name, = IDS
    source.cluster.create_topic("old", replicas=1, **IDS)
    assert "schema.registry.listener" in refusals(source.cluster, "old", [framed(1)])[0]
    target.run("mirror", "create", "one", "--source", source.bootstrap(), "--topics", "old")
    target.await_sentence("one", "the registry here has no schemas")

    Registry(target.cluster, 1).register("new-value", record())
    source.cluster.create_topic("new", replicas=1)
    assert not refusals(source.cluster, "new", [b"from before"])
    source.set("new", name, "true")
    target.run("mirror", "create", "two", "--source", source.bootstrap(), "--topics", "new")
    await_end(target.cluster, "new", 1)
    until(lambda: target.settings("new").get(name) == "true")


def test_a_node_that_may_be_behind_refuses_no_id_for_good(make_cluster):
    cluster = with_registry(make_cluster, 3, **PAUSED_STAY)
    topic = cluster.create_topic("alone", replicas=1, **IDS)
    leader = cluster.leader(topic)
    for node in set(cluster.ids()) - {leader}:
        cluster.pause(node)
    with cluster.connect(leader, timeout_s=60) as conn:
        assert api.produce(conn, topic, batch([framed(1)]), acks=1).error == NOT_LEADER
