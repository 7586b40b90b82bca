/*
 * A member of a consumer group, by Kafka's newer protocol (KIP-848): the coordinator decides who
 * reads what, and the member adds and removes partitions of its reader.
 */
#pragma once

#include "cli/records/reader.h"

enum commits {
    COMMIT_READ, /* the partitions of which something was read */
    COMMIT_ALL,  /* also where the others begin, as Java's consumer does */
    COMMIT_NEVER
};

struct member {
    struct cluster *cluster;
    struct reader *reader;
    struct slice group;
    const struct slice *topics;
    int32_t topics_count;
    struct uuid *ids;        /* of the topics, in the same order */
    struct position without; /* where to begin without a committed offset */
    enum commits commits;
    char id[UUID_TEXT_SIZE];
    int32_t epoch; /* 0: it is not in the group */
    struct channel *coordinator;
    int64_t beat_ms, commit_ms; /* when to send the next heartbeat, and the next commit */
    int64_t lost_ms;            /* since when heartbeats get no answer; 0: the last one got one */
};

/* Where auto.offset.reset says to begin: POSITION_BEGINNING, POSITION_BEFORE_END or
 * POSITION_NONE. */
enum position_kind reset_position(const struct settings *s);
void member_start(struct member *m, struct cluster *c, struct reader *r, struct slice group,
                  const struct slice *topics, int32_t topics_count);
/* Sends what is due: heartbeats, and the offsets of records that were printed. Returns an exit
 * status. */
[[nodiscard]] int member_turn(struct member *m);
/* How long reader_turn() may wait. */
int member_wait_ms(const struct member *m);
/* Leaves the group. With `printed`, it commits before. Returns an exit status. */
[[nodiscard]] int member_stop(struct member *m, bool printed);

/* --- For members of share groups, too --- */

/* Connects to the coordinator, unless that is done. Returns Kafka's error code if there is none
 * now, or if this user may not ask for it. */
int16_t member_connect(struct member *m);
void member_disconnect(struct member *m);
/* Asks the coordinator. Returns false if there is none now. */
bool member_ask(struct member *m, int16_t api_key, int16_t version_max, const void *in, void *out);
/* Plans the next heartbeat after an error. Returns an exit status. */
int member_beat_failed(struct member *m, int16_t error, struct slice message);
