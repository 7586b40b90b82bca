#!/usr/bin/env python3
"""Checks docker-compose.yml as Compose parses it, without an engine.

The tests check what the nodes share, what must differ, and that every setting exists. They also run
deploy/docker-setup in a folder that stands for its volumes, and the part of deploy/compose that
writes .env.
"""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from composed import OLDEST, blocks, check_out_as_on_windows, compose_programs
from engine import ROOT, SKIPPED, Skip


def copy_files(folder):
    """Copies what the manual says that docker-compose.yml needs."""
    (folder / "deploy").mkdir(parents=True)
    shutil.copy(f"{ROOT}/docker-compose.yml", folder)
    for path in pathlib.Path(ROOT, "deploy").glob("compose-*"):
        shutil.copy(path, folder / "deploy")


def services(program, folder, **variables):
    """All services, with the .env of `folder`."""
    text = subprocess.check_output(
        [program, "-p", "test", "--profile=*", "config", "--format=json"], cwd=folder,
        env={"PATH": os.environ["PATH"], "HOME": folder, "PWD": folder, **variables})
    return json.loads(text)["services"]


def store_choices(folder, **variables):
    """What deploy/compose does after `secrets` has succeeded."""
    functions = pathlib.Path(ROOT, "deploy/compose").read_text().partition("# --- Commands")[0]
    subprocess.run(["bash", "-c", f"{functions}store_choices", f"{ROOT}/deploy/compose"],
                   cwd=folder, check=True, env={"PATH": os.environ["PATH"], **variables})


def addresses(text):
    """NAME -> (host, port) of a list of listeners."""
    found = re.findall(r"(\w+)://([^:,]*):(\d+)", text)
    return {name: (host, int(port)) for name, host, port in found}


def published_port(service):
    port = service["ports"][0]
    return int(port["published"]), int(port["target"])


class Compose(unittest.TestCase):
    program = None

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        copy_files(cls.folder)
        found = services(cls.program, cls.folder)
        cls.secrets = found["secrets"]
        cls.nine = {name: s for name, s in found.items() if name.startswith("broker-")}
        cls.three = {name: s for name, s in cls.nine.items() if "profiles" not in s}

    def test_three_nodes_and_six_in_profiles(self):
        self.assertEqual(sorted(self.three), ["broker-1", "broker-2", "broker-3"])
        for name in (f"broker-{n}" for n in range(4, 10)):
            self.assertEqual(self.nine[name]["profiles"], [name])
            self.assertEqual(self.nine[name]["environment"]["KAFKA_PROCESS_ROLES"], "broker")

    def test_the_pages_name_the_oldest_compose_that_is_tested(self):
        for page in "docker-compose.yml", "docs/container.md", "examples/spring/README.md":
            named = re.findall(r"Compose (\S+) or later", pathlib.Path(ROOT, page).read_text())
            self.assertEqual(set(named), {OLDEST.removesuffix(".0")}, page)

    def test_only_the_backups_of_the_host_can_be_written(self):
        mounts = {(name, mount["source"], mount.get("read_only", False))
                  for name, service in services(self.program, self.folder).items()
                  for mount in service["volumes"] if mount["type"] == "bind"}
        backups = str(self.folder / "millrace-backup")
        self.assertEqual(mounts, {("secrets", backups, False), ("cli", backups, False),
                                  ("cli", str(self.folder), True),
                                  ("secrets", str(self.folder), True)})

    def test_the_manuals_line_gives_all_brokers_a_setting(self):
        project = self.new_volumes() / "project"
        (lines,) = blocks("docs/container.md", "Settings of all brokers")
        subprocess.run(lines.splitlines()[0], shell=True, cwd=project, check=True)
        found = services(self.program, project)
        self.assertEqual({found[name]["environment"]["KAFKA_AUTO_CREATE_TOPICS_ENABLE"]
                          for name in self.nine}, {"false"})

    def test_no_two_build_at_once_and_only_a_named_image_is_pulled(self):
        found = services(self.program, self.folder)
        builders = {name for name, service in found.items() if "build" in service}
        self.assertEqual(builders, {"broker-1", "cli"})
        self.assertEqual(found["cli"]["profiles"], ["cli"])  # so `up` leaves it out
        self.assertEqual({service["pull_policy"] for service in found.values()}, {"never"})
        # With `never`, broker-1 would build under that name. With `missing`, `pull` does nothing.
        for registry in "off", "on":
            named = services(self.program, self.folder, MILLRACE_IMAGE="a:1",
                             MILLRACE_REGISTRY=registry)
            self.assertEqual({service.get("pull_policy") for service in named.values()}, {None})

    def test_each_port_can_be_changed_and_is_remembered(self):
        volumes = self.new_volumes()
        ports = {f"MILLRACE_PORT_{n}".removesuffix("_1"): str(7000 + n) for n in range(1, 10)}
        self.up(volumes, **ports)
        found = services(self.program, volumes / "project")
        for n in range(1, 10):
            node = found[f"broker-{n}"]
            told = addresses(node["environment"]["KAFKA_ADVERTISED_LISTENERS"])["OUTSIDE"][1]
            self.assertEqual((told, published_port(node)), (7000 + n, (7000 + n, 9092)))

    def test_clients_get_the_certificate_and_nothing_else(self):
        volumes = self.new_volumes()
        self.set_up(volumes)
        (public,) = (volumes / "clients").iterdir()
        self.assertEqual(public.read_text(), (volumes / "secrets/authority.pem").read_text())
        self.assertEqual(public.stat().st_mode & 0o777, 0o644)

    def test_the_metrics_have_one_lasting_password_while_the_cluster_is_closed(self):
        volumes = self.new_volumes()

        def passwords(security):
            self.set_up(volumes, MILLRACE_SECURITY=security)
            return [file.read_text() for file in volumes.glob("secrets/node-*/metrics.password")]

        first = passwords("")
        self.assertEqual((first, len(first[0])), ([first[0]] * 9, 33))
        self.assertEqual([passwords(how) for how in ("", "off", "on")], [first, [], first])

    def test_each_has_its_own_number_volume_port_and_a_health_check(self):
        nodes = self.nine.values()
        for values in ([n["environment"]["KAFKA_NODE_ID"] for n in nodes],
                         [str(n["volumes"]) for n in nodes],
                         [published_port(n)[0] for n in nodes]):
            self.assertEqual(len(set(map(str, values))), 9)
        for node in nodes:
            self.assertIn("docker-healthcheck", str(node["healthcheck"]["test"]))

    def test_what_is_advertised_leads_back_to_the_node(self):
        for name, node in self.nine.items():
            settings = node["environment"]
            bound, told = (addresses(settings[key]) for key in
                           ("KAFKA_LISTENERS", "KAFKA_ADVERTISED_LISTENERS"))
            published, target = published_port(node)
            self.assertEqual(told["INSIDE"], (name, bound["INSIDE"][1]))
            self.assertEqual(told["OUTSIDE"], ("127.0.0.1", published))
            self.assertEqual(target, bound["OUTSIDE"][1])
            self.assertNotIn("CONTROLLER", told)

    def test_all_name_the_same_three_voters(self):
        voters = {n["environment"]["KAFKA_CONTROLLER_QUORUM_VOTERS"] for n in self.nine.values()}
        self.assertEqual(len(voters), 1)
        named = re.findall(r"(\d+)@(broker-\d+):(\d+)", voters.pop())
        for number, host, port in named:
            settings = self.three[host]["environment"]
            self.assertEqual(str(settings["KAFKA_NODE_ID"]), number)
            self.assertEqual(addresses(settings["KAFKA_LISTENERS"])["CONTROLLER"][1], int(port))
        self.assertEqual(len(named), 3)

    def test_every_setting_is_one_of_the_server(self):
        with open(os.path.join(ROOT, "broker/core/config/config.def"), encoding="utf-8") as f:
            keys = set(re.findall(r'\(\w+, "([^"]+)"', f.read()))
        for node in self.nine.values():
            for name in node["environment"].keys() - {"MILLRACE_REGISTRY"}:
                self.assertIn(name[len("KAFKA_"):].lower().replace("_", "."), keys)

    def set_up(self, volumes, same_container=False, **variables):
        """Runs the service `secrets` without chown and pauses. Returns the nodes' settings."""
        if not same_container:
            (volumes / "has-refused").unlink(missing_ok=True)
        script = ('millrace() { "$MILLRACE" "$@"; }; chown() { :; }; '
                  'sleep() { SECONDS=$((SECONDS + 10)); }; . "$0"')
        subprocess.run(["bash", "-c", script, f"{ROOT}/deploy/docker-setup"], cwd=volumes,
                       check=True, capture_output=True, text=True,
                       env={**variables, **{k: os.environ[k] for k in ("PATH", "MILLRACE")}})
        (text,) = {(volumes / f"secrets/node-{n}/server.properties").read_text()
                   for n in range(1, 10)}
        return text

    def compose_up(self, volumes, **variables):
        """The same with the variables that Compose gives it. Returns the broker 1 of this run."""
        found = services(self.program, volumes / "project", **variables)
        given = found["secrets"].get("environment", {})  # 2.26 leaves out unset variables
        self.set_up(volumes, **{name: value for name, value in given.items() if value})
        return found["broker-1"]

    def up(self, volumes, **variables):
        """Stands for `deploy/compose up`."""
        broker = self.compose_up(volumes, **variables)
        store_choices(volumes / "project", **variables)
        return broker

    def refusal(self, step, volumes, **variables):
        def files():
            return {path: path.read_bytes() for path in volumes.glob("*/**/*") if path.is_file()}

        before = files()
        with self.assertRaises(subprocess.CalledProcessError) as caught:
            step(volumes, **variables)
        self.assertEqual(files(), before)
        return caught.exception.stderr

    def is_closed(self, volumes, security="", tier=""):
        text = self.set_up(volumes, MILLRACE_SECURITY=security, MILLRACE_TIER=tier)
        return "PLAINTEXT" not in text and "authorizer.class.name" in text

    def new_volumes(self):
        volumes = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in re.findall(r"/volumes/([\w/-]+)", str(self.secrets["volumes"])):
            (volumes / name).mkdir(parents=True, exist_ok=True)
        copy_files(volumes / "project")
        return volumes

    def test_a_new_cluster_is_closed_and_stays_so_when_its_secrets_are_lost(self):
        volumes = self.new_volumes()
        self.assertTrue(self.is_closed(volumes))
        (volumes / "data-2/quorum").mkdir()
        shutil.rmtree(volumes / "secrets")
        shutil.copytree(self.new_volumes() / "secrets", volumes / "secrets")
        self.assertTrue(self.is_closed(volumes))
        self.assertFalse(self.is_closed(volumes, "off"))

    def test_a_cluster_that_was_open_stays_open_until_it_is_told_otherwise(self):
        volumes = self.new_volumes()
        (volumes / "data-2/quorum").mkdir()
        self.assertEqual([self.is_closed(volumes, how) for how in ("", "", "on", "")],
                         [False, False, True, True])
        with self.assertRaises(subprocess.CalledProcessError):
            self.is_closed(volumes, "yes")

    def test_the_tier_is_off_until_it_is_switched_on_and_stays_on_once_it_was_used(self):
        volumes = self.new_volumes()

        def has_tier(tier):
            self.is_closed(volumes, "off", tier)
            return "file:///mnt/tier" in (volumes / "secrets/node-4/server.properties").read_text()

        self.assertEqual([has_tier(how) for how in ("", "on", "", "off")],
                         [False, True, True, False])
        (volumes / "tier/incoming").mkdir()
        self.assertTrue(has_tier(""))
        for node in self.nine.values():
            self.assertIn("/mnt/tier", str(node["volumes"]))
        self.assertIn("stays on", self.refusal(self.set_up, volumes, MILLRACE_TIER="off"))

    def test_the_console_is_open_from_when_that_was_asked_for(self):
        volumes = self.new_volumes()
        (volumes / "data-2/quorum").mkdir()
        self.assertEqual(["console.open=true" in self.set_up(volumes, MILLRACE_SECURITY=how)
                          for how in ("", "off", "")], [False, True, True])

    def test_only_a_new_cluster_keeps_deleted_topics_for_a_day(self):
        new, old = self.new_volumes(), self.new_volumes()
        self.set_up(new, MILLRACE_SECURITY="off")
        for volumes in (new, old):
            (volumes / "data-1/quorum").mkdir()
        self.assertIn("deleted.topic.retention.ms=86400000", self.set_up(new))
        self.assertNotIn("deleted.topic", self.set_up(old))

    def test_a_certificate_keeps_its_hosts(self):
        volumes = self.new_volumes()
        for host in ("kafka.example", "[::1]", "127.0.0.2", ""):
            self.set_up(volumes, MILLRACE_HOST=host)
        text = subprocess.check_output(["openssl", "x509", "-noout", "-ext", "subjectAltName",
                                        "-in", volumes / "secrets/node-4/node.pem"], text=True)
        self.assertEqual(set(re.findall(r"(?:DNS|Address):([^,\s]+)", text)), {
            "broker-4", "localhost", "127.0.0.1", "127.0.0.2", "kafka.example", "0:0:0:0:0:0:0:1"})

    def test_addresses_are_remembered_but_never_publish_a_new_open_cluster(self):
        volumes, later = self.new_volumes(), self.new_volumes()
        first = self.up(volumes, MILLRACE_HOST="kafka.example", MILLRACE_BIND="0.0.0.0",
                        MILLRACE_CONSOLE="9000", MILLRACE_IMAGE="other:1", MILLRACE_SECURITY="off")
        self.assertEqual(self.up(volumes), first)
        shutil.copytree(volumes / "project", later / "project", dirs_exist_ok=True)
        self.assertIn("without a login", self.refusal(self.up, later, MILLRACE_SECURITY="off"))
        self.up(later, MILLRACE_SECURITY="off", MILLRACE_BIND="0.0.0.0")

    def test_an_address_that_was_overridden_once_does_not_publish_an_open_cluster(self):
        volumes = self.new_volumes()
        store_choices(volumes / "project", MILLRACE_BIND="0.0.0.0")
        self.compose_up(volumes, MILLRACE_SECURITY="off", MILLRACE_BIND="127.0.0.1")
        self.assertIn("without a login", self.refusal(self.compose_up, volumes))
        self.compose_up(volumes, MILLRACE_BIND="0.0.0.0")
        self.compose_up(volumes)

    def test_a_line_of_env_does_not_open_a_cluster_that_was_closed_later(self):
        volumes = self.new_volumes()
        (volumes / "project/.env").write_text('export MILLRACE_SECURITY="off"\r\n')
        self.compose_up(volumes)
        self.assertIn("would open", self.refusal(self.compose_up, volumes, MILLRACE_SECURITY="on"))
        (volumes / "project/.env").unlink()
        self.compose_up(volumes, MILLRACE_SECURITY="on")
        self.compose_up(volumes)
        self.assertTrue((volumes / "data-1/.secured").exists())

    def test_the_registry_takes_ports_only_while_it_is_on(self):
        self.assertNotIn("8081", str([node["ports"] for node in self.nine.values()]))
        volumes = self.new_volumes()
        self.up(volumes, MILLRACE_REGISTRY="on", MILLRACE_REGISTRY_PORT_2="7000")
        found = services(self.program, volumes / "project")
        ports = [published_port({"ports": [p]}) for name in self.nine for p in found[name]["ports"]]
        self.assertEqual([outer for outer, inner in ports if inner == 8081], [8081, 7000, 8093])
        for name in self.nine:
            self.assertEqual(found[name]["environment"]["MILLRACE_REGISTRY"], "on")
        self.up(volumes, MILLRACE_REGISTRY="off")
        self.assertEqual(self.up(volumes)["ports"], self.nine["broker-1"]["ports"])

    def test_only_changed_values_are_written_to_env(self):
        project = self.new_volumes() / "project"
        env = project / ".env"
        store_choices(project, MILLRACE_SECURITY="off", MILLRACE_PASSWORD="p", MILLRACE_HOST="")
        self.assertFalse(env.exists())
        own = '# mine\nA="b c"\nMILLRACE_HOST="a" # why\nMILLRACE_IMAGE=m:${TAG}\n'
        env.write_text(own + "export MILLRACE_PORT=1")
        store_choices(project, MILLRACE_PORT="2", MILLRACE_HOST="a", MILLRACE_IMAGE="m:1")
        self.assertEqual(env.read_text(), own + "export MILLRACE_PORT=2\n")

    def test_a_change_is_refused_while_a_broker_must_not_restart(self):
        volumes = self.new_volumes()
        self.assertFalse(self.is_closed(volumes, "off"))
        node = volumes / "secrets/node-4"
        # The agent has no node beside it, so its check for a restart fails.
        with subprocess.Popen([f"{ROOT}/deploy/docker-agent", node, "none"],
                              stdin=subprocess.DEVNULL, start_new_session=True) as agent:
            try:
                (node / ".agent/orders").write_text("1 settings\n")
                with open(node / ".agent/answers", encoding="ascii") as answers:
                    answers.readline()  # it has its lock now
                said = self.refusal(self.set_up, volumes, MILLRACE_SECURITY="on")
            finally:
                os.killpg(agent.pid, signal.SIGKILL)
        brokers = "broker-1 broker-2 broker-3 broker-4"
        self.assertIn(f"stop {brokers} && MILLRACE_SECURITY=on docker compose up -d {brokers}\n",
                      said)
        # The broker has stopped, and `docker compose start` runs the same container again.
        self.refusal(self.set_up, volumes, same_container=True, MILLRACE_SECURITY="on")
        self.assertTrue(self.is_closed(volumes, "on"))


class Windows(unittest.TestCase):
    def test_a_checkout_has_the_same_files(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        check_out_as_on_windows(folder)
        files = [path.relative_to(folder) for path in folder.rglob("*") if path.is_file()]
        self.assertIn(pathlib.Path("deploy/install"), files)
        self.assertEqual([str(name) for name in files
                          if (folder / name).read_bytes() != (ROOT / name).read_bytes()], [])

    def test_the_chart_has_copies_in_place_of_links(self):
        for copy in pathlib.Path(ROOT, "deploy/helm/millrace/monitoring").iterdir():
            original = pathlib.Path(ROOT, "deploy", copy.name)
            self.assertTrue(copy.read_bytes() == original.read_bytes(), f"cp {original} {copy}")


def main():
    try:
        programs = compose_programs(OLDEST)
    except Skip as reason:
        print(f"skipped: {reason}")
        return SKIPPED
    suite = unittest.defaultTestLoader.loadTestsFromTestCase(Windows)
    for name, program in zip(("Newest", "Oldest"), programs):
        case = type(name, (Compose,), {"program": program})
        suite.addTests(unittest.defaultTestLoader.loadTestsFromTestCase(case))
    return 0 if unittest.TextTestRunner(verbosity=2).run(suite).wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
