/* The heads of tiered partitions. Only a partition's leader changes its head, so a replaced leader
 * can leave nothing but garbage in the store. */
#include "coord/image/image_tier.h"
#include "coord/image/level_history.h"
#include "coord/metadata/metadata_internal.h"
#include "proto/base/mutant.h"

constexpr int INDEX_BYTES_MAX = 64 << 10;

static struct image_tier head_of(const struct image_partition *p)
{
    struct image_tier head = {.last_epoch = -1};
    const struct image_tier *now = p->tier;
    if (now == nullptr)
        return head;
    return (struct image_tier){.version = now->version,
                               .life = now->life,
                               .start_offset = now->start_offset,
                               .end_offset = now->end_offset,
                               .last_epoch = now->last_epoch,
                               .bytes = now->bytes,
                               .objects = now->objects,
                               .index = now->index};
}

static void head_store(struct apply *a, struct uuid topic_id, int32_t index,
                       struct image_tier *head)
{
    head->version++;
    if (head->start_offset >= head->end_offset) {
        head->end_offset = head->start_offset;
        head->last_epoch = -1;
        head->bytes = head->objects = 0;
        head->index = SLICE("");
    }
    struct image_tier *next = image_tier_copy(head);
    struct image_partition *p = &image_edit_topic(apply_image(a), topic_id)->partitions[index];
    image_tier_unref(p->tier);
    p->tier = next;
    apply_changed(a,
                  (struct change){.kind = CHANGE_TIER, .topic_id = topic_id, .partition = index});
}

static void epoch_pass(struct apply *a, struct uuid topic_id, int32_t index, int32_t epoch)
{
    struct image_partition *p = &image_edit_topic(apply_image(a), topic_id)->partitions[index];
    p->leader_epoch = epoch + 1;
    p->partition_epoch++;
    image_partition_drop_reports(p, -1);
    apply_changed(
        a, (struct change){.kind = CHANGE_PARTITION, .topic_id = topic_id, .partition = index});
}

enum error_code apply_tier_commit(struct apply *a, const struct tier_commit *c)
{
    const struct image_topic *topic = image_find_topic_by_id(a->m->img, c->topic_id);
    const struct image_partition *p = image_find_partition(topic, c->partition);
    if (p == nullptr)
        return ERR_UNKNOWN_TOPIC_ID;
    if (c->leader_epoch != p->leader_epoch && !MUTANT(MUTANT_TIER_COMMIT_OF_ANY_EPOCH))
        return ERR_FENCED_LEADER_EPOCH;
    bool leaves = level_of(a->m->img) >= LEVEL_TIER_HOLDS && p->tier != nullptr &&
                  (image_tier_has_records(p->tier) || c->version == TIER_RAISE_START);
    if (!image_topic_is_tiered(a->m->img, topic) && !leaves)
        return ERR_INVALID_CONFIG;
    struct image_tier head = head_of(p);
    if (c->version == TIER_RAISE_START && c->start_offset <= head.start_offset)
        return ERR_NONE;
    if (c->version != TIER_RAISE_START) {
        if (c->version != head.version)
            return ERR_INVALID_UPDATE_VERSION;
        bool anew = c->end_offset == -1;
        if ((c->end_offset < head.end_offset && !anew) || c->index.size > INDEX_BYTES_MAX ||
            c->last_epoch == INT32_MAX)
            return ERR_INVALID_REQUEST;
        head.life = anew ? head.version + 1 : head.life;
        head.end_offset = c->end_offset;
        head.last_epoch = c->last_epoch;
        head.bytes = c->bytes;
        head.objects = c->objects;
        head.index = c->index;
    }
    head.start_offset = MAX(head.start_offset, c->start_offset);
    head_store(a, c->topic_id, c->partition, &head);
    /* A restored cluster may take the head of an earlier restore from the same backup, which has
     * come to later epochs. Those of a partition's records must not go back. */
    if (c->version != TIER_RAISE_START && c->last_epoch > c->leader_epoch)
        epoch_pass(a, c->topic_id, c->partition, c->last_epoch);
    return ERR_NONE;
}

/* A head with records stays until its leader gives it up (replication/tier/leave.c). The new leader
 * epoch tells that leader which followers know of the switch. */
void tier_switch(struct apply *a, struct uuid topic_id, bool on)
{
    int32_t count = image_find_topic_by_id(a->m->img, topic_id)->partitions_count;
    for (int32_t i = 0; i < count; i++) {
        const struct image_partition *p =
            &image_find_topic_by_id(a->m->img, topic_id)->partitions[i];
        struct image_tier head = head_of(p);
        if (level_of(a->m->img) >= LEVEL_TIER_HOLDS && image_tier_has_records(p->tier)) {
            if (p->leader >= 0)
                epoch_pass(a, topic_id, i, p->leader_epoch);
        } else if (!on) {
            head.life = head.version + 1;
            head.end_offset = head.start_offset;
            head_store(a, topic_id, i, &head);
        }
    }
}

void metadata_load_tier(struct metadata *m, struct uuid topic_id, int32_t partition,
                        const struct image_tier *head)
{
    m->img = image_own(m->img);
    struct image_topic *topic = image_edit_topic(m->img, topic_id);
    CHECK(partition >= 0 && partition < topic->partitions_count);
    topic->partitions[partition].tier = image_tier_copy(head);
}
