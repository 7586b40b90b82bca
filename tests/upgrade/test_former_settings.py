"""A setting with which a released version served also starts today's server. The values come from
each release's own table of keys, and the release itself says which of them it takes."""
import concurrent.futures
import re
import subprocess
import tempfile
import threading
import time

from commands import BINARY
from millrace_cluster import SLOWER
from ports import port_block
from releases import RELEASES, SECOND, THIRD, server, sources

LIMITS = {"INT32_MAX": 2**31 - 1, "INT32_MAX - 1": 2**31 - 2, "INT64_MAX": 2**63 - 1}
IN_ANY_UNIT = [-2, -1, 0, 1, 2**31 - 1, 2**31]  # the first release checked no hours or minutes
# They delete all records of people who meant "no limit". The manual on upgrading names them.
REFUSED = {"log.retention.hours=0", "log.retention.minutes=0"}
# With them a node would use other ports, be none of its voters, or not log that it has started.
OF_THE_TEST = {"listeners", "node.id", "broker.id", "log.level"}
SERVES = re.compile(r"started.*node_id")
WORKERS = 8
UNDECIDED = "(it had neither served nor ended at the time limit)"


def edge_values(release):
    """Yields key=value for the ends of each range, each word, "none", and nothing."""
    table = re.sub(r'"\s+"', "", sources(release, "config.def"))
    for kind, key, rest in re.findall(r'(?m)^([A-Z]+)\(\w+, "([^"]+)"([^)]*)\)', table):
        fields = [field.strip() for field in re.split(r", |,\n", rest)]
        if kind in ("INT", "REAL", "LIMIT"):
            values = [LIMITS.get(end) or int(end) for end in fields[-2:]]
            values += [n for n in (-1, 0) if values[0] < n or kind == "LIMIT"]
        elif kind == "BOOL":
            values = ["TRUE" if fields[-1] == "false" else "FALSE"]
        elif kind == "ALSO":
            values = IN_ANY_UNIT
        elif kind == "SHARE" or re.fullmatch(r'"[0-9.]+"', fields[-1]):
            values = ["", -1, 0, 1, 2]
        else:
            words = fields[-1].strip('"').split() if kind in ("WORD", "LIST") else []
            values = ["", "none", *(word for word in words if word not in ("NULL", "nullptr"))]
        yield from (f"{key}={value}" for value in values if key not in OF_THE_TEST)
    for key in re.findall(r'\{"([a-z.]+)", CONFIG_\w+, \d+\}', sources(release, "config.c")):
        yield from (f"{key}={value}" for value in IN_ANY_UNIT)


def start(binary, folder, port, setting, limit_s=60):
    """Starts a node with one setting. Returns whether it came to serve, and its log until then."""
    with tempfile.TemporaryDirectory(dir=folder) as home:
        with open(f"{home}/server.properties", "w", encoding="utf-8") as file:
            file.write(f"node.id=1\ncontroller.quorum.voters=1@127.0.0.1:{port + 1000}\n"
                       f"listeners=PLAINTEXT://127.0.0.1:{port},"
                       f"CONTROLLER://127.0.0.1:{port + 1000}\n"
                       f"log.dir.reserve.bytes=0\n{setting}\n")
        with subprocess.Popen([binary, "server", "server.properties"], cwd=home, text=True,
                              stderr=subprocess.PIPE, stdout=subprocess.DEVNULL) as node:
            end_s = time.monotonic() + limit_s * SLOWER
            limit = threading.Timer(limit_s * SLOWER, node.kill)
            limit.start()
            log = ""
            for line in node.stderr:
                log += line
                if SERVES.search(line):
                    break
            log += UNDECIDED if time.monotonic() >= end_s else ""
            limit.cancel()
            node.kill()
    return bool(SERVES.search(log)), log


def test_every_edge_value_that_a_release_served_with_starts_the_server(tmp_path):
    cases = {}
    for release in RELEASES:
        found = set(edge_values(release))
        assert len(found) > 200, "the table of keys has a form that this test does not know"
        for setting in found:
            cases.setdefault(setting, []).append(release)
    base = port_block()

    def failure(port, setting):
        """The limit is short, because no version may serve. Only a long one proves a failure."""
        serves, log = start(BINARY, tmp_path, port, setting, 10)
        if serves or not any(start(server(release), tmp_path, port, setting, 10)[0]
                             for release in cases[setting]):
            return None
        if log.endswith(UNDECIDED):
            serves, log = start(BINARY, tmp_path, port, setting)
        return None if serves else f"{setting}: {log[-300:]}"

    def broken(number):
        return [line for setting in sorted(cases)[number::WORKERS]
                if (line := failure(base + number, setting))]
    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        found = [line for lines in pool.map(broken, range(WORKERS)) for line in lines]
    assert {line.split(":")[0] for line in found} == REFUSED, "\n".join(found)


def test_values_of_queues_that_a_release_ignored_are_warnings(tmp_path):
    port = port_block()
    for setting in ("group.share.record.lock.duration.ms=1000", "group.share.max.size=5000",
                    "group.share.assignors=my.Own", "group.streams.heartbeat.interval.ms=50000"):
        serves, log = start(BINARY, tmp_path, port, setting)
        assert serves and f"what you expect key={setting.split('=')[0]}" in log, log


def test_empty_keys_of_kafka_that_a_release_ignored_are_warnings(tmp_path):
    keys = re.findall(r'(?m)^(?:INT|BOOL)\(\w+, "((?:log\.local|log\.remote|remote|errors|'
                      r'group\.share|group\.streams)\.[^"]+)"', sources(THIRD, "config.def"))
    port, lines = port_block(), "".join(f"{key}=\n" for key in keys)
    assert len(keys) > 50 and start(server(SECOND), tmp_path, port, lines)[0]
    serves, log = start(BINARY, tmp_path, port, lines)
    assert serves and "the default -2 is used" in log, log


def test_a_number_of_fetchers_that_a_release_ignored_is_a_warning(tmp_path):
    port = port_block()
    for value in "", "-1", '"4"', "4 # one for each disk":
        setting = f"num.replica.fetchers={value}"
        assert start(server(THIRD), tmp_path, port, setting)[0]
        serves, log = start(BINARY, tmp_path, port, setting)
        assert serves and "what you expect key=num.replica.fetchers" in log, log
