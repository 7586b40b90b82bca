"""kafka-topics judges a partition by the minimum that its broker uses."""
import os
import subprocess


def test_a_partition_needs_no_more_replicas_in_sync_than_it_has(make_cluster):
    cluster = make_cluster(1)
    cluster.create_topic("alone", replicas=1, min_insync_replicas="2")
    cluster.write("alone", [b"accepted with acks=all"])

    def is_reported(report):
        return "alone" in subprocess.run(
            ["kafka-topics", "--bootstrap-server", cluster.bootstrap(), "--describe",
             f"--{report}-min-isr-partitions"], executable=os.environ["MILLRACE"], check=True,
            capture_output=True, text=True).stdout

    assert (is_reported("under"), is_reported("at")) == (False, True)
