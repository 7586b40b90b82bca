"""A log changes while the scrubber reads it."""
import re

from millrace_cluster import until


def test_a_segment_that_is_truncated_meanwhile_does_not_count_as_damaged(make_cluster):
    cluster = make_cluster(3, log_scrub_bytes_per_second=1_000_000)
    cluster.create_on("t", [2, 3], min_insync_replicas="1", unclean_leader_election_enable="true")
    cluster.write("t", [b"x"])
    cluster.stop(3)
    for _ in range(5):
        cluster.write("t", [bytes(900_000)])
    cluster.kill(2)
    cluster.start(3)
    cluster.await_leader("t", other_than=2)
    cluster.start(2)
    cluster.await_isr("t", 2)
    after_the_cut = r"truncating dir=.*? scrubbed segments=1 bytes=\d+ damaged=(\d+)"
    assert until(lambda: re.search(after_the_cut, cluster.whole_log(2), re.S))[1] == "0"
