"""Shared by the benchmarks: Millrace and Kafka clusters, load programs, and the result table."""
import pathlib
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / "lib"), str(ROOT / "tests" / "lib" / "kafka")]

from kafka_cluster import build_dir, class_path  # noqa: E402
from ports import port_block  # noqa: E402

TARGETS = {
    "millrace": ("deploy/cluster", []),
    "millrace-cached": ("deploy/cluster", ["--set", "write.caching.default=true"]),
    "kafka": ("tests/lib/kafka/cluster", ["--heap", "1g", "--set", "plain.jvm=1"]),
}


def cpu_seconds(pids):
    """Returns the total CPU time of these processes since they started."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # clock_getcpuclockid(3)


class Cluster:
    """One cluster under measurement, controlled through its script's commands."""

    def __init__(self, target, folder):
        script, options = TARGETS[target]
        self.port = port_block()
        self.command = [str(ROOT / script), "--dir", str(folder / "state"), "--port",
                        str(self.port), *options]
        if target == "kafka":
            class_path()  # fetched now, so that it does not count as time of the start

    def do(self, *words):
        done = subprocess.run([*self.command, *words], capture_output=True, text=True, timeout=240,
                              check=False)
        if done.returncode:
            raise RuntimeError(f"{' '.join(words)} failed: {done.stdout}{done.stderr}")
        return done.stdout.strip()

    def pids(self, nodes=3):
        return [int(self.do("pid", str(node + 1))) for node in range(nodes)]


def build(name, *sources):
    """Compiles the named load program with `sources` if it is out of date. Returns its path."""
    source = pathlib.Path(__file__).resolve().parent / f"{name}.c"
    program = build_dir() / f"bench-{name}"
    if not program.exists() or program.stat().st_mtime < max(
            (ROOT / each).stat().st_mtime for each in (source, *sources)):
        subprocess.run([ROOT / "deploy/install", "librdkafka-dev"], stdout=sys.stderr, check=True)
        subprocess.run(["cc", "-O2", "-std=gnu23", "-D_GNU_SOURCE", "-Wall", "-Wextra", f"-I{ROOT}",
                        "-o", str(program), str(source), *(str(ROOT / s) for s in sources),
                        "-lrdkafka", "-pthread"], check=True)
    return program


def print_table(rows, more_is_better, results):
    names = list(results)
    print(f"{'':36}" + "".join(f"{name:>17}" for name in names) + "   times better than kafka")
    for row, unit, digits in rows:
        values = [results[name].get(row) for name in names]
        text = "".join(f"{'-' if v is None else f'{v:.{digits}f}':>17}" for v in values)
        ratios = []
        base = results.get("kafka", {}).get(row)
        for name, value in zip(names, values):
            if name != "kafka" and base and value:
                ratio = value / base if row in more_is_better else base / value
                ratios.append(f"{ratio:.2f}")
        print(f"{f'{row} ({unit})' if unit else row:36}{text}   {' '.join(ratios)}")
