"""One table of forms for files, lists, addresses and a client's settings. It runs against each
input of these kinds that the program's help shows. An input without a row in USES fails."""
import json
import os
import re
import shlex
import subprocess

import pytest

from certificates import Authority
from commands import BINARY
from millrace_cluster import ROOT, until

# --- The forms. Each must have the same result as the plain one. ---

FILE = {
    "plain": str.encode,
    "byte order mark": lambda text: text.encode("utf-8-sig"),
    "PowerShell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "UTF-16 without a mark": lambda text: text.encode("utf-16-be"),
    "Latin-1": lambda text: text.encode("latin-1"),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "no last line end": lambda text: text.rstrip("\n").encode(),
    "blank lines": lambda text: f"{text}\n \n".encode(),
    "pipe": str.encode,
}
LIST = {
    "plain": lambda text: text,
    "blanks": lambda text: f" {text.replace(',', ' , ')} ",
    "tabs": lambda text: text.replace(",", ",\t"),
    "last comma": lambda text: text + ",",
    "lines of Windows": lambda text: text.replace(",", "\r\n") + "\r",
}
ADDRESSES = {
    **LIST,
    "no commas": lambda text: text.replace(",", " "),
    "listener": lambda text: text.replace("127.", "PLAINTEXT://127."),
    "brackets": lambda text: text.replace("127.0.0.1", "[127.0.0.1]"),
}

# --- The inputs: forms, a sample, commands, and a pattern for what the last command prints. ---
# % is the input, and <name> a value of `world`. Commands ask <here> unless they name a broker.

TLS = "topic list -F <dir>/login -b <secure>"
CHECK = "mirror check new --source <there>"
SQL = "cluster sql 'SELECT * FROM resource_configs'"
GROUPS = "kafka-consumer-groups --group billing --bootstrap-server <there>"
CONFIGS = "kafka-configs --topic own"
CONSUMER = "kafka-console-consumer --topic own --offset earliest --max-messages 1"
BOTH, JAAS = "<there>,<there>", "org.apache.kafka.common.security.plain.PlainLoginModule required"
CLIENT = FILE, "security.protocol=wröng\nacks=1\n"
NODE = FILE, "num.partitions=wröng\nnode.id=1\n"
PLAN = '{"partitions":[\n{"topic":"own","partition":1,"replicas":[1]}\n]}\n'
USES = {
    "--bootstrap-server": (ADDRESSES, BOTH, "topic list -n -b %", "orders"),
    "doctor -b": (ADDRESSES, BOTH, "doctor -b %", "broker 1 answers"),
    "--command-config": (*CLIENT, "topic list -F %", "=wröng is"),
    "--ca": (FILE, "<authority.pem>", f"{TLS} --ca %", "orders"),
    "--cert": (FILE, "<client.crt>", f"{TLS} --cert %", "orders"),
    "--key": (FILE, "<client.key>", f"{TLS} --key %", "orders"),
    "ssl.crl.location": (FILE, "<authority.crl>", f"{TLS} -X ssl.crl.location=%", "revoked"),
    "a JAAS file": (FILE, f'KafkaClient {{\n// ours\n{JAAS} username=ann password="pä ";\n}};\n',
                    f"KAFKA_OPTS=-Djava.security.auth.login.config=% {TLS} -X sasl.username=",
                    "orders"),
    "a provider's file": (FILE, "user=ann\nother=1\n",
                          TLS + " -X sasl.username=${file:%:user}", "orders"),
    "--set": (LIST, "range,uniform", "config --set group.consumer.assignors=%", "=range,uniform\n"),
    "a variable": (LIST, "1@127.0.0.1:1,2@127.0.0.1:2", "KAFKA_CONTROLLER_QUORUM_VOTERS=% config",
                   ":1,2@127.0.0.1:2\n"),
    "secrets ID@HOST[,HOST...]": (LIST, "1@one:,2@two", "secrets <dir>/secrets %", "node-2"),
    **{f"{command} --store-config": (*NODE, f"{command} {more} file://<dir>/none --store-config %",
                                     '"wröng"')
       for command, more in (("backup create", ""), ("backup list", ""), ("backup verify", ""),
                             ("backup prune", ""), ("topic restore", "own"),
                             ("restore", "<node>"))},
    "restore --brokers": (LIST, "2,2", "restore <node> file://<dir>/none --brokers %", "2 twice"),
    "restore --accept": (LIST, "damaged,all", "restore <node> <dir>/none --accept %", "all is not"),
    "restore --nodes": (LIST, "2,3", "restore <node> file://<dir>/none --nodes %", "lacks this"),
    "consume --partition": (LIST, "1,0", "consume own -e -p %", "^first\n$"),
    "bench --rates": (LIST, "0.5,2", "bench --rates % --disk 99 --dry-run", r"0\.5, 2 MB/s"),
    "events --kind": (LIST, "leader,topic", "events -t own -k %", "own"),
    "group reset --topic": (LIST, "0,2", "group reset g --to end --dry-run -t own:%", "own +2"),
    **{f"acl {verb} OPERATION,...": (LIST, "read,write", f"acl allow u read,write -t {verb}; "
                                     f"acl {verb} u % -t {verb} {yes}", "(?si)read.*write")
       for verb, yes in (("allow", ""), ("deny", ""), ("test", ""), ("remove", "-y"))},
    **{f"{command} TOPIC[:0,1]": (LIST, "0,7", f"{command} own:% {more}", "no partition .?7")
       for command, more in (("move start", "--to 1"), ("move list", ""), ("move wait", ""),
                             ("move cancel", ""), ("leader elect", ""),
                             ("transaction hanging", ""))},
    "move start --to": (LIST, "1,1", "move start own --to %", "broker 1 twice"),
    "move start --plan": (FILE, PLAN, "move start --plan % --dry-run", "own +1"),
    "mirror check --source": (ADDRESSES, BOTH, "mirror check new --source %", "Topics: 3"),
    "mirror check --topics": (LIST, "orders,sp.*", f"{CHECK} --topics %", "Topics: 2"),
    "mirror check --except": (LIST, "orders,sp.*", f"{CHECK} --except %", "Topics: 1"),
    "mirror verify --accept": (LIST, "acls,users:ann", "mirror verify old --accept %", "equal"),
    "mirror check --groups": (LIST, "billing,audit", f"{CHECK} --groups %", "Groups: 2"),
    "mirror check --without": (LIST, "acls,groups", f"{CHECK} --topics spare --without %",
                               "No problems"),
    "mirror check --registry": (LIST, "http://<there>/a,http://<there>/b",
                                f"{CHECK} --without schemas --registry %", "has no effect"),
    "mirror set --source": (ADDRESSES, BOTH, "mirror set old --source %", "^$"),
    **{f"mirror set --{name}": (LIST, sample, f"mirror set old --{name} %; {SQL}", stored)
       for name, sample, stored in (("topics", "orders,ord.*", r"orders\|ord\.\*"),
                                    ("groups", "billing,audit", r"billing\|audit"),
                                    ("except", "spare,oth.*", r"spare\|oth\.\*"),
                                    ("accept", "lost,users:ann", "lost,users:ann"),
                                    ("without", "acls,quotas", "acls,quotas"))},
    "mirror resume --from": (LIST, "0:1,1:1", "mirror resume old none --from %", "opic none"),
    "mirror verify --after": (FILE, '{"topic":"orders","partition":0,"equal_to":1}\n{}\n',
                              "mirror verify old --after %", r"equal\. 0 "),
    **{f"mirror {verb} --source-config": (*CLIENT, f"mirror {verb} old --source-config %", "=wröng")
       for verb in ("verify", "back")},
    **{f"schema {verb} FILE": (FILE, '{"doc":"ö",\n"type":"string"}\n', f"schema {verb} s %",
                               "may be Avro or JSON") for verb in ("register", "check")},
    "schema import --source-config": (*CLIENT, "schema import http://<there> --source-config %",
                                      "=wröng"),
    "kafka --bootstrap-server": (ADDRESSES, BOTH, "kafka-topics --list --bootstrap-server %",
                                 "orders"),
    "kafka-cluster --bootstrap-controller": (
        ADDRESSES, "<voter>,<voter>", "kafka-cluster cluster-id --bootstrap-controller %",
        "Cluster ID"),
    "kafka --command-config": (*CLIENT, "kafka-topics --list --command-config %", "=wröng is"),
    "kafka-configs --add-config-file": (FILE, "retention.ms=wröng\nsegment.ms=60000\n",
                                        f"{CONFIGS} --alter --add-config-file %", "wröng"),
    "kafka-configs --delete-config": (
        LIST, "segment.ms,flush.ms", "topic set own segment.ms=60000 flush.ms=5; "
        f"{CONFIGS} --alter --delete-config %; {CONFIGS} --describe", "are:\n$"),
    "kafka-console-consumer --partition": (LIST, "1,0", f"{CONSUMER} --partition %", "first"),
    "kafka-console-consumer --formatter-config": (
        FILE, "print.key=true\nkey.separator=ö\n", f"{CONSUMER} --partition 0 --formatter-config %",
        "nullöfirst"),
    "kafka-console-producer --reader-config": (
        FILE, "wröng=1\nparse.key=true\n", "kafka-console-producer --topic own --reader-config %",
        "property wröng has"),
    "kafka-consumer-groups --from-file": (FILE, "orders,0,1\norders,2,0\n",
                                          f"{GROUPS} --reset-offsets --dry-run --from-file %",
                                          "orders +0 +1 *\n.*orders +2"),
    "kafka-consumer-groups --topic": (
        LIST, "0,2", f"{GROUPS} --reset-offsets --dry-run --to-latest --topic orders:%",
        "orders +0 +1 *\n.*orders +2"),
    **{f"kafka-consumer-groups --{name}": (
        LIST, sample, f"kafka-consumer-groups --bootstrap-server <there> --list --{name} %",
        "audit")
       for name, sample in (("state", "stable,empty"), ("type", "consumer,classic"))},
    **{f"kafka-get-offsets --{name}": (LIST, sample, f"kafka-get-offsets {more} --{name} %",
                                       "^own:0:1\nown:2:0\n$")
       for name, sample, more in (("partitions", "0,2", "--topic own"),
                                  ("topic-partitions", "own:0,own:2", ""))},
}

NO_FORMS = {
    "produce FILE",  # records, whose bytes must stay
    "doctor --bundle", "cluster snapshot FILE", "cluster restore FILE",  # written, or binary
    # These cannot be repeated. They send the request of `mirror check`, which one function reads.
    *(f"mirror {verb} --{name}" for verb in ("create", "failback", "reverse")
      for name in ("source", "topics", "groups", "without", "except", "accept")),
    "mirror check --accept", "mirror promote --accept",
    "mirror create --registry", "mirror set --registry",
    "topic restore --accept", "restore --keep-records",  # read like `restore --accept`
    "queue reset --topic",  # the same function as `group reset`
}
# The help of Kafka's tools does not say what a value is. These are single values, or have a syntax
# of Kafka's own.
OTHER_KAFKA_OPTIONS = """
    add-config allow-host allow-principal batch-size broker broker-logger by-duration client
    client-metrics command-property compression-codec config delegation-token deny-host
    deny-principal entity-name entity-type formatter formatter-property group id include ip
    isolation-level key-deserializer line-reader max-block-ms max-memory-bytes max-messages
    max-partition-memory-bytes message-send-max-retries metadata-expiry-ms offset operation
    partition-size-limit-per-response partitions principal reader-property replica-assignment
    replication-factor request-required-acks request-timeout-ms resource-pattern-type
    retry-backoff-ms shift-by socket-buffer-size time timeout timeout-ms to-datetime to-offset topic
    topic-id transactional-id user user-principal value-deserializer""".split()


def printed(*words, stdin=b"", **variables):
    words = words if words[0].startswith("kafka-") else ("millrace", *words)
    done = subprocess.run(words, executable=BINARY, input=stdin, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, env={**os.environ, **variables}, timeout=120,
                          start_new_session=True, check=False)
    return done.returncode, done.stdout.decode(errors="replace")


def inputs_of_commands():
    """Yields the name of each input, and its row if that follows from the help."""
    command = ""
    for line in printed("__manual")[1].splitlines():
        usage = re.fullmatch(r"millrace ([a-z -]+[a-z])((?: [A-Z\[.]\S*)*)", line)
        option = re.match(r"  (?:-\w,|   ) (--\S+) \S*(FILE|HOST|,)", line)
        command = usage[1] if usage else "" if line.startswith("Options of all") else command
        words = usage[2].split() if usage else []
        if option:
            yield f"{command} {option[1]}".strip(), None
        for word in (re.sub(r"^\[([^[]*)\]$|^\[", r"\1", word) for word in words):
            if word == "FILE.properties":
                more = " 1" * sum(not other.startswith("[") for other in words[1:])
                yield f"{command} {word}", (*NODE, f"{command} %{more}", '"wröng"')
            elif re.search("FILE|HOST|,", word):
                yield f"{command} {word}", None


def inputs_of_kafka_tools():
    sources = "".join(file.read_text() for file in (ROOT / "cli").rglob("*.c"))
    for tool in re.findall(r'const struct tool \w+ = {\s*"(.*?)"', sources):
        for option in re.findall(r"--(\S+) \[?VALUE", printed(tool, "--help")[1]):
            if option not in OTHER_KAFKA_OPTIONS and f"kafka --{option}" not in USES:
                yield f"{tool} --{option}", None


FOUND = dict([*inputs_of_commands(), *inputs_of_kafka_tools()])
USES.update({name: row for name, row in FOUND.items() if row})


class World:
    """`here` mirrors a topic of `there`. `secure` is a port of `there` with TLS and logins."""

    def __init__(self, make, folder):
        self.dir, authority = folder, Authority(folder)
        authority.sign("client")
        self.outdated_list = authority.revoke().read_bytes()
        self.current_list = authority.revoke(current=True).read_bytes()
        authority.revoke(authority.sign("server", hosts="IP:127.0.0.1"), current=True)
        subprocess.run(["openssl", "rehash", folder], capture_output=True, check=False)
        there = make(0, sasl_enabled_mechanisms="PLAIN", ssl_truststore_location=authority.file,
                     ssl_keystore_location=folder / "server.pem")
        there.settings.update({
            "listener.name.sasl_ssl.plain.sasl.jaas.config": f'{JAAS} user_ann="pä ";',
            "listener.name.sasl_ssl.ssl.client.auth": "required",
            "listeners": f"PLAINTEXT://127.0.0.1:{there.port},SASL_SSL://127.0.0.1:"
                         f"{there.port + 10},CONTROLLER://127.0.0.1:{there.port + 1000}"})
        here = make(1, mirror_config_dir=folder, super_users="User:ANONYMOUS",
                    authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        self.values = {"here": here.bootstrap(), "there": there.up(1).bootstrap(),
                       "secure": f"127.0.0.1:{there.port + 10}", "dir": str(folder),
                       "voter": f"127.0.0.1:{there.port + 1000}",
                       "node": str(here.dir / "node-1" / "server.properties")}
        (folder / "login").write_text(self.fill(LOGIN))
        (folder / "first").write_text("first")
        for side, topic in (here, "own"), (there, "orders"), (there, "spare"), (there, "other"):
            side.create_topic(topic, partitions=3, replicas=1)
            self.must(f"produce {topic} <dir>/first -p 0 -b {side.bootstrap()}")
        for group in "billing", "audit", "a,b":
            self.must(f"group reset {group} -t orders --to beginning -y -b <there>")
        self.must("mirror create old --source <there> --topics orders")
        until(lambda: self.run("consume orders -e")[1] == "first\n", 60, "the copy")

    def fill(self, text):
        return re.sub(r"<([\w.]+)>", lambda name: self.values.get(name[1])
                      or (self.dir / name[1]).read_text(), text)

    def run(self, commands, value="", stdin=b""):
        """Returns the status and the output of the last command, or of the first that fails."""
        (self.dir / "millrace").mkdir(exist_ok=True)
        (self.dir / "millrace/here.properties").write_text(self.fill("bootstrap.servers=<here>"))
        for command in self.fill(commands).split(";"):
            words = [word.replace("%", str(value)) for word in shlex.split(command)]
            variables = dict([words.pop(0).split("=", 1)] if "=" in words[0] else [])
            status, text = printed(*words, stdin=stdin, XDG_CONFIG_HOME=self.dir,
                                   MILLRACE_PROFILE="here", **variables)
            if status != 0:
                break
        return status, text

    def must(self, commands):
        status, text = self.run(commands)
        assert status == 0, text
        return text

    def with_file(self, commands, content):
        (self.dir / "input").write_bytes(content)
        return self.run(commands, self.dir / "input")


@pytest.fixture(scope="module")
def world(make_shared, tmp_path_factory):
    return World(make_shared, tmp_path_factory.mktemp("forms"))


def test_each_input_in_the_help_has_a_row():
    assert {"--ca", "server FILE.properties", "kafka-consumer-groups --from-file"} <= set(FOUND)
    assert sorted(set(FOUND) - set(USES) - NO_FORMS) == []


@pytest.mark.parametrize("name", USES)
def test_each_form_means_the_same(world, name):
    forms, sample, commands, shown = USES[name]
    results = {}
    for form, write in forms.items():
        value = write(world.fill(sample))
        results[form] = (world.run(commands, "/dev/stdin", value) if form == "pipe"
                         else world.with_file(commands, value) if forms is FILE
                         else world.run(commands, value))
    wrong = {form: text for form, (status, text) in results.items()
             if status != results["plain"][0] or not re.search(shown, text)}
    assert not wrong, json.dumps(wrong)


@pytest.mark.parametrize("name", [name for name, row in USES.items() if row[0] is FILE])
def test_a_file_that_cannot_be_read_is_named_with_the_cause(world, name):
    causes = {world.dir / "missing": "No such file"}
    if name != "--ca":  # it may be a folder
        causes[world.dir] = "Is a directory"
    for path, cause in causes.items():
        status, text = world.run(USES[name][2], path)
        assert status != 0 and str(path) in text and cause in text, text


def test_a_file_without_an_end_is_refused(world):
    assert "larger than 64 MiB" in world.run("topic list -F /dev/zero")[1]


@pytest.mark.parametrize("name, text", [
    ("move start --plan", PLAN.replace("}\n]", "},\n]")), ("mirror verify --after", "{}\n\n{\n"),
    ("kafka-consumer-groups --from-file", "orders,0,1\n\norders\n"),
    *((name, "a=\\\n1\nb=C:\\users\n") for name in (
        "--command-config", "a provider's file", "kafka-configs --add-config-file",
        "config FILE.properties"))])
def test_a_mistake_is_named_with_its_line(world, name, text):
    for form, write in FILE.items():
        status, said = world.with_file(USES[name][2], write(text))
        assert status != 0 and re.search(r"(line |input:)3\b", said), (form, said)


@pytest.mark.parametrize("pattern, count", [
    ("a,b", 1), (r"a\,b, audit", 2), ("a[,]b,bil{1,2}ing", 2), ("(a,b|audit), billing", 3),
    ("a,?b", 1)])
def test_a_comma_can_be_a_part_of_a_pattern(world, pattern, count):
    assert f"Groups: {count}," in world.must(f"{CHECK} --topics spare --groups '{pattern}'")


def test_a_wrong_address_behind_a_good_one_is_named(world):
    assert "is not an address" in world.must("topic list -b <here>,127.0.0.1:x")


def test_a_source_that_asks_for_tls_needs_it(world):
    status, text = world.run("mirror check new --source SSL://<there>")
    assert status != 0 and "does not ask for TLS" in text


# --- A client's settings: lines that follow LOGIN, and a pattern for the refusal. ---

LOGIN = """security.protocol=SASL_SSL
ssl.ca.location=<dir>/authority.pem
ssl.certificate.location=<dir>/client.crt
ssl.key.location=<dir>/client.key
sasl.mechanisms=PLAIN
sasl.username=ann
sasl.password=pä\x20
config.providers=file
config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
"""
SETTINGS = {
    "bootstrap.servers=SASL_SSL://<secure>,": None,
    "ssl.ca.location=<dir>": None,
    "ssl.ca.location=\nenable.ssl.certificate.verification=false": None,
    "ssl.key.location=\nssl.keystore.location=<dir>/client.pem": None,
    "ssl.cipher.suites=ECDHE+AESGCM:!aNULL\nssl.enabled.protocols=TLSv1.2,TLSv1.1": None,
    f'sasl.username=\nsasl.password=\nsasl.jaas.config={JAAS} username="ann" password="pä "': None,
    "schema.registry.password=${file:<dir>/missing:key}": None,
    "ssl.ca.location=\nenable.ssl.certificate.verification=0": None,
    "ssl.ca.location=": "not trusted|failed in TLS",
    "ssl.crl.location=<dir>/authority.crl": "revoked",
    "ssl.key.location=<dir>/missing": "ssl.key.location=.*missing: No such file",
    "ssl.key.location=<dir>/server.key": "does not belong to the key",
    "sasl.password=pä": "login",
    "sasl.password=pä  ": "ends with a blank",
    'sasl.password="pä "': "is in quotes",
    "sasl.password=pä # of ann": "end in a comment",
    "sasl.mechanism=GSSAPI": "GSSAPI is not supported",
    "security.protocol=TLS": "TLS is not known",
}


@pytest.mark.parametrize("lines", SETTINGS)
def test_a_clients_file_means_the_same_to_commands_and_mirrors(world, lines):
    file = world.dir / "secure.properties"
    file.write_text(world.fill(f"bootstrap.servers=<secure>\n{LOGIN}{lines}\n"))
    for command in ("topic list -F %", "mirror verify old --source-config %",
                    "mirror check secure --source <secure> --topics spare"):
        status, text = world.run(command, file)
        assert (status == 0) == (SETTINGS[lines] is None), (command, text)
        assert re.search(SETTINGS[lines] or "", text), (command, text)


@pytest.mark.parametrize("line", [
    "security.protocol=SASL_SSL\\nsasl.password=hidden", "sasl.mechanism=PLAINsasl.password=hidden",
    "ssl.key.location=<dir>/client.key ssl.key.password=hidden",
    "ssl.key.location=-----BEGIN PRIVATE KEY----- hidden", "security.protocol="])
def test_a_mirror_names_a_wrong_setting_without_a_secret(world, line):
    (world.dir / "wrong.properties").write_text(world.fill(f"{LOGIN}{line}\n"))
    status, text = world.run("mirror check wrong --source <there> --topics spare")
    assert status != 0 and line.split("=")[0] in text and "hidden" not in text, text


def test_a_command_needs_a_current_revocation_list_of_the_brokers_authority(world, tmp_path):
    command = f"{TLS} -X ssl.crl.location=%"
    assert world.with_file(command, world.current_list)[0] == 0
    for wrong in world.outdated_list, Authority(tmp_path, "other").revoke().read_bytes():
        status, text = world.with_file(command, wrong)
        assert status != 0 and "CRL" in text, text


@pytest.mark.parametrize("line", ["ssl.cipher.suites=TLS_NEW", "ssl.enabled.protocols=TLSv1.1"])
def test_a_command_goes_on_without_suites_and_versions_that_it_lacks(world, line):
    assert "It is ignored" in world.must(f"{TLS} -X {line}")
