/*
 * The offsets of one OffsetCommit or TxnOffsetCommit request. They are checked one by one and
 * committed together, and each gets its own result.
 */
#pragma once

#include "broker/core/requests/request.h"
#include "coord/metadata/command.h"

/* How the offsets of a request are checked, and when they expire. */
struct offsets_rules {
    bool by_id;           /* the client names topics by id */
    int64_t metadata_max; /* offset.metadata.max.bytes */
    int64_t now_ms;       /* self_stamp_ms() */
    int64_t retention_ms; /* what an old client asks for; -1: the broker's setting */
    /* The client may not commit anything with this request, and every offset gets this error. */
    enum error_code refusal;
};

struct offsets_asked {
    struct offsets_rules rules;
    const struct image *image;    /* the request's */
    struct command_offset *right; /* the offsets that passed the checks */
    int16_t **results;            /* where the result of each is written */
    int32_t count;
};

/* Allocates room for `count` offsets in the request's arena. */
struct offsets_asked *offsets_asked_new(struct request *req, size_t count,
                                        const struct offsets_rules *rules);
/* Finds a topic of the request. Returns an error if it is unknown, or if the client may not commit
 * offsets for it. */
enum error_code offsets_asked_topic(struct request *req, const struct offsets_asked *all,
                                    struct slice name, struct uuid id,
                                    const struct image_topic **topic) ON(NET);
/* Checks an offset and adds it. `err` is its topic's. `offset` has the client's values; this
 * function sets the topic and the times. A refusal is written to *error_code, which must not
 * move. */
void offsets_asked_add(struct offsets_asked *all, const struct image_topic *topic,
                       enum error_code err, struct command_offset offset, int16_t *error_code);
/* Writes the result of the commit to every offset that passed the checks. One whose topic was
 * deleted meanwhile gets an error: the metadata skips it, so an undelete would not have it. */
void offsets_asked_answer(const struct request *req, const struct offsets_asked *all,
                          enum error_code err);

/* Defines API_offsets(), which checks all offsets of a request and fills the answer's topics. Both
 * requests have the same topics, but the generated structs are different ones. */
#define OFFSETS_ASKED(api)                                                                         \
    static struct offsets_asked *api##_offsets(struct request *req,                                \
                                               const struct offsets_rules *rules)                  \
    {                                                                                              \
        thread_assert(&NET);                                                                       \
        const struct api##_request *in = req->in;                                                  \
        struct api##_response *out = req->out;                                                     \
        size_t all_count = 0;                                                                      \
        FOR_EACH (t, in->topics, in->topics_count)                                                 \
            all_count += (size_t)MAX(t->partitions_count, 0);                                      \
        struct offsets_asked *all = offsets_asked_new(req, all_count, rules);                      \
        out->topics = api##_topic_result_array(&req->arena, in->topics_count);                     \
        out->topics_count = in->topics_count;                                                      \
        for (int i = 0; i < in->topics_count; i++) {                                               \
            const struct api##_topic *t = &in->topics[i];                                          \
            struct api##_topic_result *o = &out->topics[i];                                        \
            const struct image_topic *topic = nullptr;                                             \
            enum error_code err = offsets_asked_topic(req, all, t->name, t->topic_id, &topic);     \
            o->name = t->name;                                                                     \
            o->topic_id = t->topic_id;                                                             \
            o->partitions = api##_partition_result_array(&req->arena, t->partitions_count);        \
            o->partitions_count = t->partitions_count;                                             \
            for (int k = 0; k < t->partitions_count; k++) {                                        \
                const struct api##_partition *p = &t->partitions[k];                               \
                struct command_offset offset = {.partition = p->partition_index,                   \
                                                .offset = p->committed_offset,                     \
                                                .leader_epoch = p->committed_leader_epoch,         \
                                                .metadata = p->committed_metadata};                \
                o->partitions[k].partition_index = p->partition_index;                             \
                offsets_asked_add(all, topic, err, offset, &o->partitions[k].error_code);          \
            }                                                                                      \
        }                                                                                          \
        return all;                                                                                \
    }
