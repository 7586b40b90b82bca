/* MirrorFacts: what another cluster needs to change sides with this one. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/scans.h"
#include "broker/features/mirror/control.h"
#include "broker/features/registry/sites.h"
#include "broker/node.h"
#include "coord/image/image_mirrors.h"
#include "coord/metadata/txn.h"
#include "coord/quorum/quorum_mirrors.h"

constexpr int CURRENT_MS = 5000;

struct moment {
    struct arena *arena;
    VEC(struct mirror_facts_transaction) txns;
    VEC(struct mirror_facts_offset) offsets;
};

static void txn_see(void *arg, struct slice id, struct slice value)
{
    struct moment *m = arg;
    struct txn *t;
    CHECK(txn_decode(id, value, &t) == 0);
    struct mirror_facts_transaction now = {t->producer_id, t->epoch, (int8_t)t->state, t->start_ms};
    struct mirror_facts_transaction before = {t->previous_producer_id, INT16_MAX,
                                              TXN_COMPLETE_COMMIT, INT64_MAX};
    vec_push(&m->txns, now);
    if (t->previous_producer_id >= 0)
        vec_push(&m->txns, before);
    txn_free(t);
}

static void offset_see(void *arg, struct slice group, const struct committed_offset *o)
{
    struct moment *m = arg;
    struct mirror_facts_offset row = {arena_copy(m->arena, group), arena_copy(m->arena, o->topic),
                                      o->partition, o->offset, arena_copy(m->arena, o->metadata)};
    vec_push(&m->offsets, row);
}

static int moment_fill(struct request *req, bool whole, struct mirror_facts_response *out)
{
    struct quorum *q = req->node->quorum;
    struct moment m = {.arena = &req->arena};
    struct stored_txn *ending = nullptr;
    int count = 0;
    int err = whole ? quorum_read_moment(q, &(struct moment_visitor){txn_see, offset_see, &m})
                    : quorum_list_txns(q, TXN_PREPARE_COMMIT, TXN_PREPARE_ABORT, m.arena, &ending,
                                       &count);
    FOR_EACH (t, ending, count)
        txn_see(&m, t->id, t->value);
    out->transactions = arena_need(m.arena, (m.txns.count + 1) * sizeof(*out->transactions));
    out->offsets = arena_need(m.arena, (m.offsets.count + 1) * sizeof(*out->offsets));
    FOR_EACH (t, m.txns.items, m.txns.count)
        out->transactions[out->transactions_count++] = *t;
    FOR_EACH (o, m.offsets.items, m.offsets.count)
        out->offsets[out->offsets_count++] = *o;
    vec_deinit(&m.txns);
    vec_deinit(&m.offsets);
    return err;
}

static void topics_fill(const struct image *img, struct arena *arena,
                        struct mirror_facts_response *out)
{
    out->topics = arena_need(arena, ((size_t)img->topics_count + 1) * sizeof(*out->topics));
    FOR_EACH (it, img->topics, img->topics_count) {
        const struct topic_mirror *m = (*it)->mirror;
        if (m == nullptr)
            continue;
        struct slice id =
            image_resource_config(img, RESOURCE_MIRROR, m->name, SLICE(MIRROR_CLUSTER_ID));
        struct mirror_facts_topic *t = &out->topics[out->topics_count++];
        *t = (struct mirror_facts_topic){
            .name = arena_copy(arena, (*it)->name),
            .topic_id = (*it)->id,
            .source_id = m->source_id,
            .mirror = arena_copy(arena, m->name),
            .cluster_id = slice_is_null(id) ? SLICE("") : arena_copy(arena, id),
            .state = m->state,
            .attempt = m->attempt,
            .reason = arena_copy(arena, m->reason),
            .partitions =
                arena_need(arena, (size_t)(*it)->partitions_count * sizeof(*t->partitions)),
            .partitions_count = (*it)->partitions_count};
        for (int32_t i = 0; i < t->partitions_count; i++) {
            struct mirror_partition p = topic_mirror_partition(*it, i);
            t->partitions[i] = (struct mirror_facts_partition){p.end_offset, p.end_epoch,
                                                               p.own_epoch, .commits = SLICE_NULL};
        }
    }
}

static void users_fill(const struct image *img, struct arena *arena,
                       struct mirror_facts_response *out)
{
    int count;
    const struct image_user *users = image_users(img, &count);
    out->users = arena_need(arena, ((size_t)count + 1) * sizeof(*out->users));
    FOR_EACH (u, users, count)
        out->users[out->users_count++] =
            (struct mirror_facts_user){arena_copy(arena, u->name),
                                       u->mechanism,
                                       u->credential.iterations,
                                       arena_copy(arena, u->credential.salt),
                                       arena_copy(arena, u->credential.stored_key),
                                       arena_copy(arena, u->credential.server_key)};
}

static void fill(struct request *req)
{
    const struct mirror_facts_request *in = req->in;
    struct mirror_facts_response *out = req->out;
    struct image *img = quorum_image(req->node->quorum);
    if (in->wants_topics)
        topics_fill(img, &req->arena, out);
    mirror_control_taken_over(req->node->subsystems.mirror, img, in->taken_over,
                              in->taken_over_count);
    if (in->wants_users)
        users_fill(img, &req->arena, out);
    registry_facts(req->node->subsystems.registry, img, in, &req->arena, out);
    if ((in->wants_transactions || in->wants_ending) &&
        moment_fill(req, in->wants_transactions, out) != 0)
        out->error_code = ERR_KAFKA_STORAGE_ERROR;
    image_unref(img);
}

static void is_current(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)arg, (void)value;
    thread_assert(&NET);
    ((struct mirror_facts_response *)req->out)->error_code = (int16_t)err;
    if (err == ERR_NONE)
        scans_reply(req->node->scans, req, fill);
    else
        request_reply(req);
}

/* When a command that changes nothing is applied here, so is all that was decided before it. */
HANDLER(mirror_facts)
{
    thread_assert(&NET);
    if (in->wants_users && (req->conn->tls == nullptr || !access_is_checked(req) ||
                            !slice_is_null(access_principal(req)))) {
        out->error_code = ERR_CLUSTER_AUTHORIZATION_FAILED;
        request_reply(req);
        return;
    }
    request_submit(req, COMMAND(note_mirrored, &(struct note_mirrored){0}), CURRENT_MS, is_current,
                   nullptr);
}
