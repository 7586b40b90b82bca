"""Grows one node into three, as the manual says, and describes the result."""
import json
import pathlib

import manual
from commands import BINARY, await_voters, voters
from messages import ask
from millrace_cluster import Cluster, until

BROKER = 4


def name_three_voters(cluster):
    """From its next start on, each node has the file of a cluster that began with three."""
    file = cluster.dir / "cluster.json"
    state = json.loads(file.read_text()) if file.exists() else {"port": cluster.port}
    cluster.dir.mkdir(exist_ok=True)
    file.write_text(json.dumps({**state, "voters": [1, 2, 3], "nodes": [1, 2, 3], "last": 3}))
    if cluster not in Cluster.live_ones:
        Cluster.live_ones.append(cluster)


def grow(cluster):
    tool = cluster.dir / "kafka-configs"
    tool.symlink_to(pathlib.Path(BINARY).resolve())
    words = {"kafka1.example:9092": cluster.address(1), "kafka-configs": tool}
    restart, start, replicate = manual.blocks("install.md", "From one node to three")
    name_three_voters(cluster)
    for node, block in (1, restart), (2, start), (3, start):
        for command in block:
            manual.run(command, cluster, node)
    until(lambda: cluster.active(1) == {1, 2, 3}, what="three brokers")
    await_voters(cluster, {1, 2, 3})
    for topic in cluster.metadata(1).topics:
        if topic.name.startswith("__"):
            cluster.await_isr(topic.name, 3)
    for command in replicate:
        manual.run(command, cluster, 1, words)


def shape(cluster):
    """What depends on the number of nodes."""
    with cluster.connect(1) as conn:
        settings = ask(conn, "DescribeConfigs", 4, resources=[
            {"resource_type": BROKER, "resource_name": "", "configuration_keys": None}])
    topics = {t.name: t.partitions.values() for t in cluster.metadata(1).topics}
    return {"voters": voters(cluster),
            "settings": {c["name"]: c["value"] for c in settings["results"][0]["configs"]},
            "in sync": {name: {len(p.isr) for p in all_} for name, all_ in topics.items()},
            "leaders of offsets": {p.replicas[0] for p in topics["__consumer_offsets"]},
            "partitions": {name: len(all_) for name, all_ in topics.items()},
            "coordinators": {cluster.coordinator(f"group-{n}") for n in range(30)}}
