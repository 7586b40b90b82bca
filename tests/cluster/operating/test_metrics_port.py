"""The metrics on a port of their own, and behind a password."""
import base64
import contextlib
import http.client
import ssl

import pytest

from certificates import Authority
from guarded import AUTHORIZER
from millrace_cluster import ScriptFailed, until

PASSWORD = "sixteen-letters!"
PAGES = ("/metrics", "/metrics/cluster", "/clients")


def status(port, path, login="", tls=None):
    connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=tls) if tls \
        else http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    headers = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()}
    with contextlib.closing(connection):
        connection.request("GET", path, headers=headers if login else {})
        answer = connection.getresponse()
        assert (answer.status == 401) == ("Basic" in answer.headers.get("WWW-Authenticate", ""))
        return answer.status


def test_the_metrics_have_a_port_of_their_own_with_tls(make_cluster, tmp_path):
    cluster, authority = make_cluster(0), Authority(tmp_path / "authority")
    console, metrics = cluster.port + 500, cluster.port + 10
    cluster.settings |= {"metrics.listener": f"https://127.0.0.1:{metrics}",
                         "ssl.keystore.location": authority.sign("server")}
    cluster.up(1)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.load_verify_locations(authority.file)
    for path in PAGES:
        assert (status(metrics, path, tls=tls), status(console, path)) == (200, 404)
    for path in "/", "/api/v1/topics":
        assert (status(metrics, path, tls=tls), status(console, path)) == (404, 200)
    until(lambda: status(metrics, "/readyz", tls=tls) == status(console, "/readyz") == 200)
    cluster.stop(1)


def test_the_metrics_ask_for_the_password_and_the_probes_do_not(make_cluster):
    cluster = make_cluster(1, metrics_password=PASSWORD)
    port = cluster.port + 500
    for path in PAGES:
        assert [status(port, path, login) for login in (
            "", "metrics:wrong", f"other:{PASSWORD}", f"metrics:{PASSWORD}")] == [401] * 3 + [200]
    assert status(port, "/livez") == 200
    assert "could not log in" in cluster.log(1) and PASSWORD not in cluster.log(1)


@pytest.mark.parametrize("protocol, settings", [
    ("SASL_PLAINTEXT", {"sasl.enabled.mechanisms": "SCRAM-SHA-512"}),
    ("SSL", {"ssl.client.auth": "required"}),
    ("PLAINTEXT", {"authorizer.class.name": AUTHORIZER})], ids=["logins", "certificates", "acls"])
def test_a_secured_node_without_that_password_shows_no_metrics(make_cluster, tmp_path, protocol,
                                                               settings):
    cluster, authority = make_cluster(0), Authority(tmp_path / "authority")
    port = cluster.port + 500
    cluster.settings |= settings | {
        "listeners": f"PLAINTEXT://{cluster.address(1)},APPS://127.0.0.1:{cluster.port + 10},"
                     f"CONTROLLER://127.0.0.1:{cluster.port + 1000}",
        "listener.security.protocol.map": f"APPS:{protocol}",
        "ssl.keystore.location": authority.sign("server"),
        "ssl.truststore.location": authority.file}
    cluster.up(1)
    for path in PAGES:
        assert [status(port, path, login) for login in ("", ":", "metrics:")] == [401] * 3
    until(lambda: status(port, "/readyz") == status(port, "/livez") == 200)


@pytest.mark.parametrize("settings, said", [
    ({"metrics_password": "short"}, "16 characters"), ({"metrics_user": "me"}, "as well"),
    ({"metrics_listener": "9645"}, "http://host:port")])
def test_settings_that_would_protect_nothing_stop_the_start(make_cluster, settings, said):
    cluster = make_cluster(0, **settings)
    cluster.wanted_down.add(1)
    with pytest.raises(ScriptFailed, match=said):
        cluster.up(1)
