"""People alert on log lines and metrics, and set loggers by name. Those of the last release stay,
unless docs/upgrading.md names them."""
import io
import json
import pathlib
import re
import subprocess
import tarfile

from commands import BINARY
from metrics import scrape
from millrace_cluster import ROOT
from releases import RELEASES, UPGRADING, output, server

FOLDERS = ("broker", "cli", "coord", "proto", "replication")
LAST = RELEASES[0]
LOG_NAMES = "proto/base/log_names.def"


def joined(source):
    source = source.replace("CONFIG_UNEXPECTED,",
                            '"a configuration value may not mean what you expect",')
    return re.sub(r'"\s*\n\s*"', "", source)


def logged_path(path, table):
    """A file that was moved logs under its former path. `table` is the text of log_names.def."""
    moved = re.findall(r'LOGS_AS\("(.*?)",\s*"(.*?)"\)', table)
    return [path, *(former + path[len(now):] for now, former in moved if path.startswith(now))][-1]


def released_sources():
    table = output("git", "show", f"{LAST}:{LOG_NAMES}")
    packed = subprocess.check_output(["git", "archive", LAST, *FOLDERS], cwd=ROOT)
    with tarfile.open(fileobj=io.BytesIO(packed)) as tar:
        return [(logged_path(file.name, table), joined(tar.extractfile(file).read().decode()))
                for file in tar if file.name.endswith(".c")]


def sources_today():
    table = (ROOT / LOG_NAMES).read_text()
    for file in (file for folder in FOLDERS for file in (ROOT / folder).rglob("*.c")):
        yield logged_path(str(file.relative_to(ROOT)), table), joined(file.read_text())


def log_lines(sources):
    """Returns the keys of the facts, by level, component and event."""
    call = re.compile(r'\bLOG_(INFO|WARN|ERROR|AT)\([^";]*"((?:\\.|[^"\\])+)"(.*?)\);', re.DOTALL)
    lines = {}
    for path, source in sources:
        for level, event, facts in call.findall(source):
            keys = lines.setdefault((level, pathlib.PurePath(path).stem, event), set())
            keys.update(re.findall(r'[" ](\w+)=', facts))
    return lines


def test_each_log_line_keeps_its_level_component_words_and_keys():
    before, today = log_lines(released_sources()), log_lines(sources_today())
    assert len(before) > 300
    assert [line for line, keys in before.items()
            if not (line in today and keys <= today[line]) and line[2] not in UPGRADING] == []


def test_the_name_of_each_metric_is_still_in_the_program():
    """This reaches the metrics that only a feature in use has."""
    before, today = (set(re.findall(rb"((?:millrace|kafka)_[a-z_]+)(?=\0)",
                                    pathlib.Path(program).read_bytes()))
                     for program in (server(LAST), BINARY))
    written = "".join(source for _, source in released_sources()).encode()
    before = {name for name in before if b'"%s"' % name in written}
    assert len(before) > 100 and before - today == set()


def test_an_upgraded_node_has_the_same_loggers_and_metrics(make_cluster):
    def names():
        cluster.await_isr("orders", 1)
        rows = output(BINARY, "config", "get", "logger", "1", "--json", "-b", cluster.bootstrap())
        return ({json.loads(row)["key"] for row in rows.splitlines()},
                {(name, *sorted(dict(labels))) for name, labels in scrape(cluster, 1)})

    cluster = make_cluster(0)
    cluster.run("up", 1, env={"MILLRACE": server(LAST)})
    cluster.create_topic("orders", replicas=1)
    cluster.stop(1)
    cluster.start(1, env={"MILLRACE": server(LAST)})
    loggers, metrics = names()
    cluster.stop(1)
    cluster.start(1, env={"MILLRACE": BINARY})
    loggers_today, metrics_today = names()
    assert len(loggers) > 100 and sorted(loggers - loggers_today) == []
    assert len(metrics) > 50 and sorted(metrics - metrics_today) == []
