/* Nodes whose addresses change. */
#include "tests/unit/coord/quorum/quorum_cluster.h"
#include "tests/unit/unit.h"

/* Gives the node a new address. The configured list of voters points to it, and so changes too. */
static void move(struct cluster_node *n)
{
    char host[INET_ADDRSTRLEN];
    n->socket_address = own_address();
    inet_ntop(AF_INET, &n->socket_address.sin_addr, host, sizeof(host));
    snprintf(n->address, sizeof(n->address), "%s:%d", host, ntohs(n->socket_address.sin_port));
}

static void start_all(struct cluster *c)
{
    for (int i = 0; i < NODES; i++)
        assert_int_equal(node_start(&c->nodes[i]), 0);
}

static void stop_all(struct cluster *c)
{
    for (int i = 0; i < NODES; i++)
        node_stop(&c->nodes[i], true);
}

/* Checks that all nodes, including the standby, know the leader, and that producer ids continue
 * after the block `before`. Returns the last block allocated. */
static int64_t goes_on(struct cluster *c, int64_t before)
{
    assert_int_not_equal(cluster_leader(c), -1);
    int64_t now = 0;
    for (int i = 0; i < NODES; i++) {
        now = allocate(&c->nodes[i]);
        assert_int_equal(now, before + (i + 1) * PRODUCER_ID_BLOCK);
    }
    return now;
}

TEST(cluster_that_moved_as_a_whole_goes_on)
{
    struct cluster c;
    cluster_init(&c);
    start_all(&c);
    int64_t last = goes_on(&c, -PRODUCER_ID_BLOCK);
    for (int round = 0; round < 2; round++) {
        stop_all(&c);
        for (int i = 0; i < NODES; i++)
            move(&c.nodes[i]);
        start_all(&c);
        last = goes_on(&c, last);
    }
    cluster_deinit(&c);
}

/* A voter that has moved connects to the other voters. These tell their brokers where it is. */
static void await_told(const struct cluster *c, const struct cluster_node *moved)
{
    char host[QUORUM_ADDRESS_SIZE];
    int32_t port = 0;
    for (int i = 0; i < 3; i++) {
        int64_t end = clock_monotonic_ms() + WAIT_MS;
        do {
            assert_true(clock_monotonic_ms() < end);
            usleep(2000);
        } while (!quorum_address(c->nodes[i].q, moved->id, host, &port) ||
                 port != ntohs(moved->socket_address.sin_port));
    }
}

/* The configuration of the nodes that still run has the old addresses. */
TEST(nodes_move_one_after_the_other)
{
    struct cluster c;
    cluster_init(&c);
    start_all(&c);
    int64_t last = goes_on(&c, -PRODUCER_ID_BLOCK);
    for (int i = 0; i < NODES; i++) {
        node_stop(&c.nodes[i], false);
        move(&c.nodes[i]);
        assert_int_equal(node_start(&c.nodes[i]), 0);
        last = goes_on(&c, last);
        if (i < 3)
            await_told(&c, &c.nodes[i]);
    }
    stop_all(&c);
    start_all(&c);
    goes_on(&c, last);
    cluster_deinit(&c);
}

/* One node has a wrong address for a voter. Either nothing listens there, or another voter does. */
TEST(wrong_address_in_one_file_is_made_up_for)
{
    struct cluster c;
    cluster_init(&c);
    start_all(&c);
    int64_t last = goes_on(&c, -PRODUCER_ID_BLOCK);
    char nobody[] = "127.0.0.1:1";
    char *const wrong[] = {nobody, c.nodes[2].address};
    for (int i = 0; i < 2; i++) {
        stop_all(&c);
        c.voters[1].address = wrong[i];
        assert_int_equal(node_start(&c.nodes[0]), 0);
        c.voters[1].address = c.nodes[1].address;
        for (int k = 1; k < NODES; k++)
            assert_int_equal(node_start(&c.nodes[k]), 0);
        last = goes_on(&c, last);
    }
    cluster_deinit(&c);
}

/* As when a backup is tried out while the cluster runs. */
TEST(copy_at_other_addresses_leaves_the_cluster_alone)
{
    struct cluster c, copy;
    char command[160];
    cluster_init(&c);
    cluster_init(&copy);
    start_all(&c);
    int64_t last = goes_on(&c, -PRODUCER_ID_BLOCK), copied = last;
    stop_all(&c);
    snprintf(command, sizeof(command), "cp -r %s/* %s/", c.dir, copy.dir);
    assert_int_equal(system(command), 0);
    start_all(&c);
    for (int i = 0; i < NODES; i++) {
        assert_int_equal(node_start(&copy.nodes[i]), 0);
        last = goes_on(&c, last);
    }
    goes_on(&copy, copied);
    goes_on(&c, last);
    cluster_deinit(&copy);
    cluster_deinit(&c);
}
