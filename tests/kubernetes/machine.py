"""Makes the test's namespaces a machine of Kubernetes that runs pods."""
import contextlib
import hashlib
import os
import pathlib
import subprocess

from control_plane import MACHINE, PODS, ROOT, SERVICES, apply, run, thing

IMAGE = "registry.example/millrace"
ZONE = "east"
# The kubelet insists on writing these. It gets plain files in their place.
KUBELET_WRITES = ("vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops",
                  "kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes")
CONTROLLERS = ("statefulset,job,endpoint,endpointslice,serviceaccount,persistentvolume-binder,"
               "pvc-protection,disruption,garbagecollector,namespace,root-ca-cert-publisher")
VOLUMES = 80


def kernel_settings():
    """Reads the real settings, past the plain files."""
    found = {}
    for part in "kernel", "vm", "fs":
        for file in pathlib.Path("/run/proc/sys", part).rglob("*"):
            if file.stat().st_mode & 0o200 and file.name not in ("ns_last_pid", "stat_refresh"):
                with contextlib.suppress(OSError):
                    found[f"{file.relative_to('/run/proc/sys')}"] = file.read_bytes()
    assert set(KUBELET_WRITES) <= set(found)
    return found


class Machine:
    def __init__(self, plane):
        self.plane = plane
        self.images = []
        run("mount", "--mkdir", "-t", "proc", "-o", "ro", "proc", "/run/proc")

    def add_image(self, tag, binary, deploy):
        """Call it before up(). The same files serve as the sandbox, which only sleeps."""
        layer = self.plane.write(f"images/{tag}.tar", "")
        with open(layer, "wb") as out:
            subprocess.run([ROOT / "tests/docker/quick-image", binary, deploy], stdout=out,
                           check=True)
        digest = hashlib.sha256(layer.read_bytes()).hexdigest()
        self.plane.write(f"images/{tag}.json", {
            "os": "linux", "architecture": run("dpkg", "--print-architecture").strip(),
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
            "config": {"User": "10092", "WorkingDir": "/opt/kafka", "Cmd": ["sleep", "infinity"],
                       "Env": ["PATH=/usr/local/bin:/usr/bin"]}})
        self.images.append({"Config": f"{tag}.json", "Layers": [layer.name],
                            "RepoTags": [f"{IMAGE}:{tag}"]})

    def mount(self):
        for name in KUBELET_WRITES:
            real = pathlib.Path("/proc/sys", name)
            run("mount", "--bind", self.plane.write(real.name, real.read_text()), real)
        resolver = f"nameserver {MACHINE}\nsearch cluster.local\noptions ndots:5\n"
        run("mount", "--bind", self.plane.write("resolv.conf", resolver), "/etc/resolv.conf")
        for folder in "/var/lib", "/var/log":
            run("mount", "-t", "tmpfs", "tmpfs", folder)
        run("mount", "-o", "remount,bind,ro", "/sys")
        run("mount", "--make-rshared", "/")

    def start_runtime(self):
        plane = self.plane
        network = plane.write("cni/pods.conflist", {
            "cniVersion": "0.4.0", "name": "pods", "plugins": [{
                "type": "bridge", "bridge": "cni0", "isGateway": True, "hairpinMode": True,
                "ipam": {"type": "host-local", "subnet": PODS, "routes": [{"dst": SERVICES}]}}]})
        plane.start("containerd", "-c", plane.write("containerd.toml", f"""
            version = 2
            disabled_plugins = ["io.containerd.internal.v1.opt",
                                "io.containerd.snapshotter.v1.aufs"]
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "{self.images[0]['RepoTags'][0]}"
            restrict_oom_score_adj = true
            disable_apparmor = true
            cni = {{bin_dir = "{os.environ['MILLRACE_CNI']}", conf_dir = "{network.parent}"}}
            """))
        plane.until_works("ctr", "version")
        folder = plane.write("images/manifest.json", self.images).parent
        run("sh", "-ec", "tar -c * | ctr -n k8s.io images import -; rm *.tar", cwd=folder)

    def start_dns(self):
        self.plane.start("coredns", "-conf", self.plane.write("Corefile", f""".:53 {{
            kubernetes cluster.local {{
                kubeconfig {self.plane.kubeconfig} c
                ttl 30
            }}
            cache 30
            }}"""))

    def up(self):
        plane = self.plane
        self.mount()
        self.start_runtime()
        login = f"--kubeconfig={plane.kubeconfig}"
        alone = login, "--leader-elect=false", "--secure-port=0"
        settings = plane.write("kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "cgroupsPerQOS": False, "failSwapOn": False, "failCgroupV1": False,
            "localStorageCapacityIsolation": False, "enforceNodeAllocatable": [], "oomScoreAdj": 0,
            "makeIPTablesUtilChains": False, "clusterDNS": [MACHINE], "syncFrequency": "10s",
            "clusterDomain": "cluster.local", "volumePluginDir": "/var/lib/plugins",
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"}})
        plane.start("kubelet", login, f"--config={settings}", f"--node-ip={MACHINE}",
                    "--hostname-override=one", f"--node-labels=topology.kubernetes.io/zone={ZONE}")
        plane.start("kube-controller-manager", *alone, f"--controllers={CONTROLLERS}",
                    "--flex-volume-plugin-dir=/var/lib/plugins", "--root-ca-file=apiserver.crt")
        plane.start("kube-scheduler", *alone)
        plane.until_works("kubectl", "taint", "node", "one", "node.kubernetes.io/not-ready-")
        plane.start("kube-proxy", login, "--proxy-mode=nftables", "--hostname-override=one",
                    "--conntrack-max-per-core=0", "--oom-score-adj=0")
        self.start_dns()
        apply(*map(volume, range(VOLUMES)))
        plane.until_works("curl", "-km5", "https://kubernetes" ".default.svc/livez")


def volume(number):
    path = f"/var/lib/volumes/{number}"
    os.makedirs(path)
    here = {"key": "kubernetes.io/hostname", "operator": "Exists"}
    return thing("PersistentVolume", f"volume-{number}", spec={
        "capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": path},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}}})
