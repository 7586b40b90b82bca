/*
 * The metadata of a backup may name objects that compaction has replaced and deleted since. So the
 * leader saves its head in the store before it deletes such objects. A restored cluster takes that
 * head if its own is too old. The partition then goes on with the newer records: the older values
 * of their keys are gone.
 *
 *   key    that of a page, and ".head". Its BYTES are the version up to which replaced objects go
 *   bytes  format int8, last epoch int32, the head's index
 */
#include <errno.h>
#include <stdio.h>

#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "proto/wire.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/job_internal.h"

#define ENDING ".head"
constexpr int HEADER_SIZE = 5;
constexpr int OWN_EPOCHS = 5000; /* half of what a restore adds to each leader epoch */

static void saved_key(const struct job *job, const struct tier_entry *saved,
                      char key[STORE_KEY_SIZE])
{
    tier_entry_key(&job->place, saved, key);
    size_t at = strlen(key);
    snprintf(key + at, STORE_KEY_SIZE - at, ENDING);
}

bool saved_key_parse(const struct job *job, const char *key, struct tier_entry *out)
{
    char page[STORE_KEY_SIZE];
    const char *ending = strrchr(key, '.');
    if (ending == nullptr || strcmp(ending, ENDING) != 0)
        return false;
    snprintf(page, sizeof(page), "%.*s", (int)(ending - key), key);
    return tier_key_parse(&job->place, page, out);
}

/* --- Saving --- */

struct tier_entry saved_encode(const struct job *job, int64_t gone_version, struct buffer *bytes)
{
    uint8_t header[HEADER_SIZE] = {TIER_FORMAT};
    wire_store(header + 1, (uint64_t)job->head.last_epoch, 4);
    buffer_append(bytes, header, sizeof(header));
    buffer_append_slice(bytes, job->head.index);
    struct tier_entry saved = {.base_offset = job->head.start_offset,
                               .end_offset = job->head.end_offset,
                               .bytes = gone_version,
                               .crc = crc32c(0, bytes->data, bytes->size),
                               .index_size = (int32_t)bytes->size,
                               .level = 1};
    job_sign(job, &saved);
    return saved;
}

int saved_put(struct job *job, const struct tier_entry *saved, struct slice bytes)
{
    struct store_part part = {.bytes = bytes.data, .size = (int64_t)bytes.size};
    struct store_call call = {.parts = &part, .parts_count = 1};
    saved_key(job, saved, call.key);
    int err = job_call(job->hands, STORE_PUT, &call, job->outcome);
    store_call_deinit(&call);
    return err;
}

/* --- Taking --- */

/* newest->version stays 0 if there is none. *gone_version is the highest of the generation of the
 * job's head: an earlier leader may have deleted more than the last one. */
static int find_newest(struct job *job, struct tier_entry *newest, int64_t *gone_version)
{
    struct store_call list = {0};
    struct tier_entry e;
    int err;
    tier_folder_key(&job->place, list.key);
    do {
        vec_clear(&list.keys);
        err = job_call(job->hands, STORE_LIST, &list, job->outcome);
        FOR_EACH (key, list.keys.items, list.keys.count) {
            if (!saved_key_parse(job, key->text, &e))
                continue;
            if (tier_entry_is_older(newest, &e))
                *newest = e;
            if (e.generation == job->index.compaction.generation)
                *gone_version = MAX(*gone_version, e.bytes);
        }
    } while (err == 0 && list.more.size > 0);
    store_call_deinit(&list);
    return err;
}

/* Whether its leader may have deleted what the job's head names, or what follows that. */
static bool is_needed(const struct job *job, const struct tier_entry *saved, int64_t gone_version)
{
    int64_t own = job->index.compaction.generation;
    return saved->generation < job->options->generation && saved->version >= job->head.life &&
           saved->end_offset >= job->head.end_offset &&
           saved->end_offset > job->head.start_offset &&
           (saved->generation > own ||
            (saved->generation == own && gone_version > job->head.version));
}

/* It must not replace records that were written after the restore. An earlier restore from the same
 * backup has used the same epochs as this one. Its head fits only a log that has none of them. */
static bool fits_log(struct job *job, int64_t end_offset, int32_t last_epoch)
{
    bool fits = false;
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    int64_t log_end = p != nullptr ? log_end_offset(p->log) : 0;
    if (p != nullptr && last_epoch < job->leader_epoch)
        fits = log_epoch_at(p->log, MIN(end_offset, log_end) - 1) <= last_epoch;
    else if (p != nullptr)
        fits = log_epoch_at(p->log, log_end - 1) < job->leader_epoch - OWN_EPOCHS;
    mutex_unlock(&job->r->lock);
    return fits;
}

static int take(struct job *job, const struct tier_entry *saved, struct slice bytes)
{
    struct partition_tier next = {.start_offset = saved->base_offset,
                                  .end_offset = saved->end_offset,
                                  .last_epoch = (int32_t)wire_load(bytes.data + 1, 4)};
    struct tier_index index = tier_index_decode(
        slice_of(bytes.data + HEADER_SIZE, bytes.size - HEADER_SIZE), next.start_offset);
    if (!fits_log(job, next.end_offset,
                  MAX(next.last_epoch, tier_epoch_at(&index, next.end_offset - 1))))
        return 0;
    LOG_WARN("a restored partition goes on with newer records, because it was compacted since",
             "topic=" SLICE_FMT " partition=%d end=%lld new_end=%lld", SLICE_ARG(job->r->topic),
             job->r->index, (long long)job->head.end_offset, (long long)next.end_offset);
    index.compaction.replaced_version = job->head.version + 1;
    int err = job_commit(job, &index, &next);
    return err != 0 ? err : 1;
}

int saved_take(struct job *job)
{
    struct tier_entry saved = {0};
    struct store_call call = {0};
    int64_t gone_version = 0;
    int err = find_newest(job, &saved, &gone_version);
    if (err != 0 || saved.version == 0 || !is_needed(job, &saved, gone_version))
        return err;
    saved_key(job, &saved, call.key);
    call.size = saved.index_size;
    err = job_call(job->hands, STORE_GET, &call, job->outcome);
    struct slice bytes = buffer_slice(&call.bytes);
    saved.level = 0; /* it has the key of a page, but other content */
    if (err == 0 &&
        (bytes.size < HEADER_SIZE || !tier_entry_matches(&saved, bytes) ||
         !tier_index_is_valid(slice_of(bytes.data + HEADER_SIZE, bytes.size - HEADER_SIZE)))) {
        snprintf(job->outcome->reason, STORE_REASON_SIZE, "a saved head is damaged: %.200s",
                 call.key);
        err = -EBADMSG;
    }
    if (err == 0)
        err = take(job, &saved, bytes);
    store_call_deinit(&call);
    return err;
}
