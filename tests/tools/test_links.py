"""Our program under the names of Kafka's tools does what those do: status, output and effect."""
import re
import socket
import subprocess

import pytest
import table
from conftest import NUMBERS, ROOT, Cluster

CASES = table.cases()
SETTINGS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS", "default.replication.factor": "1"}
# What only Kafka prints to standard output.
NOISE = re.compile(r"^(Warning: --.* is deprecated|Option --.* is deprecated|WARNING: Due to lim"
                   r"|Warn: Partition .* is empty|\t.*: UNSUPPORTED)")


@pytest.fixture(name="kafka", scope="module")
def _kafka(is_kafka, tools, tmp_path_factory):
    """Kafka's tools, for a node of its own that has an authorizer."""
    script = ROOT / ("tests/lib/kafka/cluster" if is_kafka else "deploy/cluster")
    node = Cluster(script, tmp_path_factory.mktemp("links") / "state", **SETTINGS)
    try:
        node.run("up", 1)
        yield tools.at(node.run("bootstrap"))
    finally:
        subprocess.run([*node.command, "down", "--wipe"], check=False, timeout=60)


def outcome(done, name="@"):
    """The status, and what a script can rely on in the output. Kafka prints much in the order of a
    hash table, so only records keep their order. Words of errors and widths of columns may differ.
    """
    text = re.sub(r"(?<=TopicId: )\S+|(?<=CreateTime:)\d+", "…", done.out.replace(name, "@"))
    text = re.sub(r"(?<=Configs: ).*|(?<=groups \().*(?=\))",
                  lambda found: ",".join(sorted(re.split(", ?", found[0]))), text)
    text = re.sub(r"Error[: ].*", "Error", text)
    lines = [line for line in text.split("\n") if not NOISE.match(line)]
    if done.words[0] == "kafka-console-consumer":
        return done.status, lines
    if done.status != 0:
        return done.status, None
    if "Error" in lines:
        return done.status, "Error"
    for i in range(1, len(lines)):  # an ACL stays with its resource
        if lines[i].lstrip().startswith("(principal="):
            lines[i] = lines[i - 1].split("`:")[0] + "`:" + lines[i].lstrip()
    return done.status, sorted(re.sub(" +", " ", line).strip(" ") for line in lines if line)


@pytest.mark.parametrize("case", CASES)
def test_the_table(kafka, case, tmp_path):
    runs = []
    for program in kafka, table.Links(kafka.bootstrap):
        name = f"name{next(NUMBERS):04}"
        results = [table.run_line(program, kafka, line, name, tmp_path) for line in CASES[case]]
        runs.append([(outcome(done, name), done) for done in results])
    wrong = [f"{line}\n-- Kafka: {theirs.status}\n{theirs.text[:2000]}\n-- ours: {ours}"
             for line, (wanted, theirs), (got, ours) in zip(CASES[case], *runs)
             if ((wanted[0], got[0]) != (0, 1) if line.startswith("~") else wanted != got)]
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize("tool", ["topics", "configs", "acls", "consumer-groups", "get-offsets",
                                  "console-producer", "console-consumer", "broker-api-versions"])
def test_each_option_of_kafka_is_known_or_refused_on_purpose(kafka, tool):
    refused = {"topics": {"delete-config"}, "configs": {"bootstrap-controller"},
               "acls": {"bootstrap-controller"}, "consumer-groups": {"validate-regex"},
               "console-consumer": {"enable-systest-events"}}
    links = table.Links(kafka.bootstrap)
    options = re.findall(r"^--([a-z][a-z.-]+)", kafka.run(f"kafka-{tool}", "--help").text, re.M)
    assert "bootstrap-server" in options
    assert {option for option in options if "is not an option here" in links.run(
        f"kafka-{tool}", "--help", f"--{option}", "1").text} == refused.get(tool, set())


def test_each_action_and_option_of_kafka_cluster_is_known_or_refused_on_purpose(kafka):
    links = table.Links(kafka.bootstrap)
    actions = re.search(r"{(.*?)}", kafka.run_alone("kafka-cluster", "--help").text)[1].split(",")
    ours = re.findall(r"^  ([a-z].*)", links.run("kafka-cluster", "-h").text, re.M)
    assert sorted(ours) == sorted(actions)
    for action in "list-endpoints", "unregister":  # the others have no further options
        options = re.findall(r"(?:^  |, )(--?[a-zA-Z][a-z-]*)",
                             kafka.run_alone("kafka-cluster", action, "--help").text, re.M)
        unknown = {option for option in options if "is not an option here" in links.run(
            "kafka-cluster", action, "--help", option, "1").text}
        assert unknown == set()


# Kafka refuses these, but each has only one meaning. Each line has a part of its output behind it.
MORE_THAN_KAFKA = {
    "kafka-topics --create --topic @ --partitions 2 --exclude-internal --if-not-exists=true "
    "--config leader.replication.throttled.replicas=": "Created",
    "kafka-topics --list --topic @ --topic @ --command-config /dev/null --command-config FILE "
    "<<< ''": "@",
    "kafka-configs --alter --topic @ --add-config retention.ms=-1 "
    "--add-config segment.ms=70000": "",
    "kafka-configs --topic @ --delete-config retention.ms": "",
    "kafka-configs --describe --entity-type topics --topic @": "}\n  segment.ms=70000",
    "kafka-configs --describe --entity-type brokers --entity-name default": "Default configs",
    r"kafka-console-producer --topic @ --property parse.key=true --producer-property "
    r"interceptor.classes=a.B --producer-property enable.idempotence=1 <<< 'a\t1\na\t2\n'": "",
    "kafka-console-consumer --topic @ --offset 1 --max-messages 1": "2\n",
    "kafka-console-consumer --topic @ --offset -1 --partition 0,1 --max-messages 1 "
    "--consumer-property group.id=other": "2\n",
    "kafka-console-consumer --topic @ --from-beginning --group @ --max-messages 1 "
    r"--consumer.config FILE <<< 'group.id=other\nauto.offset.reset=latest\n'": "1\n",
    "kafka-consumer-groups --reset-offsets --group @ --to-latest --export": "@,0,2\n",
    "kafka-consumer-groups --reset-offsets --group @ --to-offset beginning --execute": "",
    "kafka-console-consumer --topic @ --group @ --offset latest --max-messages 1": "1\n",
    "kafka-consumer-groups --list --group @": "@\n",
    "kafka-consumer-groups --delete --group @": "successful",
}


def test_what_has_only_one_meaning_is_accepted(kafka, tmp_path):
    for line, wanted in MORE_THAN_KAFKA.items():
        done = table.run_line(table.Links(kafka.bootstrap), kafka, line, "lenient", tmp_path)
        assert done.status == 0 and wanted.replace("@", "lenient") in done.out, done
    done = table.Links(kafka.bootstrap).run("kafka-console-consumer", "--topic", "lenient",
                                            "--offset", "@-1h:end")
    assert (done.status, done.out) == (0, "1\n2\n"), done


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_group_with_a_member(kafka, until, protocol):
    links, name = table.Links(kafka.bootstrap), f"busy-{protocol}"
    assert links.run("kafka-topics", "--create", "--topic", name, "--partitions", 2).status == 0
    with (kafka.start("kafka-console-consumer", "--topic", name, "--group", name,
                      "--command-property", "group.instance.id=one", "--command-property",
                      "enable.auto.commit=false") if protocol == "classic" else
          links.start("kafka-console-consumer", "--topic", name, "--group", name)) as member:
        try:
            describe = ("kafka-consumer-groups", "--describe", "--group", name)
            until(lambda: links.run(*describe, "--state"), lambda done: "Stable" in done.out, 90)
            until(lambda: links.run(*describe), lambda done: protocol == "classic" or re.search(
                r" 1 +0 +0 +0 ", done.out))
            for words in (), ("--members",), ("--members", "--verbose"), ("--state", "--verbose"):
                ours = links.run(*describe, *words)
                assert outcome(ours) == outcome(kafka.run(*describe, *words))
            reset = "--reset-offsets", "--all-topics", "--to-latest"
            for words, status in (("--delete",), 1), ((*reset, "--execute"), 1), (reset, 0):
                done = links.run("kafka-consumer-groups", "--group", name, *words)
                assert done.status == status and "Error: " in done.out, done
        finally:
            member.kill()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be"])
def test_files_from_windows(kafka, tmp_path, encoding):
    links, name, file = table.Links(kafka.bootstrap), f"windows-{encoding}", tmp_path / "file"

    def run(text, *words, stdin=""):
        file.write_text(text, encoding=encoding, newline="\r\n")
        done = links.run(*words, file, "--topic", name, stdin=stdin)
        assert done.status == 0, done
        return done.out

    run("request.timeout.ms=20000\n", "kafka-topics", "--create", "--command-config")
    run("retention.ms=900000\n", "kafka-configs", "--alter", "--add-config-file")
    assert "retention.ms=900000" in links.run("kafka-topics", "--describe", "--topic", name).out
    run("parse.key=true\nkey.separator=→\n", "kafka-console-producer", "--reader-config",
        stdin="a→1\nb→2\n")
    run(f"{name},0,1\n", "kafka-consumer-groups", "--reset-offsets", "--group", name, "--execute",
        "--from-file")
    assert run("print.key=true\n", "kafka-console-consumer", "--group", name, "--max-messages", 1,
               "--formatter-config") == "b\t2\n"


def test_an_option_is_not_the_value_of_another(kafka):
    links = table.Links(kafka.bootstrap)
    done = links.run("kafka-topics", "--create", "--topic", "--if-not-exists")
    assert done.status == 1 and "--topic needs a value" in done.text, done


def test_a_consumer_waits_for_its_topic(kafka):
    links = table.Links(kafka.bootstrap)
    with links.start("kafka-console-consumer", "--topic", "later", "--from-beginning",
                     "--max-messages", 1, "--timeout-ms", 60000) as consumer:
        assert b"waiting for topic later" in consumer.stderr.readline()
        links.run("kafka-topics", "--create", "--topic", "later")
        links.run("kafka-console-producer", "--topic", "later", stdin="a\n")
        assert consumer.communicate() == (b"a\n", b"Processed a total of 1 messages\n")


def test_a_tool_waits_for_its_broker(tmp_path):
    node = Cluster(ROOT / "deploy" / "cluster", tmp_path / "state", **SETTINGS)
    try:
        node.run("up", 1)
        links = table.Links(node.run("bootstrap"))
        node.run("stop", 1)
        with links.start("kafka-topics", "--create", "--if-not-exists", "--topic", "t") as tool:
            assert b"waiting for a broker" in tool.stderr.readline()
            node.run("start", 1)
            assert tool.communicate()[0] == b"Created topic t.\n" and tool.returncode == 0
    finally:
        subprocess.run([*node.command, "down", "--wipe"], check=False, timeout=60)


def test_a_probe_succeeds_where_the_advertised_port_is_closed(tmp_path):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        node = Cluster(ROOT / "deploy" / "cluster", tmp_path / "state", **{
            "advertised.listeners": f"PLAINTEXT://127.0.0.1:{closed.getsockname()[1]}"})
        try:
            node.run("up", 1)
            done = table.Links(node.run("bootstrap")).run("kafka-broker-api-versions")
            assert done.status == 0 and "-> ERROR" in done.out, done
        finally:
            subprocess.run([*node.command, "down", "--wipe"], check=False, timeout=60)


def test_a_tool_gives_up_with_kafkas_status():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        done = table.Links(f"127.0.0.1:{closed.getsockname()[1]}").run(
            "kafka-topics", "--list", "--command-property", "default.api.timeout.ms=300")
    assert (done.status, done.out) == (1, ""), done


def test_probes_and_reports_while_a_broker_is_down(cluster, tools, until):
    links = table.Links(cluster.run("bootstrap").split(",")[0])
    describe = ("kafka-topics", "--describe", "--topic", "degraded.*")
    for name, brokers in ("degraded", "1:2:3,1:2:3"), ("degraded-alone", "3,1"):
        assert links.run("kafka-topics", "--create", "--topic", name, "--replica-assignment",
                         brokers).status == 0
    cluster.run("kill", 3)
    try:
        done = links.run("kafka-broker-api-versions")
        assert done.status == 0 and done.out.count("-> (") == 2, done
        until(lambda: links.run(*describe), lambda done: "Leader: none" in done.out)
        assert links.run("kafka-consumer-groups", "--list").status == 0
        for report in "under-replicated", "unavailable", "under-min-isr", "at-min-isr":
            ours = links.run(*describe, f"--{report}-partitions")
            assert ours.out and outcome(ours) == outcome(tools.run(*describe, ours.words[-1]))
    finally:
        cluster.run("start", 3)
    until(lambda: links.run("kafka-topics", "--describe", "--under-replicated-partitions"),
          lambda done: (done.status, done.out) == (0, ""), 60)
    assert links.run("kafka-topics", "--delete", "--topic", "degraded.*").status == 0
