"""Random Avro schemas, changes and records."""
import base64
import copy
import datetime
import decimal
import math
import struct

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
TIMES = {"date": "int", "time-millis": "int", "time-micros": "long", "timestamp-millis": "long",
         "timestamp-micros": "long", "local-timestamp-millis": "long",
         "local-timestamp-micros": "long"}
DEFAULTS = {"null": None, "boolean": True, "int": -7, "long": 2 ** 60, "float": 1.5, "double": 1e-9,
            "bytes": "\0ÿ", "string": "é", "array": [], "map": {}, "enum": "A"}


def text(rng):
    return "".join(rng.choices('abcdefgh "\\/\n\0\x1f\x7fé€😀', k=rng.choice([0, 1, 5, 20])))


class Branch:
    """The shown value of a union. It equals the value with its wrapper, and without."""

    def __init__(self, name, shown):
        self.name, self.shown = name, shown

    def __eq__(self, other):
        return other in (self.shown, {self.name: self.shown})


class Schemas:
    """Makes one schema, and knows its named types."""

    def __init__(self, rng):
        self.rng, self.named, self.ended = rng, {}, []
        self.root = self.record(3, "") if rng.random() < 0.8 else self.type(3, "")

    def adorned(self, part):
        rng = self.rng
        more = {"doc": text(rng), "z": {"b": [1e10, 0.001, None], "a": 10 ** 18}, "own": text(rng)}
        items = [*part.items(), *(item for item in more.items() if rng.random() < 0.15)]
        rng.shuffle(items)
        return dict(items)

    def define(self, kind, space, **more):
        name, own = f"N{len(self.named)}", self.rng.choice([space, space, "a", "a.b"])
        full = f"{own}.{name}".lstrip(".")
        spellings = [{"name": full}, {"name": name, "namespace": own}, {"name": name}]
        part = {"type": kind, **self.rng.choice(spellings[:2 + (own == space)]), **more}
        if self.rng.random() < 0.2:
            part["aliases"] = self.rng.choices(["Old", "a.Old", "N1", "a.N2"], k=2)
        self.named[full] = self.adorned(part)
        return full, own

    def name_of(self, part):
        if isinstance(part, str):
            return part
        return next((name for name, known in self.named.items() if known is part), part["type"])

    def record(self, depth, space):
        full, space = self.define("record", space, fields=[])
        for i in range(self.rng.randrange(6)):
            loops = self.rng.random() < 0.07
            field = {"name": f"f{i}", "type": ["null", full] if loops else self.type(depth, space)}
            first = field["type"][0] if isinstance(field["type"], list) else field["type"]
            kind = first if isinstance(first, str) else first["type"]
            if kind in DEFAULTS and self.rng.random() < 0.4:
                field["default"] = DEFAULTS[kind]
            if self.rng.random() < 0.1:
                field.update(order=self.rng.choice(["ascending", "IGNORE"]), aliases=["old"])
            self.named[full]["fields"].append(self.adorned(field))
        self.ended.append(full)
        return self.named[full]

    def type(self, depth, space, in_union=False):
        rng = self.rng
        kind = rng.choice([*PRIMITIVES, "time", "decimal", "enum", "fixed", "known"] +
                          ["record", "array", "map", "record" if in_union else "union"] * depth)
        digits = {"logicalType": "decimal", "precision": 38, "scale": rng.choice([0, 2, 38])}
        if kind == "record":
            return self.record(depth - 1, space)
        if kind in ("array", "map"):
            key = "items" if kind == "array" else "values"
            return self.adorned({"type": kind, key: self.type(depth - 1, space)})
        if kind == "union":
            branches = [self.type(depth - 1, space, True), *rng.sample(PRIMITIVES, 2),
                        self.record(depth - 1, space) if rng.random() < 0.3 else "null"]
            names = [self.name_of(branch) for branch in branches]
            return [branch for i, branch in enumerate(branches) if names[i] not in names[:i]]
        if kind == "enum":
            more = rng.choice([{}, {"default": "A"}])
            return self.named[self.define(kind, space, symbols=["C", "A", "B"], **more)[0]]
        if kind == "fixed":
            return self.named[self.define(kind, space, size=16, **rng.choice([{}, digits]))[0]]
        if kind == "time":
            name = rng.choice(list(TIMES))
            return {"type": TIMES[name], "logicalType": name}
        if kind == "decimal":
            return {"type": "bytes", **digits}
        if kind == "known":
            return rng.choice([name for name in self.ended if "." in name] or ["int"])
        return rng.choice([kind, self.adorned({"type": kind})])

    def value(self, part, depth=6):
        """Returns a value for fastavro, and how we show it."""
        rng = self.rng
        if isinstance(part, list):
            branch = "null" if depth < 0 and "null" in part else rng.choice(part)
            value, shown = self.value(branch, depth)
            return (self.name_of(branch), value), Branch(self.name_of(branch), shown)
        if isinstance(part, str):
            part = self.named.get(part, {"type": part})
        kind, count = part["type"], rng.randrange(3)
        if kind == "array":
            pairs = [self.value(part["items"], depth - 1) for _ in range(count)]
            return [pair[0] for pair in pairs], [pair[1] for pair in pairs]
        if kind == "map":
            pairs = {text(rng): self.value(part["values"], depth - 1) for _ in range(count)}
        elif kind == "record":
            pairs = {f["name"]: self.value(f["type"], depth - 1) for f in part["fields"]}
        else:
            return logical_value(rng, part) if "logicalType" in part else plain_value(rng, kind)
        return tuple({key: pair[i] for key, pair in pairs.items()} for i in (0, 1))


def plain_value(rng, kind):
    if kind in ("bytes", "fixed"):
        value = rng.randbytes(16 if kind == "fixed" else rng.randrange(5))
        return value, base64.b64encode(value).decode()
    if kind in ("float", "double"):
        value = rng.randrange(-99999, 99999) / 100
        if kind == "double":
            value = rng.choice([value, value / 7, struct.unpack("d", rng.randbytes(8))[0]])
        return (math.inf, "Infinity") if value != value else (value, decimal.Decimal(repr(value)))
    bound = 2 ** rng.choice([3, 14, 31, 31 if kind == "int" else 63])
    whole = rng.choice([-bound, bound - 1, rng.randrange(-bound, bound)])
    value = {"null": None, "boolean": whole > 0, "string": text(rng), "enum": rng.choice("ABC")}
    return (value.get(kind, whole),) * 2


def logical_value(rng, part):
    name = part["logicalType"]
    if name == "decimal":
        bound = 10 ** rng.randrange(1, 39)
        return (decimal.Decimal(f"{rng.randrange(1 - bound, bound)}e-{part['scale']}"),) * 2
    unit = "milliseconds" if name.endswith("millis") else "microseconds"
    moment = datetime.datetime.min + datetime.timedelta(
        rng.randrange(3652059), rng.randrange(86400), **{unit: rng.randrange(1000)})
    if name == "date":
        return moment.date(), moment.date().isoformat()
    if name.startswith("time-"):
        return moment.time(), moment.time().isoformat(unit)
    number = (moment - datetime.datetime(1970, 1, 1)) // datetime.timedelta(**{unit: 1})
    return number, moment.isoformat("T", unit) + ("" if name.startswith("local") else "Z")


def parts_of(part):
    if isinstance(part, dict):
        yield part
        part = [part.get(key) for key in ("type", "items", "values", "fields")]
    for inner in part if isinstance(part, list) else ():
        yield from parts_of(inner)


def changed(rng, schema):
    """A copy with one change, which need not be valid."""
    top = {"items": copy.deepcopy(schema)}
    part = rng.choice(list(parts_of(top)))
    key = rng.choice([key for key in part if key not in ("doc", "z", "own", "aliases")])
    old, other = part[key], rng.choice(PRIMITIVES)
    if key == "fields":
        new = {"name": "new", "type": ["null", "int"], **rng.choice([{}, {"default": 1}])}
        part[key] = rng.choice([old[:-1], [new, *old], [*old, new, new]])
    elif key == "name":
        part.update(name=rng.choice(["Old", "old", "old", "1st"]), aliases=rng.choice([[], [old]]))
    elif key in ("type", "items", "values"):
        branches = old if isinstance(old, list) else [old]
        part[key] = rng.choice([other, other, [other, *branches], branches[:-1]])
    elif rng.random() < 0.3:
        del part[key]
    else:
        part[key] = {"symbols": rng.choices("ABCDE", k=3), "size": 17, "namespace": "c"}.get(
            key, DEFAULTS[other])
    return top["items"]
