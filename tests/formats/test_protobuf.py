"""Protobuf by examples: printed forms, refusals, changes, indexes and JSON."""
import base64
import json
import re

import pytest
from driver import Refused

P3 = 'syntax = "proto3"; '


@pytest.fixture
def parse(driver):
    return lambda text, **imports: driver.parse("PROTOBUF", text, imports)


def refused(words):
    return pytest.raises(Refused, match=re.escape(words))


ORDER = """\ufeff// An order.\r
syntax='proto3'; option java_package="x"; import "google/type/date.proto"; package shop;
enum State { NEW = 0; LOST = 2; PAID = 1; }
message Order { message Line { reserved 4, 2 to 3; State state = 1; }
  oneof by { string card = 4; } map<string,Line> lines = 3;
  google.type.Date day = 1 [deprecated=true, (confluent.field_meta).tags="PII"]; }
message None {} service Shop { rpc Buy(Order) returns (stream None) {} }"""
# A ~ ends a line of blanks.
PRINTED = """syntax = "proto3";
package shop;

import "google/type/date.proto";

option java_package = "x";

message Order {
  map<string, Line> lines = 3;
  google.type.Date day = 1 [
    deprecated = true,
    (confluent.field_meta).tags = "PII"
  ];

  oneof by {
    string card = 4;
  }

  message Line {
    reserved 4, 2 to 3;
  ~
    State state = 1;
  }
}
message None {}
enum State {
  NEW = 0;
  LOST = 2;
  PAID = 1;
}

service Shop {
  rpc Buy (Order) returns (stream None);
}
""".replace("~", "")
NORMALIZED_PARTS = ["""message Order {
  .google.type.Date day = 1 [
    (confluent.field_meta) = {
      tags: "PII"
    },
    deprecated = true
  ];
  map<string, .shop.Order.Line> lines = 3;
""", "    reserved 2 to 3;\n    reserved 4;\n", "PAID = 1;\n  LOST = 2;", "(stream .shop.None)"]


def test_the_printed_forms_stay_as_they_are(parse):
    schema = parse(ORDER)
    assert schema.print() == PRINTED
    for part in NORMALIZED_PARTS:
        assert part in schema.print("normalized")
    from_descriptor = parse(schema.print("serialized")).print()
    assert "  repeated .shop.Order.LinesEntry lines = 3;\n" in from_descriptor
    assert "  message LinesEntry {\n    option map_entry = true;\n" in from_descriptor


def test_a_custom_option_without_a_declaration_stays_in_the_text(parse):
    schema = parse(P3 + "message M { int32 a = 1 [(rules.int).min = 5]; }")
    assert "a = 1 [(rules.int).min = 5];" in schema.print("normalized")


def test_a_refused_schema_has_a_place_and_a_reason(parse):
    for text, reason in [
        ('edition = "2023";', "line 1, column 1: Protobuf editions are not supported"),
        (base64.b64encode(b"\x62\x08editions"), "editions are not supported"),
        (base64.b64encode(b"\n\x03\n\x01a"), "this is a FileDescriptorSet"),
        ("nonsense", "neither .proto text nor a FileDescriptorProto"),
        ('{"type": "string"}', "line 1, column 1: expected message, enum"),
        ("// nothing", "declares nothing"),
        (P3 + "message M {\n  int32 a = 1\n}", "line 3, column 1: expected ';', but found '}'"),
        ("message M {", "expected '}', but the text ends"),
        ("/* é */ /* a", "column 9: this comment is not closed"),
        ("message M {\n int32 a = 1; }", "line 2, column 2: 'M.a' needs optional, required or"),
        (P3 + "message M { N a = 1; }", "column 32: the type 'N' of 'a' is unknown"),
        (P3 + "message M { M a = 1; M b = 1; }", "'a' and 'b' of M both have the number 1"),
        (P3 + "message M { M a_b = 1; M aB = 2; }", "the same JSON name"),
        (P3 + "message M { M a = 19000; }", "keeps for itself"),
        (P3 + "message M { M a = 1; reserved 'a'; }", "has a reserved name"),
        (P3 + "message M { required M a = 1; }", "cannot be required in proto3"),
        (P3 + "message M { map<float, M> a = 1; }", "is the key of a map"),
        (P3 + "enum E { A = 1; B = 0; }", "must begin with a value of 0"),
        ("enum E { A = 0; } enum F { A = 0; }", "the values of all enums in a scope must differ"),
        ("message M { optional uint32 a = 1 [default = -1]; }", "not a value of the type uint32"),
        ("message M { option deprecate = true; }", "has no option 'deprecate'"),
        ("message M { option deprecated = 'yes'; }", "needs a value of the type bool"),
        (P3 + "option features.enum_type = OPEN;", "proto2 and proto3 have no option 'features'"),
        ("import 'a.proto';", 'the import "a.proto" is unknown; register that file'),
    ]:
        with refused(reason):
            parse(text)


@pytest.mark.parametrize("text", [
    "", "message M { reserved 5 to 2000000000; }",
    "option (x) = { # why\n a: 1 #\n }; option (confluent.file_meta) = {};",
    "message M { option deprecated_legacy_json_field_conflicts = true; "
    "M a = 1 [json_name = 'x']; M b = 2 [json_name = 'x']; }",
    "import 'google/protobuf/descriptor.proto'; message M { google.protobuf.FeatureSet f = 1; }"])
def test_rare_forms_that_protoc_compiles_are_taken(parse, text):
    for form in "printed", "normalized", "serialized":
        assert parse(parse(P3 + text).print(form)).print(form) == parse(P3 + text).print(form)


@pytest.mark.parametrize("flawed", [
    "", P3 + "enum E { A = 0; reserved 3 to 2; }", P3 + "enum E { A = 1; B = 1; }",
    P3 + "enum E { NONE = 0; } enum F { NONE = 0; }", P3 + "option optimize_for = 'SPEED';",
    P3 + "message N { M a_b = 1; required M aB = 19000; reserved 1, 'aB'; option old = true; }"])
def test_a_stored_schema_with_a_flaw_is_read_compared_and_imported(driver, parse, flawed):
    text = flawed + "message M { int32 a = 1; }"
    with pytest.raises(Refused):
        parse(text)
    stored = driver.parse("PROTOBUF", text, is_stored=True)
    assert stored.decode(stored.encode({"a": 1}, "M")) == '{"a":1}'
    assert driver.parse("PROTOBUF", stored.print("serialized"), is_stored=True).reads(stored)
    parse(P3 + "import 'old'; message New { M m = 1; }", old=text)


@pytest.mark.parametrize("head", [
    "", "option deprecated = true;", "import 'google/protobuf/descriptor.proto';",
    "import 'confluent/meta.proto'; option (confluent.file_meta).doc = 'd';"])
def test_a_name_of_the_schema_counts_before_one_of_descriptor_proto(parse, head):
    own = P3 + """package google.protobuf; %s message FeatureSet { Edition e = 1; }
        enum Edition { EDITION_UNKNOWN = 0; MINE = 1; } service UninterpretedOption {}
        message SymbolVisibility {} enum E { FeatureSetDefaults = 0; }"""
    for form in "printed", "serialized":
        schema = parse(parse(own % head).print(form))
        assert schema.encode({"e": "MINE"}, "FeatureSet") == b"\0\x08\1"
    user = P3 + "%s message M { google.protobuf.FeatureSet f = 1; }"
    for imports in head + "import 'own';", "import 'own';" + head:
        assert parse(user % imports, own=own % "").decode(b"\0\n\2\x08\1") == '{"f":{"e":"MINE"}}'


def test_a_file_sees_its_imports_and_their_public_ones(parse):
    text = P3 + "import 'a'; message M { B b = 1; }"
    parse(text, b="message B {}", a="import public 'b';")
    with refused("the type 'B' is declared in b; import that file"):
        parse(text, b="message B {}", a="import 'b';")
    with refused("b, line 1, column 8: the imports of a lead back to it"):
        parse(text, b="import 'a';", a="import 'b';")


def test_changes_are_judged_by_number_and_encoding(parse):
    def schema(fields):
        syntax = "" if "required" in old + new else P3
        return parse(syntax + f"message M {{ {fields} }} message N {{}} enum E {{ Z = 0; }}")
    for old, new, obstacle in [
        ("int32 a = 1; M b = 2;", "E c = 1; N d = 3;", None),
        ("string a = 1; sint32 b = 2;", "repeated bytes a = 1; sint64 b = 2;", None),
        ("map<int32, N> a = 1; map<bool, E> b = 2;", "map<int64, N> c = 1;", None),
        ("int32 a = 1; optional M b = 2;", "optional int32 a = 1; M b = 2;", None),
        ("M a = 1;", "oneof o { M a = 1; M b = 2; }", None),
        ("oneof o { M a = 1; M b = 2; }", "oneof p { M a = 1; M b = 2; }", None),
        ("int32 a = 1;", "sint32 a = 1;", "M.a: the reader's sint32 cannot read the writer's int"),
        ("float a = 1;", "fixed32 a = 1;", "keep the type, or use a new number"),
        ("M a = 1;", "N a = 1;", "the reader's N cannot read the writer's M in field 1"),
        ("map<bool, M> a = 1;", "map<bool, N> a = 1;", "the reader's map<bool, N> cannot"),
        ("repeated int32 a = 1;", "int32 a = 1;", "the writer's repeated int32"),
        ("optional int32 a = 1;", "repeated int32 a = 1;", "the reader's repeated int32"),
        ("message I {}", "", "M.I: the reader's file lacks this message"),
        ("", "required N a = 1;", "only the reader requires field 1"),
        ("required N a = 1;", "optional N a = 1;", "only the writer requires field 1"),
        ("oneof o { M a = 1; M b = 2; }", "oneof o { M a = 1; }", "M.b: the reader's oneof o lack"),
        ("M a = 1; M b = 2;", "oneof o { M a = 1; M b = 2; }", "may set both a and b"),
    ]:
        found = schema(new).obstacles(schema(old))
        assert len(found) == bool(obstacle) and all(obstacle in line for line in found), (old, new)
    assert "package" in parse("package a;").obstacles(parse("package b;"))[0]


def test_a_change_in_an_import_counts_where_it_is_used(parse):
    old, new = (parse(P3 + "import 'a'; message M { A a = 1; }",
                      a=P3 + f"message A {{ {kind} x = 1; }} message B {{ {kind} x = 1; }}")
                for kind in ("int32", "string"))
    assert [line.split(":")[0] for line in new.obstacles(old)] == ["A.x"]


def test_an_imported_message_may_move_to_another_package(parse):
    def schema(package, kind="int64", name="Money"):
        return parse(P3 + f"import 'm'; message M {{ map<int32, {package}.{name}> a = 1; }}",
                     m=P3 + f"package {package}; message {name} {{ {kind} n = 1; {name} o = 2; }}")
    assert schema("two.v2").reads(schema("one"))
    assert schema("two", "string").obstacles(schema("one"))[0].startswith("two.Money.n: ")
    assert not schema("one", name="Weight").reads(schema("one"))


def test_a_record_names_its_message_only_if_another_one_has_its_keys(parse):
    schema = parse(P3 + """package p; message Paid { int32 id = 1; }
        message Refunded { int32 id = 1; } message Sent { int32 id = 1; string to = 2; }""")
    for indexes, text, message in [
            ("00", '{"id":7}', None), ("0202", '{"@type":"p.Refunded","id":7}', None),
            ("0202", '{"@type":"p.Refunded","id":7}', "Sent"),
            ("0204", '{"id":7,"to":""}', "Sent")]:
        assert schema.decode(bytes.fromhex(indexes + "0807")) == text
        assert schema.encode(text, message).hex() == indexes + "0807"
    assert schema.encode({"@type": "old.Back"}, "Refunded") == b"\2\2"
    with refused("no message old.Back"):
        schema.encode({"@type": "old.Back"})


def test_values_without_a_usual_form_are_encoded_as_they_were(parse):
    schema = parse("""import "google/protobuf/struct.proto"; import "confluent/type/decimal.proto";
        message M { optional google.protobuf.Value v = 1; map<string, bool> m = 2;
                    optional confluent.type.Decimal d = 3; }""")
    for body, part in [
            ("0a09 11000000000000f07f", '{"@google.protobuf.Value":{"number_value":"Inf'),
            ("0a02 0805", '"null_value":5'),
            ("1205 0a01ff 1001", '"m":[{"key":{"base64":"/w=="},"value":true}]'),
            ("1a05 0a017b 1002", '"precision":2')]:
        text = schema.decode(bytes.fromhex("00" + body))
        assert part in text and schema.encode(text) == bytes.fromhex("00" + body)
    for holder in "2a", "32":  # a Struct and a ListValue with an unknown field
        with refused("has no such field"):
            schema.encode(schema.decode(bytes.fromhex(f"00 0a04 {holder}02 4801")))


@pytest.mark.parametrize("name", ["Value", "Struct", "ListValue"])
def test_a_struct_may_have_any_keys(parse, name):
    schema = parse(P3 + """import "google/protobuf/struct.proto";
        message M { google.protobuf.Struct s = 1; google.protobuf.Value v = 2; }""")
    name = "google.protobuf." + name
    for field in "sv":
        for more in {}, {"number_value": 1}, {"fields": {}}, {"values": []}:
            value = {field: {"@type": name, **more}}
            assert json.loads(schema.decode(schema.encode(value))) == value
        wrapped = {field: {"@google.protobuf.Struct": {"fields": {"@" + name: {}}}}}
        assert schema.encode(wrapped).count(b"@") == 1
        assert json.loads(schema.decode(schema.encode(wrapped))) == wrapped


def test_indexes_name_the_message(parse):
    schema = parse("package p; message A {} message B { message C {} message D {} }")
    for name, indexes in [("A", b"\0"), ("B", b"\2\2"), ("B.C", b"\4\2\0"), ("B.D", b"\4\2\2")]:
        assert schema.encode({}, name) == schema.encode({}, "p." + name) == indexes
        assert schema.record_name(indexes) == schema.record_name(b"", indexes) == "p." + name
    assert schema.record_name(b"\2\0") == "p.A" and schema.record_name(b"\2\4") is None
    with refused("no message at the indexes [1, 2]"):
        schema.check(b"\4\2\4")
    with refused("no message X; try A, B"):
        schema.encode({}, "X")
    for indexes in (b"", b"\1", b"\4\2", b"\0\0"):
        with refused("not followed by message indexes"):
            schema.check(b"", indexes)


def test_indexes_are_understood_with_and_without_map_entries(parse):
    nested = "message A { int32 a = 1; } message B { string b = 1; }"
    entry = "message FEntry { option map_entry = true; bool key = 1; bool value = 2; }"
    for field in ("map<bool, bool> f = 1;", "repeated FEntry f = 1; " + entry):
        schema = parse(P3 + f"message M {{ {field} {nested} }}")
        for entries in (0, 1):
            assert schema.decode(b"\x08\x01", bytes([4, 0, 2 * entries])) == '{"a":1}'
            assert schema.decode(b"\x0a\x01x", bytes([4, 0, 2 * entries + 2])) == '{"b":"x"}'


RECORD = P3 + """import "google/type/date.proto"; import "google/type/timeofday.proto";
import "confluent/type/decimal.proto"; import "google/protobuf/any.proto";
message M { oneof o { confluent.type.Decimal price = 1; google.type.Date day = 2;
  google.type.TimeOfDay time = 3; google.protobuf.Any any = 4; string the_text = 5;
  uint32 count = 6; L list = 7; } } message L { repeated M all = 1; }"""


def test_decimals_and_dates_look_as_people_write_them(parse):
    schema = parse(RECORD)
    for text, body in [
        ('{"price":-12.50}', "0a06 0a02fb1e 1802"),
        ('{"price":15e2}', "0a0e 0a010f 18feffffffffffffffff01"),
        ('{"day":"2024-08-09"}', "1207 08e80f 1008 1809"),
        ('{"day":{"year":0,"month":2,"day":29}}', "1204 1002 181d"),
        ('{"time":"13:00:05.250"}', "1a09 080d 1805 2080e59a77"),
        ('{"any":{"type_url":"X","value":"AQ=="}}', "2206 0a0158 120101"),
    ]:
        assert schema.encode(text) == bytes.fromhex("00" + body)
        assert schema.decode(bytes.fromhex("00" + body)) == text


def test_unknown_fields_are_shown_by_number(parse):
    body = bytes.fromhex("00 4805 520161 4806 3001 5a01ff")
    assert parse(RECORD).decode(body) == '{"count":1,"9":[5,6],"10":"a","11":{"base64":"/w=="}}'


def test_a_refused_record_names_the_field(parse):
    schema = parse(RECORD)
    for body, reason in [("2a05 61", "M.the_text: field 5 (string) is cut off"),
                         ("2a01 ff", "is not valid UTF-8"), ("2801", "written as another type"),
                         ("3001 00", "M: the message has no valid tag")]:
        with refused(reason):
            schema.check(bytes.fromhex("00" + body))
    for value, reason in [
        ({"list": {"all": [{}, {"count": -1}]}}, "list.all[1].count: expected a whole number"),
        ({"count": 1.5}, "fits the type uint32"), ({"count": 2**32}, "fits the type uint32"),
        ({"cuont": 1}, "cuont: M has no such field"), ([], "expected an object for M"),
        ({"count": 1, "price": 1}, 'count: it is in the same oneof as "price"'),
        ({"the_text": "", "theText": ""}, "it is the same field"),
        ({"day": "2023-02-29"}, "day: expected a date such as"),
    ]:
        with refused(reason):
            schema.encode(value)
    with refused("M.a: field 1 (bool) is required, but missing"):
        parse("message M { required bool a = 1; }").encode({})
