"""A node with ACLs and a cap on its memory, whose memory and CPU time can be measured."""
import contextlib
import dataclasses
import os
import pathlib
import resource
from unittest import mock

from guarded import guarded_node

CAP_BYTES = 1 << 30
# With these, the allocator gives freed memory back at once. So it cannot hide what comes next.
RETURNING = {"MALLOC_TRIM_THRESHOLD_": "0", "MALLOC_MMAP_THRESHOLD_": "65536"}


@dataclasses.dataclass
class Cost:
    peak: int = 0  # bytes
    lasting: int = 0


def read_or_nothing(file):
    with contextlib.suppress(OSError):  # the thread may have ended
        return file.read_text()
    return ""


class Watched:
    def __init__(self, node):
        self.node, self.cluster = node, node.cluster
        self.proc = pathlib.Path(f"/proc/{node.cluster.pid(1)}")
        # A sanitizer keeps freed memory, and takes time. Then nothing is measured.
        self.sanitized = b"san_init" in (self.proc / "exe").read_bytes()
        if not self.sanitized:
            cap = self.status("VmData") + CAP_BYTES
            resource.prlimit(node.cluster.pid(1), resource.RLIMIT_DATA, (cap, cap))

    def status(self, name):
        return int((self.proc / "status").read_text().split(f"{name}:")[1].split()[0]) << 10

    def cpu_s(self):
        user, system = (self.proc / "stat").read_text().rpartition(")")[2].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def thread_cpu_s(self, name):
        task, = (task for task in (self.proc / "task").iterdir()
                 if read_or_nothing(task / "comm") == f"{name}\n")
        return int((task / "schedstat").read_text().split()[0]) / 1e9

    @contextlib.contextmanager
    def cost(self):
        """The Cost is filled when the block ends."""
        (self.proc / "clear_refs").write_text("5")  # resets the peak
        cost, all_before, own_before = Cost(), self.status("VmRSS"), self.status("RssAnon")
        yield cost
        if not self.sanitized:
            cost.peak = self.status("VmHWM") - all_before
            cost.lasting = self.status("RssAnon") - own_before


def watched_node(request, **settings):
    """The body of a fixture."""
    nodes = guarded_node(request, group_initial_rebalance_delay_ms=0, **settings)
    with mock.patch.dict(os.environ, RETURNING):
        node = next(nodes)
    yield Watched(node)
    next(nodes, None)
