"""Runs the commands of a page in docs/ on a test's cluster, as they are written there."""
import os
import pathlib
import re
import subprocess

from backups import BINARY
from millrace_cluster import ROOT, SLOWER, Cluster


def blocks(page: str, heading: str) -> list[list[str]]:
    """Returns the blocks of commands below a heading. A command may have several lines."""
    text = (ROOT / "docs" / page).read_text()
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#|\Z)", text, re.M | re.S)
    assert section, f"{page} has no heading {heading!r}"
    return [re.split(r"(?<![|\\])\n", block.strip("\n"))
            for block in re.findall(r"\n\n((?:    .*\n)+)", "\n" + section[1])]


def run(command: str, cluster: Cluster, node: int, words: dict[str, object] | None = None,
        status: int = 0) -> str:
    """Runs a command on a node's machine, and returns what it printed. `words` replaces examples.
    The test's script takes the place of systemd."""
    service = re.match(r" *systemctl (start|stop) millrace\b", command)
    if service:
        getattr(cluster, service[1])(node)
        return ""
    home = cluster.dir / f"node-{node}"
    own = {"FILE": home / "server.properties", "/var/lib/millrace": cluster.data(node),
           "millrace produce": f"millrace produce -b {cluster.bootstrap()}"}
    for old, new in {**own, **(words or {})}.items():
        command = command.replace(old, str(new))
    path = f"{pathlib.Path(BINARY).resolve().parent}:{os.environ['PATH']}"
    done = subprocess.run(["bash", "-eo", "pipefail", "-c", command], cwd=home, text=True,
                          env={**os.environ, "PATH": path},
                          capture_output=True, timeout=120 * SLOWER, check=False)
    assert done.returncode == status, command + "\n" + done.stdout + done.stderr
    return done.stdout + done.stderr
