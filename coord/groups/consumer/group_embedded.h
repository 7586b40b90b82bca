/*
 * The data that consumers of the classic protocol put into their metadata and assignments (Kafka's
 * ConsumerProtocol): topic names, partitions and a rack. The coordinator reads and writes it only
 * when a group has members of both protocols.
 */
#pragma once

#include "coord/image/image.h"
#include "coord/metadata/partition_set.h"
#include "proto/base/arena.h"
#include "proto/base/buffer.h"
#include "proto/base/check.h"

struct embedded_subscription {
    int16_t version;
    struct slice *topics;
    int32_t topics_count;
    struct partition_set owned; /* partitions of existing topics only; the caller frees it */
    struct slice rack;          /* null: none */
};

/* The slices point into the metadata, and the array lies in the arena. Returns 0, or -EBADMSG; then
 * nothing has to be freed. */
[[nodiscard]] int embedded_subscription_decode(struct slice metadata, const struct image *img,
                                               struct arena *arena,
                                               struct embedded_subscription *out);
/* Appends to out; sort it afterwards. *custom is set when the assignment has data of the client's
 * own assignor. */
[[nodiscard]] int embedded_assignment_decode(struct slice assignment, const struct image *img,
                                             struct partition_set *out, bool *custom);
void embedded_assignment_encode(const struct partition_set *set, const struct image *img,
                                int16_t version, struct buffer *out);
