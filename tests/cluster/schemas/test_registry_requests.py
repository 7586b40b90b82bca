"""All that RestService, the Java client of Confluent's registry 8.3, can send. Each route,
parameter and field is carried out, or refused: a row has a part of the answer, or the error."""
import json

import pytest

from raw import api
from registries import Registry, avro, with_registry

OLD, NEW, NEXT = avro(a="int"), avro(a="int", b=("int", 0)), avro(a="int", c=("int", 0))
WRONG, PROTO = avro(a="string"), 'syntax = "proto3";\n\nmessage M {}\n'
TAGGED = json.dumps({**json.loads(OLD), "confluent:tags": ["PII"]})
OWNER, RULES = {"properties": {"owner": "me"}}, {"domainRules": [{"name": "r"}]}
SERIALIZED = {"schema": "CgdkZWZhdWx0IgMKAU1iBnByb3RvMw=="}
REFERENCE = {"name": "R", "subject": "s", "version": 2}
QUALIFIED = {"references": [{**REFERENCE, "subject": ":$:s"}]}
LENIENT = {"compatibilityPolicy": "LENIENT", "validateNewSchemas": False}
OPEN, WIDER = ({"schemaType": "JSON", "schema": json.dumps({"properties": more})}
               for more in ({}, {"note": {"type": "string"}}))
FLAWED = avro("a-b.R", a=("int", "none"))


def body(text=NEXT, **more):
    return {"schema": text, **more}


def versions(*numbers):
    return [{"version": number} for number in numbers]


# Each table runs in a context of its own, $, in which `filled` has registered these:
#   id 1  s, version 1, soft-deleted    id 3  user, which refers to s    id 5  tagged
#   id 2  s, version 2, with an owner   id 4  proto                      id 6  gone, soft-deleted
READS = [
    ("GET /schemas", versions(1, 2, 1, 1)),
    ("GET /schemas?subjectPrefix=s&deleted=true", versions(1, 2)),
    ("GET /schemas?subjectPrefix=s&deleted=true&latestOnly=true", versions(2)),
    ("GET /schemas?offset=1&limit=1", versions(2)),
    ("GET /schemas?subjectPrefix=s&aliases=true", versions(2)),  # there are none
    ("GET /schemas?ruleType=ENCRYPT", []),
    ("GET /schemas?resourceType=topic", []),
    ("GET /schemas?associationType=value", []),
    ("GET /schemas?lifecycle=WEAK", []),
    ("GET /schemas?subjectPrefix=s&lifecycle=NONE&lifecycle=WEAK", versions(2)),
    ("GET /schemas/types", ["JSON", "PROTOBUF", "AVRO"]),
    ("GET /schemas/ids/1", {"subject": ":$:s", "version": 1, "deleted": True, "schema": OLD}),
    ("GET /schemas/ids/2?subject=s&fetchMaxId=true", {"deleted": False, "maxId": 6}),
    ("GET /schemas/ids/4?format=serialized", SERIALIZED),
    ("GET /schemas/ids/2?format=unknown", {"schema": NEW}),
    ("GET /schemas/ids/2?format=resolved", {"schema": NEW}),
    ("GET /schemas/ids/3?format=resolved", 400),
    ("GET /schemas/ids/3", {"references": [REFERENCE]}),
    ("GET /schemas/ids/3?referenceFormat=qualified", QUALIFIED),
    ("GET /schemas/ids/2?findTags=*", {"schema": NEW}),
    ("GET /schemas/ids/5?findTags=PII", 422),
    ("GET /schemas/ids/2/schema?subject=s", NEW),
    ("GET /schemas/ids/1/subjects?subject=s", []),
    ("GET /schemas/ids/1/subjects?deleted=true&limit=1", [":$:s"]),
    ("GET /schemas/ids/1/subjects?deleted=true&offset=1", []),
    ("GET /schemas/ids/1/versions?subject=s", []),
    ("GET /schemas/ids/1/versions?deleted=true&limit=1", versions(1)),
    ("GET /schemas/ids/1/versions?deleted=true&offset=1", []),
    ("GET /schemas/guids/GUID?format=serialized", {"subject": ":$:proto", **SERIALIZED}),
    ("GET /schemas/guids/GUID/ids", [{"context": "$", "id": 4}]),
    ("GET /subjects?subjectPrefix=g", []),
    ("GET /subjects?deleted=true&limit=1", [":$:gone"]),
    ("GET /subjects?offset=3", [":$:user"]),
    ("GET /subjects?deletedOnly=true", [":$:gone"]),
    ("GET /subjects/s/versions", [2]),
    ("GET /subjects/s/versions?deleted=true&limit=1", [1]),
    ("GET /subjects/s/versions?deletedOnly=true&offset=1", []),
    ("GET /subjects/s/versions?deletedAsNegative=true", [-1, 2]),
    ("GET /subjects/s/versions/1?deleted=true", {"id": 1}),
    ("GET /subjects/proto/versions/latest?format=serialized", SERIALIZED),
    ("GET /subjects/user/versions/1?referenceFormat=qualified", QUALIFIED),
    ("GET /subjects/tagged/versions/latest?findTags=*", 422),
    ("GET /subjects/s/versions/latest/schema", NEW),
    ("GET /subjects/s/versions/2/referencedby?deleted=true&limit=1", [3]),
    ("GET /subjects/s/versions/2/referencedby?offset=1", []),
    ("GET /subjects/s/metadata?key=owner&value=me", {"version": 2}),
    ("GET /subjects/gone/metadata?key=owner&value=me&deleted=true", {"id": 6}),
    ("GET /subjects/proto/metadata?key=owner&value=me&format=serialized", SERIALIZED),
    ("GET /contexts?contextPrefix=$", ["$"]),
    ("GET /contexts?contextPrefix=.none", []),
    ("GET /contexts?contextPrefix=$&offset=1", []),
    ("GET /contexts?limit=1", ["."]),
    ("GET /config/s", 40408),
    ("GET /config/s?defaultToGlobal=true", {"compatibilityLevel": "BACKWARD"}),
    ("GET /mode/s", 40409),
    ("GET /mode/s?defaultToGlobal=true", {"mode": "READWRITE"}),
    ("GET /v1/metadata/id", {"scope": {"clusters": {"kafka-cluster": "CLUSTER"}}}),
    ("GET /v1/metadata/version", 404),
    ("GET /v1/metadata/deployment", 404),
    ("GET /associations/subjects/s?resourceType=topic&lifecycle=WEAK", []),
    ("GET /associations/resources/id?associationType=key&offset=0&limit=1", []),
    ("GET /associations/resources/-/orders", []),
    ("POST /associations", {}, 404),
    ("PUT /associations/resources/id", {}, 405),
    ("DELETE /associations/resources/id", 405),
    ("POST /associations:batchGet", {}, 404),
    ("POST /associations:batchMutate", {}, 404),
    ("POST /subjects/s", body(OLD), 40403),
    ("POST /subjects/s?deleted=true&normalize=true", body(OLD), {"version": 1}),
    ("POST /subjects/s", body(NEW, metadata={"properties": {"owner": "you"}}), 40403),
    ("POST /subjects/proto?format=serialized", body(PROTO, schemaType="PROTOBUF"), SERIALIZED),
    ("POST /compatibility/subjects/s/versions/?normalize=true", body(), {"is_compatible": True}),
    ("POST /compatibility/subjects/s/versions/2?verbose=true", body(), {"messages": []}),
    ("POST /compatibility/subjects/s/versions/latest", body(WRONG), {"is_compatible": False}),
    ("POST /subjects/s/versions", body(id=77), 42205),
    ("POST /subjects/s/versions", body(version=77), 42201),
    ("POST /subjects/s/versions", body(ruleSet=RULES), 42210),
    ("POST /subjects/s/versions", body(schemaTagsToAdd=[{"tags": ["PII"]}]), 422),
    ("POST /subjects/s/versions", body(schemaTagsToRemove=[{"tags": ["PII"]}]), 422),
    ("POST /subjects/s/versions", {"metadata": OWNER}, 42201),
    ("POST /subjects/tagged/versions", body(propagateSchemaTags=True), 422),
    ("POST /subjects/tagged/versions", body(TAGGED, propagateSchemaTags=True), {"id": 5}),
    ("POST /subjects/s/versions/2/tags", {"tagsToAdd": []}, 404),
    *(("PUT /config/s", {"compatibility": "FULL", name: value}, code) for name, value, code in [
        ("validateFields", True, 422), ("alias", "user", 422),
        ("compatibilityGroup", "major", 422), ("defaultMetadata", OWNER, 422),
        ("overrideMetadata", OWNER, 422), ("defaultRuleSet", RULES, 42210),
        ("overrideRuleSet", RULES, 42210), ("compatibilityPolicy", "LAX", 42203),
        ("validateNewSchemas", "no", 400)]),
    ("PUT /config/s", {"aliasForDeks": "user"}, 422),
    ("PUT /mode/s", {"mode": "FORWARD"}, 42204),
    ("DELETE /contexts/$", 42211),
    ("DELETE /contexts/.none", {}),
]
CHANGES = [  # the rows of each list build on each other
    [("POST /subjects/s/versions", body(version=0, id=-1, propagateSchemaTags=True),
      {"id": 7, "version": 3, "metadata": OWNER}),
     ("POST /subjects/s/versions", body(NEW, version=-1),
      {"version": 4, "metadata": {"properties": {"confluent:version": "4", "owner": "me"}}}),
     ("POST /subjects/s/versions", body(metadata={"sensitive": ["owner"], "tags": {"a": ["T"]}}),
      {"version": 5, "metadata": {"sensitive": ["owner"], "tags": {"a": ["T"]}}}),
     ("POST /subjects/new/versions?format=serialized", body(PROTO, schemaType="PROTOBUF"),
      SERIALIZED),
     ("POST /subjects/sorted/versions?normalize=true", body('{"b":1,"a":1}', schemaType="JSON"),
      {"schema": '{"a":1,"b":1}'})],
    [("PUT /config/s", {"compatibility": "FULL", "normalize": True}, {"compatibility": "FULL"}),
     ("PUT /config/s", {"compatibilityPolicy": "STRICT", "validateNewSchemas": True,
                        "validateRules": False, "validateFields": False, "alias": None},
      {"compatibility": "FULL", "compatibilityPolicy": "STRICT", "validateNewSchemas": True}),
     ("PUT /config/s", {"compatibility": None}, {"normalize": True}),
     ("DELETE /config/s", {"compatibilityLevel": "BACKWARD", "normalize": True}),
     ("PUT /config/t", {"compatibility": "FULL", "aliasForDeks": "s"}, {"compatibility": "FULL"}),
     ("PUT /config/s", {"normalize": False}, {"normalize": False}),
     ("PUT /config/s", {"normalize": None}, {}),
     ("GET /config/s", 40408)],
    [("POST /subjects/open/versions", OPEN, {"version": 1}),
     ("POST /subjects/open/versions", WIDER, 40901),
     ("POST /subjects/flawed/versions", body(FLAWED), 42201),
     ("PUT /config", {"compatibility": "FULL", **LENIENT}, LENIENT),
     ("GET /config/open?defaultToGlobal=true", LENIENT),
     ("POST /compatibility/subjects/open/versions", WIDER, {"is_compatible": True}),
     ("POST /compatibility/subjects/flawed/versions", body(FLAWED), {"is_compatible": True}),
     ("PUT /config/open", {"compatibilityPolicy": "strict"}, {"compatibilityPolicy": "STRICT"}),
     ("POST /subjects/open/versions", WIDER, 40901),
     ("PUT /config/open", {"compatibilityPolicy": None}, {}),
     ("GET /config/open", 40408),
     ("POST /subjects/open/versions", WIDER, {"version": 2}),
     ("POST /subjects/s/versions", body(WRONG), 40901),
     ("POST /subjects/flawed/versions", body(FLAWED), {"version": 1}),
     ("POST /subjects/other/versions", body('"unknown"'), 42201),
     ("PUT /config/other", {"validateNewSchemas": True}, {"validateNewSchemas": True}),
     ("POST /subjects/other/versions", body(FLAWED), 42201),
     ("DELETE /config", LENIENT),
     ("POST /subjects/flawed/versions", body(FLAWED), {"version": 1}),
     ("POST /subjects/third/versions", body(FLAWED), 42201)],
    [("PUT /mode/s", {"mode": "IMPORT"}, 42205),
     ("PUT /mode/s?force=true", {"mode": "IMPORT"}, {"mode": "IMPORT"}),
     ("POST /subjects/s/versions", body(id=77, version=9), {"id": 77, "version": 9}),
     ("POST /subjects/s/versions", body(WRONG, id=78, ts=5), {"version": 10, "ts": 5}),
     ("DELETE /subjects/s/versions/10", 10),
     ("GET /schemas/ids/78", {"deleted": True, "ts": 5}),
     ("PUT /mode/s", {"mode": None}, {}),
     ("DELETE /mode/s", 40401)],
    [*((f"PUT /mode{name}", {"mode": "READONLY"}, {}) for name in ("", "/s", "/new", "/:.x:s")),
     ("DELETE /mode", {"mode": "READONLY"}),
     ("GET /mode/s", {"mode": "READONLY"}),
     ("DELETE /mode?recursive=true", {}),
     ("GET /mode/s", 40409), ("GET /mode/new", 40409),
     *((f"PUT /mode{name}", {"mode": "READONLY"}, {}) for name in ("", "/s")),
     ("DELETE /mode/:$:?recursive=true", {"mode": "READONLY"}),
     ("GET /mode/s?defaultToGlobal=true", {"mode": "READWRITE"}),
     ("DELETE /mode/:.:?recursive=true", {}),
     ("GET /mode/:.x:s", {"mode": "READONLY"})],
    [("DELETE /subjects/proto/versions/1", 1), ("DELETE /subjects/tagged", [1]),
     ("DELETE /subjects/proto/versions/1?permanent=true", 1), ("GET /schemas/ids/4", 40403),
     ("DELETE /subjects/tagged?permanent=true", [1]), ("GET /schemas/ids/5", 40403)],
]


@pytest.fixture(scope="module")
def node(make_shared):
    return with_registry(make_shared, 1)


def filled(node, context):
    r = Registry(node)
    r.register(f":{context}:s", OLD)
    r.register(f":{context}:s", NEW, metadata=OWNER)
    r.register(f":{context}:user", avro("User", r="R"), references=[REFERENCE])
    r.register(f":{context}:proto", PROTO, "PROTOBUF", metadata=OWNER)
    r.register(f":{context}:tagged", TAGGED)
    r.register(f":{context}:gone", '"int"', metadata=OWNER)
    for path in "s/versions/1", "gone":
        r.ok("DELETE", f"/subjects/:{context}:{path}")
    return r


def has(answer, part):
    if isinstance(part, dict):
        return all(key in answer and has(answer[key], value) for key, value in part.items())
    if isinstance(part, list):
        return len(answer) == len(part) and all(map(has, answer, part))
    return answer == part


def failures(node, context, rows):
    r = filled(node, context)
    with node.connect(1) as conn:
        cluster_id = api.metadata(conn, []).cluster_id
    text = json.dumps(rows).replace("$", context).replace("CLUSTER", cluster_id).replace(
        "GUID", r.get(f"/subjects/:{context}:proto/versions/1")["guid"])
    for request, *given, wanted in json.loads(text):
        method, path = request.split()
        status, answer = r.call(method, f"/contexts/{context}{path}", *given)
        is_code = isinstance(wanted, int) and wanted >= 400
        if (status != 200) != is_code or not has(answer, {"error_code": wanted} if is_code
                                                 else wanted):
            yield f"{request} {given}: {answer}"


def test_each_request_that_changes_nothing_is_answered_or_refused(node):
    assert list(failures(node, ".reads", READS)) == []


@pytest.mark.parametrize("number", range(len(CHANGES)))
def test_each_change_is_carried_out(node, number):
    assert list(failures(node, f".changes{number}", CHANGES[number])) == []
