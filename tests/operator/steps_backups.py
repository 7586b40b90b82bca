"""Backups, and the ways back after all disks were lost."""
import copy
import dataclasses
import shutil

from compare import read, records, some
from model import TIER, Backup
from sites import Refused, eventually, expect, millrace, offers, rows
from steps import step, when
from steps_clients import finish_jobs
from steps_sites import beside_a_copy
from steps_topics import delete, remove


def has_all(folders, name, topic):
    """Whether each copy of the topic in a backup has all records of its partition."""
    for log in (log for folder in folders for log in folder.glob(f"{name}-*")):
        has_bytes = any(segment.stat().st_size for segment in log.glob("*.log"))
        values = {row["value"] for row in rows(millrace("dump", log))} if has_bytes else set()
        if any(r.value not in values for r in topic.needed()
               if log.name == f"{name}-{r.partition}"):
            return False
    return True


@step("backups", lambda w: [(n, how) for n in w.site.nodes if n <= w.site.size
                            for how in ("one", "each") if how == "each" or len(w.site.nodes) < 4],
      2)
def back_up(w, first, how):
    """Workers go on between the first node's backup and those of the others."""
    site, folder = w.site, w.folder / f"backup-{w.number()}"
    others = [n for n in site.nodes if n != first and how == "each"]
    folders = {n: folder / str(n) for n in (first, *others)}
    promises = copy.deepcopy(w.promises)
    w.may_refuse("need backups of the other brokers",
                 any(first not in p["isr"] for row in site.do("topic", "list", "--internal")
                     for p in site.partitions(row["topic"])))
    folder.mkdir()
    said = millrace("backup", site.file(first), folders[first]).stdout
    if others:
        finish_jobs(w)
    elif "It is enough" not in said:
        raise Refused(said)
    for node in others:
        millrace("backup", site.file(node), folders[node])
    w.backup = Backup(w.number(), promises, list(site.nodes), folders,
                      {topic.number for name, topic in promises.topics.items()
                       if topic.tiered and not has_all(folders.values(), name, topic)})


def rebuild(w, nodes, restores):
    """Runs `restore` with these words on these nodes. After a refusal the old disks return."""
    site = w.site
    site.end()
    disks = site.data(1).parent
    old = disks.rename(disks.with_name("old"))
    disks.mkdir()
    try:
        said = [millrace("restore", site.file(node), *words) for node, words in restores.items()]
    except Refused:
        shutil.rmtree(disks)
        old.rename(disks)
        site.start(*site.nodes)
        raise
    shutil.rmtree(old)
    site.nodes, w.kept = list(nodes), {}
    if w.saved:
        w.saved.forked = True
    for node in restores:
        site.start(node)
    site.start(*nodes)
    return "".join(done.stdout + done.stderr for done in said)


def take_newer(w, backup, name, topic):
    """A restore may bring later records, too. From now on they are promised."""
    written = w.written.get(topic.number, {})
    newer = [dataclasses.replace(written[row["value"]], offset=None) for row in read(w.site, name)
             if row["value"] in written and written[row["value"]].write > backup.number]
    writes = {r.write for r in newer if r.atomic}
    torn = {r.value for r in written.values() if r.write in writes} - {r.value for r in newer}
    expect(topic.compacted or not torn, "records", f"transactions in {name} lack {some(torn)}")
    records(w.site, name, dataclasses.replace(topic, records=topic.records + newer))
    topic.add(newer)


def go_back(w, backup, exact):
    w.promises = copy.deepcopy(backup.promises)
    for name, topic in list(w.topics.items()):
        if topic.number in backup.needs_store & backup.given_up:
            remove(w.site, name)
            del w.topics[name]
            continue
        if topic.tiered and not exact:
            w.site.rest()
            eventually(lambda: take_newer(w, backup, name, topic))
        topic.let_jobs_repeat()


def may_restore(w):
    return not w.lost


@step("backups", when(lambda w: w.backup and may_restore(w)), 2, lingers=True)
@beside_a_copy
def restore(w):
    backup = w.backup
    first, *others = backup.folders.values()
    options = ["--first", first, *(word for other in others for word in ("--with", other))]
    rebuild(w, backup.nodes, {n: [folder, *options] for n, folder in backup.folders.items()})
    go_back(w, backup, exact=False)


@step("backups", lambda w: [(n,) for n in w.site.nodes if n <= w.site.size and may_restore(w)],
      0.7, lingers=True)
@beside_a_copy
def restore_from_store(w, node):
    """Topics without a tier come back empty, and the command has to say so. One that is still
    leaving its tier comes back in part, so the operator deletes it."""
    leaving = [name for name in w.site.stored() if not w.topics[name].tiered]
    w.site.rest()
    said = rebuild(w, w.site.nodes, {node: [f"file://{w.site.store}"]})
    for name, topic in w.topics.items():
        if not topic.tiered:
            expect(name in said, "silence", f"{name} comes back empty, but: {said}")
            topic.records, topic.offsets = [], dict.fromkeys(topic.offsets, 0)
        topic.let_jobs_repeat()
    for name in leaving:
        delete(w, name)


# ---- backups of the whole cluster

def vault(w):
    return w.site.dir / "vault", "--store-config", w.site.file(1)


@step("backups", when(lambda w: offers("backup create")), 3)
def save(w):
    w.site.ask("backup", "create", *vault(w), "--keep", 1)
    w.saved = Backup(w.number(), copy.deepcopy(w.promises), list(w.site.nodes))


@step("backups", lambda w: [(n, how) for n in w.saved.nodes for how in ("exact", "newest")
                            if n <= w.site.size] if w.saved and may_restore(w) else [], 2,
      lingers=True)
@beside_a_copy
def restore_saved(w, node, how):
    """Unless it is refused, `newest` also brings the later records of tiered topics."""
    w.site.rest()
    saved = w.saved.promises.topics
    w.may_refuse("do not fit the backup's metadata", how == "newest" and any(
        TIER in topic.settings and (w.saved.forked or not topic.continues(saved.get(name)))
        for name, topic in [*w.topics.items(), *w.kept.items()]))
    before = {topic.number: topic for topic in w.topics.values()}
    rebuild(w, w.saved.nodes, {node: [vault(w)[0], *["--at", "now"] * (how == "exact")]})
    if w.backup:
        w.backup.given_up |= w.backup.needs_store
    go_back(w, w.saved, exact=how == "exact")
    for name, topic in w.topics.items():
        was = before.get(topic.number)
        if how == "newest" and was and was.tiered and topic.tiered:
            lost = {r.value for r in was.needed()} - {r.value for r in topic.records}
            expect(not lost, "silence", f"{name} lacks {some(lost)} that the store had")


@step("backups", lambda w: [(name,) for name in w.saved.promises.topics]
      if w.saved and not (w.copy or w.lost) else [], 2, lingers=True)
def restore_topic(w, name):
    if name in w.topics:
        delete(w, name)
    w.site.ask("topic", "restore", name, *vault(w))
    topic = w.topics[name] = copy.deepcopy(w.saved.promises.topics[name])
    topic.number = w.number()
    topic.let_jobs_repeat()
