"""The schema registry. Each schema is a new one, so no id may ever come twice."""
import json

from .promises import Version
from .sites import expect
from .steps import step, when

SUBJECTS = "orders-value", ":.shop:orders-value"


def new_schema(w, site, subject):
    """Returns the number of the version, and the version."""
    text = json.dumps({"type": "record", "name": "R", "doc": str(w.number()), "fields": []},
                      separators=(",", ":"))
    made = site.registry("POST", f"/subjects/{subject}/versions", {"schema": text})
    expect(w.schema_ids.setdefault((subject, made["id"]), text) == text, "repeats",
           f"{site.name} has given the id {made['id']} to a second schema")
    return made["version"], Version(made["id"], text)


def register_unseen(w):
    """For a site that is about to be lost."""
    for subject in SUBJECTS:
        new_schema(w, w.site, subject)


def register_next(w):
    """It follows every step. So each restore loses ids, and each new site gives out some."""
    register(w, SUBJECTS[0])


@step("schemas", when(lambda w: True, *SUBJECTS))
def register(w, subject):
    number, version = new_schema(w, w.site, subject)
    expect((subject, number) not in w.promises.schemas, "schemas", f"{subject} repeats {number}")
    w.promises.schemas[subject, number] = version


def subjects(w):
    return sorted({subject for subject, _ in w.promises.schemas})


@step("schemas", lambda w: [(s, how) for s in subjects(w) for how in ("soft", "hard")])
def delete_schema(w, subject, how):
    key = max(key for key in w.promises.schemas if key[0] == subject)
    path = f"/subjects/{subject}/versions/{key[1]}"
    w.site.registry("DELETE", path, done=(40406,))
    w.promises.schemas[key].deleted = True
    if how == "hard":
        w.site.registry("DELETE", path + "?permanent=true", done=(40401, 40402))
        del w.promises.schemas[key]
    if subject not in subjects(w):
        w.promises.levels.pop(subject, None)


@step("schemas", lambda w: [(s, level) for s in subjects(w) for level in ("FULL", "NONE")])
def set_level(w, subject, level):
    w.site.registry("PUT", f"/config/{subject}", {"compatibility": level})
    w.promises.levels[subject] = level
