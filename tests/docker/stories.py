"""What users do with docker-compose.yml. Each story begins without volumes."""
import re
import sys

from composed import Load, blocks, consume, expect, numbered
from engine import run, say, until

HOST = "127.0.0.2"  # reachable only if MILLRACE_BIND counts, and in no certificate by default
OUTSIDE = f"MILLRACE_HOST={HOST} MILLRACE_BIND=0.0.0.0"
CONSOLES = {1: 9644, 2: 9652, 3: 9653}
GET = "import http.client as h, sys; c = h.HTTPConnection(sys.argv[1]); " \
      "c.request('GET', '/api/v1/topics'); print(c.getresponse().status)"

# ---- steps --------------------------------------------------------------------------------------


def start(cluster, variables="", command="deploy/compose up"):
    cluster.shell(f"{OUTSIDE} {variables} {command}")
    cluster.host = HOST
    cluster.await_healthy(1, 2, 3)
    if "SECURITY=off" not in variables:
        cluster.become_admin()


def holders(cluster, topic):
    (found,) = cluster.metadata(cluster.host_kcat, "-t", topic)["topics"]
    return {replica["id"] for p in found["partitions"] for replica in p["isrs"]}


def expect_brokers(cluster, count):
    expect(f"clients are told {count} brokers at the host's address",
           sorted(b["name"] for b in cluster.metadata(cluster.host_kcat)["brokers"]),
           [f"{cluster.host}:{9092 + n}" for n in range(count)])


def expect_consoles(cluster, dead=None):
    expect("the consoles answer", {
        int(run(*cluster.engine.enter(), sys.executable, "-c", GET, f"127.0.0.1:{port}"))
        for n, port in CONSOLES.items() if n != dead}, {401 if cluster.login else 200})


def expect_metrics(cluster, topic):
    """The password comes from the command in the manual."""
    curl = f"curl -sS --noproxy '*' http://127.0.0.1:{CONSOLES[3]}/metrics/cluster"
    expect("the metrics name a topic to a stranger only in an open cluster",
           topic in cluster.shell(curl), not cluster.login)
    if cluster.login:
        line = re.search(r"docker compose exec \S+ cat \S+metrics.password",
                         (cluster.dir / "docs/container.md").read_text())[0]
        password = cluster.shell(line.replace("exec", "exec -T")).strip()
        expect("they name it after a login",
               topic in cluster.shell(f"{curl} -u metrics:{password}"), True)


def expect_registries(cluster):
    """A container registers at the added broker. The host reads at each published port."""
    scheme, curl = "http", "curl -sS --noproxy '*' --fail --retry 8 --retry-all-errors"
    inside = "docker compose exec -T broker-1"
    there = here = ""
    if cluster.login:
        authority = "/etc/millrace/secrets/authority.pem"
        cluster.shell(f"{inside} cat {authority} >authority.pem")
        scheme, there, here = "https", f"--cacert {authority}", "--cacert authority.pem"
        curl += f" -u admin:{cluster.login[-1].partition('=')[2]}"
    cluster.shell(f"""{inside} {curl} {there} --json '{{"schema": "\\"int\\""}}' """
                  f"{scheme}://broker-4:8081/subjects/counts/versions")
    for port in 8081, 8092, 8093:
        url = f"{scheme}://{cluster.host}:{port}/subjects/counts/versions/1/schema"
        expect(f"the registry at {port} has the schema",
               cluster.shell(f"{curl} {here} {url}").strip(), '"int"')
    (cluster.dir / "name.avsc").write_text('"string"')
    cluster.cli("schema register names name.avsc")
    expect("the command line registers a local file",
           cluster.shell(f"{curl} {here} {url.replace('counts', 'names')}").strip(), '"string"')


def plain_up_changes_nothing(cluster):
    before = cluster.starts()
    cluster.shell("docker compose up -d")
    expect("an `up` without variables restarts nothing", cluster.starts(), before)


def clients_inside_and_outside(cluster):
    def seen(kcat):
        return sorted(b["name"] for b in cluster.metadata(kcat)["brokers"])

    expect("clients on the host are told the published ports", seen(cluster.host_kcat),
           [f"{cluster.host}:{port}" for port in (9092, 9093, 9094)])
    expect("clients in containers are told the names of the services",
           seen(cluster.container_kcat), ["broker-1:19092", "broker-2:19092", "broker-3:19092"])
    out, inside = numbered("out"), numbered("in")
    cluster.host_kcat("-t", "both", "-P", "-X", "acks=all", input="\n".join(out))
    expect("a container reads what the host wrote",
           sorted(consume(cluster.container_kcat, "both")), sorted(out))
    cluster.container_kcat("-t", "both", "-P", "-X", "acks=all", input="\n".join(inside))
    expect("the host reads what a container wrote", sorted(consume(cluster.host_kcat, "both")),
           sorted(out + inside))


def scale(cluster):
    cluster.shell("docker compose up -d broker-4")
    cluster.await_healthy(4)

    def used(topic):
        topics = cluster.metadata(cluster.host_kcat, "-t", topic)["topics"]
        partitions = [p for t in topics for p in t["partitions"]]
        return partitions and any(r["id"] == 4 for p in partitions for r in p["replicas"])

    until("broker 4 has a replica of a new topic", 30, lambda: used("after-scaling"))
    until("broker 4 is given replicas of what was there before", 60, lambda: used("both"))
    say("broker 4 has replicas of a new topic and of an old one")
    sent = numbered("four")
    cluster.host_kcat("-t", "after-scaling", "-P", "-X", "acks=all", input="\n".join(sent))
    expect("the old topic has lost nothing", len(consume(cluster.host_kcat, "both")), 600)
    expect("records in the new topic", sorted(consume(cluster.host_kcat, "after-scaling")),
           sorted(sent))


def kill(cluster, load, number):
    container = cluster.container(number)
    cluster.engine.docker("exec", container, "docker-entrypoint", "cluster", "restart-check", "-",
                          "--wait", timeout_s=120)
    with load.step(f"kill broker {number}"):
        cluster.engine.docker("kill", container)
    expect_consoles(cluster, dead=number)
    with load.step(f"start broker {number}"):
        cluster.engine.docker("start", container)
        cluster.await_healthy(number)


def switch_tier_on(cluster, load):
    with load.step("switch the tier on"):
        cluster.shell("MILLRACE_TIER=on docker compose up -d")
    cluster.cli("topic create tiered --config remote.storage.enable=true")
    cluster.shell("docker compose exec -T broker-2 docker-entrypoint tier verify -")


def change_a_setting(cluster, load, count):
    """The manual's lines turn off the creation of topics on request."""
    (lines,) = blocks("docs/container.md", "Settings of all brokers")
    with load.step("change a setting"):
        cluster.shell(lines)
    for number in range(1, count + 1):
        settings = cluster.engine.docker("exec", cluster.container(number), "docker-entrypoint",
                                         "config", "-")
        expect(f"broker {number} has the setting",
               re.findall(r"^auto.create.topics.enable\W+(\w+)", settings, re.M), ["false"])
    (topic,) = cluster.metadata(cluster.host_kcat, "-t", "unasked")["topics"]
    expect("a topic is not created", topic.get("error"), "Broker: Unknown topic or partition")


def add(cluster, load, number):
    with load.step(f"add broker {number}"):
        cluster.shell("deploy/compose add")
        until(f"broker {number} is filled", 120, lambda: number in holders(cluster, load.topic))
    expect_brokers(cluster, number)


def remove(cluster, load, number):
    with load.step(f"remove broker {number}"):
        cluster.shell("deploy/compose remove")
    expect_brokers(cluster, number - 1)


def end(cluster):
    cluster.shell("docker compose down --volumes")
    expect("nothing is left after down --volumes",
           cluster.engine.docker("volume", "ls", "-q") + cluster.engine.docker("ps", "-aq"), "")


# ---- stories ------------------------------------------------------------------------------------


def secured(cluster):
    start(cluster, "MILLRACE_REGISTRY=on")
    clients_inside_and_outside(cluster)
    scale(cluster)
    expect_brokers(cluster, 4)
    expect_registries(cluster)
    with Load(cluster, "load") as load:
        controller = cluster.metadata(cluster.host_kcat)["controllerid"]
        kill(cluster, load, controller)
        kill(cluster, load, controller % 3 + 1)
        remove(cluster, load, 4)
        switch_tier_on(cluster, load)
        plain_up_changes_nothing(cluster)
        with load.step("stop and start all"):
            cluster.shell("docker compose stop && docker compose up -d")


def grow_and_shrink(cluster, variables=""):
    start(cluster, variables)
    with Load(cluster, "load") as load:
        for number in (4, 5, 6):
            add(cluster, load, number)
        for number in range(1, 7):
            kill(cluster, load, number)
        switch_tier_on(cluster, load)
        for number in (6, 5, 4):
            remove(cluster, load, number)
        plain_up_changes_nothing(cluster)
        add(cluster, load, 4)
        change_a_setting(cluster, load, 4)


def upgrade(cluster, variables):
    """The last release makes the volumes, with its own file and image."""
    cluster.check_out_release(f"{cluster.engine.dir}/before")
    cluster.engine.docker("tag", "millrace-before", "millrace")
    start(cluster, variables, "docker compose up -d")
    cluster.shell(f"{OUTSIDE} {variables} docker compose up -d broker-4 broker-5")
    cluster.await_healthy(4, 5)
    cluster.check_out()
    with Load(cluster, "load") as load:
        (lines,) = blocks("docs/container.md", "Upgrading with Compose")
        with load.step("upgrade"):
            cluster.shell("export MILLRACE_IMAGE=millrace\n" * ("MILLRACE_IMAGE" in variables) +
                          lines.replace("cluster upgrade", "cluster upgrade --yes"))
        cluster.shell("docker compose start")  # it must not bring the old choices back
        plain_up_changes_nothing(cluster)
        expect_consoles(cluster)
        expect_metrics(cluster, "load")
        add(cluster, load, 6)


def nine(cluster):
    """A change is refused while a broker is dead. The command in the message then works."""
    start(cluster, "MILLRACE_SECURITY=off")
    cluster.host_kcat("-t", "kept", "-P", input="kept")
    said = cluster.shell("deploy/compose add 5\n"
                         "docker compose kill broker-2\n"
                         "! MILLRACE_SECURITY=on docker compose up -d || exit 1\n"
                         "docker compose logs --no-color secrets 2>&1")
    expect_consoles(cluster, dead=2)
    cluster.shell(re.search(r"Nothing was changed.*run: (.*)", said)[1])
    cluster.become_admin()
    until("admin can log in", 60, lambda: "kept" in cluster.cli("topic list || true"))
    for _ in range(5):
        cluster.shell("deploy/compose add")
    expect_brokers(cluster, 9)
    cluster.cli("topic create wide --partitions 18")
    with Load(cluster, "wide") as load, load.step("nine brokers"):
        expect("all have replicas", holders(cluster, "wide"), set(range(1, 10)))


def registry(cluster):
    """The registry is switched on in a grown cluster, which is then secured."""
    start(cluster, "MILLRACE_SECURITY=off")
    cluster.shell("deploy/compose add && MILLRACE_REGISTRY=on deploy/compose up")
    expect_registries(cluster)
    cluster.shell("MILLRACE_SECURITY=on docker compose up -d")
    cluster.become_admin()
    expect_registries(cluster)
    cluster.shell("MILLRACE_REGISTRY=off docker compose up -d")
    expect("its ports are free again",
           "8081" in cluster.engine.docker("ps", "--format", "{{.Ports}}"), False)


LONG = {"grow-secured": grow_and_shrink,
        "grow-open": lambda cluster: grow_and_shrink(cluster, "MILLRACE_SECURITY=off"),
        "upgrade-open": lambda cluster: upgrade(cluster, "MILLRACE_SECURITY=off"),
        "upgrade-secured": lambda cluster: upgrade(cluster, "MILLRACE_IMAGE=millrace-before"),
        "nine": nine,
        "registry": registry}
