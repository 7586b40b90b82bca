"""Random schemas, changes and records, compared with protoc and with Python's protobuf."""
import base64
import contextlib
import importlib
import json
import pkgutil
import re
import subprocess

import pytest
from driver import Refused
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, unknown_fields
from google.protobuf.message import DecodeError
from google.protobuf.message_factory import GetMessageClass
from google.protobuf.wrappers_pb2 import BytesValue, Int32Value
from protobuf_random import NOTES, SCALARS, RandomFile, fill


@pytest.fixture
def protoc(tmp_path):
    """Compiles texts. Returns their descriptors, and a pool with them."""
    def compile_all(texts):
        names = [f"{i}.proto" for i in range(len(texts))]
        for name, text in [("notes.proto", NOTES), *zip(names, texts)]:
            (tmp_path / name).write_text(text)
        subprocess.run(["protoc", "--include_imports", "-oset", *names], cwd=tmp_path, check=True)
        files = descriptor_pb2.FileDescriptorSet.FromString((tmp_path / "set").read_bytes()).file
        pool = descriptor_pool.DescriptorPool()
        for file in files:
            pool.Add(file)
        return [file for file in files if file.name in names], pool
    return compile_all


def parse(driver, source):
    text = source if isinstance(source, str) else base64.b64encode(source.SerializeToString())
    return driver.parse("PROTOBUF", text, {"notes.proto": NOTES})


def random_texts(rng, count):
    return [RandomFile(rng, f"shop.v{i}").text for i in range(count)]


def comparable(pool, data):
    """A descriptor with its custom options read, and without what may differ."""
    def tidy(messages):
        messages.sort(key=lambda message: message.name)
        for message in messages:
            tidy(message.nested_type)
            for field in [*message.field, *message.extension]:
                if not field.json_name.startswith("own "):
                    field.ClearField("json_name")
    kind = pool.FindMessageTypeByName("google.protobuf.FileDescriptorProto")
    file = GetMessageClass(kind).FromString(data)
    file.name, file.syntax = "", file.syntax or "proto2"
    tidy(file.message_type)
    return str(file)


def test_text_becomes_the_descriptor_that_protoc_makes(driver, rng, protoc):
    texts = random_texts(rng, 60)
    files, pool = protoc(texts)
    for text, file in zip(texts, files):
        ours = base64.b64decode(parse(driver, text).print("serialized"))
        assert comparable(pool, ours) == comparable(pool, file.SerializeToString()), text


def test_a_file_its_descriptor_and_all_their_forms_normalize_alike(driver, rng, protoc):
    texts = random_texts(rng, 40)
    files, _ = protoc(texts)
    files_of_printed, _ = protoc([parse(driver, text).print() for text in texts])
    for text, *descriptors in zip(texts, files, files_of_printed):
        first = parse(driver, text)
        for schema in [first, *(parse(driver, file) for file in descriptors)]:
            for form in ("printed", "normalized", "serialized"):
                again = parse(driver, schema.print(form))
                assert again.print("normalized") == first.print("normalized"), text
                assert again.reads(first) and first.reads(again)


def test_an_any_in_an_option_may_be_written_out(driver, protoc):
    text = """syntax = "proto3"; package shop; import "google/protobuf/any.proto";
        import "google/protobuf/descriptor.proto"; message Note { string s = 1; }
        extend google.protobuf.FileOptions { google.protobuf.Any extra = 5000; }
        option (extra) = { [type.googleapis.com/shop.Note] { s: "x" } };"""
    ours, ((file,), _) = parse(driver, text), protoc([text])
    for other in file, ours.print(), ours.print("normalized"):
        assert parse(driver, other).print("normalized") == ours.print("normalized")
    with pytest.raises(Refused, match="needs a known message"):
        parse(driver, text.replace("/shop.Note", "/shop.None"))


def test_a_damaged_file_is_refused_if_protoc_or_python_refuses_it(driver, rng, protoc):
    text = """syntax = "proto2" ; package p ; message A { required int32 a = 1 [ default = 2 ] ;
        repeated B b = 2 ; map < string , E > c = 3 ; oneof o { bytes d = 4 ; } reserved 5 to 6 ;
        extensions 7 ; message B { } } enum E { X = 0 ; Y = 1 ; }
        extend A { optional E e = 7 ; }"""
    for _ in range(100):
        words = text.split()
        at = rng.randrange(len(words))
        alike = [word for word in words if word.isdigit() == words[at].isdigit()
                 and word.isalnum() == words[at].isalnum()]
        words[at] = "" if words[at] == "0" else rng.choice(["", *alike])
        damaged = " ".join(words)
        try:
            protoc([damaged])
        except (subprocess.CalledProcessError, TypeError):  # the second is from Python's pool
            with pytest.raises(Refused, match=r"^line 1, column \d+: "):
                print(damaged, parse(driver, damaged))
        else:
            parse(driver, damaged)


def random_records(driver, rng, protoc):
    """The schema as a registry stores it, the indexes, and two records of each message."""
    files, pool = protoc(random_texts(rng, 40))
    for file in files:
        schema = parse(driver, parse(driver, file).print())
        for i, message in enumerate(file.message_type):
            kind = GetMessageClass(pool.FindMessageTypeByName(f"{file.package}.{message.name}"))
            for _ in range(4):
                yield schema, bytes([2, 2 * i] if i else [0]), fill(rng, kind()), fill(rng, kind())


def their_json(record):
    return json_format.MessageToJson(record, preserving_proto_field_name=True,
                                     always_print_fields_with_no_presence=True)


def rounded(text):
    """The digits of a float may differ. Its value is compared by encoding it."""
    return json.loads(text, parse_float=lambda number: pytest.approx(float(number), rel=1e-6))


def test_records_are_decoded_and_encoded_as_python_does_it(driver, rng, protoc):
    for schema, indexes, record, other in random_records(driver, rng, protoc):
        name = record.DESCRIPTOR.full_name
        # Two records in a row are one, by the rules of merging.
        body = record.SerializeToString() + rng.choice([b"", other.SerializeToString()])
        record.ParseFromString(body)
        ours = schema.decode(indexes + body)
        shown = json.loads(ours)
        assert shown.pop("@type", name) == name and shown == rounded(their_json(record))
        assert schema.record_name(body, indexes) == name
        for text in (ours, json_format.MessageToJson(record)):
            encoded = schema.encode(text, name)
            assert encoded.startswith(indexes) and len(encoded) == len(indexes) + record.ByteSize()
            assert record.FromString(encoded[len(indexes):]) == record
        with contextlib.suppress(Refused):  # without the name, it never becomes another message
            assert schema.encode(ours).startswith(indexes), ours


def test_a_damaged_record_passes_only_if_python_reads_it(driver, rng, protoc):
    for schema, indexes, record, _ in random_records(driver, rng, protoc):
        for _ in range(5):
            body = bytearray(record.SerializeToString(deterministic=True) or b"\0")
            body[rng.randrange(len(body))] = rng.randrange(256)
            try:
                schema.check(bytes(body), indexes)
            except Refused as why:
                if not re.search("as another type|is required", str(why)):
                    with pytest.raises(DecodeError):
                        print(why, body, record.FromString(bytes(body)))
            else:
                record.FromString(bytes(body))


def changed_pair(rng):
    def choices():
        return [rng.choice(["optional", "optional", "required", "repeated", "packed", "a", "b"]),
                rng.choice([*SCALARS, "N"])]

    def text(fields):
        lines, oneofs = [], {}
        for number, (label, kind) in fields.items():
            line = f"{kind} f{number} = {number}"
            if label in "ab":
                oneofs[label] = oneofs.get(label, "") + line + ";"
            elif label == "packed":
                packed = kind not in ("string", "bytes", "N")
                lines.append(f"repeated {line} [packed = {str(packed).lower()}];")
            else:
                lines.append(f"{label} {line};")
        lines += [f"oneof {name} {{ {members} }}" for name, members in oneofs.items()]
        return f"message M {{ {' '.join(lines)} }} message N {{}}"
    old = {number: choices() for number in range(1, 5)}
    new = {number: list(field) for number, field in old.items() if rng.random() < 0.9}
    part = rng.randrange(2)
    new.setdefault(rng.randint(1, 5), choices())[part] = choices()[part]
    return text(old), text(new)


def test_after_a_compatible_change_python_reads_every_field_that_both_have(driver, rng, protoc):
    pairs = [changed_pair(rng) for _ in range(500)]
    pairs = [(old, new) for old, new in pairs if parse(driver, new).reads(parse(driver, old))]
    assert 100 < len(pairs) < 400
    _, pool = protoc([f'syntax = "proto2"; package p{i}.s{side}; {text}'
                      for i, pair in enumerate(pairs) for side, text in enumerate(pair)])
    for i, pair in enumerate(pairs):
        old, new = (GetMessageClass(pool.FindMessageTypeByName(f"p{i}.s{s}.M")) for s in (0, 1))
        known = set(new.DESCRIPTOR.fields_by_number)
        for _ in range(10):
            written = fill(rng, old())
            read = new.FromString(written.SerializeToString())
            assert read.IsInitialized(), pair
            assert not known & {f.field_number for f in unknown_fields.UnknownFieldSet(read)}, pair
            assert ({field.number for field, _ in read.ListFields()} ==
                    {field.number for field, _ in written.ListFields()} & known), pair


def library_files():
    for package in ("google.protobuf", "google.protobuf.compiler", "google.type",
                    "confluent_kafka.schema_registry.confluent",
                    "confluent_kafka.schema_registry.confluent.type"):
        for module in pkgutil.iter_modules(importlib.import_module(package).__path__):
            if module.name.endswith("_pb2"):
                file = importlib.import_module(f"{package}.{module.name}").DESCRIPTOR
                if not descriptor_pb2.FileDescriptorProto.FromString(file.serialized_pb).edition:
                    yield file


def values_of_field_1(rng, kind):
    if hasattr(kind, "values"):
        return [Int32Value(value=value.number).SerializeToString() or b"\x08\0"
                for value in kind.values]
    records = [fill(rng, GetMessageClass(kind)(), -1) for _ in range(5)]
    return [BytesValue(value=record.SerializeToString()).SerializeToString() for record in records]


def test_the_built_in_files_agree_with_those_of_the_clients(driver, rng):
    files = {file.name: file for file in library_files()}
    assert len(files) >= 30
    originals = {name: base64.b64encode(file.serialized_pb) for name, file in files.items()}
    for name, file in files.items():
        parse(driver, driver.parse("PROTOBUF", originals[name]).print())
        for kind in [*file.message_types_by_name.values(), *file.enum_types_by_name.values()]:
            text = f'import "{name}"; message M {{ repeated {kind.full_name} f = 1; }}'
            ours, theirs = parse(driver, text), driver.parse("PROTOBUF", text, originals)
            body = b"\0" + b"".join(values_of_field_1(rng, kind))
            assert ours.decode(body) == theirs.decode(body)


@pytest.mark.parametrize("file, kind, values", [
    ("timestamp", "Timestamp", ["0001-01-01T00:00:00Z", "1969-12-31T23:59:59.000001Z",
                                "2024-02-29T13:05:00.25+01:00"]),
    ("duration", "Duration", ["0s", "-0.5s", "315576000000s", "-3.000000001s"]),
    ("field_mask", "FieldMask", ["", "user.displayName,id"]),
    ("struct", "Value", [None, 0, "", False, {}, [], {"a": [1.5, None, {"b": "c"}]}]),
    ("wrappers", "UInt64Value", ["0", 2**64 - 1]),
    ("wrappers", "BytesValue", ["", "_-8"]),
    ("empty", "Empty", [{}]),
    ("any", "Any", [{"@type": "t/M", "f": {"@type": "t/M"}},
                    {"@type": "t/google.protobuf.Any", "value": {"@type": "t/M"}}]),
])
def test_well_known_types_have_the_json_of_protobuf(driver, protoc, file, kind, values):
    text = f"""syntax = "proto3"; import "google/protobuf/{file}.proto";
        message M {{ google.protobuf.{kind} f = 1; }}"""
    schema, (_, pool) = parse(driver, text), protoc([text])
    for value in values:
        record = GetMessageClass(pool.FindMessageTypeByName("M"))()
        json_format.ParseDict({"f": value}, record, descriptor_pool=pool)
        body = b"\0" + record.SerializeToString()
        assert schema.encode({"f": value}) == body
        assert json.loads(schema.decode(body)) == json_format.MessageToDict(
            record, descriptor_pool=pool)
