/* Three voters and a standby in one process: forming the quorum, submitting on any node, losing
 * nodes and restarting them. */
#include <errno.h>
#include <glob.h>

#include "coord/image/image_internal.h"
#include "coord/quorum/pending.h"
#include "tests/unit/await.h"
#include "tests/unit/coord/quorum/quorum_cluster.h"
#include "tests/unit/unit.h"

static void form_with(struct cluster *c, int snapshot_threshold)
{
    cluster_init(c);
    c->snapshot_threshold = snapshot_threshold;
    for (int i = 0; i < 3; i++)
        assert_int_equal(node_start(&c->nodes[i]), 0);
    assert_true(cluster_leader(c) >= 0);
}

static void form(struct cluster *c)
{
    form_with(c, 0);
}

static void wait_applied(struct cluster_node *n, int64_t index)
{
    struct quorum_status s = {0};
    for (int64_t end = clock_monotonic_ms() + WAIT_MS; clock_monotonic_ms() < end; usleep(2000)) {
        quorum_status(n->q, &s);
        if (s.applied_index >= index)
            return;
    }
    fail_msg("node %d applied %lld, not %lld", n->id, (long long)s.applied_index, (long long)index);
}

static int64_t applied(struct cluster_node *n)
{
    struct quorum_status s;
    quorum_status(n->q, &s);
    return s.applied_index;
}

TEST(commands_from_every_node_are_applied_once_in_one_order)
{
    struct cluster c;
    form(&c);
    int64_t expected = 0;
    for (int round = 0; round < 5; round++) {
        for (int i = 0; i < 3; i++, expected += PRODUCER_ID_BLOCK)
            assert_int_equal(allocate(&c.nodes[i]), expected);
    }
    struct image *a = quorum_image(c.nodes[0].q), *b = quorum_image(c.nodes[2].q);
    assert_true(slice_equal(a->cluster_id, b->cluster_id));
    assert_int_equal(a->cluster_id.size, 22);
    image_unref(a);
    image_unref(b);
    cluster_deinit(&c);
}

TEST(a_follower_hears_of_a_commit_before_the_next_heartbeat)
{
    enum { IN_A_ROW = 4, TRIES_MAX = 40 };
    int quick = 0;
    struct cluster c;
    cluster_init(&c);
    c.heartbeat_ms = 500;
    for (int i = 0; i < 3; i++)
        assert_int_equal(node_start(&c.nodes[i]), 0);
    int leader = cluster_leader(&c);
    assert_true(leader >= 0);
    /* A busy disk makes some commands slow, but a wait for the heartbeat lets no run be quick. */
    for (int i = 0; i < TRIES_MAX && quick < IN_A_ROW; i++) {
        int64_t began_ms = clock_monotonic_ms();
        allocate(&c.nodes[(leader + 1 + i % 2) % 3]);
        quick = clock_monotonic_ms() - began_ms < c.heartbeat_ms / 2 ? quick + 1 : 0;
    }
    assert_int_equal(quick, IN_A_ROW);
    cluster_deinit(&c);
}

static void refused(void *arg, enum error_code err, int64_t index,
                    const struct command_results *results)
{
    (void)arg, (void)index, (void)results;
    assert_int_equal(err, ERR_NOT_CONTROLLER);
}

static void arrive_from(struct quorum *q, int32_t node_id, const struct buffer *command)
{
    struct buffer bytes = {0};
    struct slice commands[] = {buffer_slice(command)};
    struct command_batch batch = {.node_id = node_id, .commands = commands, .commands_count = 1};
    command_batch_encode(&bytes, &batch);
    quorum_submit_batch(q, buffer_slice(&bytes), refused, nullptr);
    buffer_deinit(&bytes);
}

TEST(transactions_that_are_over_come_first_in_an_entry)
{
    struct quorum q = {.ready = true, .metadata = metadata_new()};
    struct buffer begin = {0}, complete = {0};
    struct arena arena;
    struct command_batch first;
    command_encode_add_to_txn(&begin, &(struct add_to_txn){.producer = {SLICE("t"), 1, 2}});
    command_encode_complete_txn(&complete, &(struct complete_txn){.producer = {SLICE("t"), 1, 1}});
    assert_int_equal(inbox_init(&q.inbox), 0);
    submit_init(&q);
    arrive_from(&q, 1, &begin);
    arrive_from(&q, 2, &begin);
    arrive_from(&q, 2, &complete);
    assert_int_equal(inbox_drain(&q.inbox), 3);
    const struct proposal *p = CONTAINER_OF(q.proposals.next, struct proposal, link);
    arena_init(&arena, 0);
    assert_int_equal(command_batch_decode(buffer_slice(&p->batch), &arena, &first), 0);
    assert_int_equal(first.node_id, 2);
    assert_false(p->completes); /* a node's batches keep their order */
    assert_true(CONTAINER_OF(p->link.next, struct proposal, link)->completes);
    arena_deinit(&arena);
    propose_leadership_lost(&q);
    metadata_free(q.metadata);
    inbox_deinit(&q.inbox);
    buffer_deinit(&begin);
    buffer_deinit(&complete);
}

TEST(the_first_command_after_a_pause_does_not_wait_for_a_heartbeat)
{
    enum { TRIES_MAX = 8 };
    struct cluster c;
    int64_t waited_ms = INT64_MAX;
    cluster_init(&c);
    c.heartbeat_ms = 300;
    for (int i = 0; i < 3; i++)
        assert_int_equal(node_start(&c.nodes[i]), 0);
    int leader = cluster_leader(&c);
    assert_true(leader >= 0);
    /* A busy disk makes some commands slow, but a wait for the heartbeat makes all of them slow. */
    for (int i = 0; i < TRIES_MAX && waited_ms >= c.heartbeat_ms / 4; i++) {
        /* Three heartbeats without entries pass, and the next one is not due soon. */
        usleep((useconds_t)(c.heartbeat_ms * 3300));
        int64_t began_ms = clock_monotonic_ms();
        allocate(&c.nodes[leader]);
        waited_ms = clock_monotonic_ms() - began_ms;
    }
    assert_true(waited_ms < c.heartbeat_ms / 4);
    cluster_deinit(&c);
}

TEST(a_new_cluster_begins_with_the_settings_of_its_first_node)
{
    struct cluster c;
    struct image_config configs[] = {{SLICE("min.insync.replicas"), SLICE("2")}};
    cluster_init(&c);
    c.configs = configs;
    c.configs_count = 1;
    for (int i = 0; i < 3; i++)
        assert_int_equal(node_start(&c.nodes[i]), 0);
    assert_true(cluster_leader(&c) >= 0);
    assert_int_equal(allocate(&c.nodes[1]), 0);
    struct image *img = quorum_image(c.nodes[1].q);
    /* The cluster may have raised its level by now. The level is one of these settings, too. */
    assert_true(slice_equals_text(
        configs_find(img->broker_configs, img->broker_configs_count, configs[0].name), "2"));
    image_unref(img);
    cluster_deinit(&c);
}

TEST(an_answer_that_was_lost_does_not_apply_a_batch_twice)
{
    struct cluster c;
    form(&c);
    struct cluster_node *follower = &c.nodes[(cluster_leader(&c) + 1) % 3];
    for (int64_t i = 0; i < 10; i++) {
        atomic_store(&c.drop_answers, 2);
        assert_int_equal(allocate(follower), i * PRODUCER_ID_BLOCK);
    }
    cluster_deinit(&c);
}

static void retention_command(struct buffer *out, const char *value)
{
    struct command_config_op op = {.name = SLICE("log.retention.ms"),
                                   .operation = CONFIG_SET,
                                   .value = slice_from_text(value)};
    struct alter_configs c = {.topic = SLICE_NULL, .ops = &op, .ops_count = 1};
    buffer_clear(out);
    command_encode_alter_configs(out, &c);
}

static bool has_retention(const struct cluster_node *n, const char *value)
{
    struct image *img = quorum_image(n->q);
    bool has = slice_equals_text(
        configs_find(img->broker_configs, img->broker_configs_count, SLICE("log.retention.ms")),
        value);
    image_unref(img);
    return has;
}

/* Returns a node whose forwarded batches are lost. It is the standby, because a voter may be
 * elected at any time, and would then need no forwarding. */
static struct cluster_node *standby_cut_off(struct cluster *c)
{
    struct cluster_node *n = &c->nodes[3];
    assert_int_equal(node_start(n), 0);
    assert_true(cluster_leader(c) >= 0);
    atomic_store(&c->cut_off, n->id);
    return n;
}

TEST(a_command_that_timed_out_does_not_happen_after_later_ones)
{
    struct cluster c;
    struct buffer command = {0};
    form(&c);
    struct cluster_node *a = standby_cut_off(&c), *b = &c.nodes[(cluster_leader(&c) + 1) % 3];
    retention_command(&command, "60000");
    assert_int_equal(submit_many(a, &command, 100, 1).err, ERR_REQUEST_TIMED_OUT);
    retention_command(&command, "604800000");
    assert_int_equal(submit_many(b, &command, WAIT_MS, 1).err, ERR_NONE);
    atomic_store(&c.cut_off, -1);
    assert_int_equal(allocate_many(a, 10), 9 * PRODUCER_ID_BLOCK);
    assert_true(has_retention(a, "604800000"));
    buffer_deinit(&command);
    cluster_deinit(&c);
}

TEST(a_decision_of_a_controller_counts_only_while_it_leads)
{
    struct cluster c;
    struct buffer command = {0};
    struct quorum_status status;
    struct waiter w;
    form(&c);
    struct cluster_node *follower = &c.nodes[(cluster_leader(&c) + 1) % 3];
    quorum_status(follower->q, &status);
    retention_command(&command, "60000");
    waiter_init(&w, 1);
    quorum_submit_in_term(follower->q, status.term, buffer_slice(&command), WAIT_MS, waiter_done,
                          &w);
    waiter_wait(&w);
    assert_int_equal(w.err, ERR_REQUEST_TIMED_OUT);
    assert_int_equal(allocate_many(follower, 1), 0);
    assert_false(has_retention(follower, "60000"));
    buffer_deinit(&command);
    cluster_deinit(&c);
}

/* Commands that are submitted while a batch is in flight go into the next batch together. */
TEST(a_command_that_is_awaited_happens_without_those_that_timed_out)
{
    struct cluster c;
    struct buffer allocation = {0}, setting = {0};
    struct waiter first, late, awaited;
    form(&c);
    struct cluster_node *a = standby_cut_off(&c);
    command_encode_allocate_producer_ids(&allocation, &(struct allocate_producer_ids){a->id});
    retention_command(&setting, "60000");
    waiter_init(&first, 1);
    waiter_init(&late, 1);
    waiter_init(&awaited, 1);
    quorum_submit_in_term(a->q, 0, buffer_slice(&allocation), WAIT_MS, waiter_done, &first);
    AWAIT(atomic_load(&c.lost) > 0);
    quorum_submit_in_term(a->q, 0, buffer_slice(&setting), 1000, waiter_done, &late);
    quorum_submit_in_term(a->q, 0, buffer_slice(&allocation), WAIT_MS, waiter_done, &awaited);
    atomic_store(&c.cut_from, atomic_load(&c.lost) + 1);
    waiter_wait(&first);
    waiter_wait(&late);
    assert_int_equal(late.err, ERR_REQUEST_TIMED_OUT);
    atomic_store(&c.cut_off, -1);
    waiter_wait(&awaited);
    assert_int_equal(awaited.err, ERR_NONE);
    assert_int_equal(awaited.value, PRODUCER_ID_BLOCK);
    assert_false(has_retention(a, "60000"));
    buffer_deinit(&allocation);
    buffer_deinit(&setting);
    cluster_deinit(&c);
}

TEST(goes_on_after_the_leader_died_and_takes_it_back)
{
    struct cluster c;
    form(&c);
    int64_t expected = 0;
    for (int round = 0; round < 3; round++) {
        int leader = cluster_leader(&c);
        assert_true(leader >= 0);
        struct cluster_node *other = &c.nodes[(leader + 1) % 3];
        assert_int_equal(allocate(other), expected);
        node_stop(&c.nodes[leader], true);
        expected += PRODUCER_ID_BLOCK;
        assert_int_equal(allocate(other), expected); /* submitted while there is no leader */
        expected += PRODUCER_ID_BLOCK;
        assert_int_equal(node_start(&c.nodes[leader]), 0);
        wait_applied(&c.nodes[leader], applied(other));
        assert_int_equal(allocate(&c.nodes[leader]), expected);
        expected += PRODUCER_ID_BLOCK;
    }
    cluster_deinit(&c);
}

TEST(a_clean_stop_hands_leadership_over_without_an_election_timeout)
{
    struct cluster c;
    form(&c);
    int leader = cluster_leader(&c);
    node_stop(&c.nodes[leader], false);
    assert_true(cluster_leader(&c) >= 0);
    assert_int_equal(allocate(&c.nodes[(leader + 1) % 3]), 0);
    cluster_deinit(&c);
}

TEST(all_nodes_restart_with_their_log)
{
    struct cluster c;
    form(&c);
    assert_int_equal(allocate(&c.nodes[0]), 0);
    for (int i = 0; i < 3; i++)
        node_stop(&c.nodes[i], true);
    for (int i = 0; i < 3; i++)
        assert_int_equal(node_start(&c.nodes[i]), 0);
    assert_true(cluster_leader(&c) >= 0);
    assert_int_equal(allocate(&c.nodes[1]), PRODUCER_ID_BLOCK);
    cluster_deinit(&c);
}

TEST(a_standby_joins_restarts_and_submits)
{
    struct cluster c;
    form(&c);
    assert_int_equal(allocate(&c.nodes[0]), 0);
    assert_int_equal(node_start(&c.nodes[3]), 0);
    assert_true(cluster_leader(&c) >= 0);
    assert_int_equal(allocate(&c.nodes[3]), PRODUCER_ID_BLOCK);
    node_stop(&c.nodes[3], true);
    assert_int_equal(allocate(&c.nodes[0]), 2 * PRODUCER_ID_BLOCK);
    assert_int_equal(node_start(&c.nodes[3]), 0);
    wait_applied(&c.nodes[3], applied(&c.nodes[0]));
    assert_int_equal(allocate(&c.nodes[3]), 3 * PRODUCER_ID_BLOCK);
    cluster_deinit(&c);
}

static bool has_snapshot(const struct cluster_node *n)
{
    char pattern[128];
    glob_t found = {0};
    snprintf(pattern, sizeof(pattern), "%s/raft/snapshot-*", n->dir);
    int rv = glob(pattern, 0, nullptr, &found);
    globfree(&found);
    return rv == 0;
}

TEST(snapshots_carry_restarts_laggards_and_new_members)
{
    struct cluster c;
    form_with(&c, 40);
    int leader = cluster_leader(&c);
    struct cluster_node *n = &c.nodes[leader], *laggard = &c.nodes[(leader + 1) % 3];
    int64_t expected = 0;
    for (int i = 0; i < 50; i++, expected += PRODUCER_ID_BLOCK)
        assert_int_equal(allocate(n), expected);
    node_stop(laggard, true);
    for (int i = 0; i < 150; i++, expected += PRODUCER_ID_BLOCK)
        assert_int_equal(allocate(n), expected);
    assert_true(has_snapshot(n));
    assert_int_equal(node_start(laggard), 0);     /* too far behind, so it gets a snapshot */
    assert_int_equal(node_start(&c.nodes[3]), 0); /* a new member gets a snapshot, too */
    wait_applied(laggard, applied(n));
    wait_applied(&c.nodes[3], applied(n));
    for (int i = 0; i < 100; i++, expected += PRODUCER_ID_BLOCK)
        assert_int_equal(allocate(&c.nodes[i % 4]), expected);
    for (int i = 0; i < 4; i++)
        node_stop(&c.nodes[i], true);
    for (int i = 0; i < 4; i++)
        assert_int_equal(node_start(&c.nodes[i]), 0);
    assert_true(cluster_leader(&c) >= 0);
    assert_int_equal(allocate(&c.nodes[3]), expected);
    cluster_deinit(&c);
}

static int voters_known_to(struct cluster_node *n)
{
    struct quorum_status status;
    quorum_status(n->q, &status);
    return status.voters_count;
}

/* The node has applied a command since it joined, so its old identity is no longer a member. */
static void wait_voter(struct cluster *c, int leader, int32_t node_id)
{
    struct cluster_node *n = &c->nodes[node_id], *third = &c->nodes[3 - leader - node_id];
    struct quorum_marker m;
    AWAIT(marker_read(n->dir, &m) == 0 && m.raft_id >> 32 != 0);
    AWAIT(voters_known_to(n) == 3);
    /* With the third node stopped, there is a majority only if this node votes. */
    node_stop(third, true);
    assert_true(allocate(n) >= 0);
    assert_int_equal(node_start(third), 0);
    assert_true(cluster_leader(c) >= 0);
}

TEST(a_wiped_voter_comes_back_under_a_new_identity_and_votes)
{
    struct cluster c;
    form(&c);
    assert_int_equal(allocate(&c.nodes[0]), 0);
    int leader = cluster_leader(&c);
    int victim = (leader + 1) % 3;
    node_stop(&c.nodes[victim], true);
    node_wipe(&c.nodes[victim]);
    assert_int_equal(allocate(&c.nodes[leader]), PRODUCER_ID_BLOCK);
    assert_int_equal(node_start(&c.nodes[victim]), 0);
    wait_applied(&c.nodes[victim], applied(&c.nodes[leader]));
    assert_int_equal(allocate(&c.nodes[victim]), 2 * PRODUCER_ID_BLOCK);
    wait_voter(&c, leader, victim);
    cluster_deinit(&c);
}

TEST(strangers_go_to_the_broker_or_away)
{
    struct cluster c;
    form(&c);
    for (int i = 0; i < 2; i++) {
        struct sockaddr_in a = c.nodes[0].socket_address;
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof(a)), 0);
        const char *text = i == 0 ? "Kafka would say something" : "MRQ1\377\377 and noise";
        assert_true(send(fd, text, strlen(text), 0) > 0);
        char byte;
        assert_true(recv(fd, &byte, 1, 0) <= 0); /* the node closed the connection */
        close(fd);
    }
    assert_int_equal(atomic_load(&c.adopted), 1);
    assert_int_equal(allocate(&c.nodes[1]), 0);
    cluster_deinit(&c);
}

TEST(refuses_a_folder_in_use_of_another_node_or_a_taken_port)
{
    struct cluster c;
    form(&c);
    struct quorum_voter alone = {1, c.nodes[1].address};
    struct quorum_options o = {.node_id = 1,
                               .dir = c.nodes[1].dir,
                               .bind_address = "127.0.0.1:0",
                               .voters = &alone,
                               .voters_count = 1,
                               .voter = true};
    struct quorum *q;
    assert_int_equal(quorum_start(&o, &q), -EBUSY);
    node_stop(&c.nodes[1], true);
    o.node_id = 2;
    assert_int_equal(quorum_start(&o, &q), -EINVAL);
    o.node_id = 1;
    o.bind_address = c.nodes[0].address;
    assert_int_equal(quorum_start(&o, &q), -EADDRINUSE);
    cluster_deinit(&c);
}

static void note_error(void *arg, enum error_code err, struct slice value)
{
    enum error_code *out = arg;
    (void)value;
    *out = err;
}

TEST(pending_commands_get_their_own_results)
{
    struct cluster c;
    struct quorum_pending good, bad;
    struct allocate_producer_ids ids = {1};
    struct delete_topic nothing = {.topic_id = UUID_ZERO};
    form(&c);
    struct quorum *q = c.nodes[0].q;
    int64_t first = allocate(&c.nodes[0]), block = allocate(&c.nodes[0]) - first;
    quorum_submit(q, COMMAND(allocate_producer_ids, &ids), WAIT_MS, nullptr, nullptr);
    quorum_begin(q, COMMAND(allocate_producer_ids, &ids), WAIT_MS, &good);
    quorum_begin(q, COMMAND(delete_topic, &nothing), WAIT_MS, &bad);
    assert_int_equal(quorum_wait(&bad), ERR_UNKNOWN_TOPIC_ID);
    assert_string_not_equal(bad.reason.text, "");
    assert_int_equal(quorum_wait(&good), ERR_NONE);
    assert_int_equal(allocate(&c.nodes[0]), first + 4 * block); /* the one without done() counts */
    cluster_deinit(&c);
}

TEST(a_command_that_would_hold_up_the_log_is_refused)
{
    struct quorum q = {0};
    struct buffer value = {0}, command = {0};
    enum error_code err = ERR_NONE;
    memset(buffer_reserve(&value, QUORUM_COMMAND_BYTES_MAX), 7, QUORUM_COMMAND_BYTES_MAX);
    value.size = QUORUM_COMMAND_BYTES_MAX;
    command_encode_put_group(
        &command, &(struct put_group){.group = SLICE("g"), .value = buffer_slice(&value)});
    assert_int_equal(inbox_init(&q.inbox), 0);
    submit_init(&q);
    quorum_submit_in_term(&q, 0, buffer_slice(&command), WAIT_MS, note_error, &err);
    assert_int_equal(inbox_drain(&q.inbox), 1);
    assert_int_equal(err, ERR_RECORD_LIST_TOO_LARGE);
    assert_int_equal(q.queue_count, 0);
    inbox_deinit(&q.inbox);
    buffer_deinit(&value);
    buffer_deinit(&command);
}
