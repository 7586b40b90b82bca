"""`millrace cluster …` on a node: wrong arguments, and output for programs."""
import json
import subprocess

import pytest

from commands import BINARY, command, run_program
from millrace_cluster import until


@pytest.mark.parametrize("words, said", [
    (("voters", "x"), '"x" is not a valid number of voters'),
    (("voters", "4"), "the number of voters must be odd"),
    (("drain", "one"), '"one" is not a valid broker id'),
    (("drain", "1", "--stop"), "unknown option --stop"),
    (("restart-check", "two"), '"two" is not a valid node id'),
    (("restart-check", "2", "--now"), "unknown option --now"),
    (("elect",), "millrace cluster status FILE.properties"),
])
def test_wrong_argument_is_named(tmp_path, words, said):
    properties = tmp_path / "server.properties"
    properties.write_text(
        "node.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n"
        f"controller.quorum.voters=1@127.0.0.1:9093\nlog.dirs={tmp_path}/data\n")
    done = run_program("cluster", words[0], properties, *words[1:])
    assert done.returncode == 1 and done.stdout == ""
    assert said in done.stderr


def objects(cluster, *words):
    return [json.loads(line) for line in command(cluster, *words, "--json").stdout.splitlines()]


def test_sql_prints_an_object_for_each_row(shared):
    query = """SELECT 1 AS 'a"b', NULL n, '' e, x'00ff' x, zeroblob(16) id, 'a' || char(10) t,
               1 << 60 large; SELECT 2 two"""
    assert objects(shared, "sql", query) == [
        {'a"b': 1, "n": None, "e": "", "x": "00ff", "id": "A" * 22, "t": "a\n",
         "large": str(1 << 60)}, {"two": 2}]


def test_json_says_whether_all_is_well(shared, tmp_path):
    file = tmp_path / 'a "copy"'
    assert objects(shared, "snapshot", file) == [
        {"ok": True, "message": f"the cluster's metadata was written to {file}"}]
    assert objects(shared, "restart-check", 2, "--wait")[-1]["ok"] is True
    shared.stop(3)
    until(lambda: [o["ok"] for o in objects(shared, "restart-check", 2)] == [False])
    until(lambda: [o["ok"] for o in objects(shared, "status")] == [False])
    shared.start(3)


def test_a_name_after_the_file_may_begin_with_a_dash(shared):
    subprocess.run([BINARY, "cluster", "user", shared.dir / "node-1/server.properties", "-ann"],
                   input=b"her-password\n", check=True, timeout=60)
    assert {"name": "-ann"} in objects(shared, "sql", "SELECT name FROM users")


@pytest.mark.parametrize("column", ["salt", "stored_key", "server_key"])
def test_a_join_does_not_show_the_secrets_of_users(shared, column):
    subprocess.run([BINARY, "cluster", "user", shared.dir / "node-1/server.properties", "bob"],
                   input=b"his-password\n", check=True, timeout=60)
    (row,) = objects(shared, "sql", f"""SELECT {column} FROM (SELECT 1 {column}) FULL JOIN users
                                        USING ({column}) WHERE name = 'bob' AND mechanism = 1""")
    assert len(set(row[column] or "")) <= 1
