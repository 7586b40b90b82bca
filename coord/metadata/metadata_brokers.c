/* Brokers: registration, fencing and shutdown. Also the cluster's id, and blocks of producer
 * ids. */
#include <stdio.h>

#include "coord/image/cordon.h"
#include "coord/image/demotion.h"
#include "coord/image/image_resources.h"
#include "coord/image/level_history.h"
#include "coord/metadata/metadata_internal.h"
#include "proto/base/mutant.h"

constexpr int ENDPOINTS_MAX = 16;

static void level_begin(struct apply *a, int64_t level)
{
    char text[24];
    struct image_config *configs = nullptr;
    int count = 0;
    snprintf(text, sizeof(text), "%lld", (long long)level);
    configs_put(&configs, &count, SLICE(LEVEL_FEATURE), slice_from_text(text));
    image_put_resource(apply_image(a), RESOURCE_FEATURE, FEATURES_RESOURCE, configs, count);
    apply_changed(a, (struct change){.kind = CHANGE_RESOURCE,
                                     .number = RESOURCE_FEATURE,
                                     .key = FEATURES_RESOURCE});
}

enum error_code apply_form_cluster(struct apply *a, const struct form_cluster *c)
{
    if (!slice_is_null(a->m->img->cluster_id)) {
        a->value = arena_copy(a->arena, a->m->img->cluster_id);
        return ERR_INVALID_REQUEST;
    }
    struct image *img = apply_image(a);
    img->cluster_id = slice_dup(c->cluster_id);
    apply_changed(a, (struct change){.kind = CHANGE_CLUSTER});
    FOR_EACH (config, c->configs, c->configs_count)
        configs_put(&img->broker_configs, &img->broker_configs_count, config->name, config->value);
    if (c->configs_count > 0)
        apply_changed(a, (struct change){.kind = CHANGE_CONFIG});
    if (c->level > 0)
        level_begin(a, c->level);
    return ERR_NONE;
}

static void broker_changed(struct apply *a, int32_t node_id)
{
    apply_changed(a, (struct change){.kind = CHANGE_BROKER, .node_id = node_id});
}

static enum error_code check_registration(struct apply *a, const struct register_broker *c,
                                          const struct image_broker *old)
{
    if (c->node_id < 0 || uuid_is_zero(c->incarnation) || c->endpoints_count <= 0 ||
        c->endpoints_count > ENDPOINTS_MAX)
        return reason_refuse(&a->reason, ERR_INVALID_REQUEST,
                             "A broker registers with its id and 1 to %d "
                             "listeners",
                             ENDPOINTS_MAX);
    FOR_EACH (endpoint, c->endpoints, c->endpoints_count) {
        if (endpoint->host.size == 0 || endpoint->port < 1 || endpoint->port > 65535)
            return reason_refuse(&a->reason, ERR_INVALID_REQUEST, "A listener has no host or port");
    }
    if (MAX(c->level, LEVEL_FIRST) < level_of(a->m->img))
        return reason_refuse(&a->reason, ERR_UNSUPPORTED_VERSION,
                             "Broker %d runs a version that is too old for the cluster's metadata",
                             c->node_id);
    if (old == nullptr && drain_is_wanted(a->m->img, c->node_id))
        return reason_refuse(
            &a->reason, ERR_BROKER_ID_NOT_REGISTERED,
            "Broker %d was drained: it cannot register until the drain is canceled", c->node_id);
    if (old != nullptr && !old->fenced)
        return reason_refuse(&a->reason, ERR_DUPLICATE_BROKER_REGISTRATION,
                             "Another process with node id %d is alive", c->node_id);
    if (old != nullptr && c->former_epoch < old->epoch)
        return reason_refuse(&a->reason, ERR_STALE_BROKER_EPOCH,
                             "Broker %d has a newer registration than this process", c->node_id);
    return ERR_NONE;
}

enum error_code apply_register_broker(struct apply *a, const struct register_broker *c)
{
    const struct image_broker *old = image_find_broker(a->m->img, c->node_id);
    if (old != nullptr && uuid_equal(old->incarnation, c->incarnation)) {
        apply_answer_int64(a, old->epoch);
        return ERR_NONE;
    }
    enum error_code err = check_registration(a, c, old);
    if (err != ERR_NONE)
        return err;
    /* A broker that is not registered may still have partitions, if it was unregistered before.
     * Nothing is known about its disk then, so its last stop does not count as clean. */
    bool clean = old != nullptr && (c->clean_epoch == old->epoch ||
                                    (MUTANT(MUTANT_ANY_CLEAN_STOP_COUNTS) && c->clean_epoch >= 0));
    struct image_broker values = {.node_id = c->node_id,
                                  .incarnation = c->incarnation,
                                  .epoch =
                                      old != nullptr ? MAX(a->index, old->epoch + 1) : a->index,
                                  .fenced = true,
                                  .starting = level_of(a->m->img) >= LEVEL_LOGS_COMPARED,
                                  .rack = c->rack,
                                  .level = (int)MAX(c->level, LEVEL_FIRST),
                                  .endpoints = c->endpoints,
                                  .endpoints_count = c->endpoints_count};
    image_put_broker(apply_image(a), image_broker_copy(&values));
    broker_changed(a, c->node_id);
    replicas_return(a, c->node_id);
    if (!clean)
        partitions_reconsider(a, c->node_id, c->new_disk != 0);
    apply_answer_int64(a, values.epoch);
    return ERR_NONE;
}

static enum error_code check_change(struct apply *a, const struct broker_change *c)
{
    const struct image_broker *b = image_find_broker(a->m->img, c->node_id);
    if (b == nullptr)
        return reason_refuse(&a->reason, ERR_BROKER_ID_NOT_REGISTERED,
                             "Broker %d is not registered", c->node_id);
    if (c->broker_epoch != -1 && c->broker_epoch != b->epoch)
        return reason_refuse(&a->reason, ERR_STALE_BROKER_EPOCH, "Broker %d has epoch %lld",
                             c->node_id, (long long)b->epoch);
    return ERR_NONE;
}

/* Returns whether the broker was in another state. */
static bool state_store(struct apply *a, int32_t node_id, bool fenced, bool shutting_down)
{
    const struct image_broker *b = image_find_broker(a->m->img, node_id);
    if (b->fenced == fenced && b->shutting_down == shutting_down && !b->starting)
        return false;
    struct image_broker *edited = image_edit_broker(apply_image(a), node_id);
    edited->fenced = fenced;
    edited->starting = false;
    edited->shutting_down = shutting_down;
    broker_changed(a, node_id);
    return true;
}

static void brokers_changed(struct apply *a)
{
    partitions_reconsider(a, -1, false);
    slots_assign(a);
}

static enum error_code set_state(struct apply *a, const struct broker_change *c, bool fenced,
                                 bool shutting_down)
{
    enum error_code err = check_change(a, c);
    if (err == ERR_NONE && state_store(a, c->node_id, fenced, shutting_down))
        brokers_changed(a);
    return err;
}

/* A fenced broker keeps `shutting_down`, so that a late message does not unfence it. */
enum error_code apply_fence_broker(struct apply *a, const struct broker_change *c)
{
    const struct image_broker *b = image_find_broker(a->m->img, c->node_id);
    return set_state(a, c, true, b != nullptr && b->shutting_down);
}

enum error_code apply_fence_brokers(struct apply *a, const struct fence_brokers *c)
{
    bool changed = false;
    FOR_EACH (dead, c->brokers, c->brokers_count) {
        const struct image_broker *b =
            image_find_registration(a->m->img, dead->node_id, dead->broker_epoch);
        if (b != nullptr)
            changed = state_store(a, dead->node_id, true, b->shutting_down) || changed;
    }
    if (changed)
        brokers_changed(a);
    return ERR_NONE;
}

enum error_code apply_unfence_broker(struct apply *a, const struct broker_change *c)
{
    const struct image_broker *b = image_find_broker(a->m->img, c->node_id);
    if (b != nullptr && b->shutting_down)
        return reason_refuse(&a->reason, ERR_INVALID_REQUEST, "Broker %d is shutting down",
                             c->node_id);
    return set_state(a, c, false, false);
}

enum error_code apply_shutdown_broker(struct apply *a, const struct broker_change *c)
{
    const struct image_broker *b = image_find_broker(a->m->img, c->node_id);
    return set_state(a, c, b != nullptr && b->fenced, true);
}

enum error_code apply_demote_broker(struct apply *a, const struct demote_broker *c)
{
    enum error_code err = check_change(a, &c->broker);
    if (err != ERR_NONE)
        return err;
    if (!demotion_is_valid(&c->demotion))
        return reason_refuse(&a->reason, ERR_INVALID_REQUEST, "The demotion is malformed");
    struct image_demotion *d = &image_edit_broker(apply_image(a), c->broker.node_id)->demotion;
    slice_free(d->cause);
    slice_free(d->partitions);
    *d = c->demotion;
    d->cause = slice_dup(d->cause);
    d->partitions = slice_dup(d->partitions);
    broker_changed(a, c->broker.node_id);
    brokers_changed(a);
    return ERR_NONE;
}

enum error_code apply_unregister_broker(struct apply *a, const struct broker_change *c)
{
    enum error_code err = check_change(a, c);
    if (err != ERR_NONE)
        return err;
    image_remove_broker(apply_image(a), c->node_id);
    broker_changed(a, c->node_id);
    brokers_changed(a);
    return ERR_NONE;
}

enum error_code apply_allocate_producer_ids(struct apply *a, const struct allocate_producer_ids *c)
{
    (void)c;
    int64_t first = a->m->next_producer_id;
    if (first > INT64_MAX - PRODUCER_ID_BLOCK)
        return ERR_UNKNOWN_SERVER_ERROR;
    if (!MUTANT(MUTANT_PRODUCER_IDS_REPEAT))
        a->m->next_producer_id = first + PRODUCER_ID_BLOCK;
    apply_changed(a,
                  (struct change){.kind = CHANGE_PRODUCER_IDS, .number = a->m->next_producer_id});
    apply_answer_int64(a, first);
    return ERR_NONE;
}
