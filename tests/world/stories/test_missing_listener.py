"""Only one broker has the listener that a command uses. So Metadata does not list the leader."""
import subprocess


def test_a_command_takes_no_offset_for_0_that_it_could_not_ask_for(cluster):
    cluster.create_on("t", [2, 3])
    cluster.write("t", [b"a record"])
    address = cluster.address(1).split(":")[0] + ":9292"
    cluster.stop(1)
    cluster.settings["listeners"] = f"{cluster.settings_of(1)['listeners']},EXTRA://{address}"
    cluster.settings["listener.security.protocol.map"] = (
        "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTRA:PLAINTEXT")
    cluster.start(1)
    done = subprocess.run([cluster.binary, "topic", "empty", "t", "--yes", "-b", address],
                          text=True)
    assert done.returncode == 1 and "LEADER_NOT_AVAILABLE" in done.stdout + done.stderr, done
