"""millrace schema: files, versions, and the import of a whole registry."""
import json

import pytest

from cluster_fixtures import clusters
from console_api import quote
from registries import Registry, avro, with_registry
from schema_commands import other_registry, run


@pytest.fixture(scope="module")
def registry(request, tmp_path_factory):
    made = clusters(tmp_path_factory.mktemp("node"), lambda: request.session.testsfailed)
    yield Registry(with_registry(next(made), 1), 1)
    next(made, None)


def schema(registry, *words, **more):
    return run("schema", *words, "--registry", registry.url, **more)


def rows(registry, *words, **more):
    return [json.loads(line) for line in schema(registry, *words, "--json", **more).splitlines()]


@pytest.mark.parametrize("kind, text", [
    ("AVRO", '{"type": "record", "name": "A",\n"doc": "für", "fields": []}\n'),
    ("PROTOBUF", '// für\nsyntax = "proto3";\nmessage A { int32 a = 1; }\n'),
    ("JSON", '{"type": "object",\n"title": "für"}\n')])
def test_a_file_is_the_same_schema_however_it_was_saved(registry, kind, text):
    (first,) = rows(registry, "register", kind, "-", stdin=text)
    assert (first["schemaType"], first["version"]) == (kind, 1)
    for saved in (text.encode("utf-8-sig"), text.replace("\n", "\r\n").encode("utf-16"),
                  text.replace("\n", "\r").encode("latin-1"), schema(registry, "get", kind),
                  schema(registry, "get", "--id", first["id"], "--json")):
        assert rows(registry, "register", kind, "-", stdin=saved) == [first]


@pytest.mark.parametrize("text, said", [
    (" \n", "empty"), ('{"type": "string"}', "--type"), ('{"a": 1,\n,}', "line 2"),
    ("// ours\n{}", "line 1: it is not valid JSON")])
def test_a_file_that_is_not_understood_is_refused_with_the_cause(registry, tmp_path, text, said):
    (tmp_path / "a.json").write_text(text)
    assert said in schema(registry, "register", "refused", tmp_path / "a.json", status=2)


def test_a_subject_of_any_name_is_checked_changed_and_deleted(registry):
    name, other = "a/b ?#%ü:1", avro("A", extra="int")
    for text in avro("A", a="int"), avro("A"):
        assert rows(registry, "check", name, "-", stdin=text)[0]["compatible"]
        schema(registry, "register", name, "-", stdin=text)
    for verb in "check", "register":
        assert "extra" in schema(registry, verb, name, "-", stdin=other, status=1)
    schema(registry, "delete", name, "--version", "latest", "-y")
    assert [(r["subject"], r["version"], r["deleted"])
            for r in rows(registry, "list", "a/b", "--deleted")] == [(name, 1, False),
                                                                     (name, 2, True)]
    schema(registry, "delete", name, "--version", 2, "--permanent", "-y")
    assert len(rows(registry, "list", "a/b", "--deleted")) == 1
    schema(registry, "delete", name, "--permanent", "-y")
    assert rows(registry, "list", "a/b", "--deleted") == []
    schema(registry, "get", name, status=1)


def everything(registry):
    versions = registry.ok("GET", "/schemas?deleted=true&subjectPrefix=:*:")
    return versions, registry.ok("GET", "/config"), [
        registry.call("GET", f"/{what}/{quote(v['subject'])}")
        for v in versions for what in ("config", "mode")]


def test_an_import_keeps_everything_and_can_be_repeated(make_cluster):
    source, target = (Registry(with_registry(make_cluster, 1), 1) for _ in range(2))
    source.ok("PUT", "/config", {"compatibility": "NONE"})
    for context in "", ":.team:":
        for text in avro("Z"), avro("Z", a="int"), avro("Z", b="int"):
            schema(source, "register", f"{context}z/z", "-", stdin=text)
        schema(source, "register", f"{context}a", "-", "-r", "Z=z/z:2", stdin=avro("A", z="Z"))
    schema(source, "delete", "z/z", "--version", 1, "--permanent", "-y")
    for subject in ":.team:a", ":.team:z/z":
        schema(source, "delete", subject, "-y")
    source.ok("PUT", "/config/a", {"compatibility": "FULL", "normalize": True})
    source.ok("PUT", "/config/:.team:", {"compatibilityPolicy": "LENIENT"})
    source.ok("PUT", "/config/z%2Fz", {"validateNewSchemas": False})
    source.ok("PUT", "/mode/a", {"mode": "READONLY"})

    def copied(*words):
        return rows(target, "import", source.url, *words)[0]["copied"]

    assert copied("--dry-run") == 7 and everything(target)[0] == []
    assert copied() == 7 and everything(target) == everything(source)
    assert len(schema(target, "import", source.url, "--dry-run").splitlines()) == 1

    target.ok("PUT", "/mode/z%2Fz?force=true", {"mode": "IMPORT"})  # as after an interruption
    assert copied() == 0 and everything(target) == everything(source)

    schema(source, "delete", "z/z", "--version", 3, "-y")
    schema(source, "register", "z/z", "-", stdin=avro("Z", b="int"))
    source.ok("DELETE", "/mode/a")
    source.ok("DELETE", "/config/a")
    assert copied() == 1 and everything(target) == everything(source)

    assert source.register("new", '"int"') == target.register("own", '"long"')
    source.register("newer", '"float"')
    before = everything(target)
    assert "another schema, of own" in schema(target, "import", source.url, status=1)
    assert everything(target) == before


def test_an_import_into_a_context_compares_with_that_context(registry):
    answers, into = {"/subjects": []}, ("--registry", f"{registry.url}/contexts/.moved")

    def add(name, number, text, **more):
        answers["/subjects"].append(name)
        answers[f"/subjects/{name}/versions"] = [1]
        answers[f"/subjects/{name}/versions/1"] = {"schema": text, "id": number, "version": 1,
                                                   **more}

    add("z", 1, avro("Z"))
    add("y", 2, avro("Y", z="Z"), references=[{"name": "Z", "subject": "z", "version": 1}])
    with other_registry(answers) as (url, _):
        assert "2 copied" in run("schema", "import", url, *into)
        assert "0 copied, 2 there" in run("schema", "import", url, *into)
        add("x", registry.register(":.moved:own", '"long"'), '"int"')
        assert "nothing was imported" in run("schema", "import", url, *into, status=1)
        assert "all contexts" in schema(registry, "import", f"{url}/contexts/.a", status=2)


def test_an_import_names_what_it_leaves_out_of_an_older_registry(registry):
    def uses(subject):
        return {"references": [{"name": "X", "subject": subject, "version": 3}]}

    versions = {"old-broken": {"schemaType": "PROTOBUF", "schema": "message {"},
                "old-rules": {"ruleSet": {"domainRules": [{"name": "encrypt"}]}},
                "old-user": uses("old-rules"), "old-circle": uses("old-circle")}
    answers = {"/subjects": list(versions)}
    for number, (name, more) in enumerate(versions.items(), 100001):
        answers[f"/subjects/{name}/versions"] = [3]
        answers[f"/subjects/{name}/versions/3"] = {"schema": '"int"', "id": number, "version": 3,
                                                   **more}
    with other_registry({**answers, "/subjects/old-user/versions": 404}) as (url, _):
        assert "cannot read the source: old-user" in schema(registry, "import", url, status=1)
    with other_registry(answers) as (url, _):
        said = schema(registry, "import", url, status=1)
    assert all(f"{name}, version 3" in said for name in list(versions)[1:])
    assert [(r["version"], r["id"]) for r in rows(registry, "list", "old-")] == [(3, 100001)]


def test_a_list_that_the_registry_cuts_is_read_to_its_end():
    names = [f"s{n:03}" for n in range(250)]
    pages = {f"/subjects?deleted=false&offset={n}": names[n:n + 100] for n in range(251)}
    for answers in pages, {"/subjects": names}:
        with other_registry(answers) as (url, _):
            assert run("schema", "list", "-n", "--registry", url).split() == names


def test_an_import_gives_out_no_id_that_the_source_may_have_deleted(registry):
    """This source ignores fetchMaxId."""
    with other_registry({"/subjects": ["s"], "/subjects/s/versions": [1], "/subjects/s/versions/1":
                         {"schema": '"int"', "id": 9, "version": 1}}) as (url, _):
        run("schema", "import", url, "--registry", f"{registry.url}/contexts/.silent")
    assert registry.register(":.silent:new", '"float"') > 100_000


def test_an_import_gives_out_no_id_that_it_left_out(make_cluster):
    source, target = (Registry(with_registry(make_cluster, 1), 1) for _ in range(2))
    source.register(":.c:kept", '"int"')
    gone = source.register(":.c:gone", '"long"')
    schema(source, "delete", ":.c:gone", "--permanent", "-y")
    for _ in range(2):
        schema(target, "import", source.url)
    ruled = {"schema": '"int"', "id": 9, "version": 1, "ruleSet": {"domainRules": [{"name": "e"}]}}
    with other_registry({"/subjects": ["r"], "/subjects/r/versions": [1],
                         "/subjects/r/versions/1": ruled}) as (url, _):
        schema(target, "import", url, status=1)
    lenient = {"compatibilityLevel": "FULL", "compatibilityPolicy": "LENIENT"}
    with other_registry({"/subjects": [], "/config": lenient}) as (url, _):
        schema(target, "import", url)
    assert target.get("/config") == lenient
    unknown = {"compatibilityLevel": "FORWARD", "compatibilityPolicy": "LOGICAL"}
    with other_registry({"/subjects": [], "/config": unknown}) as (url, _):
        said = schema(target, "import", url, status=1)
    assert target.get("/config") == {"compatibilityLevel": "FORWARD"}
    assert "compatibilityPolicy is not copied" in said
    assert target.get("/subjects?deleted=true") == [":.c:kept"]
    assert target.register(":.c:new", '"float"') > gone and target.register("new", '"float"') > 9
