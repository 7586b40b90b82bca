/* Compares a mirror's source with the cluster that copies it, in all but the records. */
#pragma once

#include "proto/errors.h"
#include "proto/messages.h"

constexpr int COMPARE_ANY_BROKER = -1;

enum compare_side { AT_SOURCE, AT_COPY };

struct compare_question {
    enum compare_side side;
    int32_t broker;
    int16_t api_key, version_max;
    const void *in;
};

struct compare_order {
    struct slice mirror;
    const struct slice *topics; /* none: all that the mirror chooses */
    int32_t topics_count;
    struct slice accepted; /* besides what the mirror's settings accept */
    struct slice user;     /* of the mirror at the source, who needs no password here */
    bool is_open;          /* this cluster checks neither logins nor ACLs */
    int64_t patience_ms;   /* how long the mirror may take to copy a change */
    /* They were copied just now. So a right that only this cluster has, or an offset that is ahead,
     * was set here, and is only listed. */
    bool rights_are_fresh, offsets_are_fresh;
    /* Fills `out`, whose parts are in the arena. ERR_UNSUPPORTED_VERSION: the broker does not serve
     * the request. ERR_NETWORK_EXCEPTION: it has not answered. */
    enum error_code (*ask)(void *arg, const struct compare_question *q, struct arena *arena,
                           void *out);
    /* GETs these paths from the registry that the mirror's URL names. It may lower *count, to 1 at
     * least. Status 0 comes with the reason why there is no answer. */
    const struct mirror_facts_page *(*get)(void *arg, const struct slice *paths, size_t *count,
                                           struct arena *arena);
    /* Waits a moment. Returns the time since the comparison began, or INT64_MAX to end it. */
    int64_t (*pause)(void *arg);
    void *arg;
};

/* A finding is a problem if something differs or could not be read, and nobody has accepted it. */
struct mirror_finding *compare_run(const struct compare_order *order, struct arena *arena,
                                   int32_t *count);
/* Compares only the brokers' settings, which needs no mirror. All findings are notes. */
struct mirror_finding *compare_brokers(const struct compare_order *order, struct arena *arena,
                                       int32_t *count);

/* A difference has a name such as offsets:billing:orders:0. An entry of the list accepts it if it
 * is that name up to a colon or the end, or "all". */
bool compare_is_accepted(struct slice list, struct slice name);
/* Whether each entry begins with a kind. */
bool compare_accepts_are_valid(struct slice list);
/* The name of a range that was not copied. It has the range's end, so a later loss is a new one. */
struct slice compare_lost_name(struct arena *arena, struct slice topic, int32_t partition,
                               int64_t end_offset);
