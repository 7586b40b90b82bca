"""What Avro's libraries do not decide: how values look, what refusals say, and the limits."""
import json
import re

import pytest
from driver import Refused


def record(name="R", **fields):
    """A field is a type, or a type and a default."""
    return {"type": "record", "name": name, "fields": [
        {"name": key, **dict(zip(("type", "default"), f if isinstance(f, tuple) else (f,)))}
        for key, f in fields.items()]}


def array(items):
    return {"type": "array", "items": items}


def logical(kind, name, **more):
    return {"type": kind, "name": "L", "logicalType": name, **more}


def refused(words):
    return pytest.raises(Refused, match=re.escape(words))


@pytest.fixture
def avro(driver):
    return lambda schema, **imports: driver.parse("AVRO", json.dumps(schema), imports)


MONEY = logical("bytes", "decimal", precision=5, scale=2)
MILLIS = logical("long", "timestamp-millis")
COLOR = {"type": "enum", "name": "Color", "symbols": ["RED", "BLUE"]}
MAP = {"type": "map", "values": "string"}


@pytest.mark.parametrize("schema, body, text", [
    ("bytes", "6869", '"aGk="'),
    ("long", "ff" * 9 + "01", "-9223372036854775808"),
    ("float", "000080ff", '"-Infinity"'),
    (array(MONEY), "06 02fb 0200 040096 00", "[-0.05,0.00,1.50]"),
    ({**MONEY, "scale": 6}, "01", '"AQ=="'),
    (MILLIS, "01", '"1969-12-31T23:59:59.999Z"'),
    (MILLIS, "fe" + "ff" * 8 + "01", "9223372036854775807"),
    (logical("long", "timestamp-nanos"), "ff" * 9 + "01", '"1677-09-21T00:12:43.145224192Z"'),
    (logical("int", "time-millis"), "01", "-1"),
    (logical("fixed", "uuid", size=16), "0123456789abcdef" * 2,
     '"01234567-89ab-cdef-0123-456789abcdef"'),
    (logical("fixed", "duration", size=12), "01000000 02000000 ffffffff",
     '{"months":1,"days":2,"milliseconds":4294967295}'),
    (["double", "long"], "0202", "1"),
    (["bytes", "long", "string"], "04 0831323334", '"1234"'),
    ([record("A", a="int", b=("int", 0)), record("B", a="int")], "0202", '{"a":1}'),
    ([record("Paid", id="int"), record("Refunded", id="int")], "000e", '{"id":7}'),
    ([record("Paid", id="int"), record("a.Refunded", id="int")], "020e", '{"a.Refunded":{"id":7}}'),
    (array(["string", "bytes"]), "04 000261 020261 00", '["a",{"bytes":"YQ=="}]'),
    (["int", "long"], "020a", '{"long":5}'),
    (["float", "double"], "000000c03f", '{"float":1.5}'),
    (["string", "double"], "02000000000000f87f", '{"double":"NaN"}'),
    (["string", COLOR], "0200", '{"Color":"RED"}'),
    ([record("E"), MAP], "0200", '{"map":{}}'),
    (["string", MAP], "000261", '"a"'),
    (["string", MAP], "02 02 0c737472696e67 0261 00", '{"map":{"string":"a"}}'),
    (["null", MAP], "02 02 066d6170 0261 00", '{"map":"a"}'),
    (["null", record("A", null="null")], "02", '{"A":{"null":null}}'),
])
def test_values_look_as_people_write_them(avro, schema, body, text):
    assert avro(schema).decode(bytes.fromhex(body)) == text
    assert avro(schema).encode(text) == bytes.fromhex(body)


@pytest.mark.parametrize("schema, given, shown", [
    (array(MONEY), '["1.5", 1e+2, 1.2300, -0]', "[1.50,100.00,1.23,0.00]"),
    (MILLIS, '"2024-03-01 00:30:00+01:00"', '"2024-02-29T23:30:00.000Z"'),
    ("long", '"9007199254740993"', "9007199254740993"),
    (array("long"), "[1.0, 1e3, -9223372036854775808.0]", "[1,1000,-9223372036854775808]"),
    (record(a=["null", record("B", b=["int", "long", "string"])]), '{"a":{"b":2e10}}',
     '{"a":{"b":20000000000}}'),
    (["long", "double"], "1.0", "1.0"),
    ([record("A", x="long"), record("B", x="double")], '{"x":1.0}', '{"x":1.0}'),
    (["float", "double"], "16777217", "16777217.0"),
    (["null", "string"], '{"string": "a"}', '"a"'),
    (record(a=(MONEY, "ÿ"), b=(["null", "int"], 3)), "{}", '{"a":-0.01,"b":3}'),
])
def test_other_spellings_are_encoded(avro, schema, given, shown):
    assert avro(schema).decode(avro(schema).encode(given)) == shown


@pytest.mark.parametrize("schema, given, words", [
    (record(a=array(["null", record("B", b="int")])), '{"a": [null, {"b": 2147483648}]}',
     "field a[1].b: 2147483648 does not fit; expected int"),
    (record(a="int"), "{}", "field a: it is missing"),
    (record(a=("int", 0)), '{"A": 1}', "field A: R has no such field"),
    (MONEY, "1.005", "3 digits before the point and 2 behind"),
    (MONEY, "1000", "3 digits before"),
    ("long", "9223372036854775808", "does not fit"),
    ("long", "1.5", "does not fit"),
    ("int", "3e9", "does not fit"),
    ("float", "1e39", "does not fit"),
    (["null", MILLIS], '"2023-02-29T00:00:00Z"', "timestamp-millis such as"),
    (MILLIS, '"2024-02-29T00:00:00.0001Z"', "does not fit"),
    (COLOR, '"red"', "enum Color [RED, BLUE]"),
    (["int", "string"], "true", "union [int, string]"),
    ("int", "\n 01", "line 2"),
])
def test_a_value_that_does_not_fit_is_refused_with_its_place(avro, schema, given, words):
    with refused(words):
        avro(schema).encode(given)


@pytest.mark.parametrize("schema, body, words", [
    (record(a=array("string")), "04 00 02ff 00", "field a[1]: a string is not UTF-8"),
    ("string", "12" + "61" * 8 + "c3", "not UTF-8"),
    ("string", "01", "negative"),
    ("int", "0000", "only 1 of the 2 bytes"),
    ("int", "8080808010", "does not fit an int"),
    ("long", "ff" * 9 + "02", "64 bits"),
    ("boolean", "02", "not 0 or 1"),
    (COLOR, "04", "no index 2 in the enum Color"),
    (["null"], "01", "no index -1"),
    (array("int"), "01 04 00 00", "the size that it declares"),
    (array("null"), "feffffffff0f 00", "too many values"),
    (record(a="R"), "", "deeper than 100"),
])
def test_a_damaged_record_is_refused_with_its_place(avro, schema, body, words):
    for read in avro(schema).check, avro(schema).decode:
        with refused(words):
            read(bytes.fromhex(body))


def test_an_array_may_have_several_blocks_with_sizes(avro):
    assert avro(array("int")).decode(bytes.fromhex("03 04 0204 02 06 00")) == "[1,2,3]"


@pytest.mark.parametrize("schema, words", [
    (record(a=("string", None)), "field R.a: the default null does not fit; expected string, or"),
    (record(a="array"), "field a: this type needs an object of its own"),
    (record("a.R", a="Money"), "define a.Money, or add a reference"),
    (record(a=["int", "int"]), 'field a: the union has "int" twice'),
    (record("my-shop.R"), '"my-shop.R" is not a valid name'),
    (record("R" * 1025), "more than 1024 bytes"),
    (record(a=COLOR, b=record("Color")), "two different definitions"),
    (record(a=("R", {})), "a default is nested deeper"),
])
def test_a_bad_schema_is_refused_with_the_reason(avro, schema, words):
    with refused(words):
        avro(schema)


def test_obstacles_name_the_field_and_what_helps(avro):
    old = record(a=["null", array(record("B", n="long"))], c=COLOR, d=record("D"))
    new = record(a=["null", array(record("B", n="int"))], b=["null", "int"],
                 c={**COLOR, "symbols": ["RED"]}, d=record("E"))
    patterns = [r"a\[\]\.n: .* int cannot read .* long; keep", 'b: .*"default": null',
                'c: .*BLUE.*"default"', 'd: .*alias "D"']
    for line, pattern in zip(avro(new).obstacles(avro(old)), patterns, strict=True):
        assert re.match("field " + pattern, line)
    assert len(avro(record(**{f"f{i}": "int" for i in range(99)})).obstacles(avro(old))) == 20


def test_a_type_does_not_fit_because_of_a_branch_that_failed_later(avro):
    def looped(kind):
        return record("x.A", b=record("x.B", a=["null", "x.A"]), n=kind)

    reader = record(first=[looped("int"), record("y.A")], second="x.B")
    assert not avro(reader).reads(avro(record(first=looped("long"), second="x.B")))


def test_normalizing_sorts_only_own_properties(avro):
    assert avro({"z": {"b": 1, "a": 2}, "a": 1, **COLOR}).print("normalized") == (
        '{"type":"enum","name":"Color","symbols":["RED","BLUE"],"a":1,"z":{"a":2,"b":1}}')


def test_the_meaning_is_the_same_for_all_spellings_and_for_nothing_else(avro):
    def order(first="Color", color=COLOR, money=MONEY, rates=None, **more):
        rates = {"type": "map", "values": "double"}, rates or {"a": 1.0, "b": 0.5}
        schema = {**record(c=first, m=money, r=rates), "aliases": ["P", "Q"], **more}
        return avro(schema, **({"color": color} if first == "Color" else {})).print("meaning")

    assert {order(COLOR), order(money=dict(reversed(MONEY.items()))), order(aliases=["Q", "P"]),
            order(rates={"b": 0.5, "a": 1})} == {order()}
    assert len({order(), order(doc="x"), order(color={**COLOR, "doc": "x"}), order(aliases=["P"]),
                order(color={**COLOR, "symbols": ["BLUE", "RED"]}), order(rates={"a": 1.5}),
                order(money={**MONEY, "scale": 1}), order(own=1)}) == 8
    chain = [record(f"T{i}", a=f"T{i + 1}") for i in range(500)] + [record("T500")]
    assert avro("T0", chain=chain[::-1]).print("meaning") == ""


def test_references_are_read_and_compared(avro):
    schema = avro(["Color", "a.B"], color=COLOR, b=record("a.B", c="Color"))
    assert schema.decode(b"\2\2") == '{"c":"BLUE"}'
    assert schema.record_name(b"\2\2") == "a.B"
    assert not avro(["Color", "a.B"], color=COLOR, b=record("a.B", c="int")).reads(schema)
    with refused('in the reference "color"'):
        avro("Color", color="{")


def test_small_input_causes_no_large_work(avro, driver):
    def doubling(*default):
        schema = record("T0")
        for i in range(60):
            schema = record(f"T{i + 1}", a=(schema, *default), b=(f"T{i}", *default))
        return avro(schema)

    assert doubling().reads(doubling())
    with refused("too many values"):
        doubling().check(b"")
    with refused("steps"):
        doubling({})
    with refused("deeper than 400"):
        driver.parse("AVRO", "[" * 100000)
    chain = [record(f"T{i}", a=f"T{i + 1}") for i in range(5000)] + [record("T5000")]
    with refused("deeper than 400"):
        avro(chain)
    deep = avro("T0", chain=chain[::-1])
    assert "too deeply" in deep.obstacles(deep)[0]
    with refused("bytes as JSON"):
        avro(array({**COLOR, "symbols": ["A" * 1000]})).decode(b"\2\0" * 20000 + b"\0")
    twins = avro(array([record(f"T{i}", a="int") for i in range(3000)]))
    body = b"\xa0\x9c\1" + b"\xee\x2e\0" * 10000 + b"\0"  # 10,000 of the last branch
    assert twins.decode(body).count("T2999") == 10000
    with refused("bytes of memory"):
        avro({**record("a" * 1000 + ".R"), "aliases": ["b"] * 100000})
