"""The chart and the plain manifests with real pods. Each test installs a cluster of its own."""
import itertools
import json
import os
import re
import socket
import ssl

import pytest

from certificates import Authority, openssl
from control_plane import (MACHINE, MANIFESTS, ROOT, apply, attempt, released_deploy, run, thing,
                           until)
from machine import IMAGE, ZONE, Machine, kernel_settings
from release import TOPIC, Release, is_ready

VERSION = re.search(rf"image: {IMAGE}:(\S+)", (MANIFESTS / "millrace.yaml").read_text())[1]
NUMBERS = itertools.count(1)


@pytest.fixture(scope="session")
def machine(plane):
    made = Machine(plane)
    before = kernel_settings()
    run("install", "-D", os.environ["MILLRACE"], "/run/bin/millrace")
    os.environ["PATH"] = f"/run/bin:{os.environ['PATH']}"
    made.add_image(VERSION, os.environ["MILLRACE"], ROOT / "deploy")
    made.add_image("before", os.environ["MILLRACE_BEFORE"], released_deploy(plane.dir))
    made.up()
    yield made
    assert kernel_settings() == before


@pytest.fixture
def r(machine, tmp_path, record_property, request):
    made = Release(f"kafka{next(NUMBERS)}", tmp_path, record_property)
    failures = request.session.testsfailed
    yield made
    if request.session.testsfailed > failures:
        made.describe()
    run("kubectl", "delete", "namespace", made.namespace, "--wait=false")
    until("no pod holds up the deletion of its namespace", lambda: not made.pods())


def in_manual(words):
    """The one command of the manual that has these words."""
    page = (ROOT / "docs/kubernetes.md").read_text()
    (found,) = [c for c in re.findall(r"^    ((?:.*[|\\]\n)*.*)", page, re.M) if words in c]
    return found


def follow_manual(r, words, how=run):
    return how("sh", "-ec", in_manual(words).replace("-n kafka", f"-n {r.namespace}"), cwd=r.dir)


def put_secret(r, name, files):
    apply(thing("Secret", name, metadata={"namespace": r.namespace}, stringData=files))


def served(r, pod):
    """The certificate that a pod shows."""
    context = ssl.create_default_context(cafile=r.dir / "authority.pem")
    host = r.host(pod)
    with context.wrap_socket(socket.create_connection((host, 9092), 30), server_hostname=host) as s:
        return s.getpeercert(True)


def crash(r, pod):
    (status,) = [c for c in r.pods()[pod]["status"]["containerStatuses"] if c["name"] == "millrace"]
    run("ctr", "-n", "k8s.io", "task", "kill", "-s", "KILL", status["containerID"].split("/")[-1])


def test_install_gives_three_secured_nodes(r):
    r.release, r.name = "shop", "shop-millrace"
    r.bootstrap = f"{r.name}.{r.namespace}.svc:9092"
    password = 'a "b" \\,c'
    put_secret(r, "alice", {"password": password})
    r.install(users=[{"name": "alice", "secretName": "alice"}], zoneFromNode=True,
              storage={"disks": 2}, resources={"limits": {"memory": "512Mi", "cpu": 1}},
              monitoring={"podMonitor": True}, schemaRegistry={"enabled": True})
    with r.step("install"):
        r.helm("test", "--logs")
    trust = r.dir / "authority.pem"
    listing = "millrace", "topic", "list", "-b", r.bootstrap, "--ca", trust
    assert attempt(*listing).returncode != 0
    assert TOPIC not in run(*listing, "--user", "alice",
                            env={**os.environ, "MILLRACE_PASSWORD": password})
    assert r.millrace("cluster", "sql", "SELECT rack FROM brokers").count(ZONE) == 3
    assert r.shell(1, "ls /etc/millrace/secrets").split() == \
        ["authority.pem", "first-users", "metrics.password", "node-2.pem"]
    assert TOPIC in r.shell(0, "ls /var/lib/millrace-2")
    assert re.search(f"follow the limits.*={256 << 20}", r.log(0))

    curl = "curl", "-sSf", "--cacert", trust
    assert TOPIC in run(*curl, "-u", f"admin:{r.client_settings()['sasl.password']}",
                        f"https://{r.name}-console.{r.namespace}.svc:9644/api/v1/topics")
    assert "AVRO" in run(*curl, "-u", f"alice:{password}",
                         f"https://{r.name}-registry.{r.namespace}.svc:8081/schemas/types")
    (scrape,) = r.get("podmonitor", r.name)["spec"]["podMetricsEndpoints"]
    name, address = scrape["tlsConfig"]["serverName"], r.pods()[0]["status"]["podIP"]
    curl += "--resolve", f"{name}:9644:{address}", f"https://{name}:9644/metrics"

    def login():
        selectors = scrape["basicAuth"]["username"], scrape["basicAuth"]["password"]
        return ":".join(r.secret(one["name"])[one["key"]] for one in selectors)

    assert "401" in attempt(*curl).stderr
    assert "kafka_server_" in run(*curl, "-u", login())
    r.change()
    assert "kafka_server_" in run(*curl, "-u", login()), "an upgrade keeps the password"


def test_a_changed_setting_reaches_all_nodes(r):
    r.install()
    (r.dir / "deploy").symlink_to(ROOT / "deploy")
    (r.dir / "values.yaml").write_text(
        json.dumps({**r.values, "settings": {"log.retention.ms": 123456789012}}))
    with r.step("a changed setting"):
        follow_manual(r, "helm upgrade")
    for broker in 1, 2, 3:
        assert "123456789012" in r.millrace("config", "get", "broker", broker, "log.retention.ms")


def finish_upgrade(r):
    """The last release may have today's level already."""
    r.settle()
    follow_manual(r, "cluster upgrade")
    until("the level is the highest",
          lambda: "nothing to do" in r.millrace("cluster", "upgrade", "--dry-run"))


def test_an_upgrade_of_the_image(r):
    r.install(image={"tag": "before"})
    follow_manual(r, ">admin.properties")
    with r.step("an upgrade of the image"):
        r.change(image={"tag": VERSION})
        finish_upgrade(r)


def test_a_rollout_waits_beside_a_pending_pod(r):
    r.install()
    with r.step("a rollout beside a Pending pod") as writer:
        run("kubectl", "cordon", "one")
        try:
            r.kubectl("delete", "pod", "millrace-0")
            until("pod 0 is back", lambda: 0 in r.pods())
            before = r.containers()
            r.kubectl("rollout", "restart", "statefulset/millrace")
            until("pod 2 waits",
                  lambda: "must not stop now" in r.log(2) or r.containers() != before)
            assert r.containers() == before
            writer.await_progress(rounds=200)  # longer than any limit in the hook
            assert r.containers() == before and r.pods()[0]["status"]["phase"] == "Pending"
        finally:
            run("kubectl", "uncordon", "one")


def test_pods_that_are_deleted_together_stop_in_turn(r):
    r.install()
    old = r.containers()

    def all_are_new():
        running = [c for pod in r.pods().values()
                   for c in pod["status"].get("containerStatuses", [])
                   if c["name"] == "millrace" and "running" in c["state"]]
        assert len(running) >= 2
        return not any(ids in old.values() for ids in r.containers().values())
    with r.step("all pods deleted at once"):
        r.kubectl("delete", "pods", "--all", "--wait=false")
        until("all pods are new", all_are_new)


def test_scaling_by_one_number(r):
    def scale(count):
        with r.step(f"{len(r.pods())} to {count} brokers"):
            r.change(replicas=count)
            until("just they have replicas", lambda: r.holders() == set(range(1, count + 1)))
    r.install()
    first = r.containers()
    scale(5)
    r.millrace("topic", "create", "wide", "--replicas", 4, "--partitions", 5)
    with r.step("a drain that is refused"):
        refused = r.change(replicas=3, how=attempt)
        assert refused.returncode != 0 and "wide" in r.kubectl("logs", "job/millrace-prepare")
    assert len(r.pods()) == 5 and "drain" not in r.millrace("cluster", "status", "--full")
    r.millrace("topic", "delete", "wide", "--yes")
    scale(3)
    scale(4)
    r.helm("test")
    assert first.items() <= r.containers().items()


def test_one_lost_volume_is_filled_again(r):
    r.install()
    old = r.get("pvc", "data-millrace-0")["spec"]["volumeName"]
    with r.step("one lost volume"):
        crash(r, 0)
        follow_manual(r, "delete pvc")
    assert r.get("pvc", "data-millrace-0")["spec"]["volumeName"] != old
    r.millrace("cluster", "verify")


def test_two_lost_volumes_give_no_empty_cluster(r):
    def assert_none_gets_ready(pods):
        def has_waited():  # longer than the default of controller.quorum.form.wait.ms
            assert not any(map(is_ready, r.pods().values()))
            return len(r.pods()) == pods and r.log(0).count("waiting for") >= since + 5
        since = r.log(0).count("waiting for")
        r.kubectl("scale", "statefulset/millrace", f"--replicas={pods}")
        until("pod 0 has waited long", has_waited)
    r.install()
    with r.step("before two volumes are lost"):
        pass
    r.kubectl("scale", "statefulset/millrace", "--replicas=0")
    until("all pods stop", lambda: not r.pods())
    r.kubectl("delete", "pvc", "data-millrace-0", "data-millrace-1")
    assert_none_gets_ready(2)
    assert_none_gets_ready(3)
    assert r.helm("test", how=attempt).returncode != 0
    follow_manual(r, "cluster restore", how=attempt)  # It ends its own container.
    follow_manual(r, "delete pod millrace-0 millrace-1")
    until("all pods are ready", r.is_rolled_out)
    if "unclean" in follow_manual(r, "cluster status", how=attempt).stdout:  # It stopped first.
        until("the election", lambda: r.millrace("leader", "elect", TOPIC, "--unclean", "--yes",
                                                 how=attempt).returncode == 0)
    r.settle()
    r.assert_records()


def test_a_failover_needs_no_coredns(r, machine):
    r.install()
    controller = int(re.search(r"leader\D*(\d)", r.millrace("cluster", "status", "--full"))[1])
    # The producer cannot connect again without names. The pods do not see this file.
    (r.dir / "hosts").write_text("".join(
        f"{pod['status']['podIP']} {r.host(n)}\n" for n, pod in r.pods().items()))
    with r.step("CoreDNS stopped, the controller killed") as writer:
        run("mount", "--bind", r.dir / "hosts", "/etc/hosts")
        machine.plane.stop("coredns")
        try:
            crash(r, controller - 1)
            writer.await_progress(rounds=100)
            until("all pods are ready", r.is_rolled_out)
            r.shell(controller - 1, f"! grep -q millrace-{controller % 3} /etc/hosts")
        finally:
            run("umount", "/etc/hosts")
            machine.start_dns()


def assert_renews(r, step, renew):
    containers, old = r.containers(), [served(r, pod) for pod in range(3)]
    with r.step(step):
        renew()
        until("all show new ones", lambda: all(served(r, pod) not in old for pod in range(3)))
    assert r.containers() == containers


def test_each_helm_upgrade_has_renewed_certificates(r):
    r.install()
    assert_renews(r, "renewed certificates", r.change)
    secret = r.secret("millrace")
    r.kubectl("delete", "secret", "millrace-authority")
    assert r.change(how=attempt).returncode != 0
    assert "millrace-authority does not" in r.kubectl("logs", "job/millrace-prepare")
    assert r.secret("millrace") == secret


def issue(r, issuers):
    """Does the work of cert-manager: a Secret for each Certificate."""
    for spec in (one["spec"] for one in r.get("certificates")["items"]):
        authority = issuers[spec["issuerRef"]["name"]].file
        hosts = [f"DNS:{name}" for name in spec["dnsNames"]] + \
                [f"IP:{address}" for address in spec.get("ipAddresses", [])]
        uses = [use.replace(" a", "A") for use in spec["usages"] if use.endswith("auth")]
        files = {"tls.crt": r.dir / "tls.crt", "tls.key": r.dir / "tls.key", "ca.crt": authority}
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                "-subj", "/", "-CA", authority, "-CAkey", authority.with_suffix(".key"),
                "-addext", "basicConstraints=CA:FALSE",
                "-addext", f"subjectAltName=critical,{','.join(hosts)}",
                "-addext", f"extendedKeyUsage={','.join(uses)}",
                "-out", files["tls.crt"], "-keyout", files["tls.key"])
        put_secret(r, spec["secretName"], {key: file.read_text() for key, file in files.items()})


@pytest.fixture(scope="session")
def read_from_outside(machine):
    """Reads the topic in a network that reaches the machine's address, but no pod or Service."""
    run("sh", "-ec", f"""
        ip netns add outside
        ip link add outside type veth peer name eth0 netns outside
        ip addr add {MACHINE} peer 10.89.0.2 dev outside
        ip -n outside addr add 10.89.0.2 peer {MACHINE} dev eth0
        ip link set outside up
        ip -n outside link set eth0 up""")

    def read(r, port, authority):
        settings = {**r.client_settings(), "bootstrap.servers": f"{MACHINE}:{port}",
                    "ssl.ca.location": authority}
        return run("nsenter", "--net=/run/netns/outside", "timeout", 120, "kcat", "-Ceq", "-t",
                   TOPIC, *(f"-X{key}={value}" for key, value in settings.items())).split()
    return read


def test_a_client_from_outside(r, read_from_outside):
    r.install()
    with r.step("outside access switched on"):
        r.change(outside={"type": "NodePort", "host": MACHINE})
    assert len(read_from_outside(r, 30094, r.dir / "authority.pem")) == r.sent


def test_certificates_of_issuers(r, read_from_outside):
    issuers = {name: Authority(r.dir, name) for name in ("authority", "public")}
    r.change(tls={"certManager": {"issuerRef": {"name": "authority"}}},
             outside={"type": "NodePort", "host": MACHINE, "port": 31000,
                      "issuerRef": {"name": "public"}})
    issue(r, issuers)
    r.fetch_login()
    r.settle()
    assert_renews(r, "certificates renewed by their issuer", lambda: issue(r, issuers))
    assert len(read_from_outside(r, 31000, issuers["public"].file)) == r.sent
    with r.step("a pod without a certificate comes and goes"):
        r.change(replicas=4)
        until("it says why it waits", lambda: "node-4.pem" in r.log(3))
        r.helm("rollback")


def test_uninstall_keeps_volumes_and_passwords(r):
    r.install()
    with r.step("uninstall and install"):
        r.helm("uninstall")
        until("all pods stop", lambda: not r.pods())
        r.change()


def test_released_manifests_take_the_new_ones(r, machine):
    old = machine.plane.dir / "deploy/kubernetes"
    r.kubectl("apply", "-f-", stdin=run(old / "make-secret", r.dir, r.namespace, 3))
    r.kubectl("apply", "-f-", stdin=re.sub(rf"{IMAGE}:\S+", f"{IMAGE}:before",
                                           (old / "millrace.yaml").read_text()))
    r.settle()
    r.millrace("topic", "create", TOPIC)
    with r.step("from the released manifests to the new ones"):
        r.kubectl("apply", "-f", MANIFESTS / "millrace.yaml")
        finish_upgrade(r)
