"""What the registry's REST API answers. Each request goes to another node than the one before."""
import hashlib
import itertools
import json
import time
import urllib.request
import uuid

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import SerializationContext

import manual
from cluster_fixtures import clusters
from registries import Registry, at_once, avro, quote, with_registry
from same_metadata import assert_same_metadata
from schema_commands import run

ONE, OPTIONAL, REQUIRED = avro(a="int"), avro(a="int", b=("int", 0)), avro(a="int", b="int")


class Rotating(Registry):
    def __init__(self, cluster):
        super().__init__(cluster)
        self.ports = itertools.cycle(Registry(cluster, node).port for node in cluster.ids())

    def call(self, *words):
        self.port = next(self.ports)
        return super().call(*words)


@pytest.fixture(scope="module")
def nodes(request, tmp_path_factory):
    for make in clusters(tmp_path_factory.mktemp("nodes"), lambda: request.session.testsfailed):
        cluster = with_registry(make, 3, schema_registry_cache_bytes=20000)
        yield cluster
        assert_same_metadata(cluster)


@pytest.fixture
def r(nodes):
    return Rotating(nodes)


def refuses(r, subject, schema, says="", **more):
    return r.refusal("POST", f"/subjects/{subject}/versions", {"schema": schema, **more}, says)


def to(name, subject, version=1):
    return [{"name": name, "subject": subject, "version": version}]


def test_the_examples_of_the_manual_work(nodes):
    words = {"localhost:8081": Registry(nodes).url}
    said = [manual.run("\n".join(block), nodes, 1, words)
            for heading in ("The schema registry", "Compatibility", "Deleting")
            for block in manual.blocks("schemas.md", heading) if "curl" in "".join(block)]
    assert '"version":1' in said[0] and "FULL" in said[1] and said[2].count("[1]") == 2


def test_a_schema_has_one_id_in_all_subjects_and_spellings(r):
    text = avro("Same", a="int")
    begin_ms = time.time() * 1000 - 1
    number = r.register("a/b ü", text)
    spelled = json.dumps(json.loads(avro("Same", a={"type": "int"})), indent=2, sort_keys=True)
    assert r.register("a/b ü", spelled) == r.register("same", spelled) == number
    guid = str(uuid.UUID(bytes=hashlib.md5(text.encode()).digest()))
    schema = {"guid": guid, "schemaType": "AVRO", "schema": text}
    first, second = (r.get(f"/subjects/{quote(s)}/versions/1")["ts"] for s in ("a/b ü", "same"))
    assert begin_ms <= first <= second <= time.time() * 1000
    version = {"subject": "same", "version": 1, "id": number, "ts": second, **schema}
    assert r.get(f"/schemas/ids/{number}") == r.get(f"/schemas/guids/{guid}") \
        == {"subject": "a/b ü", "version": 1, "ts": first, "deleted": False, **schema}
    assert r.get(f"/schemas/ids/{number}?subject=same")["subject"] == "same"
    assert r.ok("POST", "/subjects/copy/versions", r.get(f"/schemas/ids/{number}"))["id"] == number
    r.ok("DELETE", "/subjects/copy")
    assert [r.get(f"/subjects/same/versions/{v}") for v in (1, -1, "latest")] == [version] * 3
    assert r.ok("POST", "/subjects/same", {"schema": spelled}) == version
    assert r.get("//schemas?subjectPrefix=sam") == [version]
    assert r.get(f"/schemas/ids/{number}/schema") == text
    assert r.get("/subjects/same/versions/1/schema") == text
    assert r.get(f"/schemas/ids/{number}/subjects") == ["a/b ü", "same"]
    assert r.get(f"/schemas/ids/{number}/versions?offset=1") == [{"subject": "same", "version": 1}]


def test_a_look_up_also_tries_the_normalized_form(r):
    one, other = ({"schema": text, "schemaType": "JSON"}
                  for text in ('{"x":1,"b":2}', '{"b":2,"x":1}'))
    number = r.ok("POST", "/subjects/normal/versions", one)["id"]
    assert r.ok("POST", "/subjects/normal", other)["id"] == number
    assert r.ok("POST", "/subjects/normal/versions?normalize=True", other)["id"] == number
    sorted_number = r.ok("POST", "/subjects/normal/versions", other)["id"]
    assert r.ok("PUT", "/config/always", {"normalize": True}) == {"normalize": True}
    assert r.ok("POST", "/subjects/always/versions", one)["id"] == sorted_number != number


def test_an_avro_schema_is_recognised_in_every_spelling(r):
    city, cents = json.loads(avro("geo.City", name="string")), {"precision": 9, "scale": 2}

    def trip(start="geo.City", digits=cents, aliases="ab", **more):
        price = {"type": "bytes", "logicalType": "decimal", **digits}
        return json.dumps({**json.loads(avro("Trip", start=start, end="geo.City", price=price)),
                           "aliases": list(aliases), **more})
    r.register("city", city)
    named = {"references": to("geo.City", "city")}
    first = r.ok("POST", "/subjects/trip/versions", {"schema": trip(), **named})
    r.register("trip", trip(doc="newer"), **named)
    for body in ({"schema": trip(city)}, {"schema": trip(aliases="ba"), **named},
                 {"schema": trip(digits={"scale": 2, "precision": 9}), **named}):
        assert r.ok("POST", "/subjects/trip", body) == first
        assert r.ok("POST", "/subjects/trip/versions", body) == first
    assert r.refusal("POST", "/subjects/trip", {"schema": trip({**city, "doc": "x"})}) == 40403
    r.ok("DELETE", "/subjects/trip/versions/1")
    assert r.refusal("POST", "/subjects/trip", {"schema": trip(city)}) == 40403
    assert r.ok("POST", "/subjects/trip?deleted=true", {"schema": trip(city)})["version"] == 1
    assert r.register("split", trip(city)) != r.register("split", trip(), **named) == first["id"]


def test_of_two_versions_of_an_import_the_newer_one_counts_if_it_can(nodes, r):
    def proto(subject, text, *imports):
        lines = "".join(f'import "{name}";' for name, _ in imports)
        return r.register(subject, f'syntax = "proto3"; {lines} {text}', "PROTOBUF", references=[
            {"name": name, "subject": name, "version": version} for name, version in imports])
    r.ok("PUT", "/config/base", {"compatibility": "NONE"})
    for version, types in enumerate(("C", "CD", "D"), 1):
        proto("base", "".join(f"message {name} {{}}" for name in types))
        uses = f"{types[-1]} f = 1;" if version < 3 else ""
        proto(f"user{version}", f"message U{version} {{ {uses} }}", ("base", version))
    nodes.create_topic("both")
    for other in 2, 3:
        proto(f"both{other}", f"message M {{ U1 a = 1; U{other} b = 2; }}",
              ("user1", 1), (f"user{other}", 1))
        run("produce", "both", "--schema", f"both{other}", "-b", nodes.bootstrap(),
            stdin='{"a":{"f":{}}}')


def test_a_proto_file_is_found_by_its_descriptor_and_keeps_its_type(r):
    r.register("a.proto", 'syntax = "proto3"; package p; message A {}', "PROTOBUF")
    text = 'syntax = "proto3"; package p; import "a.proto"; message B { map<string, A> a = 1; }'
    number = r.register("proto", text, "PROTOBUF", references=to("a.proto", "a.proto"))
    serialized = r.get(f"/schemas/ids/{number}?format=serialized")
    assert " " not in serialized["schema"]
    assert r.ok("POST", "/subjects/proto", serialized)["id"] == number
    assert refuses(r, "proto", "{}", schemaType="JSON") == 40901
    assert refuses(r, "mixed", ONE, "another schemaType", references=to("A", "a.proto")) == 42201


@pytest.mark.parametrize("level, allowed", [
    ("NONE", "bfxy"), ("BACKWARD", "bxy"), ("FORWARD", "fxy"), ("FULL", "xy"),
    ("BACKWARD_TRANSITIVE", "by"), ("FORWARD_TRANSITIVE", "fx"), ("FULL_TRANSITIVE", "")])
def test_each_level_compares_in_its_directions(r, level, allowed):
    changes = {"b": avro(a=("long", 0), b=("int", 0)), "f": avro(a="int", c="int"),
               "x": REQUIRED, "y": avro(b=("int", 0))}
    r.ok("PUT", f"/config/{level}", {"compatibility": level.lower()})
    assert r.get(f"/config/{level}") == {"compatibilityLevel": level}
    r.register(level, ONE)
    r.register(level, avro(a=("int", 0), b=("int", 0)))
    for name, text in changes.items():
        verdict = r.ok("POST", f"/compatibility/subjects/{level}/versions?verbose=true",
                       {"schema": text})
        assert verdict["is_compatible"] == (name in allowed) == (not verdict["messages"]), name
        assert name in allowed or refuses(r, level, text, level) == 40901


def test_a_refusal_names_the_version_and_the_field(r):
    test, text = "/compatibility/subjects/named/versions/", avro(a="int", price="int")
    assert r.ok("POST", test + "latest", {"schema": text}) == {"is_compatible": True}
    assert r.refusal("POST", test + "1", {"schema": text}) == 40402
    r.register("named", ONE)
    assert r.ok("POST", test + "1", {"schema": text}) == {"is_compatible": False}
    assert {refuses(r, "named", text, w) for w in ("version 1", "price", "default")} == {40901}


def test_of_changes_that_exclude_each_other_one_wins(nodes, r):
    r.register("race", ONE)
    answers = at_once([(Registry(nodes, i % 3 + 1), "POST", "/subjects/race/versions", {
        "schema": avro(a="int", b=(["null", {"type": "fixed", "name": "F", "size": i}], None))})
        for i in range(1, 31)])
    assert sorted(status for status, _ in answers) == [200] + [409] * 29


def test_a_soft_delete_keeps_the_id_and_a_hard_one_does_not_free_it(r):
    path, texts = "/subjects/gone", [avro("Gone", a="int"), avro("Gone", a="long")]
    first, second = (r.register("gone", text) for text in texts)
    r.ok("PUT", "/config/gone", {"compatibility": "NONE"})
    assert r.refusal("DELETE", path + "/versions/2?permanent=true") == 40407
    assert r.ok("DELETE", path + "/versions/latest") == 2
    assert r.refusal("DELETE", path + "/versions/2") == 40406
    assert r.refusal("GET", path + "/versions/2") == 40402
    assert r.get(path + "/versions/2?deleted=true")["deleted"]
    assert r.refusal("POST", path, {"schema": texts[1]}) == 40403
    assert r.register("gone", texts[1]) == second
    assert [r.get(f"{path}/versions?{q}") for q in ("", "deleted=true", "deletedOnly=true")] \
        == [[1, 3], [1, 2, 3], [2]]
    assert r.ok("DELETE", path + "/versions/2?permanent=true") == 2
    assert r.refusal("DELETE", path + "?permanent=true") == 40405
    assert r.ok("DELETE", path) == [1, 3] and r.refusal("DELETE", path) == 40404
    assert "gone" not in r.get("/subjects") and "gone" in r.get("/subjects?deletedOnly=true")
    assert r.get(f"/schemas/ids/{second}") and r.get("/config/gone")
    assert r.ok("DELETE", path + "?permanent=true") == [1, 3]
    assert r.refusal("GET", f"/schemas/ids/{first}") == 40403
    assert r.refusal("GET", "/config/gone") == 40408
    assert r.register("gone", texts[0]) > second


def test_references_are_resolved_and_keep_their_versions(r):
    assert refuses(r, "mid", avro("Mid", x="Low"), "'low'", references=to("Low", "low")) == 42201
    r.register("low", avro("Low", a="int"))
    mid = r.register("mid", avro("Mid", x="Low"), references=to("Low", "low", -1))
    r.register("top", avro("Top", x="Mid"), references=to("Mid", "mid"))
    r.register("top", avro("Top", x="Mid", y=("int", 1)), references=to("Mid", "mid"))
    assert r.get(f"/schemas/ids/{mid}")["references"] == to("Low", "low")
    assert r.get("/subjects/low/versions/1/referencedby") == [mid]
    assert r.refusal("DELETE", "/subjects/mid", says="'top'") == 42206
    assert r.ok("DELETE", "/subjects/top") and r.ok("DELETE", "/subjects/mid")
    assert refuses(r, "new", '["Mid"]', "soft-deleted", references=to("Mid", "mid")) == 42201
    assert r.refusal("DELETE", "/subjects/mid?permanent=true", says="permanent") == 42206
    for subject in "top", "mid":
        r.ok("DELETE", f"/subjects/{subject}?permanent=true")
    assert r.ok("DELETE", "/subjects/low") == [1]


def test_metadata_counts_and_is_inherited(r):
    plain = r.register("meta", ONE)
    owned = r.register("meta", ONE, metadata={"properties": {"z": "1", "owner": "me"}})
    assert r.register("meta", ONE, metadata={"properties": {"owner": "me", "z": "1"}, "tags": {}},
                      ruleSet={"domainRules": []}) == owned != plain
    assert r.register("meta", OPTIONAL) == r.register("meta", OPTIONAL)
    assert r.get("/subjects/meta/metadata?key=owner&key=z&value=me&value=1")["version"] == 3
    assert r.refusal("GET", "/subjects/meta/metadata?key=owner&value=you") == 40403


def test_a_version_in_the_body_is_kept_in_the_metadata(r):
    def post(text, route="/versions", **more):
        answer = r.ok("POST", "/subjects/stamp" + route, {"schema": text, **more})
        return answer["version"], answer.get("metadata", {}).get("properties", {}).get(key)

    def stamp(value):
        return {"metadata": {"properties": {key: value}}}
    key, one, two = "confluent:version", avro("Stamp"), avro("Stamp", a=("int", 0))
    assert [post(one), post(one, version=-1), post(two)] == [(1, None), (1, None), (2, None)]
    assert post(one, version=-1) == post(one, version=-1) == post(one, version=3) == (3, "3")
    assert post(one) == post(one, "", **stamp("1")) == (1, None)
    assert post(one, "", **stamp("3")) == (3, "3")
    assert refuses(r, "stamp", two, "is 4", version=9) == 42201
    assert post(avro("Stamp", b=("int", 0))) == (4, "4") and post(two, **stamp("0")) == (5, "5")
    assert post(avro("Stamp", b=("int", 0)), metadata={}) == (4, "4")
    assert r.get(f"/subjects/stamp/metadata?key={key}&value=3")["version"] == 3


def test_a_body_is_read_as_editors_save_it(r):
    for encoding in "utf-8-sig", "utf-16", "latin-1":
        body = json.dumps({"schema": '{"type":"int","by":"Zoë"}'}, ensure_ascii=False)
        answer = r.ok("POST", "/subjects/saved/versions", body.encode(encoding))
        assert answer["version"] == 1 and "Zoë" in answer["schema"]


def test_a_context_has_its_own_ids_and_settings(r):
    r.ok("PUT", "/contexts/.shop/config", {"compatibility": "NONE"})
    assert r.register(":.shop:s", avro("Shop")) == 1
    assert r.ok("POST", "/contexts/.shop/subjects/s/versions",
                {"schema": avro(x="Shop"), "references": to("Shop", "s")})["id"] == 2
    for path in "/contexts/.shop/schemas/ids/1/schema", "/schemas/ids/1/schema?subject=:.shop:":
        assert r.get(path) == avro("Shop")
    assert {".", ".shop"} <= set(r.get("/contexts"))
    assert r.get("/contexts/.shop/subjects") == [":.shop:s"]
    assert ":.shop:s" in set(r.get("/subjects")) - set(r.get("/subjects?subjectPrefix=:.:"))
    assert [v["id"] for v in r.get("/schemas?subjectPrefix=:.shop:&latestOnly=true")] == [2]
    assert [v["id"] for v in r.get("/schemas?subjectPrefix=:.shop:&limit=1")] == [1]
    assert r.get("/config") == {"compatibilityLevel": "BACKWARD"}
    assert r.ok("DELETE", "/config/:.shop:") == {"compatibilityLevel": "NONE"}
    assert r.ok("DELETE", "/subjects/:.shop:s") == [1, 2]


def test_a_consumer_finds_the_context_by_its_subject(r):
    near = r.register("near", avro("Near"))
    assert r.register(":.far:part", avro("Part", a="int")) == 1
    assert r.register(":.far:whole-value", avro(x="Part"), references=to("Part", "part")) == 2
    assert r.get("/schemas/ids/1/schema?subject=part") == avro("Part", a="int")
    read = AvroDeserializer(SchemaRegistryClient({"url": r.url}))
    assert read(b"\0\0\0\0\2\0", SerializationContext("whole", "value")) == {"x": {"a": 0}}
    assert r.get(f"/schemas/ids/{near}/schema?subject=unknown") == avro("Near")
    assert r.refusal("GET", "/contexts/.other/schemas/ids/1?subject=part") == 40403
    assert r.refusal("DELETE", "/subjects/whole-value/versions/1") == 40401
    whole = r.get("/subjects/:.far:whole-value/versions/1")
    for path in "versions/latest", "versions/1":
        assert r.get(f"/subjects/whole-value/{path}") == whole
        assert r.get(f"/subjects/whole-value/{path}/schema") == whole["schema"]
        assert r.refusal("GET", f"/subjects/:.:whole-value/{path}") == 40401
        assert r.refusal("GET", f"/contexts/:.:/subjects/whole-value/{path}") == 40401
    assert r.get("/subjects/part/versions/1/referencedby") == [2]
    assert r.ok("POST", "/subjects/whole-value", whole) == whole
    assert r.refusal("POST", "/contexts/:.:/subjects/whole-value", whole) == 40401
    assert ":.far:part" not in r.get("/contexts/:.:/subjects")
    r.register("part", avro("Own"))
    assert r.get("/subjects/part/versions/1")["schema"] == avro("Own")
    assert r.ok("POST", "/subjects/part", {"schema": avro("Part", a="int")})["id"] == 1


def test_a_look_up_gives_no_id_that_readers_would_take_for_another_schema(r):
    assert r.register(":.east:clash", avro("East")) == r.register(":.west:clash", avro("West"))
    assert r.ok("POST", "/subjects/clash", {"schema": avro("East")})["subject"] == ":.east:clash"
    assert r.refusal("POST", "/subjects/clash", {"schema": avro("West")}) == 40401


def test_a_guid_has_an_id_in_each_context(r):
    ids = [{"context": name, "id": r.register(f":{name}:twin", avro("Twin"))}
           for name in (".", ".twin")]
    assert r.get(f"/schemas/guids/{r.get('/subjects/twin/versions/1')['guid']}/ids") == ids


def test_the_global_context_stands_for_all(r):
    r.ok("PUT", "/mode/:.__GLOBAL:", {"mode": "READONLY"})
    try:
        assert refuses(r, "global", ONE) == refuses(r, ":.any:global", ONE) == 42205
    finally:
        r.ok("DELETE", "/mode/:.__GLOBAL:")


def test_the_limit_also_holds_for_the_printed_text(r):
    fields = "".join(f"bool f{i}={i};" for i in range(1, 10_000))
    text = 'syntax="proto3";' + "message M{" * 50 + fields + "}" * 50
    assert refuses(r, "wide", text, "prints", schemaType="PROTOBUF") == 42209


def test_a_read_only_subject_still_serves_its_producers(r):
    number = r.register(":.ro:s", ONE)
    r.ok("PUT", "/mode/:.ro:", {"mode": "READONLY"})
    assert r.get("/mode/:.ro:s?defaultToGlobal=true") == {"mode": "READONLY"}
    assert r.register(":.ro:s", ONE) == number
    assert refuses(r, ":.ro:s", OPTIONAL) == r.refusal("DELETE", "/subjects/:.ro:s") == 42205
    r.ok("PUT", "/mode/:.ro:s", {"mode": "READWRITE"})
    r.register(":.ro:s", OPTIONAL)
    r.ok("PUT", "/mode/:.ro:", {"mode": "READONLY_OVERRIDE"})
    assert r.refusal("PUT", "/config/:.ro:s", {"compatibility": "NONE"}) == 42205


def test_an_import_keeps_text_id_version_and_guid(r):
    old = {"subject": ":.in:s", "version": 7, "id": 500, "guid": str(uuid.UUID(int=5)),
           "schemaType": "AVRO", "schema": f" {ONE}\n", "ts": 9}
    r.register(":.in:own", ONE)
    assert refuses(r, ":.in:s", ONE, "IMPORT", id=500) == 42205
    assert r.refusal("PUT", "/mode/:.in:", {"mode": "IMPORT"}, "force") == 42205
    r.ok("PUT", "/mode/:.in:?force=true", {"mode": "IMPORT"})
    assert [r.ok("POST", "/subjects/:.in:s/versions", old) for _ in range(2)] == [old] * 2
    assert refuses(r, ":.in:t", REQUIRED, "id 500", id=500) == 42205
    assert refuses(r, ":.in:s", REQUIRED, "Version 7", id=9, version=7) == 42205
    assert refuses(r, ":.in:s", OPTIONAL, '"id"') == 42205
    r.register(":.in:early", avro(x="Late"), id=3, references=to("Late", "late"))
    test = "POST", "/compatibility/subjects/:.in:early/versions", {"schema": avro()}
    assert not any(r.ok(*test)["is_compatible"] for _ in range(3))
    r.register(":.in:late", avro("Late"), id=4)
    assert r.ok(*test)["is_compatible"]
    r.register(":.in:bad", "no schema", id=5)
    lax = avro(a=("int", None))
    r.register(":.in:lax", lax, id=6)
    r.ok("DELETE", "/mode/:.in:")
    assert r.register(":.in:bad", "no schema") == 5
    assert r.register(":.in:lax", lax + " ") == 6 and refuses(r, ":.in:t", lax) == 42201
    assert refuses(r, ":.in:bad", ONE, "cannot be compared") == 40901
    assert (r.register(":.in:s", ONE), r.register(":.in:s", OPTIONAL)) == (500, 501)
    assert r.get("/subjects/:.in:s/versions") == [7, 8]


def test_every_mistake_gets_its_code(r):
    new = "/subjects/wrong/versions"
    for code, *request in [
            (404, "GET", "/nothing%ff"), (405, "PUT", "/subjects"), (400, "POST", new, "{"),
            (400, "GET", "/subjects?deleted=yes"), (400, "GET", "/subjects?limit=many"),
            (40401, "GET", new), (40403, "GET", "/schemas/ids/%ff"), (40409, "GET", "/mode/wrong"),
            (42201, "POST", new, {"schema": {"type": "int"}}, "string"),
            (42201, "POST", new, {"schema": '"integer"'}, "integer"),
            (42201, "POST", new, {"schema": ONE, "schemaType": "XML"}),
            (42201, "POST", new, {"schema": ONE, "references": [1]}),
            (42201, "POST", new, {"schema": ONE, "metadata": {"tags": [1]}}),
            (42202, "GET", new + "/0"), (42203, "PUT", "/config", {"compatibilityLevel": "FULL"}),
            (42204, "PUT", "/mode", {"mode": "ON"}), (42208, "GET", "/subjects/a%00/versions"),
            (42208, "GET", f"/subjects/{'s' * 1025}/versions"),
            (42209, "POST", new, {"schema": ONE + " " * (1 << 20)}),
            (42210, "POST", new, {"schema": ONE, "ruleSet": {"domainRules": [{"name": "x"}]}}),
            (422, "PUT", "/config/wrong", {"alias": "other"}, "alias"),
            (415, "POST", new, {"schema": ONE}, "", {"Content-Type": "text/plain"}),
            (403, "POST", new, {"schema": ONE}, "", {"Origin": "http://example.org"}),
            (421, "GET", "/", None, "http.allowed.hosts", {"Host": "example.org"})]:
        assert r.refusal(*request) == code, request[:2]
    for host in "schema-registry:8081", "millrace.shop.svc.cluster.local":
        assert r.call("GET", "/", None, {"Host": host}) == (200, {})


def test_the_metrics_count_and_the_cache_keeps_its_limit(nodes):
    for i in range(40):
        Registry(nodes).register("many", avro(a=("int", i)))
    with urllib.request.urlopen(f"http://127.0.0.1:{nodes.port + 500}/metrics") as page:
        found = dict(line.removeprefix("millrace_registry_").split()
                     for line in page.read().decode().splitlines()
                     if line.startswith("millrace_registry_"))
    assert float(found["schemas"]) >= 40 and float(found['requests_total{status="2xx"}']) >= 40
    assert 0 < float(found["cache_bytes"]) <= 20000
