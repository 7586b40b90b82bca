"""Random schemas, changes and records, compared with Apache Avro's Java library and fastavro."""
import collections
import decimal
import io
import json
import pathlib
import shutil
import struct

import avro_jars
import fastavro
import pytest
from avro_random import Schemas, changed
from driver import Driver, Refused

HERE = pathlib.Path(__file__).resolve().parent


@pytest.fixture(scope="module")
def java():
    if shutil.which("java") is None:
        pytest.skip("there is no java")
    try:
        jars = avro_jars.class_path()
    except SystemExit:
        pytest.skip("Maven could not fetch Apache Avro")
    with Driver("java", "-XX:TieredStopAtLevel=1", "-cp", jars, HERE / "AvroOracle.java") as oracle:
        yield oracle


def parse_both(driver, java, schema, imports=()):
    """Both print it alike, or both refuse it."""
    parsed, reasons = [], []
    for each in driver, java:
        try:
            parsed.append(each.parse("AVRO", schema, imports))
        except Refused as why:
            reasons.append(why)
    assert len(parsed) != 1, f"{reasons} {schema}"
    if parsed:
        assert parsed[0].print() == parsed[1].print()
    return parsed


def test_schemas_are_refused_printed_and_compared_as_in_java(driver, java, rng):
    seen = collections.Counter()
    for _ in range(400):
        schema = Schemas(rng).root
        old = parse_both(driver, java, json.dumps(schema))
        for _ in range(5):
            text = json.dumps(changed(rng, schema), ensure_ascii=False)
            new = parse_both(driver, java, text)
            seen["refused"] += not new
            for reader, writer in [(old, new), (new, old)] if new else []:
                ours, theirs = (reader[i].obstacles(writer[i]) for i in (0, 1))
                assert bool(ours) == bool(theirs), f"{ours}{theirs}\n{old[0].print()}\n{text}"
                seen[bool(ours)] += 1
    assert min(seen[key] for key in ("refused", True, False)) > 200, seen


def test_rare_spellings_are_printed_as_in_java(driver, java):
    money = {"type": "fixed", "name": "a.Money", "size": 8}

    def record(*types, **more):
        return {"type": "error", "name": "a.R", "fields": [
            {"name": f"größe{i}", "type": kind, **more} for i, kind in enumerate(types)]}

    for schema in (record("Money", money), record(money, money), record(money, {"type": "Money"}),
                   record({**money, "name": "M", "namespace": ""}, "M"), [],
                   record({**money, "name": "int"}, "a.int"), record("float", default="NaN"),
                   record("double", default="1.50"), record("int", doc=None, aliases=[]),
                   '/* a "licence */ {"type": "int", // why\n "x": 1, "y": "/*\\"//", "x": 2}',
                   '{"type":"int","x":[1.50,1e3,1E7,9999999.0,-0,-0.0,0.00099,1.25e-300]}'):
        assert parse_both(driver, java, schema)
    imports = {"a.Money": money, "b.L": {**record("a.Money"), "name": "b.L"}}
    for schema in (record("Money", "b.L"), ["a.Money", "b.L"], record(money), '"b.L"'):
        assert parse_both(driver, java, schema, imports)


def written(schema, value):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, value)
    return out.getvalue()


def exact(text):
    return json.loads(text, parse_float=decimal.Decimal)


def test_records_of_fastavro_are_decoded_and_encoded(driver, rng):
    for _ in range(400):
        made = Schemas(rng)
        schema = {"type": "array", "items": made.root}
        ours, theirs = driver.parse("AVRO", schema), fastavro.parse_schema(schema)
        for _ in range(4):
            value, shown = made.value(made.root)
            body = written(theirs, [value])
            ours.check(body)
            text = ours.decode(body)
            assert exact(text) == [shown], json.dumps(schema)
            assert ours.encode(text) == body, f"{text} {json.dumps(schema)}"
            with pytest.raises(Refused):
                ours.check(body[:rng.randrange(len(body))])


def test_branches_that_look_alike_are_kept_and_named_only_if_they_must_be(driver, rng):
    def named(kind, name, **more):
        return {"type": kind, "name": name, **more}

    def twin(name, kind):
        return named("record", name, fields=[{"name": rng.choice(["id", "long"]), "type": kind}])

    wrapped = 0
    for _ in range(600):
        branches = rng.sample([
            "null", "int", "long", "float", "double", "bytes", "string", twin("A", "long"),
            twin("B", rng.choice(["int", ["long", "string", "bytes"]])),
            {"type": "map", "values": rng.choice(["long", ["int", "long"]])},
            named("fixed", "F", size=16),
            named("enum", "E", symbols=list("ABC")), named("enum", "G", symbols=list("CBA"))], 5)
        made = Schemas(rng)
        made.named = {part["name"]: part for part in branches if "name" in part}
        ours = driver.parse("AVRO", branches)
        value, shown = made.value(branches)
        body = written(branches, value)
        text = ours.decode(body)
        assert exact(text) == shown and ours.encode(text) == body, (branches, text)
        if exact(text) != shown.shown:
            wrapped += 1
            assert ours.encode(text.partition(":")[2][:-1]) != body, (branches, text)
    assert 50 < wrapped < 300


@pytest.mark.parametrize("kind", ["float", "double"])
def test_reals_have_the_fewest_digits_that_keep_them(driver, rng, kind):
    values = [rng.random() * 10 ** rng.randrange(-9, 20) for _ in range(5000)]
    values += [2.0 ** power for power in range(-19, 54)] + [0.0, -0.0, 0.1, 0.3, 1e23]
    schema = {"type": "array", "items": kind}
    texts = driver.parse("AVRO", schema).decode(written(schema, values))[1:-1].split(",")
    for value, text in zip(values, texts, strict=True):
        bits = struct.pack(kind[0], value)
        assert struct.pack(kind[0], float(text)) == bits
        digits = len(decimal.Decimal(text).normalize().as_tuple().digits)
        assert digits == 1 or struct.pack(kind[0], float(f"{value:.{digits - 1}g}")) != bits
