"""Random .proto files, and random records for any message."""
import itertools
import struct

from google.protobuf.descriptor import FieldDescriptor as Field

INTEGERS = [kind + bits for kind in ("int", "uint", "sint", "fixed", "sfixed")
            for bits in ("32", "64")]
KEYS = [*INTEGERS, "bool", "string"]
SCALARS = [*KEYS, "bytes", "float", "double"]
DEFAULTS = {"bool": ["true", "false"], "string": ['""', r'"a\n\"é" ' + "'b'", r'"\u20ac"'],
            "bytes": [r'"\0\xff\\a"'], "float": ["0.1", "-inf", "1e30", "16777217"],
            "double": ["nan", "-.5", "1.0", "0.30000000000000004", "010"]}
PLACES = ("File", "Message", "Field", "Oneof", "Enum", "EnumValue", "Service", "Method",
          "ExtensionRange")
NOTES = """syntax = "proto2"; package notes; import "google/protobuf/descriptor.proto";
message Note { optional string text = 1; repeated sint64 marks = 2; optional Note inner = 3;
  optional Level level = 4; optional float share = 5; optional group Part = 6 {
  optional bytes raw = 1; } repeated Note more = 7; extensions 100; }
extend Note { optional bool flag = 100; }
enum Level { LOW = 1; HIGH = 2; }
""" + "".join(f"""extend google.protobuf.{place}Options {{
  optional Note note{place} = 5000; repeated uint64 list{place} = 5001; }}\n""" for place in PLACES)
OPTIONS = [['(notes.note@).text = "x"', "(.notes.note@).inner.level = HIGH"],
           ["(notes.list@) = 0xffffffffffffffff", "(notes.list@) = 1"],
           ["(notes.note@) = { share: 0.25, marks: [-1, 2] marks: 3; inner <[notes.flag]: true> }"],
           [r"(notes.note@) = { Part { raw: '\377' } more: [{}, { level: LOW }] }"],
           ["(notes.note@).(notes.flag) = false"], ["(notes.note@) = {}"]]


class RandomFile:
    def __init__(self, rng, package):
        self.rng, self.counter = rng, itertools.count()
        self.proto3 = rng.random() < 0.6
        self.messages, self.enums = [], []
        parts = [self.enum(package), *(self.message(package, 0) for _ in range(rng.randint(1, 3)))]
        parts += [self.service(), self.statements("File"), 'option java_package = "a.b";',
                  f"package {package};", f'import {rng.choice(["", "public"])} "notes.proto";']
        self.text = f'syntax = "proto{3 if self.proto3 else 2}";\n' + self.mixed(parts)

    def name(self, prefix):
        return f"{prefix}{next(self.counter)}"

    def mixed(self, parts):
        self.rng.shuffle(parts)
        return self.rng.choice(["\n", " /* } */ ", " // {\r\n\t"]).join(parts)

    def options(self, place):
        chosen = self.rng.choice(OPTIONS) if self.rng.random() < 0.15 else []
        if place not in ("Oneof", "ExtensionRange") and self.rng.random() < 0.1:
            chosen = [*chosen, "deprecated = true"]
        return [option.replace("@", place) for option in chosen]

    def statements(self, place):
        return "".join(f"option {option};" for option in self.options(place))

    def brackets(self, place, more=()):
        options = [*more, *self.options(place)]
        return f" [{', '.join(options)}]" if options else ""

    def reference(self, full_names):
        name = self.rng.choice(full_names)
        return self.rng.choice(["." + name, name, name.split(".", 1)[1], name.split(".", 2)[2]])

    def enum(self, scope):
        name = self.name("E")
        self.enums.append(f"{scope}.{name}")
        values = "".join(f"{self.name('V')} = {number}{self.brackets('EnumValue')};"
                         for number in [0, *self.rng.sample([1, 2, 300, -1, -2**31], 2)])
        reserved = self.rng.choice(["", "reserved 1000 to max, -9 to -5, 7; reserved 'OLD';"])
        return f"enum {name} {{ {self.statements('Enum')} {values} {reserved} }}"

    def field(self, number, labels, is_extension=False):
        rng, more = self.rng, []
        label = rng.choice(labels)
        kind = rng.choice([*rng.sample(SCALARS, 3), self.reference(self.messages),
                           self.reference(self.enums)])
        if label == "required" and kind not in SCALARS:
            label = "optional"
        if label == "map":
            label, kind = "", f"map<{rng.choice(KEYS)}, {kind}>"
        elif not self.proto3 and rng.random() < 0.1:
            inner = self.field(1, ["optional", "repeated"])
            return f"{label} group {self.name('Group')} = {number} {{ {inner} }}"
        if label == "repeated" and kind in INTEGERS and rng.random() < 0.5:
            more.append(f"packed = {rng.choice(['true', 'false'])}")
        if label == "optional" and not self.proto3 and kind in SCALARS:
            more.append(f"default = {rng.choice(DEFAULTS.get(kind, ['0x1F', '017', '0']))}")
        if not is_extension and rng.random() < 0.1:
            more.append(f"json_name = '{self.name('own ')}'")
        name = self.name(rng.choice(["f", "a_b", "_c", "dE_"]))
        return f"{label} {kind} {name} = {number}{self.brackets('Field', more)};"

    def message(self, scope, depth):
        rng, name = self.rng, self.name("M")
        scope = f"{scope}.{name}"
        self.messages.append(scope)
        parts = [self.message(scope, depth + 1) for _ in range(rng.randint(0, 2 - depth))]
        parts += [self.enum(scope) for _ in range(rng.randint(0, 1))]
        numbers = rng.sample([*range(1, 18), 2048, 2**29 - 1], 14)
        labels = ["optional", "repeated", "map", "" if self.proto3 else "required"]
        parts += [self.field(numbers.pop(), labels) for _ in range(rng.randint(0, 8))]
        for _ in range(rng.randint(0, 2)):
            members = "".join(self.field(numbers.pop(), [""]) for _ in range(rng.randint(1, 3)))
            parts.append(f"oneof {self.name('o')} {{ {self.statements('Oneof')} {members} }}")
        if rng.random() < 0.3:
            parts += ["reserved 50 to 60, 40, 41 to 41;", 'reserved "z", "y";']
        if not self.proto3 and rng.random() < 0.5:
            parts.append(f"extensions 200, 100 to 110{self.brackets('ExtensionRange')};")
            parts += [f"extend {name} {{ {self.field(number, labels[:2], True)} }}"
                      for number in (200, 100)]
        return f"message {name} {{ {self.statements('Message')} {self.mixed(parts)} }}"

    def service(self):
        sides = [self.rng.choice(["", "stream "]) + self.reference(self.messages) for _ in "ab"]
        options = self.statements("Method")
        return (f"service S {{ {self.statements('Service')} rpc Call({sides[0]}) returns "
                f"({sides[1]}) {'{' + options + '}' if options else ';'} }}")


def random_scalar(rng, field):
    if field.enum_type:
        return rng.choice(field.enum_type.values).number
    if field.type == Field.TYPE_BOOL:
        return rng.random() < 0.5
    if field.type == Field.TYPE_STRING:
        return "".join(rng.choices('ab"\\\n\0é€😀', k=rng.choice([0, 1, 5, 130])))
    if field.type == Field.TYPE_BYTES:
        return rng.randbytes(rng.randrange(6))
    if field.type in (Field.TYPE_FLOAT, Field.TYPE_DOUBLE):
        any_float = struct.unpack("<f", struct.pack("<I", rng.randrange(0x7f000000)))[0]
        return rng.choice([0.0, -0.1, float("-inf"), any_float])
    bits = 32 if field.cpp_type in (Field.CPPTYPE_INT32, Field.CPPTYPE_UINT32) else 64
    low = -2**(bits - 1) if field.cpp_type in (Field.CPPTYPE_INT32, Field.CPPTYPE_INT64) else 0
    return rng.choice([0, 1, low, low + 2**bits - 1, low + rng.getrandbits(bits)])


def fill_many(rng, field, values, depth):
    entry = field.message_type
    for _ in range(rng.randint(1, 3)):
        if entry is None:
            values.append(random_scalar(rng, field))
        elif not entry.GetOptions().map_entry:
            fill(rng, values.add(), depth + 1)
        elif entry.fields[1].message_type:
            fill(rng, values[random_scalar(rng, entry.fields[0])], depth + 1)
        else:
            values[random_scalar(rng, entry.fields[0])] = random_scalar(rng, entry.fields[1])


def fill(rng, message, depth=0):
    """Sets random fields, and returns the message."""
    kind = message.DESCRIPTOR
    message.SetInParent()
    extensions = sorted(kind.file.pool.FindAllExtensions(kind), key=lambda field: field.number)
    for field in [*kind.fields, *extensions]:
        if not field.is_required and rng.random() < 0.2 + 0.3 * depth:
            continue
        value = message.Extensions[field] if field.is_extension else getattr(message, field.name)
        if field.is_repeated:
            fill_many(rng, field, value, depth)
        elif field.message_type:
            fill(rng, value, depth + 1)
        elif field.is_extension:
            message.Extensions[field] = random_scalar(rng, field)
        else:
            setattr(message, field.name, random_scalar(rng, field))
    return message
