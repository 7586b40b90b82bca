"""The copiers of copier.py, with Apache Kafka's Java client. Since version 4 it uses a different
transaction protocol (KIP-890)."""
import collections
import subprocess
import threading

import jvm
from members import CLASSIC, MODERN
from millrace_cluster import SLOWER

END_S = 60


class JavaCopy:
    stuck = 0
    members = steps = ()

    def __init__(self, bootstrap, source, target, seed, modern=False):
        settings = {**(MODERN if modern else CLASSIC), "max.poll.interval.ms": 10000 * SLOWER,
                    "request.timeout.ms": 3000, "default.api.timeout.ms": 10000,
                    "metadata.max.age.ms": 1000, "reconnect.backoff.max.ms": 200}
        self.command = jvm.command("java", "millrace.clients.Copier", bootstrap, source, target,
                                   f"copiers-{source}", str(seed),
                                   *(f"{k}={v}" for k, v in settings.items()))
        self.counts, self.failures, self.wrong = collections.Counter(), [], []

    committed = property(lambda self: self.counts["committed"])
    aborted = property(lambda self: self.counts["aborted"])
    fenced = property(lambda self: self.counts["fenced"])

    def _read(self):
        for line in self.process.stdout:
            what, _, why = line.strip().partition(" ")
            self.counts[what] += 1
            if why:
                (self.wrong if what == "wrong" else self.failures).append(why)

    def __enter__(self):
        self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self._read, name="java copiers", daemon=True)
        self.reader.start()
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        try:
            self.process.wait(END_S)
        except subprocess.TimeoutExpired:
            self.wrong.append("the Java copiers do not end")
            self.process.kill()
        self.reader.join()
