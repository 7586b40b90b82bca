"""Other users cannot read a node's files, and no file keeps the records of a purged topic."""
import contextlib
import os

import pytest

import manual
from backups import millrace
from load import deliver
from millrace_cluster import until
from tiers import Tier, tier_settings

SECRET = b"a secret of the purged topic"


@pytest.fixture
def no_umask():
    before = os.umask(0)
    yield
    os.umask(before)


def paths_in(*folders):
    return [path for folder in folders for path in [folder, *folder.rglob("*")]]


def open_to_others(*folders):
    found = []
    for path in paths_in(*folders):
        with contextlib.suppress(FileNotFoundError):
            found += [path] if path.stat().st_mode & 0o007 else []
    return found


def with_secret(folder):
    found = []
    for path in paths_in(folder):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            found += [path] if SECRET in path.read_bytes() else []
    return found


def test_new_and_old_files_are_closed_to_others_and_the_group_keeps_its_rights(
        no_umask, make_cluster, tmp_path):
    store = tmp_path / "store"
    cluster = make_cluster(1, **tier_settings(store), log_journal_after_flushes=1)
    tier, data = Tier(cluster, store), cluster.data(1)
    tier.fill(tier.create_topic("tiered", replicas=1), 20)
    tier.await_only_in_store("tiered", 20)
    tier.fetch("tiered", 0)
    cluster.write(cluster.create_topic("plain", replicas=1), [b"x"])
    millrace("backup", cluster, 1, tmp_path / "backup")
    assert open_to_others(data, tmp_path / "backup", *store.iterdir()) == []

    cluster.kill(1)
    for path in paths_in(data, store):  # as an earlier version and fsGroup leave them
        path.chmod(0o2775 if path.is_dir() else 0o664)
    cluster.up_again()
    assert open_to_others(data) == []
    assert data.stat().st_mode & 0o7777 == (data / "plain-0").stat().st_mode & 0o7777 == 0o2770
    tier.fill("tiered", 20)
    until(lambda: not any(path.stat().st_mode & 0o007 for path in store.iterdir()),
          what="a closed store")


def test_a_log_folder_that_has_other_things_stays_open_with_them(make_cluster):
    cluster = make_cluster(1)
    cluster.write(cluster.create_topic("plain", replicas=1), [b"x"])
    cluster.stop(1)
    data = cluster.data(1)
    (data / "notes.txt").touch()
    for path in paths_in(data):
        path.chmod(0o755 if path.is_dir() else 0o644)
    cluster.start(1)
    assert open_to_others(data) == [data, data / "notes.txt"]


def test_no_file_has_a_record_of_a_purged_topic(make_cluster, tmp_path):
    store = tmp_path / "store"
    cluster = make_cluster(1, **tier_settings(store), log_journal_after_flushes=1,
                           deleted_topic_retention_ms=3600000)
    tier, data = Tier(cluster, store), cluster.data(1)
    secrets = tier.create_topic("secrets", replicas=1)
    kept = cluster.create_topic("kept", replicas=1)
    for topic, value in (kept, b"before"), (secrets, SECRET), (kept, b"after"):
        deliver(cluster.bootstrap(), topic, [{"value": value}] * 100, batch_num_messages=5,
                max_in_flight=1)
    tier.await_only_in_store(secrets, 100)
    tier.fetch(secrets, 0)
    assert {".millrace-journal", "tier-cache"} <= {
        path.relative_to(data).parts[0] for path in with_secret(data)}
    for verb in "delete", "purge":
        manual.run(f"millrace topic {verb} {secrets} --yes -b {cluster.address(1)}", cluster, 1)
    until(lambda: not with_secret(data) + with_secret(store), what="the end of the records")

    cluster.write(kept, [b"last"])
    cluster.kill(1)
    cluster.up_again()
    assert tier.offset(kept, -1).offset == 201
