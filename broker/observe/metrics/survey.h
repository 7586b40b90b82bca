/*
 * What a scrape has to ask for: the committed offsets of all groups, which are in the metadata's
 * database, and the offsets of partitions, which their leaders know.
 *
 *   scans thread: groups_read() -> HTTP thread: one question to each leader -> where a group lags,
 *   one more about the age of the records -> done()
 *
 * A leader that does not answer in time leaves its numbers out.
 */
#pragma once

#include "broker/core/net/net.h"
#include "broker/observe/metrics/metrics.h"
#include "coord/quorum/quorum.h"
#include "proto/base/map.h"

#define SURVEY_UNKNOWN -1

/* The offsets of a partition, or SURVEY_UNKNOWN. */
struct survey_partition {
    const struct image_topic *topic;
    int32_t index;
    int32_t leader;
    int64_t start; /* only if all partitions are surveyed */
    int64_t end;   /* the high watermark */
};

/* An offset that a group has committed. Neighbours have the same group and topic. */
struct survey_offset {
    struct slice group;
    int64_t committed;
    struct survey_partition *partition;
    int64_t time_ms; /* the timestamp of that record, or SURVEY_UNKNOWN */
};

struct survey_group {
    struct slice id;
    int members;
};

struct survey_options {
    bool groups;     /* read the groups */
    bool queues;     /* read the share-partitions */
    bool led;        /* only partitions that this broker leads */
    bool partitions; /* all partitions, and not only those for which a group has an offset */
};

struct queue_row;
struct survey;

typedef void survey_done(void *arg);

/* done() is called once, on `thread`, after this function returned. Until survey_free() the results
 * do not change. */
struct survey *survey_start(const struct metrics_parts *from, struct net_thread *thread,
                            const struct survey_options *options, survey_done *done, void *arg)
    ON(NET);
/* If it has not ended, done() will not be called. NULL is allowed. */
void survey_free(struct survey *s) ON(NET);

const struct image *survey_image(const struct survey *s); /* NULL: there is none yet */
const struct survey_group *survey_groups(const struct survey *s, size_t *count);
const struct survey_offset *survey_offsets(const struct survey *s, size_t *count);
/* Returns the partitions, in the image's order if all are surveyed. */
struct survey_partition *const *survey_partitions(const struct survey *s, size_t *count);
/* The share-partitions, by group and topic. */
const struct queue_row *survey_queues(const struct survey *s, size_t *count);
