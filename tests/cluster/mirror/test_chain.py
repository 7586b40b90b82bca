"""A mirror of a mirror. It is short and uses all their threads, so ThreadSanitizer runs it."""
import moves
from millrace_cluster import until
from moves import begin


def records(side):
    return side.run("consume", "chain", "-e", "-f", "%o:%s\\n", status=None).split()


def test_records_offsets_and_transactions_pass_from_a_over_b_to_c(make_cluster):
    a, b, c = (moves.Side(make_cluster(1)) for _ in range(3))
    a.create("chain", retention_ms=7200000)
    a.send("chain", ["a"])
    b.run("mirror", "create", "from-a", "--source", a.bootstrap())
    c.run("mirror", "create", "from-b", "--source", b.bootstrap())
    assert c.settings("chain")["retention.ms"] == "7200000"

    at_a = a.transactional("writer")
    for value, end in ("aborted", at_a.abort_transaction), ("a2", at_a.commit_transaction):
        begin(at_a, "chain", value)
        end(60)
    a.commit("readers", "chain", 4, leader_epoch=0)
    until(lambda: records(c) == ["0:a", "3:a2"])
    until(lambda: c.committed("readers", "chain").offset == 4)

    # B now writes with a leader epoch far above the one that C has.
    b.run("mirror", "promote", "from-a", "--yes")
    at_b = b.transactional("writer")
    begin(at_b, "chain", "b")
    at_b.commit_transaction(60)
    epoch = b.cluster.partition("chain").epoch
    until(lambda: records(c) == ["0:a", "3:a2", "5:b"])
    assert c.cluster.partition("chain").epoch > epoch
    b.commit("readers", "chain", 6, leader_epoch=epoch)
    c.run("mirror", "verify", "from-b")

    c.run("mirror", "promote", "from-b", "--yes")
    at_c = c.transactional("writer")
    begin(at_c, "chain", "c")
    at_c.commit_transaction(60)
    until(lambda: records(c) == ["0:a", "3:a2", "5:b", "7:c"])
    copied = c.committed("readers", "chain")
    assert (copied.offset, copied.leader_epoch) == (6, epoch)

    b.delete_mirrors()
    for side in c, b:  # C stops with its mirror, and B without
        side.cluster.stop(1)
