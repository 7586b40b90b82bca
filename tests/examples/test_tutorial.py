"""docs/tutorial.md works as it is written. One shell runs its commands in a network namespace,
where the page's ports are free. Only installing and compiling are left out."""
import collections
import contextlib
import os
import pathlib
import re
import select
import shutil
import subprocess

import pytest
from calm import CALM, calm_folder
from machines import BINARY
from millrace_cluster import ROOT, SLOWER, until
from test_orders import built

PAGE = (ROOT / "docs/tutorial.md").read_text()
# The shell is the first process of its namespace, so all that it started ends with it.
NAMESPACES = ["setpriv", "--pdeathsig=KILL", "unshare", *["--map-root-user"] * (os.getuid() != 0),
              "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
SETTINGS = [f"--set {key}={value}" for key, value in (CALM | {"auto.balance": "true"}).items()]


def steps(page):
    """Yields each command, and the output that the page shows for it, or None."""
    blocks = r"(?m)^```(?s:.*?)^```$|^((?:    .*\n)+)(?:\n```text\n((?s:.*?))^```$)?"
    for commands, shown in re.findall(blocks, page):
        lines = [line.strip() for line in commands.splitlines()]
        yield from ((line, shown if line is lines[-1] and shown else None) for line in lines)


def shape(text):
    """Counts the lines, without what differs between runs: numbers, times, ids and widths. Their
    order is left out too, because events of the same millisecond have none."""
    text = re.sub(r"\n +↪", "", text)
    text = re.sub(r"(?<=, id )\S+", "ID", text)
    text = re.sub(r"(\d+ (s|min) )+ago", "ago", text)
    return collections.Counter(" ".join(line.split()) for line in
                               re.sub(r"\d+(\.\d+)?", "0", text).splitlines() if line != "…")


class Terminal:
    def __init__(self, clone):
        self.clone = clone
        own = {name: value for name, value in os.environ.items()
               if not name.startswith(("MILLRACE", "KAFKA_"))}
        self.shell = subprocess.Popen(
            [*NAMESPACES, "bash"], cwd=clone, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, bufsize=1,
            env=own | {"PATH": f"{clone}/tools:{own['PATH']}", "XDG_CONFIG_HOME": str(clone),
                       "JAVA_TOOL_OPTIONS": "-Xmx128m -XX:TieredStopAtLevel=1 -XX:-UsePerfData"})

    def run(self, command):
        self.shell.stdin.write(f"{{ {command}\n}} >said 2>&1 </dev/null; echo $?\n")
        assert select.select([self.shell.stdout], [], [], 120 * SLOWER)[0], f"{command} hangs"
        return int(self.shell.stdout.readline()), (self.clone / "said").read_text()

    def follow(self, command, shown):
        """Runs a command. One that only looks is repeated, as the page tells its reader."""
        def attempt():
            status, said = self.run(command)
            assert status == (shown or "").startswith("!"), f"{command}: {status}\n{said}"
            assert not shape(shown or "") - shape(said), f"{command}\n{said}"
            return said or "(nothing)"

        if command == "deploy/quickstart":
            command = " ".join([command, *SETTINGS])
        if shown and not command.startswith("deploy/"):
            return until(attempt, 120, "the page's output", passing=AssertionError, pause_s=0.5)
        return attempt()

    def await_new_orders(self):
        log = self.clone / "orders.log"
        start = len(log.read_text())
        until(lambda: len(set(re.findall(r"received .* partition (\d),", log.read_text()[start:])))
              == 4, 120, "new orders from each partition", pause_s=0.2)

    def close(self):
        self.shell.kill()
        self.shell.wait()


def place_what_is_built(clone):
    """The scripts are the real ones, and find their work done."""
    nothing = shutil.which("true")
    links = {"deploy/quickstart": ROOT / "deploy/quickstart", "deploy/install": nothing,
             "deploy/cluster": ROOT / "deploy/cluster", "tools/mvn": nothing,
             "build/millrace": pathlib.Path(BINARY).resolve(), "examples/spring": built("spring")}
    for name, target in links.items():
        (clone / name).parent.mkdir(exist_ok=True)
        (clone / name).symlink_to(target)
    (clone / "build/build.ninja").write_text("build millrace: phony\n")


@pytest.fixture
def terminal(tmp_path):
    if subprocess.run([*NAMESPACES, "true"], check=False).returncode or not shutil.which("ip"):
        pytest.skip("the tutorial's ports need a network namespace, and the program ip")
    with contextlib.ExitStack() as stack:
        clone = pathlib.Path(calm_folder() or tmp_path)
        stack.callback(shutil.rmtree, clone)
        place_what_is_built(clone)
        opened = stack.enter_context(contextlib.closing(Terminal(clone)))
        opened.follow("ip link set lo up", None)
        yield opened


def test_the_commands_print_what_the_page_shows_and_no_order_is_lost(terminal):
    flowing = ["deploy/cluster kill 3", "millrace doctor", "millrace cluster status"]
    said = {}
    for command, shown in steps(PAGE):
        said[command] = terminal.follow(command, shown)
        print(f"$ {command}\n{said[command]}")
        if command in flowing:
            terminal.await_new_orders()
    assert set(flowing) < set(said)
    assert re.findall(r":909\d +(\d+) ", said["millrace cluster status"]) == ["3"] * 4
    assert "4 equal, 0 different" in said["millrace cluster verify"]
    (counts,) = (text for command, text in said.items() if "wc -l" in command)
    acknowledged, stored = counts.split()
    assert acknowledged == stored != "0"


def test_the_first_commands_of_the_readme_write_and_read_a_record(terminal):
    start = (ROOT / "README.md").read_text().split("\n## ")[1]
    assert [terminal.follow(*step) for step in steps(start)][-1] == "hello\n"
    terminal.follow("deploy/cluster down", None)


def test_the_quoted_code_is_the_examples():
    source = {line.strip() for file in (ROOT / "examples/spring/src").rglob("*.java")
              for line in file.read_text().splitlines()}
    quoted = "".join(re.findall(r"(?ms)^```java\n(.*?)^```", PAGE)).splitlines()
    assert quoted and set(map(str.strip, quoted)) <= source
