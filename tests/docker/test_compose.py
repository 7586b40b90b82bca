#!/usr/bin/env python3
"""Checks docker-compose.yml as Compose parses it, without an engine.

The tests check what the nodes share, what must differ, and that every setting exists. They also run
deploy/docker-setup in a folder that stands for its volumes.
"""
import contextlib
import fcntl
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from composed import check_out_as_on_windows
from engine import ROOT, SKIPPED, Failure, Skip, provided

# Debian's docker-compose brings PyYAML for the system's Python, not for every python3.
AS_JSON = "import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)"


def compose_commands():
    found = []
    if shutil.which("docker-compose"):
        found.append(["docker-compose"])
    if shutil.which("docker") and subprocess.run(
            ["docker", "compose", "version"], capture_output=True).returncode == 0:
        found.append(["docker", "compose"])
    with contextlib.suppress(Skip, Failure):
        found.append([provided("lib/conda", "docker-compose") + "/docker-compose"])
    return found


def services(command, folder, **variables):
    """All services, with the .env of `folder`."""
    shutil.copy(os.path.join(ROOT, "docker-compose.yml"), folder)
    for path in pathlib.Path(ROOT, "deploy").glob("**/compose-*.yml"):
        copy = folder / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, copy)
    environment = {k: v for k, v in os.environ.items() if not k.startswith(("MILLRACE", "COMPOSE"))}
    profiles = [f"--profile=broker-{n}" for n in range(4, 10)]
    text = subprocess.run([*command, "-p", "test", *profiles, "--profile=cli", "config"],
                          cwd=folder, check=True, env={**environment, **variables},
                          capture_output=True, text=True).stdout
    parsed = subprocess.run(["/usr/bin/python3", "-c", AS_JSON], input=text, check=True,
                            capture_output=True, text=True).stdout
    return json.loads(parsed)["services"]


def addresses(text):
    """NAME -> (host, port) of a list of listeners."""
    found = re.findall(r"(\w+)://([^:,]*):(\d+)", text)
    return {name: (host, int(port)) for name, host, port in found}


def published_port(service):
    port = service["ports"][0] # a string in 1.29, a mapping in v2
    if isinstance(port, dict):
        return int(port["published"]), int(port["target"])
    published, target = re.search(r"(\d+):(\d+)(?:/tcp)?$", port).groups()
    return int(published), int(target)


class Compose(unittest.TestCase):
    command = None

    @classmethod
    def setUpClass(cls):
        found = services(cls.command, cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.secrets = found["secrets"]
        cls.nine = {name: s for name, s in found.items() if name.startswith("broker-")}
        cls.three = {name: s for name, s in cls.nine.items() if "profiles" not in s}

    def test_three_nodes_and_six_in_profiles(self):
        self.assertEqual(sorted(self.three), ["broker-1", "broker-2", "broker-3"])
        self.assertEqual(self.nine["broker-4"]["profiles"], ["broker-4", "scale"])
        for name in (f"broker-{n}" for n in range(5, 10)):
            self.assertEqual(self.nine[name]["profiles"], [name])

    def test_no_two_build_at_once_and_only_a_named_image_is_pulled(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        found = services(self.command, folder)
        builders = {name for name, service in found.items() if "build" in service}
        if subprocess.check_output([*self.command, "version", "--short"]).startswith(b"1."):
            self.assertEqual(builders, set(found))  # in turn
            return
        self.assertEqual(builders, {"broker-1", "cli"})
        self.assertEqual(found["cli"]["profiles"], ["cli"])  # so `up` leaves it out
        self.assertEqual({service["pull_policy"] for service in found.values()}, {"never"})
        # With `never`, broker-1 would build under that name. With `missing`, `pull` does nothing.
        for registry in "off", "on":
            named = services(self.command, folder, MILLRACE_IMAGE="a:1", MILLRACE_REGISTRY=registry)
            self.assertEqual({service.get("pull_policy") for service in named.values()}, {None})

    def test_each_port_can_be_changed_and_is_remembered(self):
        volumes = self.new_volumes()
        ports = {f"MILLRACE_PORT_{n}".removesuffix("_1"): str(7000 + n) for n in range(1, 10)}
        self.up(volumes, **ports)
        found = services(self.command, volumes / "project")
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
        shutil.rmtree(volumes / "clients")  # as with the docker-compose.yml of a release
        self.assertTrue(self.is_closed(volumes))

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
            for name in node["environment"]:
                self.assertIn(name[len("KAFKA_"):].lower().replace("_", "."), keys)

    def set_up(self, volumes, same_container=False, **variables):
        """Runs the service `secrets` in a folder, without chown. Returns the nodes' settings."""
        if not same_container:
            (volumes / "env-is-written").unlink(missing_ok=True)
            (volumes / "has-refused").unlink(missing_ok=True)
        script = 'millrace() { "$MILLRACE" "$@"; }; chown() { :; }; . "$0"'
        subprocess.run(["bash", "-c", script, f"{ROOT}/deploy/docker-setup"], cwd=volumes,
                       check=True, capture_output=True, text=True,
                       env={**variables, **{k: os.environ[k] for k in ("PATH", "MILLRACE")}})
        (text,) = {(volumes / f"secrets/node-{n}/server.properties").read_text()
                   for n in range(1, 10)}
        return text

    def up(self, volumes, **variables):
        """The same with the variables that Compose gives it. Returns the broker 1 of this run."""
        found = services(self.command, volumes / "project", **variables)
        self.set_up(volumes, **{k: str(v) for k, v in found["secrets"]["environment"].items() if v})
        return found["broker-1"]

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
        self.assertIn("MILLRACE_BIND=127.0.0.1",
                      self.refusal(self.up, later, MILLRACE_SECURITY="off"))
        self.up(later, MILLRACE_SECURITY="off", MILLRACE_BIND="0.0.0.0")

    def test_the_registry_takes_ports_only_while_it_is_on(self):
        self.assertNotIn("8081", str([node["ports"] for node in self.nine.values()]))
        volumes = self.new_volumes()
        self.up(volumes, MILLRACE_REGISTRY="on", MILLRACE_REGISTRY_PORT_2="7000")
        found = services(self.command, volumes / "project")
        ports = [published_port({"ports": [p]}) for name in self.nine for p in found[name]["ports"]]
        self.assertEqual([outer for outer, inner in ports if inner == 8081], [8081, 7000, 8093])
        for name in self.nine:
            self.assertEqual(found[name]["environment"]["MILLRACE_REGISTRY"], "on")
        self.up(volumes, MILLRACE_REGISTRY="off")
        self.assertEqual(self.up(volumes)["ports"], self.nine["broker-1"]["ports"])

    def test_only_changed_values_are_written_to_env(self):
        volumes = self.new_volumes()
        env = volumes / "project/.env"
        self.set_up(volumes, MILLRACE_SECURITY="off")
        self.assertFalse(env.exists())
        own = '# mine\nA="b c"\nMILLRACE_HOST="a" # why\nMILLRACE_IMAGE=m:${TAG}\n'
        env.write_text(own + "export MILLRACE_SECURITY=off")
        self.set_up(volumes, MILLRACE_SECURITY="on", MILLRACE_HOST="a", MILLRACE_IMAGE="m:1")
        self.assertEqual(env.read_text(), own + "export MILLRACE_SECURITY=on\n")
        env.write_text("MILLRACE_HOST=edited")
        self.set_up(volumes, same_container=True, MILLRACE_HOST="a")
        self.assertEqual(env.read_text(), "MILLRACE_HOST=edited")

    def test_a_change_that_cannot_reach_a_running_broker_is_refused(self):
        volumes = self.new_volumes()
        (volumes / "data-4/quorum").mkdir()
        fcntl.flock(self.enterContext(open(volumes / "data-4/quorum/lock", "wb")), fcntl.LOCK_EX)
        self.assertFalse(self.is_closed(volumes))
        brokers = "broker-1 broker-2 broker-3 broker-4"
        self.assertIn(f"stop {brokers} && MILLRACE_SECURITY=on docker compose up -d {brokers}\n",
                      self.refusal(self.set_up, volumes, MILLRACE_SECURITY="on"))
        (volumes / "data-4/quorum/lock").unlink()  # as after `stop`; then comes `start`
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
    commands = compose_commands()
    if not commands:
        print("skipped: neither docker-compose nor docker compose is installed")
        return SKIPPED
    suite = unittest.defaultTestLoader.loadTestsFromTestCase(Windows)
    for command in commands:
        case = type(" ".join(command), (Compose,), {"command": command})
        suite.addTests(unittest.defaultTestLoader.loadTestsFromTestCase(case))
    return 0 if unittest.TextTestRunner(verbosity=2).run(suite).wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
