/*
 * Reads partitions from their leaders, several at a time, and follows leaders that change. Fetches
 * wait at the broker, so nothing is asked in a loop.
 */
#pragma once

#include "cli/client/offsets.h"
#include "cli/records/format.h"

struct reader_part {
    struct slice topic; /* owned by the caller */
    int32_t partition, leader;
    int64_t position;  /* the next record's offset */
    int64_t asked;     /* the position in the last request; answers to others are ignored */
    int64_t stop;      /* the first offset that is not wanted; INT64_MAX: none */
    int64_t stop_ms;   /* the same by time; INT64_MAX: none */
    int64_t committed; /* for the caller */
    bool at_end;       /* the last answer had no records after the position */
    bool lost;         /* the position is not in the partition any more */
    bool unreadable;   /* the user was told that the broker cannot read it */
    bool done;
    struct uuid topic_id; /* zero: any topic of that name is read */
    bool is_former;       /* another topic has the name now, so the position means nothing there */
};

/* Called for each record. Returns false to stop reading after this record. */
typedef bool reader_deliver(void *arg, const struct shown *record);

struct reader {
    struct cluster *cluster;
    VEC(struct reader_part) parts;
    int8_t isolation; /* 1: only what was committed */
    bool stop_at_end; /* a partition is done when its end is reached */
    reader_deliver *deliver;
    void *arg;
    bool stopped;         /* deliver() returned false */
    bool leaders_unknown; /* leaders have to be looked up again */
    int64_t looked_ms, heard_ms;
    struct buffer scratch;
};

void reader_start(struct reader *r, struct cluster *c, reader_deliver *deliver, void *arg);
void reader_stop(struct reader *r);
void reader_add(struct reader *r, struct slice topic, int32_t partition, int64_t position);
/* Lets these partitions, which were added, end at a position. Returns an exit status. */
[[nodiscard]] int reader_stop_at(struct reader *r, const struct place *places, size_t count,
                                 struct position to);
/* Sends the fetches that are due, waits for answers for at most wait_ms, and delivers them. A
 * signal ends the waiting. Returns an exit status. */
[[nodiscard]] int reader_turn(struct reader *r, int wait_ms);
bool reader_is_done(const struct reader *r);
/* Looks the leaders up again if `leaders_unknown` is set. Returns an exit status. */
[[nodiscard]] int reader_find_leaders(struct reader *r);

struct batch_header;
struct record;
struct shown reader_shown(struct slice topic, int32_t partition, int32_t broker,
                          const struct batch_header *h, const struct record *record);
