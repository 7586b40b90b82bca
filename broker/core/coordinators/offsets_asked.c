/* What OffsetCommit and TxnOffsetCommit share. */
#include "broker/core/coordinators/offsets_asked.h"

#include "broker/core/requests/access.h"
#include "coord/quorum/quorum.h"

struct offsets_asked *offsets_asked_new(struct request *req, size_t count,
                                        const struct offsets_rules *rules)
{
    struct offsets_asked *all = arena_need(&req->arena, sizeof(*all));
    *all = (struct offsets_asked){
        .rules = *rules,
        .image = req->image,
        .right = arena_need(&req->arena, count * sizeof(*all->right)),
        .results = arena_need(&req->arena, count * sizeof(*all->results)),
    };
    return all;
}

enum error_code offsets_asked_topic(struct request *req, const struct offsets_asked *all,
                                    struct slice name, struct uuid id,
                                    const struct image_topic **topic)
{
    const struct image *img = all->image;
    if (all->rules.refusal != ERR_NONE)
        return all->rules.refusal;
    if (all->rules.by_id) {
        *topic = img != nullptr ? image_find_topic_by_id(img, id) : nullptr;
        return *topic != nullptr ? access_check(req, ACL_TOPIC, (*topic)->name, ACL_READ)
                                 : ERR_UNKNOWN_TOPIC_ID;
    }
    *topic = img != nullptr ? image_find_topic(img, name) : nullptr;
    enum error_code err = access_check(req, ACL_TOPIC, name, ACL_READ);
    return err == ERR_NONE && *topic == nullptr ? ERR_UNKNOWN_TOPIC_OR_PARTITION : err;
}

/* Counts characters as Java does: one outside the Basic Multilingual Plane counts as two. */
static int64_t characters(struct slice text)
{
    int64_t count = 0;
    FOR_EACH (byte, text.data, (ptrdiff_t)text.size)
        count += ((*byte & 0xC0) != 0x80) + (*byte >= 0xF0);
    return count;
}

static enum error_code check(const struct offsets_asked *all, const struct image_topic *topic,
                             const struct command_offset *o)
{
    if (image_find_partition(topic, o->partition) == nullptr)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (characters(o->metadata) > all->rules.metadata_max)
        return ERR_OFFSET_METADATA_TOO_LARGE;
    return ERR_NONE; /* any offset: kafkajs commits -2 for "from the beginning" */
}

void offsets_asked_add(struct offsets_asked *all, const struct image_topic *topic,
                       enum error_code err, struct command_offset offset, int16_t *error_code)
{
    const struct offsets_rules *rules = &all->rules;
    *error_code = (int16_t)(err != ERR_NONE ? err : check(all, topic, &offset));
    if (*error_code != ERR_NONE)
        return;
    offset.topic = topic->name;
    offset.commit_time_ms = rules->now_ms;
    offset.expire_time_ms =
        rules->retention_ms < 0
            ? -1
            : rules->now_ms + MIN(rules->retention_ms, INT64_MAX - rules->now_ms);
    if (slice_is_null(offset.metadata))
        offset.metadata = SLICE("");
    all->results[all->count] = error_code;
    all->right[all->count++] = offset;
}

void offsets_asked_answer(const struct request *req, const struct offsets_asked *all,
                          enum error_code err)
{
    if (err == ERR_RECORD_LIST_TOO_LARGE)
        err = ERR_INVALID_COMMIT_OFFSET_SIZE;
    enum error_code unknown =
        all->rules.by_id ? ERR_UNKNOWN_TOPIC_ID : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    struct image *img = quorum_image(req->parts->quorum);
    for (int32_t i = 0; i < all->count; i++) {
        bool is_gone = err == ERR_NONE && img != all->image &&
                       image_find_topic(img, all->right[i].topic) == nullptr;
        *all->results[i] = (int16_t)(is_gone ? unknown : err);
    }
    image_unref(img);
}
