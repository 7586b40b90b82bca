"""What a newcomer does: the lines of README.md, and a project of their own."""
import contextlib
import json
import pathlib
import re
import shlex

import recovery
from composed import READY, Cluster, Load, blocks, expect
from engine import ROOT, check_image, download, mirror, say, stand_ins, until
from relay import listen_in, relayed_mirror
from stories import (CONSOLES, expect_brokers, expect_consoles, expect_metrics,
                     plain_up_changes_nothing)

BUILD_TYPE = "None"  # optimizing takes most of the time
OPEN = "MILLRACE_SECURITY=off "
NO_MAJORITY = "has lost the majority"
OTHER_PORTS = ("MILLRACE_PORT=9192 MILLRACE_PORT_2=9193 MILLRACE_PORT_3=9194 "
               "MILLRACE_CONSOLE=9744 MILLRACE_CONSOLE_2=9752 MILLRACE_CONSOLE_3=9753")

# ---- the first command --------------------------------------------------------------------------


def first_command(cluster, line):
    def build():
        said = cluster.shell(f"{line} 2>&1", timeout_s=3000)
        expect("nothing is pulled", re.findall(r"(?i).*\bpull(?:ing|ed| access)\b.*", said), [])
        expect("one service builds", len(re.findall(r"Successfully tagged", said)), 1)

    if not cluster.compiles:
        return build()
    # The base images cannot be pulled here, and the namespace has no way to the mirror.
    override = cluster.dir / "docker-compose.override.yml"
    with relayed_mirror(cluster.engine.namespace, mirror()) as host:
        override.write_text(json.dumps({"services": {"broker-1": {"build": {
            "args": {**stand_ins(cluster.engine), "BUILD_TYPE": BUILD_TYPE},
            "extra_hosts": [host]}}}}))
        download(build)
    override.unlink()
    image = cluster.inspect("{{.Image}}")
    check_image(cluster.engine, image)
    cluster.engine.docker("tag", image, READY)


# ---- a second project ---------------------------------------------------------------------------


@contextlib.contextmanager
def second_project(first, variables):
    """Another clone runs beside the first on other ports, with a topic of the same name."""
    second = Cluster(first.engine, first.program, "second")
    (second.dir / "deploy/Dockerfile").write_text(f"FROM {READY}\nLABEL version=another\n")
    second.shell(f"export {variables} {OTHER_PORTS}\n"
                 "docker compose build broker-1 && docker compose up -d")
    plain_up_changes_nothing(first)
    second.await_healthy(1, 2, 3)
    second.shell("echo other | docker compose run --rm -T cli produce numbers")
    started = second.starts()
    yield
    expect("the second project has only its own record",
           second.cli("consume numbers --exit").split(), ["other"])
    second.cli("doctor")
    expect("none of its brokers was restarted", second.starts(), started)
    second.cli("topic delete numbers --yes")
    second.shell("docker compose down --volumes")
    recovery.expect_numbers(first, "after the second project has deleted its topic and itself")


# ---- reports, and what clients see --------------------------------------------------------------


def reports(cluster):
    """The status and the text of each report of broker 3."""
    user = f"-u admin:{cluster.login[-1].partition('=')[2]}" if cluster.login else ""
    console = cluster.shell(f"curl -sS --noproxy '*' --fail {user} "
                            f"http://127.0.0.1:{CONSOLES[3]}/api/v1/cluster")
    found = {words: cluster.attempt(f"docker compose run --rm -T cli {words}")
             for words in ("cluster status", "doctor")}
    return {**found, "console": (None, json.loads(console)["health"]["sentence"])}


def can_write(cluster, timeout_ms):
    return cluster.attempt(
        "echo x | timeout 120 docker compose run --rm -T cli produce probe "
        f"-X delivery.timeout.ms={timeout_ms}")[0] == 0


def expect_up(cluster, load, step, *numbers):
    """Writes work, and clients and reports know the same brokers."""
    def agree():
        status = cluster.attempt("docker compose run --rm -T cli cluster status --json")[1]
        told = {broker["id"] for broker in cluster.metadata(cluster.host_kcat)["brokers"]}
        listed = json.loads(re.search(r"^\{.*", status, re.M)[0])["brokers"]
        return told == set(numbers) == {b["id"] for b in listed if b["state"] == "up"}

    say(f"{step}: the longest gap was {load.gap_ms()} ms")
    until(f"clients and `cluster status` know the brokers {numbers}", 60, agree)
    expect("no report says that the majority is lost",
           [text for _, text in reports(cluster).values() if NO_MAJORITY in text], [])


def expect_no_majority(cluster):
    expect("a write fails without a majority", can_write(cluster, 3000), False)
    for name, (status, text) in reports(cluster).items():
        said = [line for line in text.splitlines() if line.strip() and not re.search(
            r"Creating|Created|Container ", line)]  # Compose's own lines
        expect(f"{name} says that first", said[0] if NO_MAJORITY not in said[0] else None, None)
        expect(f"{name} promises nothing", (status == 0, "still work" in text), (False, False))


def walk(cluster, is_open):
    """Runs the README's lines, beside a second project."""
    def line_for(text):
        return text if is_open else text.removeprefix(OPEN)

    text = pathlib.Path(ROOT, "README.md").read_text(encoding="utf-8")
    first_command(cluster, line_for(re.search(r"^\| \[container\S* \| `(.*?)`", text, re.M)[1]))
    with second_project(cluster, line_for(OPEN)):
        kill_and_add(cluster, is_open, line_for)


def kill_and_add(cluster, is_open, line_for):
    """Runs the lines one by one, and looks at the cluster between them."""
    up, alias, *lines = blocks("README.md", "Kill a node, add a broker")[0].splitlines()
    lines = iter(lines)

    def run_next(words):
        line = next(lines)
        expect(f"$ {line}", words in line, True)
        return cluster.shell(f"{alias}\n{line}")

    expect("the console's address is told",
           f"http://127.0.0.1:{CONSOLES[1]}" in cluster.shell(line_for(up)), True)
    if not is_open:
        cluster.become_admin()
    run_next("produce")
    expect("a write works", can_write(cluster, 60000), True)
    with Load(cluster, "load") as load:
        expect_up(cluster, load, "start", 1, 2, 3)
        run_next("kill broker-1")
        expect("all records are read", run_next("consume").strip(), "1000")
        expect_up(cluster, load, "one is killed", 2, 3)
        run_next("kill broker-2")
        expect_no_majority(cluster)
        run_next("up -d")
        expect_up(cluster, load, "both return", 1, 2, 3)
        run_next("compose add")
        say(run_next("describe"))
        until("broker 4 has records", 120, lambda: recovery.records_on(cluster, 4))
        expect_up(cluster, load, "a fourth is added", 1, 2, 3, 4)
    expect("the README has no further line", list(lines), [])
    recovery.expect_numbers(cluster, "after the README's lines")
    expect_consoles(cluster)
    expect_metrics(cluster, "numbers")


# ---- stories ------------------------------------------------------------------------------------


def readme(cluster):
    """Open, and with the manual's procedures. Then that cluster is secured while it runs."""
    walk(cluster, is_open=True)
    recovery.without_bash(cluster)
    recovery.lost_volume(cluster)
    recovery.backup_and_restore(cluster)
    cluster.shell("MILLRACE_SECURITY=on docker compose up -d")
    cluster.become_admin()
    expect_consoles(cluster)
    expect_metrics(cluster, "numbers")
    recovery.expect_numbers(cluster, "after an open cluster was closed")


def readme_secured(cluster):
    walk(cluster, is_open=False)
    cluster.shell("deploy/compose remove")
    expect_brokers(cluster, 3)
    recovery.lost_volume(cluster)
    recovery.backup_and_restore(cluster)


def included(cluster):
    """The manual's project, with kcat as its application. Another program has port 9092."""
    cluster.folder = ".."
    shop = cluster.dir.parent
    (project,) = blocks(recovery.PAGE, "An application beside the cluster")
    (shop / "compose.yaml").write_text(project)
    (shop / "Dockerfile").write_text('FROM millrace-quick\nUSER 4711\nENTRYPOINT ["true"]\n')

    def in_shop(line, options=""):
        return cluster.attempt(f"docker compose --progress quiet run --rm -T --no-deps {options} "
                               f"--entrypoint sh shop -c '{line}'")

    with listen_in(cluster.engine.namespace, ("127.0.0.1", 9092)):
        cluster.shell("MILLRACE_PORT=9192 docker compose up -d")
        expect("a broker is added to this project", "on port 9195" in cluster.shell(
            "MILLRACE_PORT_4=9195 millrace/deploy/compose add"), True)
        plain_up_changes_nothing(cluster)
    cluster.become_admin()
    listed = cluster.shell("kcat -b 127.0.0.1:9192 -L -J " + shlex.join(cluster.login))
    expect("clients are told the chosen ports",
           sorted(b["name"] for b in json.loads(listed)["brokers"]),
           [f"127.0.0.1:{port}" for port in (9093, 9094, 9192, 9195)])
    kcat = "kcat -q -F /login/librdkafka.properties"
    login = "--command-config /login/client.properties"
    expect("the application writes and reads",
           in_shop(f"echo tea | {kcat} -P -t orders && millrace consume orders -e {login}"),
           (0, "tea\n"))
    expect("it has no other rights", in_shop(f"millrace topic create other {login}")[0], 4)
    expect("its volumes have no key and no password of admin",
           in_shop("cat /clients/* >/dev/null && ls -A /clients && "
                   f"! grep -rE \"PRIVATE|{cluster.login[-1].partition('=')[2]}\" /clients /login",
                   "-v clients:/clients"), (0, "authority.pem\n"))
