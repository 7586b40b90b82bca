/*
 * Groups and committed offsets. They are rows of the database and are not kept in memory here. The
 * slot's epoch protects them: a command of a coordinator that was replaced is refused, even when it
 * arrives late.
 */
#include "coord/image/level_history.h"
#include "coord/metadata/metadata_internal.h"
#include "proto/base/mutant.h"

enum error_code check_slot(struct apply *a, int32_t slot, int32_t epoch, struct slice group)
{
    if (slot < 0 || slot >= COORDINATOR_SLOTS || slot != image_slot_of(group))
        return reason_refuse(&a->reason, ERR_INVALID_REQUEST,
                             "Slot %d does not coordinate this group", slot);
    if (MUTANT(MUTANT_SLOT_EPOCH_IGNORED))
        return ERR_NONE;
    if (a->m->img->slots[slot].epoch != epoch || a->m->img->slots[slot].node_id < 0)
        return ERR_NOT_COORDINATOR;
    return ERR_NONE;
}

enum error_code apply_put_group(struct apply *a, const struct put_group *c)
{
    enum error_code err = check_slot(a, c->slot, c->slot_epoch, c->group);
    if (err == ERR_NONE)
        apply_changed(a, (struct change){.kind = CHANGE_GROUP, .key = c->group, .value = c->value});
    if (err == ERR_NONE && slice_is_null(c->value))
        shares_forget_group(a, c->group);
    return err;
}

enum error_code apply_put_group_parts(struct apply *a, const struct put_group_parts *c)
{
    enum error_code err = check_slot(a, c->slot, c->slot_epoch, c->group);
    if (err != ERR_NONE)
        return err;
    enum change_kind kind = c->whole ? CHANGE_GROUP : CHANGE_GROUP_HEAD;
    apply_changed(a, (struct change){.kind = kind, .key = c->group, .value = c->head});
    FOR_EACH (part, c->parts, c->parts_count)
        apply_changed(a, (struct change){.kind = CHANGE_GROUP_PART, .key = c->group, .part = part});
    return ERR_NONE;
}

bool commit_is_late(const struct apply *a, const struct command_offset *row)
{
    return image_find_topic(a->m->img, row->topic) == nullptr;
}

bool commits_newest(const struct apply *a)
{
    return level_of(a->m->img) >= LEVEL_NEWEST_OFFSETS;
}

enum error_code check_offsets(struct apply *a, const struct commit_offsets *c)
{
    FOR_EACH (row, c->offsets, c->offsets_count) {
        if (row->partition < 0 || (row->offset < 0 && !commits_newest(a)))
            return reason_refuse(&a->reason, ERR_INVALID_REQUEST, "An offset must not be negative");
    }
    return ERR_NONE;
}

enum error_code apply_commit_offsets(struct apply *a, const struct commit_offsets *c)
{
    enum error_code err = check_slot(a, c->slot, c->slot_epoch, c->group);
    if (err == ERR_NONE)
        err = check_offsets(a, c);
    if (err != ERR_NONE)
        return err;
    bool newest = commits_newest(a);
    FOR_EACH (row, c->offsets, c->offsets_count) {
        if (commit_is_late(a, row))
            continue;
        apply_changed(a, (struct change){.kind = CHANGE_OFFSET,
                                         .number = newest,
                                         .key = c->group,
                                         .topic = row->topic,
                                         .partition = row->partition,
                                         .offset = row->offset,
                                         .leader_epoch = row->leader_epoch,
                                         .value = row->metadata,
                                         .commit_time_ms = row->commit_time_ms,
                                         .expire_time_ms = row->expire_time_ms});
    }
    return ERR_NONE;
}

enum error_code apply_delete_offsets(struct apply *a, const struct delete_offsets *c)
{
    enum error_code err = check_slot(a, c->slot, c->slot_epoch, c->group);
    if (err != ERR_NONE)
        return err;
    if (c->partitions_count < 0)
        apply_changed(a, (struct change){.kind = CHANGE_OFFSET_GONE,
                                         .number = commits_newest(a),
                                         .key = c->group,
                                         .topic = SLICE_NULL,
                                         .partition = -1});
    FOR_EACH (row, c->partitions, c->partitions_count)
        apply_changed(a, (struct change){.kind = CHANGE_OFFSET_GONE,
                                         .number = commits_newest(a),
                                         .key = c->group,
                                         .topic = row->topic,
                                         .partition = row->partition});
    return ERR_NONE;
}
