"""Topologies and members of streams groups (KIP-1071), as raw requests."""

NO_TASKS = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}


def internal(name, partitions=0, replicas=0, **configs):
    return {"name": name, "partitions": partitions, "replication_factor": replicas,
            "topic_configs": [{"key": k.replace("_", "."), "value": v} for k, v in configs.items()]}


def subtopology(number, sources=(), sinks=(), repartitioned=(), stores=(), joined=False):
    """`repartitioned` and `stores` have results of internal()."""
    group = {"source_topics": list(range(len(sources))),
             "repartition_source_topics": list(range(len(repartitioned)))}
    return {"subtopology_id": str(number), "source_topics": list(sources),
            "repartition_sink_topics": list(sinks),
            "repartition_source_topics": list(repartitioned),
            "state_changelog_topics": list(stores), "copartition_groups": [group] if joined else []}


def word_count(group, source):
    """The second of its two subtopologies has a store."""
    return [subtopology(0, [source], [f"{group}-repartition"]),
            subtopology(1, repartitioned=[internal(f"{group}-repartition", retention_ms="-1")],
                        stores=[internal(f"{group}-changelog", cleanup_policy="compact")])]


def count(tasks):
    return None if tasks is None else sum(len(ids["partitions"]) for ids in tasks)


class Members:
    """Members that take their tasks at once. call(**fields) sends a heartbeat to the group."""

    def __init__(self, call, subtopologies):
        self.call, self.subtopologies = call, subtopologies
        self.epochs, self.tasks = {}, {}

    def beat(self, member, epoch=None, **fields):
        answer = self.call(**{
            "member_id": member, "member_epoch": self.epochs[member] if epoch is None else epoch,
            **self.tasks.get(member, NO_TASKS), **fields})
        if answer["error_code"] == 0:
            self.epochs[member] = answer["member_epoch"]
            if answer["active_tasks"] is not None:
                self.tasks[member] = {role: answer[role] for role in NO_TASKS}
        return answer

    def join(self, member, **fields):
        self.tasks.pop(member, None)
        return self.beat(member, 0, **{
            "rebalance_timeout_ms": 30000, "process_id": f"process-{member}", "client_tags": [],
            "topology": {"epoch": 0, "subtopologies": self.subtopologies}, **fields})

    def counts(self, member):
        """The numbers of its active tasks and of its standby tasks."""
        return [count(self.tasks[member][role]) for role in ("active_tasks", "standby_tasks")]
