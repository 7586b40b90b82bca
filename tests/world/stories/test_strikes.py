"""A node is killed, loses its power or finds a disk full, while a replica or the tier's cache moves
to that disk. Each round strikes one step later than the round before."""
import contextlib
import itertools
import threading
import time

import model
import pytest
from millrace_cluster import until
from raw import api, records
from raw.wire import Closed
from test_tiers import SETTINGS, STORE, first_folder_failed
from tiers import Tier

import txn

STRIKES = pytest.mark.parametrize("strike", ["kill", "power", "full"])
TOPIC = "orders"
IDLE, BUSY = 4711, 4712  # producer ids
MOVED = "moved a replica"


@pytest.fixture
def cluster(make_cluster):
    """One node with two log folders. The metadata has a disk of its own."""
    cluster = make_cluster(0, **SETTINGS)
    cluster.disks = 2
    cluster.settings["metadata.log.dir"] = cluster.data(1, 2)
    for disk in range(model.DISKS):
        cluster.disk(1, disk).notes_changes = True
    return cluster.up(1)


def await_syncs(disks, count, has_ended):
    """Returns True when these disks have begun so many more syncs, or False if it is too late."""
    before = sum(disk.syncs for disk in disks)
    until(lambda: model.await_sync(1, 0.01) or has_ended() or
          sum(disk.syncs for disk in disks) >= before + count, what="a sync", pause_s=0)
    return not has_ended()


def suffer(cluster, strike, disk):
    if strike == "full":
        cluster.fill(1, disk=disk)
        time.sleep(2)
        cluster.fill(1, False, disk=disk)
    else:
        (cluster.kill if strike == "kill" else cluster.cut_power)(1)
        cluster.start(1)


def send(cluster, batch, **fields):
    """Sends it again until it is acknowledged, and returns its offset."""
    def attempt():
        with cluster.connect(1) as conn:
            answer = api.produce(conn, TOPIC, batch, **fields)
        return answer if answer.error == 0 else None
    return until(attempt, what="an acknowledgement", passing=(OSError, Closed)).base_offset


@contextlib.contextmanager
def writing(cluster, written):
    """A producer writes throughout the block. `written` gets the offset of each record."""
    def write():
        while not done.wait(0.005):
            number = len(written)
            written.append(send(cluster, records.batch([b"%d" % number],
                                                       producer=(BUSY, 0, number))))
        ended.set()

    done, ended = threading.Event(), threading.Event()
    threading.Thread(target=write, daemon=True).start()
    try:
        yield
    finally:
        done.set()
    assert ended.wait(30)


def sweep_moves(cluster, strike, check, meanwhile=contextlib.nullcontext):
    """Moves the replica back and forth, until a move is over before its strike."""
    def ask_to_move():
        with cluster.connect(1) as conn:
            return api.alter_replica_log_dirs(conn, str(cluster.data(1, to)), TOPIC) == 0

    def places():
        return [disk for disk in (0, 1) if (cluster.data(1, disk) / f"{TOPIC}-0").exists()]

    for syncs in itertools.count(1):
        print(f"{strike} at sync {syncs}")
        to = 1 - places()[0]
        cluster.mark()
        with meanwhile():
            assert ask_to_move()
            in_time = await_syncs([cluster.disk(1, to)], syncs, lambda: MOVED in cluster.log(1))
            suffer(cluster, strike, to)
        check()
        until(lambda: ask_to_move() and places() == [to], what="the move", pause_s=0.2)
        check()
        if not in_time:
            assert syncs > 5
            return


@STRIKES
def test_the_move_of_an_empty_log_keeps_the_producers_of_the_store(cluster, strike):
    tier = Tier(cluster, STORE)
    tier.create_topic(TOPIC, replicas=1)
    once = records.batch([b"once"], producer=(IDLE, 0, 0))
    assert send(cluster, once) == 0
    tier.await_only_in_store(TOPIC, 1)

    def check():
        assert send(cluster, once) == 0

    sweep_moves(cluster, strike, check)
    assert txn.read_all(cluster, TOPIC, 1)[0] == ["once"]


@STRIKES
@pytest.mark.parametrize("front", ["in_the_store", "deleted"])
def test_the_move_of_a_busy_log_keeps_records_producers_and_transactions(cluster, strike, front):
    """The idle producer's batch is not on the disk. DeleteRecords ends inside the next batch."""
    tier = Tier(cluster, STORE)
    tier.create_topic(TOPIC, replicas=1, remote_storage_enable=str(front != "deleted").lower())
    once = records.batch([b"once"], producer=(IDLE, 0, 0))
    assert send(cluster, once) == 0
    cluster.write(TOPIC, [b"a", b"b"])
    if front == "deleted":
        with cluster.connect(1) as conn:
            assert api.delete_records(conn, TOPIC, 2) == (2, 0)
    else:
        tier.await_only_in_store(TOPIC, 3)
    written = []

    def check():
        assert send(cluster, once) == 0
        state = txn.state_of(cluster, TOPIC)
        assert (state.stable, state.end) == (3, 4 + len(written))
        assert written == list(range(4, state.end))

    with txn.Raw(cluster, "open", timeout_ms=900_000) as unfinished:
        unfinished.add(TOPIC)
        assert unfinished.produce(TOPIC, b"aborted").base_offset == 3
        sweep_moves(cluster, strike, check, lambda: writing(cluster, written))
        unfinished.move()
        until(lambda: unfinished.end(commit=False) == 0, what="the abort")
    until(lambda: txn.is_settled(cluster, TOPIC), what="the marker")
    front_values = ["b"] if front == "deleted" else ["once", "a", "b"]
    assert txn.read_all(cluster, TOPIC, 1)[0] == front_values + [*map(str, range(len(written)))]


@STRIKES
def test_the_store_is_read_after_a_strike_at_the_move_of_the_cache(cluster, strike):
    tier = Tier(cluster, STORE)
    cluster.create_topic("lost", replicas=1)
    tier.create_topic(TOPIC, replicas=1)
    assert (cluster.data(1, 0) / "lost-0").exists() and (cluster.data(1, 1) / "orders-0").exists()
    cluster.disk(1, 0).notes_changes = False  # the story renames its folder
    model.recount(cluster.data(1, 0).parent)
    values = [f"{number:01000}" for number in range(50)]
    batches = [records.batch([value.encode()], producer=(IDLE, 0, number))
               for number, value in enumerate(values)]
    assert [send(cluster, batch) for batch in batches] == list(range(50))
    tier.await_only_in_store(TOPIC, 50)

    def check():
        assert send(cluster, batches[-1]) == 49
        assert txn.read_all(cluster, TOPIC, 1)[0] == values

    cache = cluster.data(1, 1) / "tier-cache"
    steps = [cache.exists, lambda: tier.fetch(TOPIC, 0, False) and any(cache.iterdir()),
             lambda: tier.fetch(TOPIC, 0).records]
    for count in range(len(steps) + 1):
        print(f"{strike} after {count} steps")
        check()
        with first_folder_failed(cluster, "lost"):
            for step in steps[:count]:
                until(step, pause_s=0.001)
            suffer(cluster, strike, 1)
            check()
        assert not cache.exists()
