/* What the jobs share. Their functions return 0 or -errno. */
#pragma once

#include "replication/log/log_doubt.h"
#include "replication/log/log_parts.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_internal.h"
#include "replication/tier/job.h"

struct job {
    struct replica *r;
    struct tier_work *work;
    const struct tier_options *options;
    const struct tier_hands *hands;
    struct tier_outcome *outcome;
    struct tier_place place;
    int32_t leader_epoch;
    bool any_role;
    /* As job_look() has found them. */
    struct partition_tier head; /* its index is in `bytes` */
    struct tier_index index;
    struct buffer bytes;
    int64_t start_offset; /* partition_start_offset() */
    int64_t held_offset;  /* for DELETE_RECORDS */
    struct log_config config;
    /* The page of each level that was read last. */
    struct tier_entry page_entries[TIER_LEVELS];
    struct buffer pages[TIER_LEVELS];
};

/* job.c */
/* The partition while it is led here in the job's epoch, or with any_role; else NULL. The replica's
 * lock is held. */
struct partition *job_partition(const struct job *job);
[[nodiscard]] int job_look(struct job *job);
/* Runs one call. An error is noted in the outcome. */
[[nodiscard]] int job_call(const struct tier_hands *hands, enum store_op op,
                           struct store_call *call, struct tier_outcome *outcome);
int job_store_error(const struct store_call *call, struct tier_outcome *outcome);
/* *entries is valid until another page of the same level is read. */
[[nodiscard]] int job_page(struct job *job, const struct tier_entry *page, struct slice *entries);
/* The first object that ends above `offset`. -ESTALE: there is none. After other errors, *object is
 * the page that could not be read. */
[[nodiscard]] int job_object(struct job *job, int64_t offset, struct tier_entry *object);
/* The page can only be committed on the job's version. sweep.c relies on that. */
[[nodiscard]] int job_put_page(struct job *job, struct slice entries, struct tier_entry *page);
void job_forget_pages(struct job *job);
/* Marks an entry as written by this job. */
void job_sign(const struct job *job, struct tier_entry *entry);
[[nodiscard]] int job_commit(struct job *job, const struct tier_index *index,
                             const struct partition_tier *next);
/* Commits more objects, on the head as it is now. `end_offset` may lie after a hole. */
[[nodiscard]] int job_append(struct job *job, struct slice entries, int64_t end_offset);

/* upload.c */
bool upload_is_due(struct tier_work *work, struct partition *p, const struct tier_options *options,
                   int64_t now_ms);
[[nodiscard]] int upload_run(struct job *job);

/* read_back.c */
constexpr int READ_BACK_OBJECTS = 8;
struct read_back_check {
    struct tier_entry objects[READ_BACK_OBJECTS];
    int count;         /* becomes the number of those before the first bad one */
    int64_t from, end; /* the chunks with these offsets are read, besides all footers */
};
[[nodiscard]] int read_back_check_objects(struct job *job, struct read_back_check *check);
/* Notes that the footers of this range, which the head names, were read. */
void read_back_seen(struct job *job, int64_t from, int64_t end);
bool read_back_is_due(struct tier_work *work, struct partition *p,
                      const struct tier_options *options, int64_t now_ms);
[[nodiscard]] int read_back_run(struct job *job);

/* upload_again.c. -ENODATA: this replica cannot do it. */
[[nodiscard]] int upload_again(struct job *job, const struct tier_entry *lost);

/* leave.c. 1: it has committed. */
[[nodiscard]] int leave_run(struct job *job);

/* first_copy.c */
void first_copy_begin(struct job *job, struct tier_compaction *compaction);
bool first_copy_is_broken(const struct partition *p);
[[nodiscard]] int first_copy_mend(struct job *job); /* 1: it has committed; 0: nothing was broken */

/* compact.c. compact_is_due() also drops a round that cannot go on. */
bool compact_is_due(struct tier_work *work, const struct partition *p,
                    const struct tier_options *options, int64_t now_ms);
[[nodiscard]] int compact_run(struct job *job);
void compact_drop(struct tier_work *work);

/* saved.c. The entry of a saved head has `gone_version` as its bytes. */
struct tier_entry saved_encode(const struct job *job, int64_t gone_version, struct buffer *bytes);
[[nodiscard]] int saved_put(struct job *job, const struct tier_entry *saved, struct slice bytes);
bool saved_key_parse(const struct job *job, const char *key, struct tier_entry *out);
[[nodiscard]] int saved_take(struct job *job); /* 1: it has committed; 0: there is none to take */

/* adopt.c: the head ends below the local start. */
[[nodiscard]] int adopt_run(struct job *job, int64_t local_start, int64_t high_watermark);
/* expire.c */
[[nodiscard]] int expire_run(struct job *job);
/* The end of the first object that these limits keep; INT64_MAX: they keep none. */
[[nodiscard]] int expire_first_kept(struct job *job, struct log_limits limits, int64_t *end_offset);
/* sweep.c */
void sweep_note_past(struct tier_work *work, const struct partition *p,
                     const struct tier_options *options, int64_t now_ms);
[[nodiscard]] int sweep_run(struct job *job, struct tier_floor floor, bool orphans_too);
