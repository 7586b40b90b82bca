"""etcd and an API server, and the commands that talk to them."""
import json
import os
import pathlib
import subprocess

import waiting

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/helm/millrace"
MANIFESTS = ROOT / "deploy/kubernetes"
MACHINE, PODS, SERVICES = "10.88.0.1", "10.88.0.0/22", "10.96.0.0/24"
# Their operators do not run here, so the API server takes any fields.
FOREIGN_KINDS = {"Certificate": "cert-manager.io/v1", "PodMonitor": "monitoring.coreos.com/v1",
                 "PrometheusRule": "monitoring.coreos.com/v1",
                 "TLSRoute": "gateway.networking.k8s.io/v1alpha2"}


def attempt(*words, stdin="", **options):
    return subprocess.run([*map(str, words)], input=stdin, capture_output=True, text=True,
                          timeout=900, check=False, **options)


def run(*words, **options):
    done = attempt(*words, **options)
    assert done.returncode == 0, f"{words}\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def until(what, condition, timeout_s=300):
    return waiting.until(condition, timeout_s, what, pause_s=1)


def apply(*objects):
    run("kubectl", "apply", "-f-", stdin="".join(map(json.dumps, objects)))


def thing(kind, name, version="v1", metadata=None, **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, **(metadata or {})},
            **fields}


def make_namespace(name):
    levels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
    apply(thing("Namespace", name, metadata={"labels": levels}))


def released_deploy(folder):
    """Unpacks deploy/ of the newest release. Returns None if this tree has no history."""
    commit = (ROOT / "tests/upgrade/before").read_text().split()[0]
    archive = folder / "released.tar"
    if attempt("git", "-C", ROOT, "archive", "-o", archive, commit, "deploy").returncode != 0:
        return None
    run("tar", "-C", folder, "-xf", archive)
    return folder / "deploy"


def assert_fenced():
    """Nothing leads out of the test's namespaces, and the kernel's settings cannot be written."""
    for family in "-4", "-6":
        routes = json.loads(run("ip", family, "-j", "route", "show", "table", "all"))
        assert "default" not in [route["dst"] for route in routes]
    for link in json.loads(run("ip", "-j", "-d", "link", "show", "up")):
        assert link.get("ifname", "lo") == "lo" or \
            link["linkinfo"]["info_kind"] in ("bridge", "veth")
    assert os.statvfs("/proc/sys/kernel").f_flag & os.ST_RDONLY


class ControlPlane:
    def __init__(self, folder):
        self.dir = folder
        self.processes = {}
        self.kubeconfig = os.environ["KUBECONFIG"]

    def start(self, program, *words):
        with open(self.dir / f"{program}.log", "ab") as log:
            self.processes[program] = subprocess.Popen([program, *map(str, words)], cwd=self.dir,
                                                       stdout=log, stderr=log)

    def stop(self, program):
        process = self.processes.pop(program)
        process.kill()
        process.wait()

    def until_works(self, *command):
        def works():
            for name, process in self.processes.items():
                assert process.poll() is None, (self.dir / f"{name}.log").read_text()[-3000:]
            return attempt(*command).returncode == 0
        until(command, works)

    def write(self, name, content):
        path = self.dir / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def fence(self):
        for kind in "net", "mnt", "pid":
            assert os.readlink(f"/proc/self/ns/{kind}") not in os.environ["MILLRACE_OUTER_SPACES"]
        # The settings below net/ belong to the test's own network.
        run("sh", "-ec", f"""
            mount --bind /proc/sys/net /proc/sys/net
            mount --rbind /proc/sys /proc/sys
            mount -o remount,bind,ro /proc/sys
            ip link add cni0 address 02:00:00:00:00:01 type bridge
            ip addr add {MACHINE}/22 dev cni0
            ip link set cni0 up
            ip route add {SERVICES} dev cni0""")
        assert_fenced()

    def up(self):
        self.fence()
        os.environ["KUBECACHEDIR"] = "/run/kubecache"
        run("openssl", "genrsa", "-out", self.dir / "accounts.key", 2048)
        self.write("tokens", "local,admin,1,system:masters\n")
        self.write(self.kubeconfig, {
            "current-context": "c", "users": [{"name": "c", "user": {"token": "local"}}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}],
            "clusters": [{"name": "c", "cluster": {
                "server": f"https://{MACHINE}:6443",
                "certificate-authority": str(self.dir / "apiserver.crt")}}]}).chmod(0o600)
        self.start("etcd", "--data-dir=/run/etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=.",
                   f"--advertise-address={MACHINE}", f"--service-cluster-ip-range={SERVICES}",
                   "--token-auth-file=tokens", "--authorization-mode=RBAC",
                   "--service-account-key-file=accounts.key", "--service-account-issuer=test",
                   "--service-account-signing-key-file=accounts.key",
                   "--kubelet-preferred-address-types=InternalIP")
        self.until_works("kubectl", "get", "--raw=/readyz")
        apply(*(definition(kind, *version.split("/")) for kind, version in FOREIGN_KINDS.items()))
        self.until_works("kubectl", "get", ",".join(FOREIGN_KINDS))

    def down(self):
        for program in reversed([*self.processes]):
            self.stop(program)


def definition(kind, group, version):
    plural = f"{kind.lower()}s"
    anything = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    return thing("CustomResourceDefinition", f"{plural}.{group}", "apiextensions.k8s.io/v1",
                 {"annotations": {"api-approved.kubernetes.io": "unapproved, for a test"}},
                 spec={"group": group, "scope": "Namespaced",
                       "names": {"kind": kind, "plural": plural},
                       "versions": [{"name": version, "served": True, "storage": True,
                                     "schema": {"openAPIV3Schema": anything}}]})
