"""Backups, and the ways back after all disks were lost."""
import copy
import dataclasses
import math
import re
import time

import model
import power
from model import ROOT, Process

from .compare import read, records, some
from .hazards import HAZARDS, endure
from .promises import TIER, Backup
from .sites import Refused, eventually, expect
from .steps import step, when
from .steps_clients import finish_jobs
from .steps_sites import beside_a_copy
from .steps_topics import NAMES, delete, remove

# Jobs that were finished so long before a backup may come again.
JOBS_S, JOBS_OF_NODES_S = 10, 60
START_S = 2  # by then a node has looked at its folders


def has_all(site, folders, name, topic):
    """Whether each copy of the topic in a backup has all records of its partition."""
    for log in (log for folder in folders for log in folder.glob(f"{name}-*")):
        has_bytes = any(segment.stat().st_size for segment in log.glob("*.log"))
        values = {row["value"] for row in site.millrace("dump", log).rows()} if has_bytes else set()
        if any(r.value not in values for r in topic.needed()
               if log.name == f"{name}-{r.partition}"):
            return False
    return True


@step("backups", lambda w: [(n, how) for n in w.site.nodes if n <= w.site.size
                            for how in ("one", "each") if how == "each" or len(w.site.nodes) < 4],
      2)
def back_up(w, first, how):
    """Workers go on between the first node's backup and those of the others."""
    site, folder = w.site, ROOT / f"backup-{w.number()}"
    others = [n for n in site.nodes if n != first and how == "each"]
    folders = {n: folder / str(n) for n in (first, *others)}
    waiting = {name: set(topic.queue.waiting) for name, topic in w.topics.items() if topic.queue}
    w.may_refuse("need backups of the other brokers",
                 any(first not in p["isr"] for row in site.do("topic", "list", "--internal")
                     for p in site.partitions(row["topic"])))
    folder.mkdir()
    began_at = time.monotonic()
    said = site.millrace("backup", site.file(first), folders[first]).stdout
    if others:
        finish_jobs(w)
    elif "It is enough" not in said:
        raise Refused(said)
    for node in others:
        site.millrace("backup", site.file(node), folders[node])
    promises = w.promises.as_of(began_at)
    for name, jobs in waiting.items():
        promises.topics[name].queue.waiting |= jobs
    w.backup = Backup(w.number(), promises, list(site.nodes), folders,
                      {topic.number for name, topic in promises.topics.items()
                       if topic.tiered and not has_all(site, folders.values(), name, topic)})


def starts_after_all(site, node):
    """A node with half of its records must say so, and not start."""
    if any(site.data(node).glob("*/*.log")):
        log = ROOT / f"half-restored-{time.monotonic()}"
        process = Process(site.node(node).at, [site.node(node).program, "server", site.file(node)],
                          log)
        status = process.wait(START_S)
        process.kill()
        if status is None:
            return True
        expect(status == 1 and "has not finished" in log.read_text(), "silence",
               f"half a restore ends a start with {status}: {log.read_text()}")
    site.wipe(node)
    return False


def restore_node(w, node, words, hazard):
    """What the command has reported as done survives a power cut."""
    site, said = w.site, []
    site.node(node).host.is_off = False
    endure(w, hazard,
           lambda limit_s: said.extend(site.millrace("restore", site.file(node), *words,
                                                     limit_s=limit_s, host=site.node(node).at)),
           lambda: starts_after_all(site, node), site.node(node).host.disks[0])
    if said:
        site.node(node).cut_power()
        site.node(node).holds -= 1  # it was held down before
    return "".join(said)


def rebuild(w, nodes, restores, hazard="calm", meanwhile=lambda: None):
    """Runs `restore` with these words on these nodes. After a refusal the old disks return."""
    site = w.site
    site.end()
    w.traffic.halt()
    meanwhile()
    old = {node: site.data(node).rename(ROOT / f"old-{w.number()}") for node in site.nodes}
    try:
        for node in site.nodes:
            site.wipe(node)
        said = [restore_node(w, node, words, hazard) for node, words in restores.items()]
    except Refused:
        for node in site.place.ids:
            site.wipe(node)
        for node, folder in old.items():
            model.recount(folder.rename(site.data(node)).parent)
        site.start(*site.nodes)
        raise
    if w.saved:
        w.saved.forked = True
        known = {topic.number for topic in w.saved.promises.topics.values()}
        w.saved.has_strays |= any(TIER in topic.settings and topic.number not in known
                                  for topic in [*w.topics.values(), *w.kept.values()])
    site.nodes, site.was_restored, w.kept = list(nodes), True, {}
    site.has_restored_mirrors = True
    for node in restores:
        site.start(node)
    site.start(*nodes)
    return "".join(said)


def take_newer(w, backup, name, topic):
    """A restore may bring later records, too. From now on they are promised."""
    written = w.written.get(topic.number, {})
    newer = [dataclasses.replace(written[row["value"]], offset=None, committed_at=math.inf)
             for row in read(w.site, name)
             if row["value"] in written and written[row["value"]].write > backup.number]
    writes = {r.write for r in newer if r.atomic}
    torn = {r.value for r in written.values() if r.write in writes} - {r.value for r in newer}
    expect(topic.compacted and backup.folders or not torn, "records",
           f"transactions in {name} lack {some(torn)}")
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
        topic.let_jobs_repeat(w.promises.moment - (JOBS_OF_NODES_S if backup.folders else JOBS_S))


def may_restore(w):
    return not w.lost


@step("backups", when(lambda w: w.backup and may_restore(w), *HAZARDS), 2, lingers=True)
@beside_a_copy
def restore(w, hazard):
    backup = w.backup
    first, *others = backup.folders.values()
    options = ["--first", first, *(word for other in others for word in ("--with", other))]
    rebuild(w, backup.nodes, {n: [folder, *options] for n, folder in backup.folders.items()},
            hazard)
    go_back(w, backup, exact=False)


@step("backups", lambda w: [(n,) for n in w.site.nodes if n <= w.site.size and may_restore(w)],
      0.7, lingers=True)
@beside_a_copy
def restore_from_store(w, node):
    """Topics without a tier come back empty, and the command has to say so. One that is still
    leaving its tier comes back in part, so the operator deletes it."""
    leaving = [name for name in w.site.stored() if not w.topics[name].tiered]
    stored_at = w.site.await_point()
    said = rebuild(w, w.site.nodes, {node: [f"file://{w.site.store}"]})
    w.promises = w.promises.as_of(stored_at)
    for name, topic in w.topics.items():
        if not topic.tiered:
            expect(name in said, "silence", f"{name} comes back empty, but: {said}")
            ends = [p["first_offset"] * (TIER in topic.settings) for p in w.site.partitions(name)]
            topic.records = []  # one that has left its tier keeps its start
            topic.offsets = {p: min(offset, ends[p]) for p, offset in topic.offsets.items()}
        topic.let_jobs_repeat(stored_at - JOBS_S)
    for name in leaving:
        delete(w, name)


# ---- backups of the whole cluster

def vault(w):
    return w.site.vault, "--store-config", w.site.file(1)


def verify_agrees(w):
    """Each damage to the backup is one to something that it has promised."""
    if w.saved:
        said = w.site.complaint("backup", "verify", *vault(w))
        expect(bool(said) == w.saved.is_damaged, "truth", said or "verify finds no damage")


def check_stored(w):
    verify_agrees(w)
    eventually(lambda: w.site.millrace("tier", "verify", w.site.file(w.site.nodes[0]), "--read"))


@step("backups", when(lambda w: True, *HAZARDS), 4)
def save(w, hazard):
    """A run that fails leaves the last backup alone. One that succeeds survives a power cut."""
    site, began_at = w.site, []

    def create(limit_s):
        began_at.append(time.monotonic())
        site.ask("backup", "create", *vault(w), "--keep", 1, limit_s=limit_s)

    def check_last():
        if w.saved and not w.saved.is_damaged:
            verify_agrees(w)

    site.vault_disk.notes_changes = True
    model.recount(site.vault.parent)
    endure(w, hazard, create, check_last, site.vault_disk)
    w.saved = Backup(w.number(), w.promises.as_of(began_at[-1]), list(site.nodes))
    power.cut(site.vault.parent, model.changes_of(site.vault_disk), model.KEPT, w.rng)
    model.recount(site.vault.parent)
    verify_agrees(w)


def flip(w, file, position):
    with open(file, "r+b") as opened:
        opened.seek(position)
        byte, = opened.read(1)
        opened.seek(position)
        opened.write(bytes([byte ^ 1 << w.rng.randrange(8)]))


def places_of(record, files):
    """A topic that was restored under another name has the same values, maybe in the same file."""
    return [(file, found.start()) for file in sorted(files) if file.is_file()
            for found in re.finditer(re.escape(record.value.encode()), file.read_bytes())]


def saved_records(w):
    return [r for topic in w.saved.promises.topics.values() for r in topic.needed()]


@step("backups", when(lambda w: w.saved and not w.saved.is_damaged and saved_records(w),
                      "record", "file", "metadata"), 1.5)
def damage_backup(w, what):
    if what == "metadata":
        newest = max(w.site.vault.glob("**/*.point"), key=lambda file: file.stat().st_mtime)
        flip(w, newest, w.rng.randrange(newest.stat().st_size))
    else:
        record = w.rng.choice(saved_records(w))
        places = places_of(record, w.site.vault.glob("**/*.tail"))
        expect(places, "records", f"no file of the backup has {record}")
        for file, at in places:
            flip(w, file, at) if what == "record" else file.unlink(missing_ok=True)
    w.saved.is_damaged = True
    verify_agrees(w)


def damage_store(w):
    """The backup has a good copy of the record. The backups of single nodes may not."""
    w.backup = None
    for record in w.rng.sample(saved_records(w), min(len(saved_records(w)), 3)):
        for file, at in places_of(record, w.site.store.glob("**/*")):
            if file.suffix != ".tail":
                flip(w, file, at)


def ways_back(w):
    if not w.saved or not may_restore(w):
        return []
    hows = ["exact", "newest", *["rotten"] * (not w.saved.is_damaged)]
    return [(node, how, hazard) for node in (*w.saved.nodes, "all") for how in hows
            for hazard in HAZARDS
            if (1 in w.saved.nodes if node == "all" else node <= w.site.size)]


def gives_up_only_what_cannot_fit(w, said):
    """That is what the store has compacted, and what an earlier restore has left there."""
    compacted = {name for name, topic in w.topics.items() if topic.tiered and topic.compacted}
    topics = re.findall(r"millrace: (\S+)-\d+ gives up", said)
    return compacted.issuperset(topics) and (w.saved.has_strays or
                                             "that are newer than the backup" not in said)


@step("backups", ways_back, 3, lingers=True)
@beside_a_copy
def restore_saved(w, node, how, hazard):
    """Unless it is refused, `newest` also brings the later records of tiered topics. `rotten` is
    `exact`, beside a store with damaged objects."""
    saved, exact = w.saved.promises.topics, how != "newest"
    stored_at = time.monotonic() if exact else w.site.await_point()
    w.may_refuse("do not fit the backup's metadata", not exact and any(
        TIER in topic.settings and (w.saved.forked or not topic.continues(saved.get(name)))
        for name, topic in [*w.topics.items(), *w.kept.items()]))
    w.may_refuse("damaged", w.saved.is_damaged)
    before = {topic.number: topic for topic in w.promises.as_of(stored_at).topics.values()}
    nodes = w.saved.nodes if node == "all" else [node]
    words = [w.site.vault, *["--at", "now"] * exact,
             *["--nodes", ",".join(map(str, nodes))] * (node == "all")]
    try:
        rebuild(w, w.saved.nodes, dict.fromkeys(nodes, words), hazard,
                lambda: how == "rotten" and damage_store(w))
    except Refused as said:
        w.may_refuse("do not fit the backup's metadata",
                     not exact and gives_up_only_what_cannot_fit(w, str(said)))
        raise
    if w.backup:
        w.backup.given_up |= w.backup.needs_store
    go_back(w, w.saved, exact)
    for name, topic in w.topics.items():
        was = before.get(topic.number)
        if not exact and was and was.tiered and topic.tiered:
            lost = {r.value for r in was.needed()} - {r.value for r in topic.records}
            expect(not lost, "silence", f"{name} lacks {some(lost)} that the store had")


def topics_back(w):
    """The group of a queue is named after its topic, so such a topic keeps its name."""
    return [(old, name, hazard) for old, topic in w.saved.promises.topics.items()
            for name in ([old] if topic.queue else NAMES) for hazard in HAZARDS[:2]
            ] if w.saved and not (w.copy or w.lost) else []


@step("backups", topics_back, 2, lingers=True)
def restore_topic(w, old, name, hazard):
    """Half a topic is one that `doctor` names. Any other has to be whole."""
    def passes_for_whole():
        time.sleep(START_S)  # what the command has sent may still take effect
        if all(row["topic"] != name for row in w.site.do("topic", "list")):
            return False
        if "has not finished" not in w.site.doctor():
            return True
        remove(w.site, name)
        return False

    if name in w.topics:
        delete(w, name)
    w.may_refuse("damaged", w.saved.is_damaged)
    endure(w, hazard, lambda limit_s: w.site.ask("topic", "restore", old, *vault(w), "--as", name,
                                                 limit_s=limit_s), passes_for_whole)
    topic = w.topics[name] = copy.deepcopy(w.saved.promises.topics[old])
    topic.number = w.number()
    topic.let_jobs_repeat(w.saved.promises.moment - JOBS_S)
    if topic.queue:  # the settings of its group are no part of the topic
        w.site.do("config", "set", "group", f"workers-{name}",
                  *(f"{key}={value}" for key, value in topic.queue.settings.items()))
