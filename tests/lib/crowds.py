"""Large consumer groups of either protocol, driven by one thread; bytes written by processes."""
import contextlib
import pathlib
from collections.abc import Iterable

from millrace_cluster import Cluster, until
from raw import consumer_groups, groups, wire

LONG_MS = 300_000


def written_bytes(pids: Iterable[int]) -> int:
    """Returns the bytes passed to write() and similar calls, for files and sockets."""
    return sum(int(pathlib.Path(f"/proc/{pid}/io").read_text().split("wchar:")[1].split()[0])
               for pid in pids)


def consumers_join(conn: wire.Connection, group: str, topic: str,
                   numbers: range) -> list[consumer_groups.Member]:
    """Members of the consumer protocol join one after the other."""
    members = [consumer_groups.Member(lambda: contextlib.nullcontext(conn), group,
                                      f"member-{i * 7919 % 100003:015}", [topic]) for i in numbers]
    for member in members:
        until(lambda m=member: m.join().error == 0, what="a coordinator that takes members")
    return members


class ClassicGroup:
    """A stable group with a connection for each member."""

    def __init__(self, stack: contextlib.ExitStack, cluster: Cluster, name: str, size: int) -> None:
        node = cluster.coordinator(name)
        self.name = name
        self.conns = [stack.enter_context(cluster.connect(node, timeout_s=120))
                      for _ in range(size)]
        # The first generation would not wait for all members. Later ones wait for every member id
        # that was handed out.
        first = until(lambda: groups.join_group(self.conns[0], name, session_ms=LONG_MS).member)
        groups.join_group(self.conns[0], name, first, session_ms=LONG_MS, rebalance_ms=LONG_MS)
        self.ids = [first, *(groups.join_group(conn, name, session_ms=LONG_MS).member
                             for conn in self.conns[1:])]
        self.rounds = 0
        self.rebalance()

    def rebalance(self) -> None:
        """All members rejoin with a new subscription and fetch their assignments."""
        self.rounds += 1
        protocols = [("range", b"%d" % self.rounds), ("roundrobin", b"")]
        sent = [conn.send(wire.JOIN_GROUP, 4, groups.join_body(
            self.name, member, 4, protocols, LONG_MS, LONG_MS))
                for conn, member in zip(self.conns, self.ids)]
        joined = [groups.read_join(conn.receive(wire.JOIN_GROUP, 4, number), 4)
                  for conn, number in zip(self.conns, sent)]
        sent = [conn.send(wire.SYNC_GROUP, 2, groups.sync_body(
            self.name, j.generation, j.member, dict.fromkeys(j.members, b"share")))
                for conn, j in zip(self.conns, joined)]
        for conn, number in zip(self.conns, sent):
            assert groups.read_sync(conn.receive(wire.SYNC_GROUP, 2, number), 2).error == 0
