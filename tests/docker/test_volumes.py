#!/usr/bin/env python3
"""The records outlive the container, in whichever volume an image of Kafka would keep them."""
import os
import pathlib
import secrets
import sys
import tempfile
import unittest

from test_image import ENTRYPOINT, RUNNING, SKIPPED, WAIT_S, Container, why_not

OWN = "/var/lib/millrace"
# Where the volume is, and where the data is in it.
MOUNTS = {"/tmp/kafka-logs": "", "/tmp/kraft-combined-logs": "", "/tmp": "kafka-logs",
          "/var/lib/kafka/data": "", "/var/lib/kafka": "data",
          "/bitnami/kafka/data": "", "/bitnami/kafka": "data", "/bitnami": "kafka/data", OWN: ""}
CHOICE = "docker-entrypoint configure && grep log.dirs /run/millrace/server.properties | tail -n 1"


class Volumes(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def named(self):
        return self.dir / secrets.token_hex(4) / "_data"

    def anonymous(self):
        return self.dir / secrets.token_hex(32) / "_data"

    def folder(self, *inside):
        path = self.named()
        for made in path, *(path / name for name in inside):
            made.mkdir(parents=True)
            made.chmod(0o777)
        return path

    def container(self, command, volumes, **variables):
        """Without a volume at the image's own place, the engine gives it a new one."""
        mounts = " ".join(f"{source}:{path}"
                          for path, source in {OWN: self.anonymous(), **volumes}.items())
        return Container(command, {"VOLUMES": mounts, **variables})

    def choice(self, volumes, **variables):
        """The node's folder, or "" if it refuses to start, and what it says."""
        with self.container(["sh", "-c", CHOICE], volumes, **variables) as container:
            container.process.wait(WAIT_S)
            out, said = container.log()
        return out.strip().removeprefix("log.dirs="), said

    def test_a_record_outlives_its_container(self):
        volumes = {"/tmp/kafka-logs": self.named()}
        with self.container(ENTRYPOINT, volumes) as container:
            container.await_line(RUNNING)
            container.kcat("-b", "localhost", "-t", "t", "-P", "-X", "acks=all", input="kept\n")
        with self.container(ENTRYPOINT, volumes) as container:
            container.await_line(RUNNING)
            self.assertEqual(container.kcat("-b", "localhost", "-t", "t", "-Ceq"), "kept\n")

    def test_each_place_takes_a_named_volume_and_a_folder(self):
        for path, inside in MOUNTS.items():
            for source in self.named(), self.folder():
                with self.subTest(path):
                    self.assertEqual(self.choice({path: source}),
                                     (os.path.normpath(f"{path}/{inside}"), ""))

    def test_a_named_volume_at_a_folder_of_kafkas_example_files_can_be_written(self):
        for kind in "combined", "broker", "controller":
            path = f"/tmp/kraft-{kind}-logs"
            self.assertEqual(self.choice({path: self.named()}, KAFKA_LOG_DIRS=path), (path, ""))

    def test_an_empty_variable_names_no_folder(self):
        self.assertEqual(self.choice({"/var/lib/kafka/data": self.named()}, KAFKA_LOG_DIRS=""),
                         ("/var/lib/kafka/data", ""))

    def test_an_anonymous_volume_and_one_for_temporary_files_come_last(self):
        for other in {"/var/lib/kafka/data": self.anonymous()}, {"/tmp": self.folder()}:
            self.assertEqual(self.choice({OWN: self.named(), **other}), (OWN, ""))

    def test_it_does_not_guess_between_two_volumes(self):
        volumes = {"/tmp/kafka-logs": self.named(), "/var/lib/kafka/data": self.named()}
        folder, said = self.choice(volumes)
        self.assertEqual(folder, "")
        for word in *volumes, "KAFKA_LOG_DIRS":
            self.assertIn(word, said)
        self.assertEqual(self.choice(volumes, KAFKA_LOG_DIRS="/tmp/kafka-logs"),
                         ("/tmp/kafka-logs", ""))

    def test_a_node_with_data_keeps_its_folder(self):
        for path in OWN, "/tmp/kafka-logs":
            self.assertEqual(
                self.choice({path: self.folder("quorum"), "/var/lib/kafka/data": self.named()}),
                (path, ""))

    def test_it_names_an_unused_volume_if_the_data_would_go_with_the_container(self):
        old = self.anonymous()
        (old / "quorum").mkdir(parents=True)
        old.chmod(0o777)
        for wanted, unused, more, variables in (
                (OWN, "/tmp/kafka-logs", {OWN: old}, {}),
                (OWN, "/opt/kafka/data", {}, {}),
                ("/tmp/logs", "/var/lib/kafka/data", {}, {"KAFKA_LOG_DIRS": "/tmp/logs"})):
            folder, said = self.choice({unused: self.named(), **more}, **variables)
            self.assertEqual(folder, wanted)
            self.assertIn(f"KAFKA_LOG_DIRS={unused}", said)
        self.assertEqual(self.choice({"/etc/kafka/secrets": self.named()}), (OWN, ""))


if __name__ == "__main__":
    if reason := why_not():
        print(f"skipped: {reason}")
        sys.exit(SKIPPED)
    unittest.main(argv=[sys.argv[0], "-v", *sys.argv[1:]])
