"""A mirror of an Apache Kafka with each kind of login, and of one with many groups."""
import concurrent.futures
import time

import pytest

import moves
from certificates import Authority, to_pkcs12
from kafka_cluster import KafkaCluster
from millrace_cluster import until
from ports import port_block
from raw import groups
from raw.wire import Connection

pytestmark = pytest.mark.long

SECURITY = "org.apache.kafka.common.security"
SCRAM, PLAIN = f"{SECURITY}.scram.ScramLoginModule", f"{SECURITY}.plain.PlainLoginModule"
SESSION_S = 4
GROUPS = 5000


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("kafka"), port_block()
    authority = Authority(folder / "certificates")
    addresses = {"SSL": f"127.0.0.1:{port}", "SASL_SSL": f"127.0.0.1:{port + 1}"}
    cluster = KafkaCluster(folder / "cluster", {
        "more.listeners": ",".join(f"{name}://{it}" for name, it in addresses.items()),
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL",
        "ssl.keystore.type": "PKCS12", "ssl.keystore.password": "of-kafka",
        "ssl.keystore.location": to_pkcs12(authority.sign("kafka"), "of-kafka"),
        "ssl.truststore.type": "PEM", "ssl.truststore.location": authority.file,
        "listener.name.ssl.ssl.client.auth": "required",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "listener.name.sasl_ssl.plain.sasl.jaas.config":
            f'{PLAIN} required user_mirror="{moves.PASSWORD}";',
        "listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config": f"{SCRAM} required;",
        "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": f"{SCRAM} required;",
        "connections.max.reauth.ms": SESSION_S * 1000})
    try:
        cluster.up(1)
        side = moves.Side(cluster)
        side.authority, side.addresses = authority, addresses
        for mechanism in moves.ScramMechanism.SCRAM_SHA_256, moves.ScramMechanism.SCRAM_SHA_512:
            side.set_password("mirror", moves.PASSWORD, mechanism)
        side.create("first")
        side.commit("first", "first", 0)  # Kafka loads its coordinators at the first commit
        until(lambda: not side.admin.list_consumer_groups().result(30).errors, 60)
        yield side
    finally:
        cluster.down(wipe=True)


def login_file(kafka, mechanism, password):
    """As a Java client has it. Without a mechanism, the password opens a store with a key."""
    lines = [f"ssl.truststore.location={kafka.authority.file}", "ssl.truststore.type=PEM"]
    if mechanism:
        module = PLAIN if mechanism == "PLAIN" else SCRAM
        lines += ["security.protocol=SASL_SSL", f"sasl.mechanism={mechanism}",
                  f'sasl.jaas.config={module} required username="mirror" password="{password}";']
    else:
        store = to_pkcs12(kafka.authority.sign("mirror"), moves.PASSWORD)
        lines += ["security.protocol=SSL", f"ssl.keystore.location={store}",
                  "ssl.keystore.type=PKCS12", f"ssl.keystore.password={password}"]
    return "\n".join(lines) + "\n"


@pytest.mark.parametrize("mechanism", [None, "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
def test_a_move_and_back_over_tls_while_logins_expire(kafka, make_cluster, tmp_path, mechanism):
    name, file = mechanism or "certificate", tmp_path / "old.properties"
    here = moves.Side(make_cluster(1, **{"mirror.config.dir": tmp_path}))
    create = ("mirror", "create", "old", "--topics", name, "--groups", name,
              "--source", kafka.addresses["SASL_SSL" if mechanism else "SSL"])
    kafka.create(name)
    assert "If it needs TLS" in here.run(*create, status=1)
    file.write_text(f"security.protocol=SSL\nssl.truststore.location={kafka.authority.file}\n")
    assert ("needs a login" if mechanism else "certificate") in here.run(*create, status=1)
    file.write_text(login_file(kafka, mechanism, "wrong"))
    assert ("refused the login" if mechanism else "password") in here.run(*create, status=1)
    file.write_text(login_file(kafka, mechanism, moves.PASSWORD))
    here.run(*create)

    values, end = [], time.monotonic() + 2 * SESSION_S
    while time.monotonic() < end:
        values.append(str(len(values)))
        assert kafka.send(name, values[-1:]) == []
        kafka.commit(name, name, len(values))
        until(lambda: here.committed(name, name).offset == len(values))
    assert "a mirror has a problem" not in here.cluster.log(1)
    here.run("mirror", "verify", "old")
    here.run("mirror", "promote", "old", "--yes")
    assert here.send(name, ["here"]) == []
    here.run("mirror", "back", "old", "--yes")
    assert kafka.values(name) == here.values(name) == [*values, "here"]


def test_the_offsets_of_5000_groups_are_exact_at_the_promotion(kafka, make_cluster):
    names = [f"many-{number}" for number in range(GROUPS)]

    def commit_all(above):
        def commit_some(first):
            with Connection(kafka.cluster.address(1)) as conn:
                for number in range(first, GROUPS, 20):
                    until(lambda: groups.offset_commit(conn, names[number], "many",
                                                       number + above) == 0)
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            list(pool.map(commit_some, range(20)))

    def offsets_here():
        found = {}
        for node in here.cluster.ids():
            with here.cluster.connect(node) as conn:
                for name in names:
                    answer = groups.fetch_committed(conn, name, None)
                    found.update((name, it.offset) for it in answer.offsets.values())
        return found

    kafka.create("many")
    kafka.send("many", range(GROUPS + 1))
    kafka.commit("many-0", "many", 0)  # Kafka makes its topic of offsets
    commit_all(0)
    here = moves.Side(make_cluster(3))
    here.run("mirror", "create", "old", "--source", kafka.bootstrap(), "--topics", "many",
             "--groups", "many-.*")
    until(lambda: offsets_here() == {name: number for number, name in enumerate(names)}, 60)
    assert f"compared: {GROUPS}" in here.run("mirror", "verify", "old")
    print(f"figure: offsets of {GROUPS} groups are {here.status('old')['offsets_age_ms']} ms old")
    commit_all(1)
    print("figure:", here.run("mirror", "promote", "old", "--yes").strip())
    assert offsets_here() == {name: number + 1 for number, name in enumerate(names)}
