"""Faults that are known and not fixed yet. The operator avoids each of them, unless --meet names
it. When one is fixed, delete its row and the lines that look for its key in `avoided`."""

# key: (the fault, what the operator does about it)
KNOWN = {
    "rights": ("After a change of sides, the copy does not follow changes to the ACLs, quotas and "
               "group offsets that it had before.", "makes such changes on both sites"),
    "queues": ("A mirror copies neither the progress nor the settings of a queue.",
               "finishes all jobs and deletes the queues before a change of sides"),
    "tiers": ("A topic's tier does not pass to the other site.",
              "takes the tier's settings as that site has them"),
    "source": ("A source that is restored cuts its copy, which has more.",
               "restores no site that has a copy"),
}
