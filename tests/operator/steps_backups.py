"""Backups, and the ways back after all disks were lost."""
import copy
import dataclasses
import shutil

from compare import read, records, some
from model import Backup
from sites import Refused, eventually, expect, millrace, rows
from steps import step, when
from steps_clients import finish_jobs
from steps_topics import remove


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


def rebuild(site, nodes, restores):
    """Runs `restore` with these words on these nodes. After a refusal the old disks return."""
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
    site.nodes = list(nodes)
    for node in restores:
        site.start(node)
    site.start(*nodes)
    return "".join(done.stdout + done.stderr for done in said)


def take_newer(w, name, topic):
    """A restore may bring later records, too. From now on they are promised."""
    written = w.written[topic.number]
    newer = [dataclasses.replace(written[row["value"]], offset=None) for row in read(w.site, name)
             if row["value"] in written and written[row["value"]].write > w.backup.number]
    writes = {r.write for r in newer if r.atomic}
    torn = {r.value for r in written.values() if r.write in writes} - {r.value for r in newer}
    expect(topic.compacted or not torn, "records", f"transactions in {name} lack {some(torn)}")
    records(w.site, name, dataclasses.replace(topic, records=topic.records + newer))
    topic.add(newer)


def may_restore(w):
    return not w.lost and not (w.copy and "source" in w.avoided)


@step("backups", when(lambda w: w.backup and may_restore(w)), 2, lingers=True)
def restore(w):
    backup = w.backup
    first, *others = backup.folders.values()
    options = ["--first", first, *(word for other in others for word in ("--with", other))]
    rebuild(w.site, backup.nodes, {n: [folder, *options] for n, folder in backup.folders.items()})
    w.promises = copy.deepcopy(backup.promises)
    for name, topic in list(w.topics.items()):
        if topic.number in backup.needs_store & backup.given_up:
            remove(w.site, name)
            del w.topics[name]
            continue
        if topic.tiered:
            w.site.rest()
            eventually(lambda: take_newer(w, name, topic))
        topic.let_jobs_repeat()


@step("backups", lambda w: [(n,) for n in w.site.nodes if n <= w.site.size and may_restore(w)],
      0.7, lingers=True)
def restore_from_store(w, node):
    """Topics without a tier come back empty, and the command has to say so."""
    w.site.rest()
    said = rebuild(w.site, w.site.nodes, {node: [f"file://{w.site.store}"]})
    for name, topic in w.topics.items():
        if not topic.tiered:
            expect(name in said, "silence", f"{name} comes back empty, but: {said}")
            topic.records, topic.offsets = [], dict.fromkeys(topic.offsets, 0)
        topic.let_jobs_repeat()
