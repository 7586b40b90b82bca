"""Compares a site with the promises, as a client sees it. It changes nothing there."""
import re
import time

from .promises import Version
from .sites import Finding, Refused, eventually, expect
from .traffic import GROUP_NAME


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


def unsure_ones_fit(where, unsure, by_value):
    """Of what is not promised, a log has a beginning, and whole transactions."""
    missing = [r for r in unsure if r.value not in by_value]
    begun = {r.write for r in unsure if r.atomic and r.value in by_value}
    torn = [r.value for r in missing if r.write in begun]
    expect(not torn, "records", f"transactions of {where} lack {some(torn)}")
    ends = {row["partition"]: row["offset"] for row in by_value.values()}
    holes = [r.value for r in missing if r.offset is not None and "." not in r.value and
             r.offset < ends.get(r.partition, 0)]
    expect(not holes, "records", f"{where} lacks {some(holes)}, but has later ones")


def records(site, name, topic):
    """Clients may go on meanwhile, so it needs only what was promised before it began to read."""
    needed = {r.value for r in topic.needed()}
    unsure = [r for r in topic.records if not r.is_sure]
    found = read(site, name)
    by_value = {row["value"]: row for row in found}
    where = f"{name} in {site.name}"
    lost = needed - by_value.keys()
    expect(not lost, "records", f"{where} lacks {some(lost)} of {len(needed)}")
    extra = by_value.keys() - {r.value for r in topic.records}
    expect(not extra, "records", f"{where} has {some(extra)} that were deleted or not committed")
    expect(len(by_value) == len(found), "records", f"{where} has records twice")
    kept = [(r, by_value[r.value]) for r in topic.records if r.value in by_value]
    moved = [r.value for r, row in kept if r.offset not in (None, row["offset"]) or
             (r.partition, r.key) != (row["partition"], row["key"])]
    expect(not moved, "records", f"{where} has {some(moved)} at other offsets")
    last = {}
    for r, row in kept:
        expect(last.get((r.write, r.partition), -1) < row["offset"], "records",
               f"{where} has {r.value} out of order")
        last[r.write, r.partition] = row["offset"]
    unsure_ones_fit(where, unsure, by_value)
    for r, row in kept:
        r.offset = row["offset"]
        r.acknowledge()


def same(site, kind, found, promised):
    expect(found == promised, kind, f"{site.name} has {found}, but {promised} was promised")


def committed(site, group):
    if all(row["group"] != group for row in site.ask("group", "list")):
        return {}
    return {(p["topic"], p["partition"]): p
            for p in site.ask("group", "describe", group)[0]["partitions"]
            if p["committed"] is not None}


def offsets(site, promises, moment):
    same(site, "offsets", {key: p["committed"] for key, p in committed(site, "readers").items()},
         {(name, p): offset for name, topic in promises.topics.items()
          for p, offset in topic.offsets.items()})
    passed = {(name, r.partition): r.offset + 1 for name, topic in promises.topics.items()
              for r in topic.records if r.committed_at <= moment}
    found = committed(site, GROUP_NAME)
    for key, offset in passed.items():
        expect(key in found and found[key]["committed"] >= offset, "offsets",
               f"{offset} was committed in {key}, but {site.name} has {found.get(key)}")
    for p in found.values():
        expect(p["end"] is not None and p["committed"] <= p["end"], "offsets",
               f"a group is beyond the end in {site.name}: {p}")


def jobs(site, name, topic):
    """Only a worker proves that a job comes. These figures show a loss at the step that made it."""
    group, promised = f"workers-{name}", topic.jobs()
    try:
        found = {p["partition"]: p for p in site.ask("queue", "describe", group)[0]["partitions"]}
    except Refused as reason:
        raise Finding("jobs", f"{len(promised)} wait, but in {site.name}: {reason}") from None
    for partition in {r.partition for r in promised}:
        waiting = [r.offset for r in promised if r.partition == partition]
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
    began_at = time.monotonic()
    eventually(lambda: same(
        site, "topics",
        {row["topic"]: row["partitions"] for row in site.ask("topic", "list")
         if not row["internal"]},
        {name: topic.partitions for name, topic in promises.topics.items()}))
    for name, topic in promises.topics.items():
        eventually(lambda: one_topic(site, name, topic, is_copy))
    eventually(lambda: access(site, promises))
    eventually(lambda: offsets(site, promises, began_at))
    eventually(lambda: schemas(site, promises))


def is_well(site, lost=None):
    """The site has all that was promised, so its checks may complain only of a lost site."""
    def doctor():
        said = site.doctor()
        bad = re.findall(r"(?m)^BAD +(.*)", said)
        expect(not said or lost and bad and all(f"mirror {lost.name}:" in line for line in bad),
               "truth", f"{site.name} is well, but: {said}")
    eventually(doctor)
    site.do("cluster", "verify")


def doctor_names(site, pattern):
    def look():
        said = site.doctor()
        expect(re.search(pattern, said), "truth", f"doctor does not say {pattern}: {said}")
    eventually(look, pause_s=1)
