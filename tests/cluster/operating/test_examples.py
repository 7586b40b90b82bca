"""The short examples of the manual work as they are written. The commands come from the pages."""
import json
import shutil
import subprocess

import manual
import pytest

CLIENT = """millrace() {
    case "$1 $2" in
    "cluster sql" | "config server.properties") command millrace "$@" ;;
    *) command millrace "$@" -b ADDRESS ;;
    esac
}
"""


def run_block(cluster, page, heading, swap=None):
    """Runs a block as one script. Commands of a client go to the test's cluster."""
    script = "\n".join(manual.blocks(page, heading)[0])
    for old, new in (swap or {}).items():
        assert old in script
        script = script.replace(old, new)
    return manual.run(CLIENT.replace("ADDRESS", cluster.address(1)) + script, cluster, 1)


@pytest.fixture(name="shop", scope="module")
def _shop(shared_nodes):
    """The topic and the group that the examples name."""
    shared_nodes.create_topic("orders")
    manual.run("echo hello | millrace produce orders; millrace consume orders -g billing "
               f"-o beginning -c 1 -b {shared_nodes.address(1)}", shared_nodes, 1)
    return shared_nodes


def test_reasons_and_events(shop):
    assert "all replicas are in sync" in run_block(shop, "monitoring.md", "Asking why")
    assert "orders" in run_block(shop, "monitoring.md", "Events", swap={"--follow": ""})


def test_log_levels_and_the_table_of_events(shop):
    assert "fetchers" in run_block(shop, "monitoring.md", "Log levels")
    said = run_block(shop, "monitoring.md", "Where events are kept")
    assert "principal" in said and "node_id" in said


def test_checking_a_configuration(shop):
    said = run_block(shop, "config.md", "Node settings", swap={"millrace server": "#"})
    assert "node.id=1" in said


def test_changing_the_settings_of_a_topic(shop):
    assert "compact" in run_block(shop, "topic-settings.md", "Topic settings")


def test_checking_the_clocks(shop):
    said = run_block(shop, "recovery.md", "A clock is wrong", swap={"-b kafka1:9092": ""})
    assert "the clocks agree" in said


@pytest.mark.skipif(not shutil.which("curl"), reason="curl is not installed")
def test_the_http_api(make_cluster):
    cluster = make_cluster(1)
    run_block(cluster, "console.md", "The HTTP API", swap={
        "localhost:9644": f"127.0.0.1:{cluster.port + 500}", "curl -N": "#",
        "curl $api": "curl -sS --fail-with-body $api"})
    saved = json.loads((cluster.dir / "node-1/orders.ndjson").read_text())
    assert saved["key"] == "a"


def test_your_own_ca_issues_a_certificate_for_the_nodes_host(shop):
    run_block(shop, "tls.md", "Your own CA")
    subprocess.run(["openssl", "verify", "-CAfile", "ca.pem", "-verify_hostname", "n1.example",
                    "node.pem"], cwd=shop.dir / "node-1", check=True)
