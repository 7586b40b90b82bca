"""Random JSON Schemas, changes and records. They share few names and values, so that they meet."""
import copy

import jsonschema

DRAFTS = {4: jsonschema.Draft4Validator, 6: jsonschema.Draft6Validator,
          7: jsonschema.Draft7Validator, 2019: jsonschema.Draft201909Validator,
          2020: jsonschema.Draft202012Validator}
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
NAMES = ["a", "b", "ab"]
PATTERNS = ["^a", "b$", "c"]
NUMBERS = [-2, 2, 2.5, 3, 4, 6]
SCALARS = [None, True, False, "", "a", "ab", "bc", "äbc", *NUMBERS, 7.25]
FAMILIES = {
    "number": "minimum maximum exclusiveMinimum exclusiveMaximum multipleOf enum",
    "string": "minLength maxLength pattern enum const",
    "array": "items items prefixItems additionalItems unevaluatedItems minItems maxItems "
             "uniqueItems contains minContains maxContains",
    "object": "properties properties properties additionalProperties additionalProperties required "
              "required patternProperties unevaluatedProperties propertyNames minProperties "
              "maxProperties dependencies dependentRequired dependentSchemas"}
LOGIC = "type allOf anyOf oneOf not if".split()


def of_draft(draft, schema):
    return {"$schema": DRAFTS[draft].META_SCHEMA["$schema"], **schema}


def record(rng, depth=2):
    kind = rng.randrange(4) if depth else 0
    if kind == 2:
        return [record(rng, depth - 1) for _ in range(rng.randrange(4))]
    if kind == 3:
        names = rng.sample([*NAMES, "ac", "z"], rng.randrange(4))
        return {name: record(rng, depth - 1) for name in names}
    return rng.choice(SCALARS)


class Evolving:
    """A schema that knows its parts, so that any of them can be changed."""

    def __init__(self, rng, draft):
        self.rng, self.draft, self.parts = rng, draft, []
        self.root = self.schema(2, rng.choice([*FAMILIES, "object", "object"]))

    def text(self):
        return of_draft(self.draft, copy.deepcopy(self.root))

    def change(self):
        part, depth, family = self.rng.choice(self.parts)
        key = self.rng.choice([*part, None])
        how = self.rng.randrange(3)
        if key is None or key == "$ref":
            self.add(part, depth, family)
        elif how == 0:
            del part[key]
        elif how == 1 and key in ("properties", "patternProperties"):
            part[key] |= self.word(key, depth, family)
        elif how == 1 and key.endswith("Of") and key != "multipleOf":
            part[key] += self.word(key, depth, family)
        else:
            part[key] = self.word(key, depth, family)

    def schema(self, depth, family):
        made = {"type": family} if self.rng.random() < 0.6 else {}
        self.parts.append((made, depth, family))
        for _ in range(self.rng.randint(depth >= 0, max(depth + 2, 0))):
            self.add(made, depth, family)
        return made

    def add(self, part, depth, family):
        is_logic = depth > 0 and self.rng.random() < 0.3
        key = self.rng.choice(LOGIC if is_logic else FAMILIES[family].split())
        if self.draft == 2019 and key.startswith("unevaluated"):
            return  # the library does not follow that draft there
        for one in ("if", "then", "else") if key == "if" else (key,):
            part[one] = self.word(one, depth, family)

    def inner(self, depth):
        if self.rng.random() < 0.1:
            return {"$ref": "#"}
        return self.schema(depth - 1, self.rng.choice(list(FAMILIES)))

    def word(self, key, depth, family):
        rng = self.rng

        def some(choices):
            return rng.sample(choices, rng.randint(1, 2))

        match key:
            case "type":
                return some(TYPES)
            case "enum":
                return [*rng.sample(SCALARS, 3), record(rng)]
            case "const":
                return record(rng)
            case "exclusiveMinimum" | "exclusiveMaximum" if self.draft == 4:
                return rng.random() < 0.5
            case "minimum" | "maximum" | "exclusiveMinimum" | "exclusiveMaximum":
                return rng.choice(NUMBERS)
            case "multipleOf":
                return rng.choice([0.5, 1, 2, 3, 4])
            case "pattern":
                return rng.choice(PATTERNS)
            case "uniqueItems":
                return rng.random() < 0.5
            case "required":
                return some(NAMES)
            case "properties" | "patternProperties":
                names = some(NAMES if key == "properties" else PATTERNS)
                return {name: self.inner(depth) for name in names}
            case "dependencies" | "dependentRequired":
                return {rng.choice(NAMES): some(NAMES)}
            case "dependentSchemas":
                return {rng.choice(NAMES): self.schema(depth - 1, family)}
            case "propertyNames":
                return self.schema(0, "string")
            case "allOf" | "anyOf" | "oneOf":
                return [self.schema(depth - 1, one) for one in some([family] * 6 + list(FAMILIES))]
            case "not" | "if" | "then" | "else":
                return self.schema(depth - 1, family)
            case "items" if self.draft == 2020 or rng.random() < 0.5:
                return self.inner(depth)
            case "items" | "prefixItems":
                return [self.inner(depth) for _ in range(rng.randint(1, 2))]
            case _ if key.startswith(("min", "max")):
                return rng.randrange(4)
        return rng.random() < 0.5 and self.inner(depth)
