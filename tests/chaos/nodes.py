"""Millrace nodes, each in its own network namespace. Queries are inherited from Cluster."""
import pathlib
import re
import signal
import subprocess
import time

from millrace_cluster import BROKEN, SLOWER, Cluster, until

CLIENT_PORT, QUORUM_PORT = 9092, 10092
STOP_S = 20
SETTINGS = {  # quicker than the defaults, so that more happens in a minute
    "broker.session.timeout.ms": 1500,
    "broker.heartbeat.interval.ms": 200,
    "replica.lag.time.max.ms": 3000,
    "group.initial.rebalance.delay.ms": 200,
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
}


def name_of(node):
    return f"node{node}.test"


class Nodes(Cluster):
    named = False  # a name server knows the nodes

    def __init__(self, folder, network, binary, under=(), spare=None, **settings):
        """under(node) returns a prefix for the server's command line. `spare` is the network node
        reserved for the guest: a broker that is not a voter, and that joins and leaves."""
        self.dir, self.network, self.binary = pathlib.Path(folder), network, binary
        self.under = under or (lambda node: [])
        self.settings = {**SETTINGS,
                         **{k.replace("_", "."): v for k, v in settings.items()}}
        self.wanted_down, self.processes, self.paused = set(), {}, set()
        self.spare, self.guest = spare, None

    # ---- processes

    def ids(self):
        """Returns the node ids, without the guest."""
        return [n for n in self.network.nodes if n != self.spare]

    def everyone(self):
        return self.ids() + ([self.guest] if self.guest is not None else [])

    def is_live(self, node):
        """The guest can be a coordinator. live() leaves it out, as it may go at any moment."""
        return node in self.everyone() and node not in self.wanted_down

    def up(self, count=None):
        for node in self.ids():
            self.spawn(node)
        Cluster.live_ones.append(self)
        for node in self.ids():
            until(lambda n=node: self.active(n) == set(self.ids()), 60, "all nodes")
        return self

    def host(self, node):
        """Returns the name or address by which others find the node."""
        return name_of(node) if self.named else self.network.address(node)

    def log_dirs(self, node):
        return [self.data(node)]

    def _write_properties(self, node):
        voters = ",".join(f"{n}@{self.host(n)}:{QUORUM_PORT}" for n in self.ids())
        address = self.network.address(node)
        lines = {
            "node.id": node,
            "process.roles": "broker" if node == self.spare else "broker,controller",
            "broker.rack": f"rack-{node}",
            "listeners": f"PLAINTEXT://{address}:{CLIENT_PORT},"
                         f"CONTROLLER://{address}:{QUORUM_PORT}",
            "controller.quorum.voters": voters,
            "log.dirs": ",".join(map(str, self.log_dirs(node))),
            **self.settings,
        }
        if self.host(node) != address:
            lines["advertised.listeners"] = f"PLAINTEXT://{self.host(node)}:{CLIENT_PORT}"
        path = self.dir / f"node-{node}" / "server.properties"
        path.write_text("".join(f"{k}={v}\n" for k, v in lines.items()))
        return path

    def spawn(self, node):
        (self.dir / f"node-{node}").mkdir(parents=True, exist_ok=True)
        properties = self._write_properties(node)
        with open(self.dir / f"node-{node}" / "log", "ab") as log:
            self.processes[node] = subprocess.Popen(
                self.network.command(node, *self.under(node), self.binary, "server", properties),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.wanted_down.discard(node)

    def start(self, node):
        self.spawn(node)
        until(lambda: node in self.active(node), 60, f"node {node} back")

    def pid(self, node):
        process = self.processes.get(node)
        return process.pid if process is not None and process.poll() is None else None

    def state(self, node):
        if not self.pid(node):
            return "stopped"
        return "paused" if node in self.paused else "running"

    def kill(self, node):
        self.wanted_down.add(node)
        self.processes[node].kill()
        self.processes[node].wait()
        self.paused.discard(node)

    def kill_together(self, nodes):
        """No node has the time to notice that another one is gone."""
        self.wanted_down.update(nodes)
        for node in nodes:
            self.processes[node].send_signal(signal.SIGSTOP)
        for node in nodes:
            self.kill(node)

    def stop(self, node):
        """Sends SIGTERM and returns the seconds until exit. Fails unless the node exits with 0."""
        until(lambda: self._hears(node), 60, f"node {node} to hear SIGTERM")
        self.wanted_down.add(node)
        begin = time.monotonic()
        self.processes[node].terminate()
        status = self.processes[node].wait(STOP_S * SLOWER)
        assert status == 0, f"node {node} ended with {status} on SIGTERM"
        return time.monotonic() - begin

    def _hears(self, node):
        """Returns True once the node handles SIGTERM: its threads block the signal and one waits
        for it. A process that has just started would be killed by the signal."""
        tasks = pathlib.Path(f"/proc/{self.processes[node].pid}/task").glob("*/status")
        masks = (re.search(r"^SigBlk:\s*(\w+)$", t.read_text(), re.M).group(1) for t in tasks)
        return any(int(mask, 16) >> signal.SIGTERM - 1 & 1 for mask in masks)

    def pause(self, node):
        self.processes[node].send_signal(signal.SIGSTOP)
        self.paused.add(node)

    def resume(self, node):
        self.processes[node].send_signal(signal.SIGCONT)
        self.paused.discard(node)

    def end(self):
        Cluster.live_ones = [c for c in Cluster.live_ones if c is not self]
        for process in self.processes.values():
            process.kill()
            process.wait()

    def faults(self):
        out = [f"node {n} ended with {self.processes[n].returncode}"
               for n in self.ended_unasked()]
        for node in self.processes:
            log = self.log(node)
            found = BROKEN.search(log)
            if found:
                out.append(f"node {node} said: {log[max(found.start() - 200, 0):][:3000]}")
        return out

    def takeovers(self, topic):
        """Returns {(partition, offset at which a leader began)}."""
        line = rf"became leader topic={topic} partition=(\d+) leader_epoch=\d+ start=(\d+)"
        return {(int(partition), int(start)) for node in self.processes
                for partition, start in re.findall(line, self.log(node))}

    def ended_unasked(self):
        return [n for n in self.everyone() if n not in self.wanted_down and not self.pid(n)]

    def appetite(self):
        """Returns (MB of memory, open files), each the maximum over all nodes."""
        kb, files = [0], [0]
        for pid in filter(None, map(self.pid, self.everyone())):
            status = pathlib.Path(f"/proc/{pid}/status").read_text()
            kb.append(int(status.split("VmRSS:")[1].split()[0]))
            files.append(len(list(pathlib.Path(f"/proc/{pid}/fd").iterdir())))
        return max(kb) >> 10, max(files)

    # ---- addresses

    def address(self, node):
        return f"{self.network.address(node)}:{CLIENT_PORT}"

    def folder_of(self, node, topic, partition):
        return self.data(node) / f"{topic}-{partition}"
