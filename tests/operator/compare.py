"""Compares a site with the promises, as a client sees it. It changes nothing there."""
from model import Version
from sites import Finding, Refused, eventually, expect, offers


def some(values):
    values = sorted(values)
    return f"{len(values)} ({', '.join(map(str, values[:4]))}{', …' * (len(values) > 4)})"


def read(site, name):
    """The committed records, by partition and offset."""
    try:
        found = site.ask("consume", name, "--exit", "--timeout", 5000,
                         "-X", "isolation.level=read_committed")
    except Refused as reason:
        raise Finding("records", f"{name} cannot be read in {site.name}: {reason}") from None
    return sorted(found, key=lambda row: (row["partition"], row["offset"]))


def records(site, name, topic):
    found = read(site, name)
    by_value = {row["value"]: row for row in found}
    where = f"{name} in {site.name}"
    lost = {r.value for r in topic.needed()} - by_value.keys()
    expect(not lost, "records", f"{where} lacks {some(lost)} of {len(topic.needed())}")
    extra = by_value.keys() - {r.value for r in topic.records}
    expect(not extra, "records", f"{where} has {some(extra)} that were deleted or not committed")
    kept = sorted((r for r in topic.records if r.value in by_value), key=lambda r: r.partition)
    expect([(r.partition, r.key, r.value) for r in kept] ==
           [(row["partition"], row["key"], row["value"]) for row in found],
           "records", f"{where} has records twice, or in another order")
    moved = [r.value for r in kept if r.offset not in (None, by_value[r.value]["offset"])]
    expect(not moved, "records", f"{where} has {some(moved)} at other offsets")
    for record in kept:
        record.offset = by_value[record.value]["offset"]


def same(site, kind, found, promised):
    expect(found == promised, kind, f"{site.name} has {found}, but {promised} was promised")


def offsets(site, promises):
    found = {}
    if any(row["group"] == "readers" for row in site.ask("group", "list")):
        found = {(p["topic"], p["partition"]): p["committed"]
                 for p in site.ask("group", "describe", "readers")[0]["partitions"]
                 if p["committed"] is not None}
    same(site, "offsets", found, {(name, p): offset for name, topic in promises.topics.items()
                                  for p, offset in topic.offsets.items()})


def jobs(site, name, topic):
    """Only a worker proves that a job comes. These figures show a loss at the step that made it."""
    group = f"workers-{name}"
    try:
        found = {p["partition"]: p for p in site.ask("queue", "describe", group)[0]["partitions"]}
    except Refused as reason:
        raise Finding("jobs", f"{len(topic.jobs())} wait, but in {site.name}: {reason}") from None
    for partition in {r.partition for r in topic.jobs()}:
        waiting = [r.offset for r in topic.jobs() if r.partition == partition]
        p = found.get(partition, {"start": None})
        expect(p["start"] is not None and p["start"] <= min(waiting) and
               (p["lag"] or 0) >= len(waiting), "jobs",
               f"{some(waiting)} wait in {name}-{partition}, but {site.name} has {p}")
    same(site, "settings", site.settings("group", group), topic.queue.settings)


def access(site, promises):
    same(site, "users", {row["name"] for row in site.ask("user", "list")}, promises.users)
    same(site, "acls", {row["principal"].removeprefix("User:") for row in site.ask("acl", "list")},
         promises.acls)
    same(site, "quotas", {row["user"]: row["quotas"]["producer_byte_rate"]
                          for row in site.ask("quota", "list")}, promises.quotas)


def schemas(site, promises):
    found = {(v["subject"], v["version"]): Version(v["id"], v["schema"], v.get("deleted", False))
             for v in site.registry("GET", "/schemas?deleted=true&subjectPrefix=:*:")
             if "__stray." not in v["subject"]}
    same(site, "schemas", found, promises.schemas)
    for subject in {subject for subject, _ in found}:
        same(site, "schemas", site.registry("GET", f"/config/{subject}?defaultToGlobal=true"),
             {"compatibilityLevel": promises.levels.get(subject, "BACKWARD")})


def one_topic(site, name, topic, is_copy):
    records(site, name, topic)
    promised = topic.copied_settings() if is_copy else topic.settings
    found = site.settings("topic", name)  # a mirror adds its source's defaults
    same(site, "settings", {key: found.get(key) for key in promised}, promised)
    if topic.queue:
        jobs(site, name, topic)


def compare(site, promises, is_copy=False):
    """Raises a Finding for a difference that lasts."""
    eventually(lambda: same(
        site, "topics",
        {row["topic"]: row["partitions"] for row in site.ask("topic", "list")
         if not row["internal"]},
        {name: topic.partitions for name, topic in promises.topics.items()}))
    for name, topic in promises.topics.items():
        eventually(lambda: one_topic(site, name, topic, is_copy))
    eventually(lambda: access(site, promises))
    eventually(lambda: offsets(site, promises))
    if offers("schema list"):
        eventually(lambda: schemas(site, promises))
