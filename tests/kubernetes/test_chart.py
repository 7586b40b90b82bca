"""What the chart renders, judged by Helm, by a real API server and by the broker. No pod runs."""
import json
import os
import re

import pytest

from control_plane import CHART, MANIFESTS, ROOT, attempt, make_namespace, released_deploy, run

ISSUER = {"name": "company", "kind": "ClusterIssuer"}
PEERS = [{"podSelector": {"matchLabels": {"app": "shop"}}}]
EVERYTHING = {
    "image": {"tag": 20260101, "pullPolicy": "Always", "pullSecrets": ["registry"]},
    "settings": {"log.retention.ms": 123456789012, "auto.balance": False, "num.partitions": None,
                 "ssl.principal.mapping.rules": r"RULE:^CN=(\w+)$/$1/"},
    "topics": [{"name": "a"}, {"name": "b", "replicas": 2, "cleanupPolicy": "compact,delete"}],
    "users": [{"name": "alice", "secretName": "alice"}],
    "storage": {"disks": 2, "className": "fast"}, "tls": {"certManager": {"issuerRef": ISSUER}},
    "outside": {"type": "LoadBalancer", "domain": "kafka.example", "issuerRef": ISSUER,
                "annotations": {"dns.example/name": "{host}"}, "sourceRanges": ["10.0.0.0/8"]},
    "console": {"hosts": ["console.example"]}, "schemaRegistry": {"enabled": True},
    "monitoring": {"podMonitor": True, "alerts": True, "dashboard": True, "labels": {"a": "b"}},
    "networkPolicy": {"enabled": True, "clients": PEERS}, "zoneFromNode": True,
    "serviceAccount": {"annotations": {"a": "b"}}, "mirrorSecret": "mirrors",
    "podLabels": {"a": "b"}, "podAnnotations": {"a": "b"}, "nodeSelector": {"a": "b"},
    "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [
        {"matchExpressions": [{"key": "a", "operator": "Exists"}]}]}},
    "tolerations": [{"operator": "Exists"}], "priorityClassName": "system-cluster-critical",
    "extraEnv": [{"name": "A", "value": "b"}], "extraEnvFrom": [{"secretRef": {"name": "s3"}}],
    "extraVolumes": [{"name": "more", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}]}
VARIANTS = {
    "defaults": {},
    "everything": EVERYTHING,
    "node-ports": {"outside": {"type": "NodePort", "host": "10.0.0.1"}, "existingSecret": "own",
                   "serviceAccount": {"name": "own"}, "fullnameOverride": "n" * 50,
                   "podLabels": None, "image": {"repository": "registry.example:5000/millrace"}},
    "ingress": {"outside": {"type": "Ingress", "host": "b{id}.example", "secretName": "public",
                            "ingressClassName": "haproxy"}},
    "routes": {"outside": {"type": "TLSRoute", "domain": "example", "parentRefs": [{"name": "g"}]}}}


@pytest.fixture(scope="module", autouse=True)
def namespace(plane):
    make_namespace("kafka")
    run("kubectl", "-n", "kafka", "create", "serviceaccount", "default")


def render(values, *words, release="millrace"):
    return run("helm", "template", release, CHART, "-n", "kafka", "-f-", *words,
               stdin=json.dumps(values))


def accepted(text):
    """By kind and name, as the API server would store them. A breach of Pod Security fails."""
    found = json.loads(run("kubectl", "-n", "kafka", "apply", "-f-", "--dry-run=server", "-ojson",
                           "--validate=strict", "--warnings-as-errors", stdin=text))["items"]
    return {(one["kind"], one["metadata"]["name"]): one for one in found}


def pod_template(values, *words):
    return render(values, "-s", "templates/nodes.yaml", *words).partition("\n  template:\n")[2]


@pytest.mark.parametrize("variant", VARIANTS)
def test_helm_and_the_api_server_accept(variant):
    run("helm", "lint", "--strict", CHART, "-f-", stdin=json.dumps(VARIANTS[variant]))
    text = render(VARIANTS[variant])
    assert accepted(text) and text == render(VARIANTS[variant])


def test_the_api_server_refuses_a_wrong_field_and_an_unsafe_pod():
    for values, word in (({"tolerations": [{"opertor": "Exists"}]}, "opertor"),
                         ({"podSecurityContext": {"runAsNonRoot": False}}, "PodSecurity")):
        with pytest.raises(AssertionError, match=word):
            accepted(render(values, "--no-hooks"))


@pytest.mark.parametrize("wrong, named", [
    ("replica=4", "'replica'"), ("replicas=2", "replicas"), ("storage.size=20GB", "storage.size"),
    ("outside.type=loadbalancer", "outside.type"), ("outside.type=LoadBalancer", "outside.domain"),
    ("outside.type=Ingress,outside.host=one.example", "outside.host"),
    ("topics[0].name=a:b", "topics.0.name"), ("topics[0].name=wide,topics[0].replicas=4", "wide"),
    ("users[0].name=alice", "secretName"), ("settings.log.retention=1", "settings.log"),
    (r"settings.log\.dirs=/data", "log.dirs"), ("settings.listeners=A://:1", "listeners"),
    ("image.repository=millrace:1", "image.tag"),
    ("tls.certManager.issuerRef.name=ca,replicas=13", "maxReplicas"),
    ("networkPolicy.http[0].ipBlock.cidr=10.0.0.0/8", "networkPolicy.enabled")])
def test_a_wrong_value_is_refused_by_its_name(wrong, named):
    done = attempt("helm", "template", CHART, "--set", wrong)
    assert done.returncode != 0 and re.search(named, done.stderr.partition("Error")[2])


@pytest.mark.parametrize("values, said", [
    ({"settings": None}, "missing property 'settings'"),
    ({"tls": {"certManager": None}}, "missing property 'certManager'"),
    ({"settings": {"log.retention.ms": 2**63 - 1}}, "log.retention.ms. Put it in quotes")])
def test_what_helm_would_drop_or_round_is_refused(values, said):
    with pytest.raises(AssertionError, match=said):
        render(values)


def test_settings_restart_the_pods_and_more_pods_do_not():
    for values in {}, EVERYTHING:
        assert pod_template(values) == pod_template({**values, "replicas": 9})
    for change in {"settings": {"num.partitions": 1}}, VARIANTS["routes"]:
        assert pod_template(change) != pod_template({})


def test_two_releases_share_no_name():
    one, other = (accepted(render(EVERYTHING, release=name)) for name in ("one", "other"))
    assert not one.keys() & other.keys()


def test_the_registry_is_there_only_on_request():
    assert "8081" not in render({}) + render({"schemaRegistry": None})
    found = accepted(render(EVERYTHING))
    assert found["Service", "millrace-registry"]["spec"]["ports"][0]["targetPort"] == 8081
    assert "millrace-registry.kafka" in found["Certificate", "millrace-0-tls"]["spec"]["dnsNames"]
    rules = found["NetworkPolicy", "millrace"]["spec"]["ingress"]
    assert [rule["from"] for rule in rules if "8081" in str(rule)] == [PEERS]


def test_openshift_chooses_the_user():
    assert "runAsUser" in render({})
    assert not re.search("runAsUser|(runAs|fs)Group:", render({}, "-a", "security.openshift.io/v1"))


def test_the_broker_understands_the_settings(tmp_path):
    text = accepted(render(EVERYTHING))["ConfigMap", "millrace"]["data"]["server.properties"]
    run(os.environ["MILLRACE"], "secrets", tmp_path, "1@localhost")
    (tmp_path / "node-1/alice").write_text("her password")
    for outside in "tls.crt", "tls.key":
        (tmp_path / "node-1" / outside).symlink_to("node.pem")
    file = tmp_path / "server.properties"
    file.write_text(re.sub(r"/etc/millrace/\w+", f"{tmp_path}/node-1", text) + f"""
        listeners=INSIDE://:9092,OUTSIDE://:9094,CONTROLLER://:10092
        node.id=1
        controller.quorum.voters=1@localhost:10092
        ssl.keystore.location={tmp_path}/node-1/node.pem""")
    done = attempt(os.environ["MILLRACE"], "config", file, env={"NAMESPACE": "kafka"})
    assert (done.returncode, done.stderr) == (0, "")
    for line in ("log.retention.ms=123456789012", "auto.balance=false", "num.partitions=1",
                 "deleted.topic.retention.ms=86400000", "create.topics=a,b::2:compact,delete",
                 r"\w+"):
        assert line in done.stdout


def test_the_chart_has_the_version_of_the_program():
    version = re.search(r"project\(millrace VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())
    assert f"millrace:{version[1]}\n" in render({})


def test_the_plain_manifests_are_the_rendering_of_the_chart(tmp_path):
    run(MANIFESTS / "render", tmp_path)
    for name in "millrace.yaml", "outside.yaml":
        assert (MANIFESTS / name).read_text() == (tmp_path / name).read_text(), \
            "run deploy/kubernetes/render"


def test_the_released_manifests_take_the_new_ones(tmp_path):
    old = released_deploy(tmp_path) or pytest.skip("this tree has no history")
    make_namespace("old")
    before, after = (set(run("kubectl", "-n", "old", "apply", "--warnings-as-errors", "-oname",
                             "-f", folder).split()) for folder in (old / "kubernetes", MANIFESTS))
    assert len(before) > 5 and before <= after
