/* One number for the whole state. The order of all parts is fixed. */
#include "coord/metadata/metadata.h"

#include "coord/image/image_resources.h"
#include "coord/image/image_shares.h"
#include "coord/image/image_tier.h"
#include "coord/metadata/metadata_internal.h"
#include "proto/wire.h"

static void digest_configs(struct wire_writer *w, const struct image_config *configs, int count)
{
    wire_put_count(w, true, true, count);
    FOR_EACH (config, configs, count) {
        wire_put_bytes(w, true, true, config->name);
        wire_put_bytes(w, true, true, config->value);
    }
}

static void digest_ids(struct wire_writer *w, const int32_t *ids, int count)
{
    wire_put_count(w, true, true, count);
    FOR_EACH (id, ids, count)
        wire_put_i32(w, *id);
}

static void digest_reports(struct wire_writer *w, const struct image_partition *p)
{
    struct buffer text = {0};
    for (int i = 0; i < p->reports_count; i++)
        log_report_print(&p->reports[i], &text);
    wire_put_bytes(w, true, true, buffer_slice(&text));
    buffer_deinit(&text);
}

static void digest_tier(struct wire_writer *w, const struct image_tier *head)
{
    if (head == NULL)
        return;
    wire_put_i64(w, head->version);
    wire_put_i64(w, head->life);
    wire_put_i64(w, head->start_offset);
    wire_put_i64(w, head->end_offset);
    wire_put_i32(w, head->last_epoch);
    wire_put_i64(w, head->bytes);
    wire_put_i64(w, head->objects);
    wire_put_bytes(w, true, true, head->index);
}

static void digest_broker(struct wire_writer *w, const struct image_broker *b)
{
    wire_put_i32(w, b->node_id);
    wire_put_uuid(w, b->incarnation);
    wire_put_i64(w, b->epoch);
    wire_put_bool(w, b->fenced);
    wire_put_bool(w, b->starting);
    wire_put_bool(w, b->shutting_down);
    wire_put_i32(w, b->level);
    wire_put_bytes(w, true, true, b->rack);
    wire_put_i8(w, b->demotion.kind);
    wire_put_i32(w, b->demotion.count);
    wire_put_bytes(w, true, true, b->demotion.cause);
    wire_put_bytes(w, true, true, b->demotion.partitions);
    wire_put_count(w, true, true, b->endpoints_count);
    FOR_EACH (endpoint, b->endpoints, b->endpoints_count) {
        wire_put_bytes(w, true, true, endpoint->listener);
        wire_put_bytes(w, true, true, endpoint->host);
        wire_put_i32(w, endpoint->port);
        wire_put_i16(w, endpoint->security_protocol);
    }
}

static void digest_topic(struct wire_writer *w, const struct image_topic *topic)
{
    wire_put_bytes(w, true, true, topic->name);
    wire_put_uuid(w, topic->id);
    wire_put_count(w, true, true, topic->partitions_count);
    FOR_EACH (p, topic->partitions, topic->partitions_count) {
        wire_put_i32(w, p->leader);
        wire_put_i32(w, p->leader_epoch);
        wire_put_i32(w, p->partition_epoch);
        digest_ids(w, p->replicas, p->replicas_count);
        digest_ids(w, p->isr, p->isr_count);
        digest_ids(w, p->elr, p->elr_count);
        wire_put_i32(w, p->successor);
        wire_put_i32(w, p->last_known_leader);
        digest_ids(w, p->offline, p->offline_count);
        wire_put_bool(w, p->awaits_leader);
        digest_ids(w, p->unsure, p->unsure_count);
        digest_reports(w, p);
        digest_tier(w, p->tier);
        digest_ids(w, p->adding, p->adding_count);
        digest_ids(w, p->removing, p->removing_count);
    }
    digest_configs(w, topic->configs, topic->configs_count);
    topic_mirror_digest(topic, w);
}

static void digest_access(struct wire_writer *w, const struct image *img)
{
    int users_count, tokens_count, acls_count;
    const struct image_token *tokens = image_tokens(img, &tokens_count);
    const struct image_user *users = image_users(img, &users_count);
    const struct acl *acls = image_acls(img, &acls_count);
    wire_put_bytes(w, true, true, image_scram_secret(img));
    FOR_EACH (user, users, users_count) {
        wire_put_bytes(w, true, true, user->name);
        wire_put_i8(w, user->mechanism);
        wire_put_i32(w, user->credential.iterations);
        wire_put_bytes(w, true, true, user->credential.salt);
        wire_put_bytes(w, true, true, user->credential.stored_key);
        wire_put_bytes(w, true, true, user->credential.server_key);
    }
    FOR_EACH (token, tokens, tokens_count) {
        wire_put_bytes(w, true, true, token->id);
        wire_put_bytes(w, true, true, token->owner);
        wire_put_bytes(w, true, true, token->requester);
        wire_put_bytes(w, true, true, token->renewers);
        wire_put_bytes(w, true, true, token->fingerprint);
        wire_put_i64(w, token->issue_ms);
        wire_put_i64(w, token->expiry_ms);
        wire_put_i64(w, token->max_ms);
    }
    FOR_EACH (acl, acls, acls_count) {
        wire_put_i8(w, (int8_t)acl->resource);
        wire_put_i8(w, (int8_t)acl->pattern);
        wire_put_i8(w, (int8_t)acl->operation);
        wire_put_i8(w, (int8_t)acl->permission);
        wire_put_bytes(w, true, true, acl->name);
        wire_put_bytes(w, true, true, acl->principal);
        wire_put_bytes(w, true, true, acl->host);
    }
}

static void digest_shares(struct wire_writer *w, const struct image *img)
{
    int count;
    const struct image_share *shares = image_shares(img, &count);
    FOR_EACH (share, shares, count) {
        wire_put_bytes(w, true, true, share->group);
        wire_put_uuid(w, share->topic_id);
        wire_put_i32(w, share->partition);
        wire_put_i32(w, share->state_partition);
        wire_put_i64(w, share->epoch);
        wire_put_i64(w, share->start_offset);
    }
}

static void digest_image(struct wire_writer *w, const struct image *img)
{
    wire_put_bytes(w, true, true, img->cluster_id);
    FOR_EACH (b, img->brokers, img->brokers_count)
        digest_broker(w, *b);
    FOR_EACH (topic, img->topics, img->topics_count)
        digest_topic(w, *topic);
    FOR_EACH (slot, img->slots, COORDINATOR_SLOTS) {
        wire_put_i32(w, slot->node_id);
        wire_put_i32(w, slot->epoch);
    }
    digest_configs(w, img->broker_configs, img->broker_configs_count);
    const struct image_resources *rs = img->resources;
    for (int i = 0; rs != NULL && i < rs->count; i++) {
        wire_put_i8(w, rs->items[i].kind);
        wire_put_bytes(w, true, true, rs->items[i].name);
        digest_configs(w, rs->items[i].configs, rs->items[i].configs_count);
    }
    digest_access(w, img);
    digest_shares(w, img);
}

uint64_t metadata_digest(const struct metadata *m)
{
    struct buffer bytes = {0};
    struct wire_writer w;
    wire_writer_init(&w, &bytes);
    digest_image(&w, m->img);
    wire_put_i64(&w, m->next_producer_id);
    FOR_EACH (stream, m->streams.items, m->streams.count) {
        wire_put_i32(&w, stream->node_id);
        wire_put_uuid(&w, stream->incarnation);
        wire_put_i64(&w, stream->used_index);
        wire_put_i64(&w, stream->sequence);
        wire_put_bytes(&w, true, true, stream->results);
    }
    metadata_txns_digest(m, &w);
    wire_writer_deinit(&w);
    uint64_t hash = 0xcbf29ce484222325u;
    for (size_t i = 0; i < bytes.size; i++)
        hash = (hash ^ bytes.data[i]) * 0x100000001b3u;
    buffer_deinit(&bytes);
    return hash;
}
