"""millrace cluster …, as an operator uses it on a node."""
import os
import pathlib
import re
import subprocess

from confluent_kafka import ElectionType, TopicPartition
from confluent_kafka.admin import (AdminClient, AlterConfigOpType, ConfigEntry,
                                   ConfigResource)

from millrace_cluster import SLOWER, until

BINARY = os.environ.get("MILLRACE") or pathlib.Path(__file__).parents[2] / "build/gcc/millrace"


def run_program(*words, timeout_s=120, **more):
    """Returns the finished process, whatever its status is."""
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True,
                          timeout=timeout_s * SLOWER, check=False, **more)


def run_at(address, *words, **more):
    return run_program(*words, "-b", address, **more)


def told(address, words, text):
    """Waits until the command prints the text, and returns its result."""
    def look():
        done = run_at(address, *words)
        return done if text.lower() in done.stdout.lower() else None
    return until(look, 40, f"{text!r} from {words}")


def command(cluster, name, *words, through=1, timeout_s=120):
    """millrace cluster NAME, with the configuration of node `through`."""
    properties = cluster.dir / f"node-{through}" / "server.properties"
    return run_program("cluster", name, properties, *words, timeout_s=timeout_s)


def verify(cluster, *topics, timeout_s=120):
    """millrace cluster verify, for these topics or for all."""
    address = cluster.address(cluster.live()[-1])
    return run_program("cluster", "verify", *topics, "-b", address, timeout_s=timeout_s)


def doctor(cluster, node=1):
    return run_program("doctor", "-b", cluster.address(node))


def status(cluster, node=1):
    """Returns the node's view of the cluster status; empty while the node cannot answer."""
    return command(cluster, "status", through=node).stdout


def voters(cluster, node=1):
    """The ids of the nodes that vote in the quorum, as this node knows them."""
    line = re.search(r"^quorum .*? voters ([^,\n]*)", status(cluster, node), re.M)
    return {int(n) for n in re.findall(r"\d+", line.group(1))} if line else set()


def await_voters(cluster, wanted, timeout_s=30):
    """Waits for the voters. `wanted` is a set of ids, or a count."""
    def look():
        found = voters(cluster, cluster.live()[0])
        return found == wanted if isinstance(wanted, set) else len(found) == wanted
    until(look, timeout_s, f"voters {wanted}")


def set_topic(bootstrap, topic, name, value, kind=ConfigResource.Type.TOPIC):
    """One setting of a topic."""
    entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource(kind, topic, incremental_configs=[entry])
    admin = AdminClient({"bootstrap.servers": bootstrap})
    admin.incremental_alter_configs([resource])[resource].result(10)


def set_broker(bootstrap, node, name, value):
    """One setting of a broker."""
    set_topic(bootstrap, str(node), name, value, ConfigResource.Type.BROKER)


def elect_uncleanly(cluster, topic):
    """Elects as kafka-leader-election does. Returns the error, or None."""
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap()})
    partition = TopicPartition(topic, 0)
    return admin.elect_leaders(ElectionType.UNCLEAN, [partition]).result(20)[partition]
