/* Metadata: brokers, topics and leaders from the newest image that this node has applied. It also
 * creates missing topics automatically. */
#include "broker/core/cluster/suspects.h"
#include "broker/core/cluster/wiring.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/dead_end.h"
#include "broker/core/requests/request.h"
#include "broker/features/mirror/task/choice.h"
#include "broker/features/offsets_topic/topic.h"
#include "broker/features/registry/sites.h"
#include "broker/handlers/cluster/controller_told.h"
#include "broker/handlers/topics/topic_create.h"
#include "broker/node.h"
#include "broker/observe/audit/audit.h"
#include "coord/image/image_tier.h"
#include "coord/image/topic_rules.h"
#include "proto/base/clock.h"
#include "proto/base/map.h"

constexpr int VERSION_ID_FIELD = 10;
constexpr int VERSION_BY_ID = 12;
constexpr int HOLD_MS_MAX = 400; /* how long an answer waits for the new leaders of a dead broker */
constexpr int COMING_MS_MAX = 2000; /* and how long for the logs of a new topic */
constexpr int HOLD_LOOK_MS = 5;

/* librdkafka needs to see brokers that were fenced a moment ago (departures.h). Java's admin client
 * must not see them: it tries to connect to every listed broker, for up to a minute. Java's
 * consumers and producers do not need them. Programs with librdkafka use many different software
 * names, so the Java client is the one that is excluded. */
static bool lists_departed(const struct request *req)
{
    return !conn_is_of_java(req->conn);
}

static bool all_fenced(const struct image *img)
{
    for (int i = 0; i < img->brokers_count; i++)
        if (!img->brokers[i]->fenced)
            return false;
    return true;
}

/* After a restart of all nodes, all brokers are fenced for a while. They are listed then, because
 * an empty list makes librdkafka forget all addresses, also those of its bootstrap servers. */
static void brokers_fill(struct request *req, struct metadata_response *out)
{
    const struct image *img = req->image;
    bool departed = lists_departed(req), all = departed && all_fenced(img);
    out->brokers = metadata_broker_array(&req->arena, img->brokers_count);
    for (int i = 0; i < img->brokers_count; i++) {
        const struct image_broker *b = img->brokers[i];
        struct metadata_broker *o = &out->brokers[out->brokers_count];
        bool listed =
            all || !b->fenced || (departed && wiring_left_lately(req->node->wiring, b->node_id));
        if (!listed || !request_endpoint(req, b, &o->host, &o->port))
            continue;
        o->node_id = b->node_id;
        o->rack = b->rack;
        out->brokers_count++;
    }
}

static void partition_fill(struct request *req, const struct image_partition *p, int32_t index,
                           struct metadata_partition *o)
{
    o->partition_index = index;
    o->leader_id = p->leader;
    o->leader_epoch = p->leader_epoch;
    o->replica_nodes = p->replicas;
    o->replica_nodes_count = p->replicas_count;
    o->isr_nodes = p->isr;
    o->isr_nodes_count = p->isr_count;
    o->offline_replicas = request_offline_replicas(req, p, &o->offline_replicas_count);
    if (p->leader < 0)
        o->error_code = ERR_LEADER_NOT_AVAILABLE;
}

static void topic_fill(struct request *req, const struct image_topic *t,
                       struct metadata_topic_result *o)
{
    thread_assert(&NET);
    const struct metadata_request *in = req->in;
    o->error_code = ERR_NONE;
    o->name = t->name;
    o->topic_id = t->id;
    o->is_internal = topic_name_is_internal(t->name);
    o->topic_authorized_operations = in->include_topic_authorized_operations
                                         ? access_operations(req, ACL_TOPIC, t->name)
                                         : OPERATIONS_NOT_ASKED;
    o->partitions = metadata_partition_array(&req->arena, t->partitions_count);
    o->partitions_count = t->partitions_count;
    for (int32_t i = 0; i < t->partitions_count; i++)
        partition_fill(req, &t->partitions[i], i, &o->partitions[i]);
}

static void all_topics_fill(struct request *req, struct metadata_response *out)
{
    thread_assert(&NET);
    out->topics = metadata_topic_result_array(&req->arena, req->image->topics_count);
    for (int i = 0; i < req->image->topics_count; i++)
        if (access_shows(req, ACL_TOPIC, req->image->topics[i]->name, ACL_DESCRIBE))
            topic_fill(req, req->image->topics[i], &out->topics[out->topics_count++]);
}

/* With an id, Kafka's client sends an empty name instead of null. */
static bool is_by_id(const struct metadata_topic *t)
{
    return slice_is_null(t->name) || !uuid_is_zero(t->topic_id);
}

/* Returns true if missing topics are created for this request. */
static bool creates(const struct request *req, const struct metadata_request *in)
{
    return config_number(&req->node->config, CONFIG_AUTO_CREATE) &&
           (in->allow_auto_topic_creation || req->header.api_version < 4) &&
           req->image != nullptr && in->topics_count > 0;
}

static enum error_code missing_error(struct request *req, const struct metadata_topic *in)
{
    thread_assert(&NET);
    if (is_by_id(in))
        return ERR_UNKNOWN_TOPIC_ID;
    if (!topic_name_valid(in->name))
        return ERR_INVALID_TOPIC_EXCEPTION;
    bool created = creates(req, req->in);
    enum error_code err = created ? access_check_topic(req, in->name, ACL_CREATE) : ERR_NONE;
    if (err != ERR_NONE)
        return err;
    /* Clients give up on an unknown topic, but wait for a leader. */
    bool may_exist = dead_end_sends_away(req) || topic_create_is_coming(req, in->name, created);
    return may_exist ? ERR_LEADER_NOT_AVAILABLE : ERR_UNKNOWN_TOPIC_OR_PARTITION;
}

static void wanted_fill(struct request *req, const struct metadata_topic *in,
                        struct metadata_topic_result *o)
{
    thread_assert(&NET);
    bool by_id = is_by_id(in);
    const struct image_topic *t = by_id ? image_find_topic_by_id(req->image, in->topic_id)
                                        : image_find_topic(req->image, in->name);
    enum error_code err =
        t == nullptr && by_id
            ? ERR_NONE
            : access_check(req, ACL_TOPIC, by_id ? t->name : in->name, ACL_DESCRIBE);
    if (t != nullptr && err == ERR_NONE) {
        topic_fill(req, t, o);
        return;
    }
    o->name = by_id ? SLICE_NULL : in->name;
    o->topic_id = in->topic_id;
    o->topic_authorized_operations = OPERATIONS_NOT_ASKED;
    o->error_code = (int16_t)(err != ERR_NONE ? err : missing_error(req, in));
}

/* A topic that is requested twice is answered once. */
static void wanted_topics_fill(struct request *req, const struct metadata_request *in,
                               struct metadata_response *out)
{
    struct map seen = {0};
    for (int i = 0; i < in->topics_count; i++) {
        const struct metadata_topic *t = &in->topics[i];
        struct slice key = is_by_id(t) ? MAP_KEY(t->topic_id) : t->name;
        if (map_put(&seen, key, out) == nullptr)
            wanted_fill(req, t, &out->topics[out->topics_count++]);
    }
    map_deinit(&seen);
}

static bool wants_all(const struct request *req, const struct metadata_request *in)
{
    return in->topics_count < 0 || (req->header.api_version == 0 && in->topics_count == 0);
}

/* Uses the image whose roles this node has taken over. So the answer never names a leader or an ISR
 * that is not in force here yet. */
static void image_in_force(struct request *req)
{
    struct image *img = wiring_image(req->node->wiring);
    if (img == nullptr)
        return;
    image_unref(req->image);
    req->image = img;
}

/* A request that would create a topic also waits for one that another has just created. librdkafka
 * asks on several connections, and gives up its records if it reads "unknown" last. */
static bool names_coming(const struct request *req, const struct metadata_request *in)
{
    struct image *newest = nullptr;
    bool coming = false;
    if (creates(req, in)) {
        FOR_EACH (t, in->topics, in->topics_count) {
            if (coming || is_by_id(t) || image_find_topic(req->image, t->name) != nullptr)
                continue;
            if (newest == nullptr)
                newest = quorum_image(req->node->quorum);
            coming = image_find_topic(newest, t->name) != nullptr;
        }
    }
    image_unref(newest);
    return coming;
}

/* --- Leaders that have probably died --- */

static bool led_by(const struct image_topic *t, const struct suspected *who)
{
    for (int32_t i = 0; t != nullptr && i < t->partitions_count; i++)
        for (int k = 0; k < who->count; k++)
            if (t->partitions[i].leader == who->ids[k])
                return true;
    return false;
}

static bool names_suspect(const struct request *req, const struct metadata_request *in)
{
    const struct image *img = req->image;
    struct suspected who;
    suspects_list(req->node->suspects, clock_monotonic_ms(), &who);
    if (img == nullptr || who.count == 0)
        return false;
    for (int i = 0; wants_all(req, in) && i < img->topics_count; i++)
        if (led_by(img->topics[i], &who))
            return true;
    for (int i = 0; i < in->topics_count; i++) {
        const struct metadata_topic *t = &in->topics[i];
        const struct image_topic *topic =
            is_by_id(t) ? image_find_topic_by_id(img, t->topic_id) : image_find_topic(img, t->name);
        if (led_by(topic, &who))
            return true;
    }
    return false;
}

static void finish(struct request *req)
{
    thread_assert(&NET);
    image_in_force(req);
    const struct metadata_request *in = req->in;
    int64_t held_ms = (clock_monotonic_us() - req->start_us) / 1000;
    if ((held_ms < HOLD_MS_MAX && names_suspect(req, in)) ||
        (held_ms < COMING_MS_MAX && names_coming(req, in))) {
        request_when_any(req, HOLD_LOOK_MS, finish);
        return;
    }
    struct metadata_response *out = req->out;
    out->controller_id = controller_told(req);
    if (self_is_left_behind(&req->node->self) && conn_is_of_command(req->conn))
        out->left_behind = req->node->self.id;
    out->cluster_authorized_operations = in->include_cluster_authorized_operations
                                             ? access_operations_of_cluster(req)
                                             : OPERATIONS_NOT_ASKED;
    if (req->image != nullptr) {
        out->cluster_id = req->image->cluster_id;
        out->generation = in->wants_generation ? image_tier_generation(req->image) : -1;
        if (in->wants_generation)
            out->schemas_stamp = registry_stamp(req->node->subsystems.registry, req->image);
        brokers_fill(req, out);
    }
    if (req->image != nullptr && wants_all(req, in)) {
        all_topics_fill(req, out);
    } else if (req->image != nullptr && in->topics_count > 0) {
        out->topics = metadata_topic_result_array(&req->arena, in->topics_count);
        wanted_topics_fill(req, in, out);
    }
    request_reply(req);
}

/* --- Automatic creation: it is tried once, then the newer image is used for the answer --- */

static void created(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)value;
    if (err == ERR_NONE)
        audit_topic_created(req->node->events, req, *(const struct slice *)arg);
}

/* Kafka always has __consumer_offsets, so whoever may see it gets it. */
static bool is_created(struct request *req, const struct metadata_topic *t)
{
    thread_assert(&NET);
    bool always = offsets_topic_is_meant(t->name);
    bool allowed =
        topic_allows(topic_kind_of_name(t->name), TOPIC_AUTO_CREATE, nullptr) == ERR_NONE;
    if (is_by_id(t) || !(always || (allowed && creates(req, req->in))))
        return false;
    return topic_name_valid(t->name) && image_find_topic(req->image, t->name) == nullptr &&
           access_check(req, ACL_TOPIC, t->name, ACL_DESCRIBE) == ERR_NONE &&
           (always || access_check_topic(req, t->name, ACL_CREATE) == ERR_NONE);
}

/* A name that a mirror chooses is left to it. Otherwise the source's topic could not be copied. */
static bool create_missing(struct request *req, const struct metadata_request *in)
{
    thread_assert(&NET);
    struct submissions *all = nullptr;
    struct claims claims = {0};
    for (int i = 0; i < in->topics_count; i++) {
        if (!is_created(req, &in->topics[i]) ||
            claims_have(&claims, req->image, in->topics[i].name))
            continue;
        if (all == nullptr)
            all = submissions_new(req, config_number(&req->node->config, CONFIG_REQUEST_TIMEOUT_MS),
                                  finish);
        topic_create_default(req, all, &in->topics[i].name, created);
    }
    claims_deinit(&claims);
    if (all == nullptr)
        return false;
    submissions_changed(all); /* another client may have created the topic at the same time */
    submissions_end(req, all);
    return true;
}

/* Versions 10 and 11 have a field for the topic id, but a request must not use it. */
static bool ids_refused(const struct request *req, const struct metadata_request *in)
{
    if (req->header.api_version < VERSION_ID_FIELD || req->header.api_version >= VERSION_BY_ID)
        return false;
    FOR_EACH (t, in->topics, in->topics_count)
        if (slice_is_null(t->name) || !uuid_is_zero(t->topic_id))
            return true;
    return false;
}

static void refuse_all(struct request *req, const struct metadata_request *in,
                       struct metadata_response *out)
{
    thread_assert(&NET);
    out->topics = metadata_topic_result_array(&req->arena, in->topics_count);
    out->topics_count = in->topics_count;
    for (int i = 0; i < in->topics_count; i++) {
        out->topics[i].error_code = ERR_INVALID_REQUEST;
        out->topics[i].name = slice_is_null(in->topics[i].name) ? SLICE("") : in->topics[i].name;
        out->topics[i].topic_id = in->topics[i].topic_id;
        out->topics[i].topic_authorized_operations = OPERATIONS_NOT_ASKED;
    }
    request_reply(req);
}

HANDLER(metadata)
{
    thread_assert(&NET);
    if (ids_refused(req, in)) {
        refuse_all(req, in, out);
        return;
    }
    if (req->image != nullptr && !self_is_left_behind(&req->node->self) && create_missing(req, in))
        return;
    finish(req);
}
