"""An administrator takes a right away at a broker that has not learned of that right yet."""
import base64
import threading

import pytest

from guarded import set_password
from messages import ask
from model import MODEL, address
from raw import sasl
from raw.wire import Connection

LOGIN_PORT = 9292
AUTHENTICATION_FAILED = 58
CUT_S = 0.2  # so long the broker has the request before it can hear the others again
ACL = {"resource_type": 2, "resource_name": "t", "resource_pattern_type": 3,
       "principal": "User:bob", "host": "*", "operation": 3, "permission_type": 3}
ALL_OF_BOB = {"resource_type_filter": 1, "resource_name_filter": None, "pattern_type_filter": 1,
              "principal_filter": "User:bob", "host_filter": None, "operation": 1,
              "permission_type": 1}


def cut_off(cluster, node, on):
    for other in set(cluster.ids()) - {node}:
        MODEL.links[node][other].is_cut = MODEL.links[other][node].is_cut = on


def as_bob(node):
    conn = Connection(f"{address(node)}:{LOGIN_PORT}")
    assert sasl.log_in(conn, "SCRAM-SHA-256", "bob", "secret") == 0
    return conn


@pytest.fixture
def cluster(make_cluster):
    cluster = make_cluster(
        0, authorizer_class_name="org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        super_users="User:ANONYMOUS", sasl_enabled_mechanisms="SCRAM-SHA-256",
        delegation_token_secret_key="the secret of all delegation tokens")
    usual = cluster.settings_of
    cluster.settings_of = lambda node: usual(node) | {
        "listeners": f"{usual(node)['listeners']},SASL_PLAINTEXT://{address(node)}:{LOGIN_PORT}"}
    with cluster.up(3).connect(1) as conn:
        set_password(conn, "bob", "secret")
    return cluster


@pytest.fixture
def nodes(cluster):
    """Returns a node that is cut off, and one that is well."""
    behind, well = sorted(set(cluster.ids()) - {cluster.controller()})
    cut_off(cluster, behind, True)
    return behind, well


def ask_and_heal(cluster, node, conn, *request, **fields):
    threading.Timer(CUT_S, cut_off, (cluster, node, False)).start()
    with conn:
        return ask(conn, *request, **fields)


def test_a_filter_removes_an_acl_that_the_broker_did_not_know(cluster, nodes):
    behind, well = nodes
    with cluster.connect(well) as conn:
        assert ask(conn, "CreateAcls", 3, creations=[ACL])["results"][0]["error_code"] == 0
        result, = ask_and_heal(cluster, behind, cluster.connect(behind), "DeleteAcls", 3,
                               filters=[ALL_OF_BOB])["filter_results"]
        assert (result["error_code"], len(result["matching_acls"])) == (0, 1)
        assert ask(conn, "DescribeAcls", 3, **ALL_OF_BOB)["resources"] == []


@pytest.fixture
def token(nodes):
    with as_bob(nodes[1]) as conn:
        token = ask(conn, "CreateDelegationToken", 3, max_lifetime_ms=-1)
    assert token["error_code"] == 0
    return token


def test_a_deleted_user_loses_a_token_that_the_broker_did_not_know(cluster, nodes, token):
    behind, well = nodes
    result, = ask_and_heal(cluster, behind, cluster.connect(behind), "AlterUserScramCredentials", 0,
                           deletions=[{"name": "bob", "mechanism": n} for n in (1, 2)])["results"]
    assert result["error_code"] == 0
    with Connection(f"{address(well)}:{LOGIN_PORT}") as conn:
        assert sasl.log_in(conn, "SCRAM-SHA-256", token["token_id"],
                           base64.b64encode(token["hmac"]).decode(),
                           extensions=",tokenauth=true") == AUTHENTICATION_FAILED


def test_a_token_that_the_broker_did_not_know_can_be_ended(cluster, nodes, token):
    behind, _ = nodes
    assert ask_and_heal(cluster, behind, as_bob(behind), "ExpireDelegationToken", 2,
                        hmac=token["hmac"], expiry_time_period_ms=-1)["error_code"] == 0
