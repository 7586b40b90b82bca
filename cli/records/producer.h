/*
 * Sends records to the leaders of a topic's partitions. A partition has one batch under way and one
 * that fills meanwhile, so that batches grow when records come faster than answers. With a producer
 * id, a batch that has to be sent again is not there twice.
 */
#pragma once

#include "cli/client/cluster.h"
#include "proto/records.h"

struct producer_part {
    int32_t leader;
    struct batch_builder open;
    struct buffer sent; /* the finished batch; size 0: none */
    size_t sent_body;   /* its size before compression */
    int32_t sent_records;
    int32_t sequence; /* of the finished batch, otherwise of the next one */
    int32_t asked;    /* the broker that has the batch in a request; -1: none */
    int64_t since_ms; /* since when it has had records to send, without an acknowledgment */
    int64_t again_ms; /* the earliest time of the next attempt */
};

struct records_producer {
    struct cluster *cluster;
    struct slice topic;
    struct producer_part *parts;
    int32_t parts_count, sticky; /* `sticky` takes records without a key */
    size_t batch_max;            /* it shrinks when the topic refuses larger batches */
    int codec;
    int16_t acks;
    bool by_crc; /* partitions are chosen as librdkafka does, not as Java does */
    int64_t producer_id, delivery_ms;
    int16_t producer_epoch;
    int64_t acknowledged, failed;
    int64_t looked_ms;
    bool leaders_unknown, input_ready;
};

/* Returns an exit status. */
[[nodiscard]] int producer_start(struct records_producer *p, struct cluster *c, struct slice topic);
/* Adds a record; partition -1: by its key. Waits while the partition has no room. Returns an exit
 * status. */
[[nodiscard]] int producer_add(struct records_producer *p, int32_t partition, int64_t timestamp,
                               struct slice key, struct slice value, struct slice headers,
                               int32_t headers_count);
/* Sends what there is, and takes answers. Waits for them for at most wait_ms, or until input_fd
 * (-1: none) can be read: then input_ready is set. Returns an exit status. */
[[nodiscard]] int producer_turn(struct records_producer *p, int input_fd, int wait_ms);
/* Sends what is left, and stops the producer. Returns an exit status, which is 0 only if `added`
 * records were acknowledged. */
[[nodiscard]] int producer_finish(struct records_producer *p, int64_t added);
