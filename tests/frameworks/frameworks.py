"""Runs programs of Kafka's frameworks, each in its own small JVM, and reads their output."""
import fcntl
import pathlib
import shutil
import subprocess
import sys

from kafka_cluster import build_dir, class_path

HERE = pathlib.Path(__file__).resolve().parent
SOURCES = sorted((HERE / "java").glob("*.java"))
SETTINGS = {"default_replication_factor": "3", "min_insync_replicas": "2",
            "group_initial_rebalance_delay_ms": "0"}
FLAGS = ["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
         "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
         "-Dorg.slf4j.simpleLogger.showDateTime=true",
         "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS"]


def prepare(name):
    """Returns the class path of `streams` (with java/ compiled) or of `connect`. A lock ensures
    that it is built only once when tests start at the same time."""
    with open(build_dir() / f"{name}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        path = class_path(HERE / f"{name}-pom.xml", name)
        return f"{compiled(path)}:{path}" if name == "streams" else path


def compiled(path):
    """The folder with the classes of java/."""
    out = build_dir() / "streams-classes"
    done = out / "done"
    if not done.exists() or done.stat().st_mtime < max(s.stat().st_mtime for s in SOURCES):
        shutil.rmtree(out, ignore_errors=True)
        subprocess.run(["javac", "-Xlint:all,-path,-classfile", "-Werror", "-d", str(out),
                        "-cp", path, *SOURCES], check=True)
        done.touch()
    return out


class Program:
    """A program that runs until it is stopped. Its output goes to a file."""

    def __init__(self, folder, name, main, *args, classes="streams", stdin=subprocess.DEVNULL):
        self.path = pathlib.Path(folder) / f"{name}.log"
        with open(self.path, "ab") as log:
            self.process = subprocess.Popen(
                ["java", *FLAGS, "-cp", prepare(classes), main, *map(str, args)],
                stdout=log, stderr=log, stdin=stdin)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.process.kill()
        self.process.wait()
        if failure:
            print(f"\n---- the end of {self.path.name}\n{self.words()[-6000:]}")

    def words(self):
        return self.path.read_text(errors="replace")

    def check(self):
        assert self.process.poll() is None, f"it ended:\n{self.words()[-6000:]}"

    def has_said(self, text):
        self.check()
        return text in self.words()


if __name__ == "__main__":  # fetches the frameworks; `run` skips if this fails
    try:
        prepare("streams")
        prepare("connect")
    except (OSError, subprocess.CalledProcessError) as err:
        sys.exit(f"{err}")
