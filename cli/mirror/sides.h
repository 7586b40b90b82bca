/* A mirror as its commands see it: what this cluster says of it, and a connection to its source. */
#pragma once

#include "cli/args.h"
#include "cli/client/offsets.h"

struct sides {
    struct cluster *here, source;
    struct describe_mirrors_mirror mirror;
    struct describe_mirrors_topic **topics; /* those that the command names, or all */
    size_t count;
};

/* These two refuse a broker that has no mirrors, and print the error of the answer. */
[[nodiscard]] int mirrors_describe(struct cluster *c, const struct describe_mirrors_request *in,
                                   struct describe_mirrors_response *out);
[[nodiscard]] int mirror_alter(struct cluster *c, const struct alter_mirror_request *in,
                               struct alter_mirror_response *out);
/* Returns STATUS_REFUSED if one of them is a problem. */
int findings_print(const struct cluster *c, const struct mirror_finding *findings, int32_t count);

/* The first word is the mirror, the others are topics. Call sides_close() also after an error. */
[[nodiscard]] int sides_open(struct sides *s, struct cluster *c, const struct args *a);
void sides_close(struct sides *s);

/* The next question connects again. The second one says so, and waits a moment. */
void connections_close(struct cluster *c);
void connections_renew(struct cluster *c);

/* Like offsets_ask(), but it waits for a broker that is down, and says the errors of the places. */
[[nodiscard]] int offsets_await(struct cluster *c, struct place *places, size_t count,
                                int8_t isolation);

/* The offsets of one partition on one side. */
struct bounds {
    int32_t leader;
    int64_t start, stable, end;
    bool moved; /* the end has moved while the others were read */
};
/* One for each partition of the topic, in the cluster's arena. *count is 0 without the topic. */
[[nodiscard]] int bounds_read(struct cluster *c, struct slice topic, struct bounds **out,
                              int32_t *count);

/* A partition, and where its leader was last. */
struct lead {
    struct cluster *cluster;
    struct slice topic;
    int32_t partition, leader;
};
/* Asks the leader once. The answer is in `arena`. Returns false if there is none. */
[[nodiscard]] bool lead_ask(struct lead *l, int16_t api_key, int16_t version_max, const void *in,
                            struct arena *arena, void *out);
/* Call it after an error. If it returns true, the leader was looked up again and the request may be
 * repeated. Errors that do not pass, and the deadline (clock_monotonic_ms), return false. */
bool lead_again(struct lead *l, int16_t error_code, int64_t deadline_ms);
constexpr int LEAD_PATIENCE_MS = 60000;
