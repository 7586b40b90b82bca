"""`millrace backup` and `millrace restore` on the nodes of a test's cluster."""
import os
import pathlib
import shutil
import subprocess

from millrace_cluster import ROOT, Cluster

BINARY = os.environ.get("MILLRACE") or ROOT / "build/gcc/millrace"


def millrace(verb: str, cluster: Cluster, node: int, *words: object, status: int = 0,
             ahead_s: int = 0) -> str:
    """Runs the command with the node's configuration. Returns stdout and stderr. Its clock is
    wrong by `ahead_s`."""
    properties = cluster.dir / f"node-{node}" / "server.properties"
    clock = ["faketime", "-f", f"{ahead_s:+d}"] if ahead_s else []
    done = subprocess.run([*clock, BINARY, verb, properties, *map(str, words)], text=True,
                          capture_output=True, timeout=120, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def lose_everything(cluster: Cluster) -> None:
    for node in cluster.live():
        cluster.kill(node)
    for node in cluster.ids():
        shutil.rmtree(cluster.data(node), ignore_errors=True)


def restore(cluster: Cluster, backups: dict[int, pathlib.Path], *words: object) -> None:
    """Restores as the manual describes. `backups` is in the order in which they began."""
    first = next(iter(backups))
    lose_everything(cluster)
    for node, folder in backups.items():
        millrace("restore", cluster, node, folder, "--first", backups[first] / "metadata.sqlite",
                 *words)
    cluster.start(first)
    cluster.up_again()
