"""JSON Schema. The judge of what a schema accepts is Python's jsonschema."""
import json
import re

import pytest
from driver import Refused
from random_json_schema import DRAFTS, SCALARS, Evolving, of_draft, record

STRING, INTEGER, NUMBER, NULL = ({"type": name} for name in ("string", "integer", "number", "null"))


def opened(**properties):
    return {"type": "object", "properties": properties}


def closed(**properties):
    return {**opened(**properties), "additionalProperties": False}


def ref(name):
    return {"$ref": f"#/$defs/{name}"}


def obstacles(driver, reader, writer, lenient=False):
    return "\n".join(driver.parse("JSON", reader).obstacles(driver.parse("JSON", writer), lenient))


def test_printing_drops_blanks_and_normalizing_sorts_keys(driver):
    schema = driver.parse("JSON", '{ "title": "\\u00c4", "enum": [1.50, {"b": 1, "a": 2}] }\r\n')
    assert schema.print() == '{"title":"Ä","enum":[1.50,{"b":1,"a":2}]}'
    assert schema.print("normalized") == '{"enum":[1.50,{"a":2,"b":1}],"title":"Ä"}'
    assert schema.record_name() == "Ä"


def test_a_record_must_be_json_but_need_not_fit(driver):
    schema = driver.parse("JSON", STRING)
    assert schema.decode(b'{"a":\n 12345678901234567890}') == '{"a":12345678901234567890}'
    assert schema.encode("[1, 2]") == b"[1,2]"
    for body in b"", b"{} x", b'"\xff"', rb'"\u0x41"', b'"\\u\t041"':
        for step in schema.decode, schema.check:
            with pytest.raises(Refused, match="line 1"):
                step(body)


def test_a_decoded_record_is_encoded_as_an_equal_value(driver, rng):
    schema = driver.parse("JSON", {})
    odd = ["\0\x1f\x7f\"\\/", "é€😀\u2028", 2**64 + 1, -0.0, 1e-300, 0.1, {"": []}]
    for _ in range(300):
        value = [record(rng), {rng.choice(odd[:2]): rng.choice(odd)}]
        body = json.dumps(value, ensure_ascii=rng.random() < 0.5, indent=rng.choice([None, 1]))
        again = schema.encode(schema.decode(body.encode()))
        assert repr(json.loads(again)) == repr(value)


def test_checking_a_record_needs_no_memory_for_its_values(driver):
    driver.parse("JSON", {}).check(b"[" + b"0," * 1_200_000 + rb'{"\n":"a\tb"}]')


@pytest.mark.parametrize("schema, said", [
    ('{"type":\n}', "line 2"), ([], "#: [] is not a schema"),
    (opened(a={"type": "int"}), '#/properties/a/type: "int" is not a type'),
    (opened(a="string"), '#/properties/a: "string" is not a schema'),
    (opened(a={"required": True}), "list of names"), ({"minLength": 1.5}, "whole number"),
    ({"multipleOf": 0}, "above 0"), ({"exclusiveMinimum": True}, "draft 4"),
    (of_draft(2020, {"items": [{}]}), "prefixItems"), ({"$schema": "/draft-03/"}, "draft 3"),
    (ref("gone"), "does not name a part"), ({"$ref": "other.json"}, "Nothing is fetched"),
    ({"anyOf": [{"not": {"$ref": "#"}}]}, "refers to itself"),
    ('{"maximum": 1e9999999999}', "#/maximum"), ({"$id": "x" * 3000}, "too long"),
    ({**ref(0), "$defs": {i: ref(i + 1) for i in range(5000)} | {5000: {}}}, "too long")])
def test_a_refusal_names_the_place_and_the_reason(driver, schema, said):
    with pytest.raises(Refused, match=re.escape(said)):
        driver.parse("JSON", schema)


@pytest.mark.parametrize("target", [
    "#/$defs/a~1b%20c", "#/$defs/list/anyOf/1", "#mark", "inner", "text.json", "./text.json#",
    "../v1/text.json", "/v1/text.json", "urn:text", "sub/far.json#/$defs/x"])
def test_references_are_found(driver, target):
    schema = driver.parse("JSON", of_draft(2020, {
        "$id": "app://shop/v1/order.json", "$ref": target, "examples": [{"$id": "inner"}],
        "$defs": {"a/b c": STRING, "list": {"anyOf": [NULL, STRING]}, "unused": ref("gone"),
                  "m": {"$anchor": "mark", **STRING}, "i": {"$id": "inner", **STRING}}}),
        {"text.json": {"$id": "urn:text", **STRING},
         "sub/far.json": {"$defs": {"x": {"$ref": "../text.json"}}}})
    assert schema.reads(driver.parse("JSON", STRING))
    assert not schema.reads(driver.parse("JSON", NULL))


def test_a_change_in_a_reference_is_named_there(driver):
    old, new = (driver.parse("JSON", opened(to={"$ref": "address"}), {"address": opened(zip=kind)})
                for kind in (STRING, INTEGER))
    assert new.obstacles(old)[0].startswith("address#/properties/zip: the reader's type is integer")


def test_a_stored_schema_with_a_flaw_decodes_but_is_not_compared(driver):
    flawed = driver.parse("JSON", {"$ref": "elsewhere"}, is_stored=True)
    assert flawed.decode(b"1") == "1"
    assert "elsewhere" in flawed.obstacles(driver.parse("JSON", STRING))[0]


def extended(**more):
    return of_draft(2020, {"allOf": [opened(a=STRING)], **opened(**more),
                           "unevaluatedProperties": False})


HARD = {"oneOf": [{"pattern": "a"}, {"not": {"pattern": r"\u0062"}}]}
WIDER = [  # a schema, one that accepts more, and what is said about the way back
    (INTEGER, NUMBER, "type is integer, but the writer allows number"),
    (STRING, {"oneOf": [NULL, STRING]}, "the value null"), (False, True, "no value"),
    ({"maximum": 2**63 - 2}, {"maximum": 2**63 - 1}, "maximum is 9223372036854775806"),
    (of_draft(4, {"minimum": 1, "exclusiveMinimum": True}), {"minimum": 1}, "exclusiveMinimum"),
    ({"multipleOf": 0.3}, {"multipleOf": 0.1}, "multiples of 0.3"),
    ({"pattern": "^a"}, {"anyOf": [{"pattern": "^b"}, {"pattern": "^a"}]}, "cannot be compared"),
    ({"enum": ["a", 1]}, {"enum": [1.0, "b", "a"]}, 'the value "b"'),
    ({"const": "äb"}, {"maxLength": 2, "pattern": "b$"}, 'only "äb"'),
    ({"required": ["a"]}, {}, 'requires the property "a"'),
    (closed(a=HARD), closed(a=HARD, b=STRING), 'only the writer has the property "b"'),
    (opened(a=STRING, b=STRING), opened(a=STRING), '"additionalProperties": false'),
    (closed(), opened(), "level NONE"), (extended(), extended(b=STRING), 'property "b"'),
    (closed(x1=STRING), {**closed(), "patternProperties": {"^x": STRING}}, 'match "^x"'),
    ({"dependencies": {"a": ["b", "c"]}},
     of_draft(2019, {"dependentRequired": {"a": ["b"]}}), '"c"'),
    ({"items": [STRING], "additionalItems": False},
     of_draft(2020, {"prefixItems": [STRING, NULL], "items": False}), "#/additionalItems"),
    ({"uniqueItems": True}, {"uniqueItems": False}, "unique"),
    ({"contains": INTEGER}, {"contains": NUMBER}, "#/contains"),
    ({"not": NUMBER}, {"not": INTEGER}, "#/not"),
    ({"if": HARD, "then": INTEGER}, {"if": HARD, "then": NUMBER}, "#/then"),
    ({"oneOf": [NUMBER, INTEGER]}, {"oneOf": [NUMBER]}, "Use anyOf"),
    ({"oneOf": [NULL, closed(a=INTEGER)]}, {"oneOf": [closed(a=NUMBER), NULL]}, "1/properties/a"),
    (closed(a={"$ref": "#"}, b=INTEGER), closed(a={"$ref": "#"}, b=NUMBER), "#/properties/b")]


@pytest.mark.parametrize("narrow, wide, said", WIDER)
def test_a_wider_schema_reads_a_narrower_one(driver, narrow, wide, said):
    assert obstacles(driver, wide, narrow) == ""
    assert said in obstacles(driver, narrow, wide)


def row(**columns):  # as Kafka Connect writes it
    return opened(after={"oneOf": [NULL, opened(id=INTEGER, **columns)]})


@pytest.mark.parametrize("old, new", [
    (row(), row(note={"oneOf": [NULL, STRING]})), (closed(a=STRING, b=STRING), closed(a=STRING)),
    (opened(a=STRING), closed(a=STRING)), (opened(), {**opened(), "additionalProperties": STRING}),
    ({**opened(), "additionalProperties": STRING}, closed()), (extended(b=STRING), extended()),
    (opened(), {**opened(a={**STRING, "default": ""}), "required": ["a"]})])
def test_a_lenient_object_may_gain_and_lose_properties(driver, old, new):
    assert obstacles(driver, new, old)
    assert obstacles(driver, new, old, True) == ""
    assert obstacles(driver, of_draft(2020, {"not": old}), of_draft(2020, {"not": new}), True)


@pytest.mark.parametrize("old, new", [
    (row(a=STRING), row(a=INTEGER)), (opened(a={}), opened(a=STRING)),
    (opened(), {**opened(a=STRING), "required": ["a"]}),
    ({**opened(), "additionalProperties": STRING}, opened(a=INTEGER)),
    (opened(a=INTEGER), {**opened(), "additionalProperties": STRING}),
    ({"anyOf": [opened(a=INTEGER)]}, {**opened(), "additionalProperties": STRING}),
    ({"allOf": [opened(a=INTEGER)]}, opened(a=STRING)),
    ({"items": [STRING]}, {"items": [STRING, STRING]})])
def test_leniency_excuses_no_other_change(driver, old, new):
    assert obstacles(driver, new, old, True)


def test_the_two_allowances_do_not_hold_under_a_negation(driver):
    filled = opened(a={"default": 1})
    for old, new in ((filled, {**filled, "required": ["a"]}),
                     ({"oneOf": [opened(a=STRING)]}, {"oneOf": [opened(a=STRING), opened()]})):
        assert obstacles(driver, new, old) == ""
        assert obstacles(driver, {"not": old}, {"not": new})


PAID, REFUNDED = ({"properties": {name: NUMBER}, "required": [name]} for name in ("a", "b"))


@pytest.mark.parametrize("old, new", [
    ([PAID], REFUNDED), ([NULL, STRING, opened(a=NUMBER)], REFUNDED),
    ([{"enum": ["x", 1]}, opened()], REFUNDED),
    ([{"type": "array", "items": STRING}], {"type": "array", "items": INTEGER}),
    ([{**STRING, "pattern": "^a"}], {**STRING, "pattern": "^b"}),
    ([{**STRING, "format": "date"}], {**STRING, "format": "uuid"})])
def test_a_one_of_may_gain_a_branch_of_any_type(driver, old, new):
    for branches in [*old, new], [new, *old]:
        assert obstacles(driver, {"oneOf": branches}, {"oneOf": old}) == ""
        assert obstacles(driver, {"not": {"oneOf": old}}, {"not": {"oneOf": branches}})


@pytest.mark.parametrize("writer, reader", [
    ({"oneOf": [NULL, STRING]}, {"oneOf": [NULL, PAID, REFUNDED]}),
    ({"oneOf": [{"const": 1}]}, {"oneOf": [{"const": 1}, {"enum": [1, 2]}, PAID]}),
    ({"oneOf": [STRING]}, {"oneOf": [STRING, {}]}),
    tuple({word: [{**STRING, "maxLength": 5}, {**STRING, "minLength": 3}]}
          for word in ("anyOf", "oneOf"))])
def test_overlapping_branches_excuse_no_other_change(driver, writer, reader):
    assert "Use anyOf" in obstacles(driver, reader, writer)


def test_what_rested_on_a_failed_claim_is_checked_again(driver):
    def schema(last):
        return {**opened(x={"anyOf": [ref("a"), {}]}, y=ref("b")),
                "$defs": {"a": opened(b=ref("b"), z=last), "b": opened(a=ref("a"))}}
    assert "#/$defs/a/properties/z" in obstacles(driver, schema(INTEGER), schema(NUMBER))


def test_what_cannot_be_decided_is_incompatible(driver):
    slow = {"patternProperties": {"^(a+)+$|c": NULL}}
    assert obstacles(driver, slow, closed(**{"a" * 40 + "c": STRING}))
    tree = of_draft(2020, {"$dynamicAnchor": "n", "$ref": "inner", "$defs": {"inner": {
        "$id": "inner", "$dynamicAnchor": "n", "items": {"$dynamicRef": "#n"}}}})
    assert "dynamic" in obstacles(driver, tree, {**tree, "maxItems": 1})
    cases = [{"anyOf": [{"required": [f"a{i}"]}, {"required": [f"b{i}"]}]} for i in range(40)]
    writer = {"allOf": [{"anyOf": [STRING, NUMBER]}, *cases]}
    assert "too many steps" in obstacles(driver, {"type": ["string", "number"]}, writer)


@pytest.mark.parametrize("build", [
    lambda n: closed(**{f"p{i}": {**STRING, "maxLength": n} for i in range(n * 20)}),
    lambda n: {"enum": list(range(n * 20))},
    lambda n: {"oneOf": [{"const": i} for i in range(n)]},
    lambda n: {"oneOf": [closed(kind={"const": i}) for i in range(n)]},
    lambda n: {**ref(0), "$defs": {i: closed(a=ref((i + 1) % 100), b=ref(i * 7 % 100),
                                             c={"maximum": n if i == 50 else 0})
                                   for i in range(100)}}])
def test_large_schemas_stay_within_the_steps(driver, build):
    assert obstacles(driver, build(1001), build(1000)) == ""
    said = obstacles(driver, build(1000), build(1001))
    assert 0 < len(said.splitlines()) <= 20 and "steps" not in said


def is_allowed(error):
    """Whether it only comes from a value that fits two branches of a oneOf."""
    if error.validator == "oneOf" and not error.context:
        return True
    branches = {inner.schema_path[0] for inner in error.context}
    failed = {inner.schema_path[0] for inner in error.context if not is_allowed(inner)}
    return bool(branches - failed)


@pytest.mark.parametrize("draft", DRAFTS)
def test_a_compatible_change_rejects_no_old_record(driver, rng, draft):
    compatible = checked = 0
    for _ in range(500):
        schema = Evolving(rng, draft)
        old = schema.text()
        while (new := schema.text()) == old or rng.random() < 0.3:
            schema.change()
        records = [*SCALARS, *(r for _ in range(120) if (r := record(rng)) not in SCALARS)]
        for reader, writer in (new, old), (old, new):
            if obstacles(driver, reader, writer):
                continue
            compatible += 1
            assert obstacles(driver, reader, writer, lenient=True) == ""
            judge = DRAFTS[draft](reader)
            for one in filter(DRAFTS[draft](writer).is_valid, records):
                checked += 1
                assert all(map(is_allowed, judge.iter_errors(one))), \
                    json.dumps({"reader": reader, "writer": writer, "record": one})
    print(f"{compatible} of 1000 changes were compatible, with {checked} records")
    assert compatible > 400 and checked > 5000
