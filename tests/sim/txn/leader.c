/* A partition's leader. A transaction's first batch waits until the partition is added to the
 * transaction in the metadata, as in broker/core/coordinators/txn_append.c. Markers end open
 * transactions. */
#include "proto/records.h"
#include "replication/log/log_txn.h"
#include "tests/sim/node.h"

static void refuse(struct sim *s, int n, const struct message *m, enum error_code err)
{
    struct message *answer =
        message_new(m->kind == MSG_MARKER ? MSG_MARKED : MSG_TXN_PRODUCED, n, m->from);
    answer->id = m->id;
    answer->index = m->index;
    answer->producer = m->producer;
    answer->err = err;
    post(s, answer);
}

static void append(struct sim *s, int n, struct message *m)
{
    enum error_code err =
        node_append(s, n, m, m->kind == MSG_MARKER ? MSG_MARKED : MSG_TXN_PRODUCED);
    if (err != ERR_NONE)
        refuse(s, n, m, err);
}

void txn_marker_take(struct sim *s, int n, struct message *m)
{
    struct partition *p = s->nodes[n].replicas[m->index].partition;
    struct control_record marker = {.type = m->txn.commit ? CONTROL_COMMIT : CONTROL_ABORT,
                                    .coordinator_epoch = m->txn.coordinator_epoch};
    struct batch_header header;
    m->acks = -1;
    batch_build_control(&m->bytes, m->txn.producer_id, m->txn.epoch, &marker,
                        MARKER_ID + (int64_t)++s->order);
    CHECK(batch_header_decode(buffer_slice(&m->bytes), &header) == 0);
    enum error_code err = partition_check_leader(p, -1);
    if (err == ERR_NONE)
        err = log_check_marker(partition_log(p), &header, marker.coordinator_epoch,
                               m->txn.version >= 2);
    if (err != ERR_NONE)
        refuse(s, n, m, err);
    else
        append(s, n, m);
}

void txn_produce_take(struct sim *s, int n, struct message *m)
{
    struct partition *p = s->nodes[n].replicas[m->index].partition;
    struct log *log = partition_log(p);
    struct batch_header h;
    enum error_code err = partition_check_leader(p, -1);
    int64_t base_offset, append_time_ms;
    CHECK(batch_header_decode(buffer_slice(&m->bytes), &h) == 0);
    if (err != ERR_NONE) {
        refuse(s, n, m, err);
        return;
    }
    if (partition_check_producer(p, &h, node_wall_ms(s, n), &err, &base_offset, &append_time_ms) !=
            PRODUCER_OK ||
        log_txn_is_open(log, h.producer_id, h.producer_epoch)) {
        append(s, n, m);
        return;
    }
    struct command_txn_partition at = {{{9}}, m->index};
    const struct image_slot *slot = txn_slot(s, n, m->producer);
    struct add_to_txn c = {.producer = {txn_name(m->producer), h.producer_id, h.producer_epoch},
                           .partitions = &at,
                           .partitions_count = 1,
                           .now_ms = node_stamp_ms(s, n),
                           .slot_epoch = slot != nullptr ? slot->epoch : 0};
    struct buffer command = {0};
    command_encode_add_to_txn(&command, &c);
    struct queued *q = node_submit(s, n, COMMAND_ADD_TO_TXN, &command);
    struct message *held = message_new(m->kind, m->from, m->to);
    *held = *m;
    m->bytes = (struct buffer){0};
    held->offset = log_txn_marker(log, h.producer_id);
    held->fetch.leader_epoch = partition_leader_epoch(p);
    q->held = held;
}

void txn_added(struct sim *s, int n, struct message *held, enum error_code err)
{
    struct partition *p = s->nodes[n].replicas[held->index].partition;
    struct batch_header h;
    CHECK(batch_header_decode(buffer_slice(&held->bytes), &h) == 0);
    bool unchanged = p != nullptr && partition_role(p) == PARTITION_LEADER &&
                     partition_leader_epoch(p) == held->fetch.leader_epoch &&
                     log_txn_marker(partition_log(p), h.producer_id) == held->offset;
    if (err == ERR_NONE && !unchanged)
        err = ERR_NOT_LEADER_OR_FOLLOWER; /* the client retries */
    if (err != ERR_NONE)
        refuse(s, n, held, err);
    else
        append(s, n, held);
}
