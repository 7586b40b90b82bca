"""Nodes as services: their notifications to systemd, and the manual's rolling restart."""
import os
import pathlib
import re
import socket
import subprocess
import time

from commands import BINARY
from load import Load
from millrace_cluster import ROOT, SCRIPT, SLOWER

# The machines kafka1 to kafka3 are the nodes of the test. Unlike systemctl, this does not wait
# until the node serves, so that only restart-check keeps the loop from going on too early.
MACHINES = r"""
ssh() {
    node=${1#kafka} && shift
    eval "${*//\/etc\/millrace/$DIR/node-$node}"
}
sudo() { "$@"; }
systemctl() {
    "$SCRIPT" --dir "$DIR" stop "$node"
    (sleep 1 && "$SCRIPT" --dir "$DIR" start "$node") &
}
"""


def test_rolling_restart_of_the_manual_never_takes_two_nodes_away(shared):
    manual = (ROOT / "docs" / "operations.md").read_text()
    loop = re.search(r"^    for host in .*?^    done$", manual, re.M | re.S).group()
    topic = shared.create_topic("rolled", 3, min_insync_replicas="2")
    pids = {shared.pid(node) for node in shared.ids()}
    environment = {**os.environ, "DIR": shared.dir, "SCRIPT": SCRIPT,
                   "PATH": f"{pathlib.Path(BINARY).resolve().parent}:{os.environ['PATH']}"}
    with Load(shared.bootstrap(), topic, 3, rate=50) as load:
        load.await_acks()
        subprocess.run(["bash", "-ec", MACHINES + loop + "\nwait"], env=environment, check=True,
                       timeout=120 * SLOWER)
        load.await_acks(time.monotonic())
    assert not pids & {shared.pid(node) for node in shared.ids()}
    steps = sorted(step for node in shared.ids() for step in re.findall(
        r"^(\S+) .*?(stopping, handing|: logs loaded)", shared.log(node),
        re.M))
    assert ["stopping" in what for _, what in steps[-6:]] == [True, False] * 3
    load.check(shared.bootstrap())


def test_service_manager_hears_of_the_start_of_life_and_of_the_stop(shared):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("")
        manager.settimeout(30 * SLOWER)

        def skip_until(news):
            assert any(news in manager.recv(1000).decode().splitlines() for _ in range(200))

        shared.stop(1)
        shared.start_only(1, env={"NOTIFY_SOCKET": "@" + manager.getsockname()[1:].decode(),
                                  "WATCHDOG_USEC": "3000000"})
        skip_until("STATUS=serving")
        assert [manager.recv(1000) for _ in range(2)] == [b"WATCHDOG=1"] * 2
        shared.stop(1)
        skip_until("STOPPING=1")
