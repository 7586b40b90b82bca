#!/usr/bin/env python3
"""deploy/kubernetes without Kubernetes: the schemas, and the pods as a kubelet would start them."""
import base64
import os
import pathlib
import ssl
import subprocess
import sys
import tempfile
import unittest
import urllib.request

import kubernetes_validate
import yaml

from network import Network
from test_image import BINARY, SKIPPED, Container, why_not

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "deploy" / "kubernetes"
OBJECTS = {(one["kind"], one["metadata"]["name"]): one for file in FOLDER.glob("*.yaml")
           for one in yaml.safe_load_all(file.read_text())}
SET = OBJECTS["StatefulSet", "millrace"]["spec"]
POD = SET["template"]["spec"]
(MAIN,) = POD["containers"]
PODS = {1: "millrace-0", 2: "millrace-1", 3: "millrace-2", 4: "millrace-3"}


def answers(node, probe):
    get = MAIN[probe]["httpGet"]
    (port,) = [p["containerPort"] for p in MAIN["ports"] if p["name"] == get["port"]]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # as a kubelet does
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                         urllib.request.HTTPSHandler(context=context))
    try:
        with opener.open(f"{get['scheme']}://{Network.address(node)}:{port}{get['path']}", None, 5):
            return True
    except OSError:
        return False


class Manifests(unittest.TestCase):
    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.secret = yaml.safe_load(subprocess.check_output(
            [FOLDER / "make-secret", self.dir, "kafka", str(len(PODS)), "kafka.example"],
            env={"PATH": f"{os.path.dirname(BINARY)}:{os.environ['PATH']}"}))

    def write(self, path, text):
        file = self.dir / "files" / path[1:]
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def write_volumes(self):
        mounts = {mount["name"]: mount["mountPath"] for mount in MAIN["volumeMounts"]}
        for name, text in OBJECTS["ConfigMap", "millrace"]["data"].items():
            self.write(f"{mounts['config']}/{name}", text)
        for name, text in self.secret["data"].items():
            self.write(f"{mounts['secrets']}/{name}", base64.b64decode(text).decode())
        self.write("/admin.properties", (self.dir / "admin.properties").read_text())
        self.write("/etc/hosts", f"{Network.address(2)} millrace.kafka\n" + "".join(
            f"{Network.address(node)} {pod}.{SET['serviceName']}.kafka.svc {pod}.kafka.example\n"
            for node, pod in PODS.items()))

    def start(self, node):
        fields = {"metadata.name": PODS[node], "metadata.namespace": "kafka"}
        environment = {e["name"]: fields.get(e["valueFrom"]["fieldRef"]["fieldPath"], "")
                       for e in MAIN["env"]}
        environment |= OBJECTS["ConfigMap", MAIN["envFrom"][0]["configMapRef"]["name"]]["data"]
        return self.enterContext(Container(
            MAIN["command"], {**environment, "FILES": str(self.dir / "files")},
            "{runAsUser}:{runAsGroup}".format(**POD["securityContext"]),
            MAIN["securityContext"]["readOnlyRootFilesystem"], network=f"node{node}"))

    def test_all_objects_fit_the_schemas_of_an_old_and_a_new_kubernetes(self):
        for version in "1.28", "1.37":
            for one in self.secret, *OBJECTS.values():
                kubernetes_validate.validate(one, version, strict=True)
        with self.assertRaises(kubernetes_validate.ValidationError):
            kubernetes_validate.validate({**self.secret, "dtaa": {}}, "1.37", strict=True)

    def test_commands_have_a_folder_for_temporary_files(self):
        name, = (mount["name"] for mount in MAIN["volumeMounts"] if mount["mountPath"] == "/tmp")
        self.assertIn({"name": name, "emptyDir": {}}, POD["volumes"])

    def test_pods_form_a_cluster_that_serves_inside_and_outside(self):
        Network(PODS)
        self.write_volumes()
        first = self.start(1)
        first.until("life", lambda: answers(1, "startupProbe") and answers(1, "livenessProbe"))
        self.assertFalse(answers(1, "readinessProbe"))
        self.assertNotEqual(first.run("docker-healthcheck").returncode, 0)
        pods = {1: first} | {node: self.start(node) for node in PODS if node != 1}
        for node, pod in pods.items():
            pod.until("readiness", lambda: answers(node, "readinessProbe"))
        done = first.run("sh", "-ec", """
            docker-healthcheck
            millrace topic create t --replicas 4 -F /admin.properties -b millrace.kafka:9092
            echo hello | millrace produce t -F /admin.properties -b millrace.kafka:9092
            docker-entrypoint cluster status -
            millrace consume t --exit -F /admin.properties -b millrace-0.kafka.example:9094""")
        self.assertTrue(done.stdout.endswith("\nhello\n"), done.stdout + done.stderr)
        curl = "curl", "-sk", "--noproxy", "*", "https://localhost:9644/metrics/cluster"
        login = ":".join(base64.b64decode(self.secret["data"][f"metrics.{part}"]).decode()
                         for part in ("user", "password"))
        self.assertEqual(['topic="t"' in first.run(*curl, *more).stdout
                          for more in ([], ["-u", login])], [False, True])


if __name__ == "__main__":
    reason = why_not()
    if reason:
        print(f"skipped: {reason}")
        sys.exit(SKIPPED)
    unittest.main()
