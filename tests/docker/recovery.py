"""The manual's procedures for Compose, word for word, on a cluster with the topic `numbers`."""
from composed import blocks, consume, expect
from engine import until
from stories import expect_brokers, holders

PAGE = "docs/container.md"
NUMBERS = list(range(1, 1001))


def expect_numbers(cluster, when, topic="numbers"):
    expect(f"{when}, each record is there once",
           sorted(map(int, consume(cluster.host_kcat, topic))), NUMBERS)


def await_replicas(cluster, *numbers):
    def in_sync():
        (topic,) = cluster.metadata(cluster.host_kcat, "-t", "numbers")["topics"]
        return {tuple(sorted(r["id"] for r in p["isrs"])) for p in topic["partitions"]} == {numbers}

    until(f"brokers {numbers} have all partitions", 120, in_sync)


def records_on(cluster, number):
    """How many records of `numbers` are in the broker's own files."""
    dump = 'for f in /var/lib/millrace/numbers-?; do millrace dump "$f" || true; done'
    return len(cluster.engine.docker("exec", cluster.container(number), "sh", "-c",
                                     dump).splitlines())


def without_bash(cluster):
    """Removes broker 4, adds it again, and removes it for good."""
    add, remove, again = blocks(PAGE, "Adding and removing a broker without bash")
    env = cluster.dir / ".env"
    env.write_text(env.read_text().replace("COMPOSE_PROFILES=broker-4\n", ""))
    cluster.shell(remove)
    expect_brokers(cluster, 3)
    expect("a broker is added with the same line each time", again.endswith(add), True)
    cluster.shell(again)
    until("broker 4 is filled again", 120, lambda: 4 in holders(cluster, "numbers"))
    cluster.shell(remove)
    expect_numbers(cluster, "after broker 4 came and went")


def lost_volume(cluster):
    (lines,) = blocks(PAGE, "A lost volume")
    cluster.shell(lines)
    cluster.await_healthy(2)
    until("broker 2 has all records again", 120, lambda: records_on(cluster, 2) == len(NUMBERS))
    await_replicas(cluster, 1, 2, 3)


def backup_and_restore(cluster):
    create, one_topic = blocks(PAGE, "Backups with Compose")
    (whole,) = blocks("docs/backup.md", "Restoring with Compose")
    for folder in "backup", "/tmp/b", "file:///var/lib/millrace/b", "/backup/../backups":
        status, said = cluster.attempt(f"docker compose run --rm -T cli backup create {folder}")
        expect(f"a backup in {folder} is refused",
               (status, "would be deleted with this container" in said), (1, True))
    cluster.shell(create + one_topic)
    expect_numbers(cluster, "in a restored topic", "numbers-old")
    cluster.shell(("" if cluster.login else "export MILLRACE_SECURITY=off\n") + whole)
    cluster.await_healthy(1, 2, 3)
    until("the command line can log in", 60, lambda: "numbers" in cluster.cli("topic list || true"))
    if cluster.login:
        cluster.become_admin()
    await_replicas(cluster, 1, 2, 3)
    expect_numbers(cluster, "in the restored cluster")
