/* The partitions that a command's words name: TOPIC, or TOPIC:0,2. */
#pragma once

#include "cli/client/cluster.h"

/* All of it is in the cluster's arena. The partitions are sorted by topic and number, and each is
 * there once. */
struct chosen {
    struct chosen_partition {
        struct slice topic;
        const struct metadata_partition *p;
    } *items;
    size_t count;
};

/* Without words it chooses all partitions. Returns an exit status. */
[[nodiscard]] int chosen_read(struct cluster *c, char **words, size_t count, struct chosen *out);
/* NULL: it is not chosen. */
const struct chosen_partition *chosen_find(const struct chosen *all, struct slice topic,
                                           int32_t partition);
/* How many partitions from `at` on belong to the same topic. */
int32_t chosen_run(const struct chosen *all, size_t at);

/* Reads "1,2,3" into an array in the arena. `what` is the name of one number. Returns an exit
 * status. */
[[nodiscard]] int numbers_read(struct cluster *c, const char *text, const char *what, int32_t **out,
                               int32_t *count);
struct slice numbers_text(struct cluster *c, const int32_t *numbers, int32_t count);
void numbers_json(struct buffer *b, const char *key, const int32_t *numbers, int32_t count);
