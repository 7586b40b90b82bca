"""Three real nodes in a world. Only a program that tests/world/enter has started can import it."""
import ssl
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path

import model
import simulated
from certificates import Authority
from hardware import Hardware
from model import MODEL, ROOT
from raw import api, groups
from traffic import NODES

WINDOW_BYTES = 8 << 20  # more than a client has on its way, so that no send waits


class Rig(simulated.Simulated):
    """Disks and links take no time until apply() is called. Computing never does."""

    def __init__(self, binary: Path, settings: dict[str, str], has_tls: bool) -> None:
        simulated.begin()
        super().__init__(binary, **settings)
        MODEL.window_bytes = WINDOW_BYTES
        self.failures: list[str] = []
        self.authority = Authority(ROOT / "tls") if has_tls else None
        if self.authority:
            self.tls = ssl.create_default_context(cafile=self.authority.file)

    def settings_of(self, node: int) -> dict[str, object]:
        if not self.authority:
            return super().settings_of(node)
        return {"listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:SSL",
                "ssl.keystore.type": "PEM", "ssl.truststore.type": "PEM",
                "ssl.keystore.location": self.authority.sign(f"node-{node}",
                                                             f"IP:{model.address(node)}"),
                "ssl.truststore.location": self.authority.file, **super().settings_of(node)}

    def start_all(self) -> None:
        self.run("up", len(NODES))
        self.admins = {node: self.connect(node) for node in NODES}

    def in_thread(self, work: Callable[..., None], *arguments: object) -> None:
        """It runs until the world ends. The next run_for() reports its failure."""
        def run() -> None:
            try:
                work(*arguments)
            except Exception:
                self.failures.append(traceback.format_exc())
        threading.Thread(target=run, daemon=True).start()

    def run_for(self, seconds: float) -> None:
        time.sleep(seconds)
        assert not (failures := self.ended_unasked()), f"the nodes {failures} have ended"
        assert not self.failures, self.failures[0]

    def create(self, name: str, replicas: list[list[int]], **settings: str) -> None:
        spec = api.topic_spec(name, -1, -1, list(enumerate(replicas)), settings)
        answer = api.create_topics(self.admins[1], [spec])[name]
        assert not answer.error, f"the topic {name} was refused: {answer.message}"

    def controller_last(self) -> list[int]:
        """Returns all nodes, with the active controller at the end."""
        controller = self.controller()
        return sorted(NODES, key=lambda node: node == controller)

    def key_at(self, node: int, kind: int) -> str:
        """Returns a group (kind 0) or a transactional id (1) that this node coordinates."""
        keys = (f"key-{number}" for number in range(1000))
        return next(key for key in keys
                    if groups.find_coordinator(self.admins[node], key, kind=kind).node == node)

    def apply(self, hardware: Hardware) -> None:
        simulated.apply(hardware)

    def move_away(self, node: int, hardware: Hardware) -> None:
        for other in set(NODES) - {node}:
            hardware.apply_to_link(MODEL.links[node][other])
            hardware.apply_to_link(MODEL.links[other][node])

    def stall(self, node: int, seconds: int) -> None:
        """The node's disk finishes no new sync for this time."""
        disk = self.disk(node)
        disk.operations_until_ns = (max(disk.operations_until_ns, MODEL.now_ns)
                                    + seconds * model.SECOND)

    def logs(self, lines: int = 0) -> str:
        return "\n".join(f"node {node}: {line}" for node in self.ids()
                         for line in self.log(node).splitlines()[-lines:])
