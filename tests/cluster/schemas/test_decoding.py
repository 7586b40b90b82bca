"""The command line and the console read what Confluent's serializers write, and the reverse."""
import base64
import datetime
import decimal
import json
import socket
import ssl
import struct
import urllib.request
import uuid

import pytest
from confluent_kafka.schema_registry import (Schema, SchemaReference, SchemaRegistryClient,
                                             header_schema_id_serializer)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, message_factory, text_format

import manual
from certificates import Authority
from cluster_fixtures import clusters
from console_api import Api
from guarded import PASSWORDS, Guarded, acl, create_acls
from millrace_cluster import until
from registries import Registry, avro, with_registry
from schema_commands import other_registry, run

LARGE = 2**53 + 1
PRICE = decimal.Decimal("12345678901234567890.10")
NOTE = avro("Note", text="string")
PROTO_FILES = (
    'name: "shop/item.proto" package: "shop" syntax: "proto3" '
    'message_type { name: "Item" field { name: "name" number: 1 type: TYPE_STRING } }',
    'name: "sale.proto" package: "shop" syntax: "proto3" dependency: "shop/item.proto" '
    'message_type { name: "First" } '
    'message_type { name: "Sale" field { name: "id" number: 1 type: TYPE_INT64 } '
    'field { name: "item" number: 2 type: TYPE_MESSAGE type_name: ".shop.Item" } }')


@pytest.fixture(scope="module")
def nodes(request, tmp_path_factory):
    made = clusters(tmp_path_factory.mktemp("nodes"), lambda: request.session.testsfailed)
    yield with_registry(next(made), 3)
    next(made, None)


def coded(data):
    return None if data is None else {"base64": base64.b64encode(data).decode()}


def plain(value):
    return base64.b64decode(value["base64"]) if isinstance(value, dict) else value.encode()


def write(nodes, topic, *records):
    """Creates the topic. A record is a key, a value, and any headers."""
    nodes.create_topic(topic, replicas=1)
    lines = (json.dumps({"key": coded(key), "value": coded(value),
                         "headers": [[name, coded(data)] for name, data in headers]})
             for key, value, *headers in records)
    run("produce", topic, "--json", "-b", nodes.bootstrap(), stdin="\n".join(lines))


def note(number, text):
    return struct.pack(">BiB", 0, number, 2 * len(text)) + text.encode()


def search(api, topic, **query):
    def complete():
        found = api.get(f"topics/{topic}/messages", from_="oldest", **query)
        return not found["unavailable"] and not found["next"] and found
    return until(complete)


def exact(text):
    return json.loads(text, parse_float=decimal.Decimal)


def sale_in_avro(client, conf):
    client.register_schema("item", Schema(avro("Item", name=["null", "string"])))
    price = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}
    text = avro("Sale", id="long", item="Item", price=price,
                day={"type": "int", "logicalType": "date"})
    value = {"id": LARGE, "item": {"name": "tëa"}, "day": datetime.date(2026, 2, 14),
             "price": PRICE}
    schema = Schema(text, "AVRO", [SchemaReference("Item", "item", 1)])
    return (AvroSerializer(client, schema, conf=conf), AvroDeserializer(client), value,
            {**value, "day": "2026-02-14"})


def sale_in_protobuf(client, conf):
    files = [text_format.Parse(text.replace("number:", "label: LABEL_OPTIONAL number:"),
                               descriptor_pb2.FileDescriptorProto()) for text in PROTO_FILES]
    sale = message_factory.GetMessages(files)["shop.Sale"]
    return (ProtobufSerializer(sale, client, conf), ProtobufDeserializer(sale),
            sale(id=LARGE, item={"name": "tëa"}), {"id": str(LARGE), "item": {"name": "tëa"}})


def sale_in_json(client, conf):
    text = '{"title":"Sale","type":"object","properties":{"id":{"type":"integer"}}}'
    value = {"id": LARGE, "item": {"name": "tëa"}}
    return JSONSerializer(text, client, conf=conf), JSONDeserializer(text), value, value


@pytest.mark.parametrize("place", ["prefix", "header"])
@pytest.mark.parametrize("kind", [sale_in_avro, sale_in_protobuf, sale_in_json])
def test_records_travel_between_confluents_serializers_and_ours(nodes, kind, place):
    topic, at = f"{kind.__name__}-{place}", ("-b", nodes.bootstrap())
    conf = {"schema.id.serializer": header_schema_id_serializer} if place == "header" else {}
    serialize, deserialize, value, shown = kind(
        SchemaRegistryClient({"url": Registry(nodes, 1).url}), conf)
    context = SerializationContext(topic, "value", [("trace", b"1")])
    write(nodes, topic, (None, serialize(value, context), *context.headers))
    assert exact(run("consume", topic, "-e", "--decode", *at)) == shown

    api = Api(nodes, nodes.leader(topic) % 3 + 1)
    assert search(api, topic, json=f".id == {LARGE - 1} or .price >= {PRICE}1 or "
                  f".price != {PRICE}0")["items"] == []
    (hit,) = search(api, topic, json=".item.name == tëa", text=LARGE)["items"]
    assert exact(hit["value_decoded"]["json"]) == shown

    message = "shop.Sale" if kind is sale_in_protobuf else None
    schema = ("--schema", f"{topic}-value", *(("--message", message) if message else ()))
    exported = run("consume", topic, "-e", "--decode", "--json", *at)
    assert "Add --schema" in run("produce", topic, "--json", *at, stdin=exported, status=2)
    run("produce", topic, "--json", *schema, *at, stdin=exported)
    run("produce", topic, "-H", "trace=1", *schema, *at, stdin=hit["value_decoded"]["json"])
    api.do("POST", f"topics/{topic}/messages", {
        "value": hit["value_decoded"]["json"], "headers": hit["headers"],
        "value_subject": f"{topic}-value", "value_message": message})
    ours = search(api, topic, decode="false")["items"][1:]
    assert [(deserialize(plain(m["value"]), SerializationContext(topic, "value")), m["headers"])
            for m in ours] == [(value, [["trace", "1"]])] * 3


def test_each_reader_finds_the_context_of_a_record_and_of_its_references(nodes):
    r, at = Registry(nodes, 1), ("-b", nodes.bootstrap())
    text, to = avro("Whole", part="Part"), [{"name": "Part", "subject": "part", "version": 1}]
    for prefix, topic in ("", "home"), (":.a:", "abroad"), (":.b:", "beyond"):
        r.register(f"{prefix}part", avro("Part", **{topic: "string"}))
        r.register(f"{prefix}{topic}-value", text, references=to)
        r.register(f"{prefix}{topic}-key", avro("Key", **{f"{topic}_key": "int"}))
        guid = uuid.UUID(r.get(f"/subjects/{prefix}{topic}-value/versions/1")["guid"])
        write(nodes, topic, (None, b"\2x", ("__value_schema_id", b"\1" + guid.bytes)))
        key, value = {f"{topic}_key": 1}, {"part": {topic: "x"}}
        run("produce", topic, "--json", "--schema", f"{topic}-value", "--key-schema",
            f"{topic}-key", *at, stdin=json.dumps({"key": key, "value": value}))
        assert [exact(m["value_decoded"]["json"]) for m in search(Api(nodes), topic)["items"]] \
            == [value] * 2
    shown = [json.loads(line) for line in run(
        "consume", "home", "abroad", "beyond", "-e", "--decode", "--json", *at).splitlines()]
    assert len(shown) == 6
    for m in shown:
        assert m["value"] == {"part": {m["topic"]: "x"}}
        assert m["key"] == ({m["topic"] + "_key": 1} if m["offset"] else None)

    write(nodes, "named", (None, note(1, "x")), (None, note(999999, "x")))  # as by a record's name
    run("produce", "named", "--schema", "home-value", *at, stdin='{"part":{"home":"x"}}')
    assert "URL/contexts/.NAME" in run("consume", "named", "-e", "--decode", *at, status=1)
    run("config", "set", "topic", "named", "confluent.schema.validation.context.name=.b", *at)
    assert search(Api(nodes), "named")["items"][0]["value_decoded"]["json"] == '{"beyond":"x"}'


def test_a_producer_takes_no_schema_that_readers_would_look_for_elsewhere(nodes):
    r, at = Registry(nodes, 1), ("-b", nodes.bootstrap())
    nodes.create_topic("plain", replicas=1)
    r.register("near", NOTE)
    r.register(":.far:afar", NOTE)
    for option in "--schema", "--key-schema":
        assert "write :.far:afar" in run("produce", "plain", option, "afar", *at, stdin="",
                                         status=1)
    send = {"value": '{"text":"a"}', "value_subject": "afar"}
    assert Api(nodes).refusal("POST", "topics/plain/messages", send)[0] == 404
    inside = "--registry", f"{r.url}/contexts/.far"
    run("produce", "plain", "--schema", "afar", *inside, *at, stdin=send["value"])
    run("produce", "plain", "--schema", ":.far:afar", *at, stdin=send["value"])
    assert run("consume", "plain", "-e", "--decode", *inside, *at).split() == [send["value"]] * 2

    # The topic's own subject leads readers away from the default context, too.
    r.ok("PUT", "/mode/:.away:", {"mode": "IMPORT"})
    r.register(":.away:plain-value", avro("Other", other="string"), id=r.register("near", NOTE))
    assert "write :.:near" in run("produce", "plain", "--schema", "near", *at, stdin="", status=1)


def test_a_missing_reference_is_not_taken_from_another_context(nodes):
    r = Registry(nodes, 1)
    r.register(":.far:piece", avro("Piece", wrong="string"))
    r.ok("PUT", "/mode/torn-value", {"mode": "IMPORT"})
    number = r.register("torn-value", avro("Torn", piece="Piece"), id=5000,
                        references=[{"name": "Piece", "subject": "piece", "version": 1}])
    write(nodes, "torn", (None, note(number, "a")))
    assert "only another context" in run("consume", "torn", "-e", "--decode", "-b",
                                         nodes.bootstrap(), status=1)


@pytest.mark.parametrize("kind, text, bodies", [
    ("AVRO", f"[{avro('Paid', id='int')},{avro('Refunded', id='int')}]", ["000e", "020e"]),
    ("PROTOBUF", 'syntax = "proto3"; message Paid { int32 id = 1; } '
     "message Refunded { int32 id = 1; } message Sent { int32 parcel = 1; }",
     ["000807", "02020807", "02040807"])], ids=["avro", "protobuf"])
def test_an_export_keeps_the_kind_of_each_event(nodes, kind, text, bodies):
    topic, at = f"events-{kind}", ("--json", "-b", nodes.bootstrap())
    head = note(Registry(nodes, 1).register(f"{topic}-value", text, kind), "")[:5]
    values = [head + bytes.fromhex(body) for body in bodies]
    write(nodes, topic, *((None, value) for value in values))
    run("produce", topic, "--schema", f"{topic}-value", *at,
        stdin=run("consume", topic, "-e", "--decode", *at))
    assert [plain(m["value"]) for m in search(Api(nodes), topic)["items"]] == values * 2


def test_an_export_goes_to_a_schema_whose_message_has_another_name(nodes):
    r, at = Registry(nodes, 1), ("--json", "--schema", "renamed", "-b", nodes.bootstrap())
    text = 'syntax = "proto3"; message Shipment { int32 id = 1; }'
    head = note(r.register("renamed", text, "PROTOBUF"), "")[:5]
    line = {"topic": "old", "partition": 0, "offset": 0, "key": None, "value": {"id": 7},
            "value_decoded_by": "1", "value_message": "Sent", "headers": []}
    run("produce", "renamed", *at, stdin=json.dumps(line))
    line["value"]["@type"] = "Sent"  # so its old schema had another message with these keys
    assert "no message Sent" in run("produce", "renamed", *at, stdin=json.dumps(line), status=2)
    assert [plain(m["value"]) for m in search(Api(nodes), "renamed")["items"]] == [head + b"\0\b\7"]


def test_what_cannot_be_decoded_stays_and_is_reported(nodes):
    known = Registry(nodes, 1).register("mixed-value", NOTE)
    values = [note(known, "a"), b"text", None, note(999999, "b"), note(known, "c") + b"more"]
    write(nodes, "mixed", *((struct.pack(">q", 10**12), value) for value in values))
    said = run("consume", "mixed", "-e", "--decode", "-b", nodes.bootstrap(), status=1)
    assert said.startswith('{"text":"a"}\ntext\n\n') and "cmore\n" in said
    assert "offset 3: cannot decode the value by schema 999999" in said and "decoding: 2" in said
    found = search(Api(nodes), "mixed", json=".text")
    assert (len(found["items"]), found["read"]["undecoded"]) == (1, 2)
    assert [bool(m.get("value_decoded", {}).get("problem"))
            for m in search(Api(nodes), "mixed")["items"]] == [False] * 3 + [True] * 2


def test_input_is_encoded_as_people_write_it_up_to_the_first_misfit(nodes, tmp_path):
    nodes.create_topic("notes")
    Registry(nodes, 1).register("notes-key", '"string"')
    Registry(nodes, 1).register("notes-value", NOTE)
    produce = ("produce", "notes", "--schema", "notes-value:1", "-b", nodes.bootstrap())
    (tmp_path / "one").write_text('{\r\n"text": "1"}\r\n', encoding="utf-16")
    run(*produce, tmp_path / "one")
    run(*produce, "--key-schema", "notes-key", "-ZK\t", stdin='"k"\t{"text":"2"}\r\n"k"\t\r\n')
    said = run(*produce, stdin='\ufeff{\n "text": "3"\n}\n\n{"text":4}\n{"text":"5"}', status=2)
    assert "value in line 5" in said and "text" in said
    assert run("consume", "notes", "-eZK=", "--decode", "-b", nodes.bootstrap()).split() == [
        'NULL={"text":"1"}', '"k"={"text":"2"}', '"k"=NULL', 'NULL={"text":"3"}']
    api = Api(nodes)
    assert len(search(api, "notes", key="k")["items"]) == 2
    assert api.refusal("POST", "topics/notes/messages", {
        "value": "{}", "value_subject": "notes-value"}) == (400, "INVALID_RECORD")

    exported = {"offset": 0, "value": json.dumps({"text": "é" * 70000 + "end"})}
    run(*produce, "--json", stdin=json.dumps(exported))
    (cut,) = search(api, "notes", json=".text contains end")["items"]
    assert cut["cut"] and len(cut["value_decoded"]["json"].encode()) <= 65536


def test_downloads_and_exports_are_produced_again_with_the_same_bytes(nodes):
    known, at = Registry(nodes, 1).register("raw-value", NOTE), ("--json", "-b", nodes.bootstrap())
    header = "__value_schema_id", note(known, "")[:5]
    write(nodes, "raw", (note(known, "k"), note(known, "a")), (None, b"\2b", header))
    assert all(m["value_decoded"]["json"] for m in search(Api(nodes), "raw")["items"])
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    url = f"http://127.0.0.1:{Api(nodes).port}/api/v1/topics/raw/messages/download"
    with opener.open(url) as f:
        run("produce", "raw", *at, stdin=f.read().decode() + run("consume", "raw", "-e", *at))
    stored = [{**json.loads(line), "offset": 0}
              for line in run("consume", "raw", "-e", *at).splitlines()]
    assert stored == stored[:2] * 3


def test_settings_that_were_meant_for_other_software_stop_nothing(make_cluster, tmp_path):
    left = {"schema.registry.url": "mock://tests",
            "schema.registry.ssl.truststore.location": f"{tmp_path}/missing.jks",
            "schema.registry.ssl.key.password": "unused"}
    node = with_registry(make_cluster, 1, **left)
    (tmp_path / "client").write_text("".join(f"{key}={value}\n" for key, value in left.items()))
    at = "-F", tmp_path / "client", "-b", node.bootstrap()
    run("config", "set", "broker", "default", "schema.registry.url=stored", *at)
    write(node, "open", (None, note(Registry(node, 1).register("open-value", NOTE), "a")))
    assert run("consume", "open", "-e", *at).endswith("a\n")
    assert decoded(Api(node)) == ['{"text":"a"}']


def test_a_group_does_not_pass_a_record_while_the_registry_is_away(nodes):
    known = Registry(nodes, 1).register("away-value", NOTE)
    write(nodes, "away", (None, note(known, "a")))
    consume = ("consume", "away", "-e", "-g", "g", "-o", "beginning", "--decode", "-b",
               nodes.bootstrap(), "--registry")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        url = f"http://ann:hidden@127.0.0.1:{closed.getsockname()[1]}"
        said = run(*consume, url, status=3)
        assert "does not answer" in said and "hidden" not in said
        assert run(*consume, f"{url}, {Registry(nodes, 2).url}/") == '{"text":"a"}\n'


def test_keys_that_look_like_ids_do_not_flood_the_registry(nodes):
    write(nodes, "longs", *((struct.pack(">q", n << 30), note(7, "a")) for n in range(1, 1000)))
    with other_registry({"/schemas/ids/7": {"schema": NOTE}}) as (url, asked):
        assert run("consume", "longs", "-e", "--decode", "-b", nodes.bootstrap(), "--registry", url,
                   "-X", "bearer.auth.token=t") == '{"text":"a"}\n' * 999
    assert len(asked) < 100 and asked.count(
        ("/schemas/ids/7?subject=longs-value", "Bearer t")) == 1


def test_the_commands_of_the_manual_work(nodes, tmp_path, monkeypatch):
    (tmp_path / "millrace").mkdir()
    (tmp_path / "millrace/own.properties").write_text(f"bootstrap.servers={nodes.bootstrap()}")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv("MILLRACE_PROFILE", "own")
    nodes.create_topic("orders")
    words = {"$api": f"-f --noproxy '*' http://127.0.0.1:{Api(nodes).port}/api/v1"}
    for heading, shown in (("First steps", f'{{"id":{LARGE}}}'), ("Managing schemas", "Deleted"),
                           ("The console", '{\\"id\\":7}')):
        (block,) = manual.blocks("schemas.md", heading)
        assert shown in [manual.run(command, nodes, 1, words) for command in block][-1]


def alice_reads_open(cluster):
    """Starts a node with ACLs. Returns it, and the APIs of the administrator and of Alice."""
    node = Guarded(cluster)
    admin, alice = (Api(cluster, login=f"{user}:{PASSWORDS[user]}") for user in ("admin", "alice"))
    with node.connect("CONTROLLER") as conn:
        create_acls(conn, acl("alice", "READ", "TOPIC", "open"))
    admin.do("POST", "topics", {"name": "open", "partitions": 1})
    search(admin, "open")
    return node, admin, alice


def sees_only_open(api):
    assert [(s["name"], s["topic"]) for s in api.all("subjects")] == [("open-value", "open")]
    assert api.get("subjects/open-value")["versions"] == [1]
    assert api.ask("GET", "subjects/secret-value")[0] == 403


def decoded(api):
    return [m["value_decoded"]["json"] for m in search(api, "open")["items"]]


def test_the_own_registry_decodes_with_the_rights_of_the_user(make_cluster):
    cluster = make_cluster(0)
    url = cluster.settings["schema.registry.listener"] = f"https://127.0.0.1:{cluster.port + 510}"
    cluster.settings["listener.name.https.ssl.client.auth"] = "none"
    node, admin, alice = alice_reads_open(cluster)
    trust, brokers = ("--ca", node.authority.file), ("-b", node.address("SASL_SSL"))
    for subject, text in ("open-value", NOTE), ("secret-value", avro("Pay", salary="string")):
        run("schema", "register", subject, "-", "--user", "admin", *trust, *brokers, stdin=text,
            MILLRACE_PASSWORD=PASSWORDS["admin"])
        admin.do("POST", "topics/open/messages",
                 {"value": coded(note(admin.get(f"subjects/{subject}")["id"], "a"))})
    assert decoded(admin) == ['{"text":"a"}', '{"salary":"a"}']
    assert decoded(alice) == ['{"text":"a"}', None]
    assert search(alice, "open", text="salary")["items"] == []
    sees_only_open(alice)
    names, password = ("schema", "list", "-n", *trust), {"MILLRACE_PASSWORD": PASSWORDS["alice"]}
    assert "--registry" in run(*names, "--user", "alice", *brokers, status=2, **password)
    assert run(*names, "--user", "alice", "--registry", url, **password) == "open-value\n"
    assert "basic.auth.user.info" in run(*names, "--registry", url, status=4)


def test_another_registry_is_asked_with_a_login_and_certificates(make_cluster, tmp_path):
    authority = Authority(tmp_path / "other")
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.file)
    tls.load_cert_chain(authority.sign("registry"))
    tls.verify_mode, tls.verify_flags = ssl.CERT_REQUIRED, ssl.VERIFY_DEFAULT
    answers = {"/schemas/ids/7": {"schema": NOTE}, "/schemas/ids/8": 503,
               "/subjects": ["open-value", "secret-value"], "/subjects/open-value/versions": [1],
               "/subjects/open-value/versions/latest": {"schema": NOTE, "id": 7, "version": 1}}
    with other_registry(answers, tls) as (url, asked):
        settings = {"schema.registry.url": url, "schema.registry.basic.auth.user.info": "ann:p:w",
                    "schema.registry.ssl.truststore.location": authority.file,
                    "schema.registry.ssl.keystore.location": authority.sign("broker")}
        _, admin, alice = alice_reads_open(make_cluster(0, **settings))
        admin.do("POST", "topics/open/messages",
                 {"value": '{"text":"a"}', "value_subject": "open-value"})
        admin.do("POST", "topics/open/messages", {"value": coded(note(8, "b"))})
        assert decoded(alice) == decoded(admin) == ['{"text":"a"}', None]
        sees_only_open(alice)
        assert [path for path, _ in asked].count("/schemas/ids/7?subject=open-value") == 1

        assert "truststore.location" in run("schema", "list", "--registry", url, status=3)
        pairs = (f"-X{key}={value}" for key, value in settings.items())
        assert run("schema", "get", "--id", 7, *pairs) == NOTE + "\n"
        assert {login for _, login in asked} == {"Basic " + coded(b"ann:p:w")["base64"]}
