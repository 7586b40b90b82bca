"""Clients for Go, Node.js and Rust. The program of each runs all its scenarios in one process."""
import functools
import os

import pytest

import programs

BASIC = [
    *programs.RECORDS,
    "offsets_by_time",
    "record_of_2_mb_is_too_large_and_the_connection_lives_on",
    "unknown_topic_is_refused",
    "admin_topics",
]
USUAL = [
    *BASIC,
    "acks_0_delivers",
    "acks_1_delivers",
    "group_of_two_restarts_from_the_commit",
    "transaction_carries_offsets",
    "admin_configs",
    "admin_cluster",
    "admin_groups",
    "admin_reassignment",
]
FULL = [
    *USUAL,
    "idempotent_producer_keeps_order",
    "transactions_committed_and_aborted",
    "admin_delete_records",
]
SCENARIOS = {
    "franz": [
        *FULL,
        "acks_all_delivers",
        "eager_group_of_two_restarts_from_the_commit",
        "consumer_protocol_group_of_two_restarts_from_the_commit",
        "consumer_protocol_subscribes_by_expression",
        "older_transactional_producer_is_fenced",
        "admin_transactions",
        "share_members_get_each_record_once",
        "share_records_are_renewed_released_and_rejected",
        "share_admin",
    ],
    "sarama": [*FULL, "acks_all_delivers", "admin_quotas"],
    "kafkago": [*USUAL, "acks_all_delivers"],
    "kafkajs": [*FULL, "older_transactional_producer_is_fenced"],
    "rskafka": [*BASIC, "fetch_beyond_the_end_is_out_of_range", "admin_delete_records"],
}


@functools.cache
def lines_of(client, bootstrap):
    """What the program of one client prints. It runs once."""
    if client == "rskafka":
        return programs.lines_of([programs.prepare("rust") / "debug" / "scenarios", bootstrap])
    if client == "kafkajs":
        programs.need("node", "npm")
        modules = programs.prepare("node") / "node_modules"
        return programs.lines_of(["node", programs.HERE / "node" / "scenarios.js", bootstrap],
                                 env={**os.environ, "NODE_PATH": str(modules)})
    return programs.run_go(client, bootstrap)


@pytest.mark.parametrize("client, name", [(client, name) for client, names in SCENARIOS.items()
                                          for name in names])
def test_scenario(bootstrap, client, name):
    programs.expect_pass(lines_of(client, bootstrap), name)
