"""Compares what `cluster status`, `doctor` and the probes say with what the world knows."""
import re
import socket

from nodes import HTTP_PORT, Cluster
from story import Harm
from watch import until

TOLD_S = 6.5  # so long after a harm has begun, it must be reported
FORGOTTEN_S = 120  # so long after the cluster is whole again, nothing may be reported

GONE = ("kill", "power", "stop", "pause", "isolate", "deaf", "closed")  # it is no broker any more
HALF_BROKEN = ("hang", "freeze", "full", "mute", "unreached")


def probe(address: str, name: str) -> int | None:
    try:
        with socket.socket() as sock:
            sock.settimeout(1)
            sock.connect((address, HTTP_PORT))
            sock.sendall(f"GET /{name} HTTP/1.0\r\nHost: {address}\r\n\r\n".encode())
            return int(sock.recv(4096)[9:12] or 0)
    except OSError:
        return None


def _expect_probe(cluster: Cluster, node: int, name: str, expected: int, harm: Harm) -> None:
    if (status := probe(cluster.place.address(node), name)) != expected:
        cluster.story.find("truth", f"/{name} of node {node} says {status} beside the harm "
                                    f"{harm.kind} of node {harm.node}")


def check_reported(cluster: Cluster, harm: Harm) -> None:
    """The harm is the only one, and has lasted for TOLD_S."""
    well = cluster.well()
    for node in well if harm.kind in (*GONE, *HALF_BROKEN) else []:
        _expect_probe(cluster, node, "readyz", 200, harm)
    if harm.kind in ("isolate", "deaf", "closed", *HALF_BROKEN):
        _expect_probe(cluster, harm.node, "livez", 200, harm)
        if harm.kind not in ("hang", "freeze", "full") or cluster.plan.disks == 1:
            _expect_probe(cluster, harm.node, "readyz", 503, harm)
    if harm.kind not in (*GONE, *HALF_BROKEN):
        return
    names_it = re.compile(rf"(?im)\b(broker|node)s? (\d+, )*(\d+ and )?{harm.node}\b"
                          rf"|^ +{harm.node}  (?!up )"  # or its row in a table
                          )
    for words in ("doctor",), ("cluster", "status"):
        outcome = cluster.run(*words, at=well[:1], limit_s=60)
        if outcome.status != 1 or not names_it.search(outcome.text):
            cluster.story.find("truth", f"`millrace {' '.join(words)}` has status {outcome.status} "
                               f"beside the harm {harm.kind} of node {harm.node}:\n{outcome.text}")


def await_ready(cluster: Cluster) -> None:
    """The cluster is whole, and no harm is left. A demotion may still have to end."""
    def waiting() -> list[int]:
        return [node for node in cluster.members
                if probe(cluster.place.address(node), "readyz") != 200]

    if not until(lambda: not waiting(), FORGOTTEN_S):
        cluster.story.find("truth", f"all is well, but the nodes {waiting()} are not ready")


def check_all_well(cluster: Cluster) -> None:
    """The cluster is whole, and no harm is left."""
    said: list[str] = []

    def is_content(*words: str) -> bool:
        outcome = cluster.run(*words, at=cluster.members)
        said.append(f"`millrace {' '.join(words)}` has status {outcome.status}:\n{outcome.text}")
        return outcome.status == 0

    await_ready(cluster)
    if not until(lambda: is_content("cluster", "status") and is_content("doctor"),
                 FORGOTTEN_S, 2.5):
        cluster.story.find("truth", f"all is well, but {said[-1]}")
    # The balancer may be moving a replica, which cannot be compared before it has everything.
    if not until(lambda: is_content("cluster", "verify") or " 0 different" not in said[-1],
                 FORGOTTEN_S) or "has status 0" not in said[-1]:
        cluster.story.find("replicas-differ", said[-1])
