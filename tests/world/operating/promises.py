"""What the users were promised. Plain data: a backup's promise is a copy of it."""
import copy
import dataclasses
import math
import time
from dataclasses import field

TIER, LOCAL = "remote.storage.enable", "local.retention.ms"
PARTITIONS_MAX = 3


@dataclasses.dataclass
class Record:
    partition: int
    key: str
    value: str  # no other record has it
    write: int  # the number of the write; a transaction is one
    atomic: bool = False  # that write was a transaction
    offset: int | None = None  # known from the acknowledgement or the first read on
    sure_at: float = math.inf  # when it was acknowledged or read; until then it may be missing
    committed_at: float = math.inf  # when the application's group had passed it

    @property
    def is_sure(self):
        return self.sure_at < math.inf

    def acknowledge(self):
        self.sure_at = min(self.sure_at, time.monotonic())


@dataclasses.dataclass
class Queue:
    """The share group of one topic. Jobs are named by their values."""
    settings: dict
    waiting: set = field(default_factory=set)
    may_repeat: set = field(default_factory=set)  # once; finished before a restore or a turn
    finished_at: dict = field(default_factory=dict)


@dataclasses.dataclass(eq=False)
class Topic:
    number: int  # tells topics of one name apart
    settings: dict
    partitions: int = 2
    records: list = field(default_factory=list)
    offsets: dict = field(default_factory=dict)  # of its consumer group, by partition
    queue: Queue | None = None
    thinned: bool = False  # the operator has let records leave the disks
    shortened: int = 0  # when its oldest records were last deleted, maybe before a copy had them
    transacted_at: float = 0  # when a transaction last wrote to it
    readers: set = field(default_factory=set)  # of a deleted topic: the users who could read it

    @property
    def tiered(self):
        return self.settings.get(TIER) == "true"

    @property
    def compacted(self):
        return self.settings.get("cleanup.policy") == "compact"

    def copied_settings(self):
        """A copy has the local retention only while the tier is on."""
        return {key: value for key, value in self.settings.items() if self.tiered or key != LOCAL}

    def needed(self):
        """The records that must be there, and that no compaction may remove."""
        records = self.records
        if self.compacted:
            records = {(r.partition, r.key): r for r in records}.values()
        return [r for r in records if r.is_sure]

    def begin_at(self, starts):
        self.records = [r for r in self.records
                        if r.offset is None or r.offset >= starts[r.partition]]

    def jobs(self):
        return [r for r in self.needed() if r.value in self.queue.waiting]

    def continues(self, earlier):
        """Whether nothing has happened to it since, but writes without a transaction."""
        def shape(t):
            return t.number, t.partitions, t.settings, t.shortened, t.transacted_at
        return earlier is not None and shape(self) == shape(earlier)

    def add(self, records):
        self.records += records
        if self.queue:
            self.queue.waiting |= {r.value for r in records}

    def let_jobs_repeat(self, since):
        """A partition may begin again at its oldest job that was unfinished at that time."""
        if not (queue := self.queue):
            return
        for partition in range(self.partitions):
            jobs = [r for r in self.records if r.partition == partition]
            unfinished = [r for r in jobs if r.value in queue.waiting | queue.may_repeat
                          or queue.finished_at.get(r.value, 0) > since]
            first = min((r.offset for r in unfinished if r.offset is not None), default=math.inf)
            queue.may_repeat |= {r.value for r in jobs if r.offset is None or r.offset >= first}


@dataclasses.dataclass
class Version:
    id: int
    text: str
    deleted: bool = False


@dataclasses.dataclass
class Promises:
    topics: dict = field(default_factory=dict)
    users: set = field(default_factory=set)
    acls: set = field(default_factory=set)  # the users who may read
    quotas: dict = field(default_factory=dict)  # bytes a second, by user
    schemas: dict = field(default_factory=dict)  # versions, by subject and number
    levels: dict = field(default_factory=dict)  # of compatibility, by subject
    moment: float = math.inf  # of `as_of`

    def records(self):
        return [r for topic in self.topics.values() for r in topic.records]

    def forget_commits(self, after):
        for r in self.records():
            if r.committed_at > after:
                r.committed_at = math.inf

    def as_of(self, moment, tears=False):
        """Returns a copy in which all that clients did after the moment may be missing. If it
        `tears`, that also goes for a part of a transaction."""
        promises = copy.deepcopy(self)
        promises.moment = moment
        promises.forget_commits(moment)
        for topic in promises.topics.values():
            if topic.transacted_at > moment:
                topic.transacted_at = math.inf  # no later state continues this one
        for r in promises.records():
            if r.sure_at > moment:
                r.sure_at, r.atomic = math.inf, r.atomic and not tears
        return promises

    def drop_unsure(self):
        """What a cluster at rest did not have must never show. A transaction may still end."""
        for topic in self.topics.values():
            topic.records = [r for r in topic.records if r.is_sure or r.atomic]


@dataclasses.dataclass
class Backup:
    number: int
    promises: Promises
    nodes: list  # of the cluster at that time
    folders: dict = field(default_factory=dict)  # by node, in the order in which they began
    needs_store: set = field(default_factory=set)  # numbers of topics that it has only in part
    given_up: set = field(default_factory=set)  # those whose objects the operator deleted since
    forked: bool = False  # the cluster was restored since, so the store has two histories
    has_strays: bool = False  # such a restore may have left the objects of a newer topic behind
    is_damaged: bool = False


class World:
    def __init__(self, new_site):
        self.new_site = new_site
        self.rng = self.traffic = None  # of the present step
        self.promises = Promises()
        self.site = None  # takes the writes
        self.copy = None  # mirrors it
        self.lost = None  # was lost in a failover
        self.lost_topics = {}  # as they were promised there, by name
        self.compared = 0  # the counter, when the copy last had everything
        self.refusals = set()  # words of the reasons for which this step may be refused
        self.backup = None  # of single nodes
        self.saved = None  # the last backup of the whole cluster
        self.kept = {}  # deleted topics that can come back, by name
        self.written = {}  # every record that may be committed, by its topic's number and its value
        self.schema_ids = {}  # every schema that any site has taken, by its subject and id
        self.counter = 0

    @property
    def topics(self):
        return self.promises.topics

    def has_topics(self):
        return self.topics or self.backup or self.saved or self.kept

    def sites(self):
        return [site for site in (self.site, self.copy) if site]

    def may_refuse(self, words, because=True):
        if because:
            self.refusals.add(words)

    def number(self):
        self.counter += 1
        return self.counter

    def note_sent(self, topic, records):
        topic.add(records)
        self.written.setdefault(topic.number, {}).update({r.value: r for r in records})

    def give_up_objects(self, topic):
        if self.backup:
            self.backup.given_up.add(topic.number)
