"""MirrorMaker 2 in a process of its own, copying both ways between two clusters."""
from frameworks import Program

INTERNAL = ("config.storage", "offset.storage", "status.storage", "offset-syncs.topic",
            "checkpoints.topic", "heartbeats.topic")
INTERVALS = ("refresh.topics", "refresh.groups", "sync.topic.configs", "sync.group.offsets",
             "emit.checkpoints", "emit.heartbeats")


class MirrorMaker(Program):
    def __init__(self, folder, **clusters):
        """The keys of `clusters` are MirrorMaker's cluster aliases."""
        one, other = clusters
        config = {
            "clusters": f"{one},{other}",
            f"{one}->{other}.enabled": "true",
            f"{other}->{one}.enabled": "true",
            "replication.factor": -1,  # the cluster's default
            **{f"{topic}.replication.factor": -1 for topic in INTERNAL},
            **{f"{what}.interval.seconds": 1 for what in INTERVALS},
            "sync.group.offsets.enabled": "true",
            "offset.lag.max": 0,  # committed offsets are translated exactly
        }
        for name, cluster in clusters.items():
            config[f"{name}.bootstrap.servers"] = cluster.bootstrap()
            config[f"{name}.exactly.once.source.support"] = "enabled"
            config[f"{name}.consumer.isolation.level"] = "read_committed"
            config[f"{name}.plugin.discovery"] = "service_load"
            config[f"{name}.scheduled.rebalance.max.delay.ms"] = 0
        path = folder / "mirror.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in config.items()))
        super().__init__(folder, "mirror", "org.apache.kafka.connect.mirror.MirrorMaker", path,
                         classes="connect")
