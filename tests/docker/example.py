"""The Spring Boot example, by the lines of its README, while its brokers are killed."""
import pathlib
import re
import shutil

from composed import blocks, expect
from engine import ROOT, Failure, base_image, download, say, until

FOLDER = "examples/spring"
IMAGE = "millrace-example"
LOCAL_AUTHORITIES = pathlib.Path("/usr/local/share/ca-certificates")
PARTITIONS = 6
PATIENCE_S = 180


def build(engine):
    """Builds the example's Dockerfile, while the engine reaches the mirrors. Maven uses HTTPS, so
    the base image trusts the same additional authorities as this machine."""
    context = pathlib.Path(engine.dir, "example-base")
    (context / "authorities").mkdir(parents=True)
    for file in LOCAL_AUTHORITIES.rglob("*.crt"):
        shutil.copy(file, context / "authorities")
    (context / "Dockerfile").write_text(
        f"FROM {base_image(engine)}\nCOPY authorities {LOCAL_AUTHORITIES}\n")
    engine.docker("build", "-t", f"{IMAGE}-base", str(context))
    download(lambda: engine.docker("build", "--network", "host", "--build-arg",
                                   f"BASE={IMAGE}-base", "-t", IMAGE, f"{ROOT}/{FOLDER}"))
    say("the example's image is built")


def section(heading):
    return blocks(f"{FOLDER}/README.md", heading)


def log(cluster, service):
    return cluster.engine.docker("logs", f"spring-{service}-1")


def parsed(text, verb=""):
    """The number, the partition and the offset of each order."""
    return sorted(tuple(map(int, found)) for found in
                  re.findall(verb + r"order-(\d+): partition (\d+), offset (\d+)$", text, re.M))


def sent(cluster):
    return parsed(log(cluster, "publisher"), "sent ")


def received(cluster):
    return parsed(log(cluster, "subscriber"), "received ")


def await_orders(cluster, when):
    before = set(sent(cluster))

    def partitions(orders):
        return sorted({order[1] for order in set(orders) - before})

    try:
        until(f"new orders from each partition {when}", PATIENCE_S,
              lambda: len(partitions(received(cluster))) == PARTITIONS)
    except Failure as late:
        raise Failure(f"{late}; sent to {partitions(sent(cluster))}, "
                      f"received from {partitions(received(cluster))}") from None
    say(f"orders flow {when}")


def expect_a_limited_user(cluster, admin_password):
    files = cluster.shell("docker compose exec -T publisher sh -c 'cat /login/*'")
    expect("the application sees neither a key nor the password of admin",
           ["PRIVATE KEY" in files, admin_password in files], [False, False])
    expect("it has no other volume", cluster.engine.docker(
        "inspect", "-f", "{{range .Mounts}}{{.Destination}} {{end}}", "spring-publisher-1").split(),
        ["/login"])
    for words in "topic create other", "topic delete orders --yes", "user list":
        status, _ = cluster.attempt(
            "docker run --rm --network spring_default --volumes-from spring-publisher-1 "
            f"--entrypoint millrace millrace:spring {words} -F /login/client.properties")
        expect(f"its user may not `{words}`", status, 4)


def is_broker_4_in_sync(cluster):
    (topic,) = cluster.metadata(cluster.host_kcat, "-t", "orders")["topics"]
    return any(replica["id"] == 4 for p in topic["partitions"] for replica in p["isrs"])


def kill_and_add(cluster):
    kill_one, kill_two, restart, add, describe = \
        section("Kill brokers, and add one")[0].splitlines()
    cluster.shell(kill_one)
    await_orders(cluster, "without broker 1")
    cluster.shell(kill_two)
    warnings = log(cluster, "publisher").count(" WARN ")
    until("the publisher warns", PATIENCE_S,
          lambda: log(cluster, "publisher").count(" WARN ") > warnings)
    cluster.shell(restart)
    await_orders(cluster, "after two brokers were down")
    cluster.shell(add)
    until("broker 4 is in sync for a partition", PATIENCE_S, lambda: is_broker_4_in_sync(cluster))
    say(cluster.shell(describe))
    await_orders(cluster, "with four brokers")


def swap_addresses(cluster):
    """Docker gives a container the lowest free address, so brokers that return together can swap
    theirs. The README's lines do that by chance, and this step always."""
    def by_address():
        template = "{{.NetworkSettings.Networks.spring_default.IPAddress}}"
        return sorted(map(cluster.container, (1, 2)),
                      key=lambda one: cluster.engine.docker("inspect", "-f", template, one))

    low, high = by_address()
    cluster.engine.docker("kill", low, high)
    for container in high, low:
        cluster.engine.docker("start", container)
    expect("two brokers have swapped their addresses", by_address(), [high, low])
    await_orders(cluster, "after that")


def count(cluster):
    stop, *counting = section("Count")[0].splitlines()
    # An order that was on its way to a killed container is stored, but the publisher learns that
    # only when its request times out. Compose would not wait so long for it to stop.
    until("the publisher knows of all orders", PATIENCE_S,
          lambda: set(received(cluster)) <= set(sent(cluster)))
    cluster.shell(stop)
    orders = sent(cluster)
    until("the last order is received", PATIENCE_S, lambda: set(orders) <= set(received(cluster)))
    expect(f"the README's lines count {len(orders)} orders",
           list(map(int, cluster.shell("\n".join(counting)).split())),
           [len(orders), len(orders), len(received(cluster))])
    expect("each was sent", [order[0] for order in orders], list(range(1, len(orders) + 1)))
    expect("each is stored once, where the publisher was told", parsed(cluster.cli(
        r"consume orders --exit -f '%s: partition %p, offset %o\n'")), orders)
    if log(cluster, "subscriber").count("partitions assigned") == 1:
        expect("each was received once", received(cluster), orders)
    else:  # As the README says, it then reads again what it had not committed.
        expect("each was received, by a subscriber that had to join again",
               sorted(set(received(cluster))), orders)


def follow_readme(cluster, is_secured):
    cluster.folder = FOLDER
    # The stories reach no mirror, so Compose builds from the image that build() has made.
    (cluster.dir / FOLDER / "Dockerfile").write_text(f"FROM {IMAGE}\n")
    start_secured, start_open, watch, password = section("Start")
    try:
        cluster.shell(start_secured if is_secured else start_open)
        await_orders(cluster, "after the start")
        shown = cluster.shell(watch.replace(" --follow", ""))
        expect("the logs show the first order",
               sorted(re.findall(r"(\w+) order-1:", shown)), ["received", "sent"])
        if is_secured:
            cluster.become_admin()
            expect_a_limited_user(cluster, cluster.shell(password).strip())
        kill_and_add(cluster)
        swap_addresses(cluster)
        count(cluster)
    except Failure as failure:
        _, logs = cluster.attempt("docker compose logs --tail 25 setup publisher subscriber")
        raise Failure(f"{failure}\n{logs}") from None
    cluster.shell(section("Clean up")[0])
    expect("the README's last line leaves no container", cluster.engine.docker("ps", "-aq"), "")


def secured(cluster):
    follow_readme(cluster, is_secured=True)


def opened(cluster):
    follow_readme(cluster, is_secured=False)


STORIES = {"spring-open": opened, "spring-secured": secured}
