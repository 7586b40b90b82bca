/* Gives streams groups their settings and events. */
#include "broker/core/coordinators/groups_streams.h"

#include <stdlib.h>

#include "broker/core/config/config_groups.h"
#include "broker/core/config/features.h"
#include "broker/core/coordinators/group_kind.h"
#include "coord/image/image_resources.h"
#include "proto/base/logging.h"

constexpr int USUAL_FRAME_BYTES = 4096;
constexpr int VERSION_TAGS = 1; /* the member knows the status for missing tags */

bool streams_enabled(const struct image *img)
{
    return img != nullptr && feature_level(img, feature_find(SLICE("streams.version"))) > 0;
}

static struct consumer_event configure(struct streams_group *g, const struct kind_event *e)
{
    const struct config *c = e->gs->parts.config;
#define NUMBER(name) (int32_t)config_group_number(c, e->img, e->id, name)
    g->config = (struct streams_config){
        .session_ms = NUMBER("streams.session.timeout.ms"),
        .heartbeat_ms = NUMBER("streams.heartbeat.interval.ms"),
        .size_max = (int32_t)config_number(c, CONFIG_STREAMS_SIZE_MAX),
        .assignment_interval_ms = NUMBER("streams.assignment.interval.ms"),
        .initial_delay_ms = NUMBER("streams.initial.rebalance.delay.ms"),
        .standbys = NUMBER("streams.num.standby.replicas"),
        .offsets_interval_ms = NUMBER("streams.task.offset.interval.ms"),
        .recovery_lag = config_group_number(c, e->img, e->id, "streams.acceptable.recovery.lag"),
    };
#undef NUMBER
    return (struct consumer_event){.img = e->img, .now_ms = e->now_ms};
}

/* --- The kind --- */

static void *make(void)
{
    struct streams_group *g = mem_zalloc(sizeof(*g));
    streams_group_init(g);
    return g;
}

static void release(void *state)
{
    streams_group_deinit(state);
    free(state);
}

static size_t bytes(const void *state)
{
    return streams_group_bytes(state);
}

static void encode(const void *state, int64_t time_ms, struct buffer *out)
{
    streams_group_encode(state, time_ms, out);
}

static int decode(void *state, struct slice blob, const struct kind_event *e, int64_t *time_ms)
{
    struct consumer_event event = configure(state, e);
    return streams_group_decode(state, blob, &event, time_ms);
}

static int32_t members(const void *state)
{
    return (int32_t)((const struct streams_group *)state)->members.count;
}

static const char *state_name(const void *state)
{
    return streams_group_state_name(state);
}

static int64_t deadline(const void *state)
{
    return streams_group_deadline(state);
}

static void tick(void *state, const struct kind_event *e)
{
    struct streams_group *g = state;
    struct consumer_event event = configure(g, e);
    int out = streams_group_tick(g, &event, e->fx);
    if (out > 0)
        LOG_INFO("members of a streams group went silent or did not give tasks up",
                 "group=" SLICE_FMT " members=%d out=%d epoch=%d", SLICE_ARG(e->id), members(g),
                 out, g->epoch);
}

static void postpone(void *state, struct group_break b)
{
    streams_group_postpone(state, b);
}

static void each_session(void *state, group_session_found *found, void *arg)
{
    struct streams_group *g = state;
    MAP_FOR_EACH (entry, &g->members) {
        struct streams_member *m = entry->value;
        found(arg, m->id, &m->session_deadline_ms);
    }
}

static enum error_code check_commit(const void *state, const struct image *img,
                                    const struct group_committer *who,
                                    const struct commit_offsets *c)
{
    (void)img;
    return streams_group_check_commit(state, who->member_id, who->generation, who->modern, c);
}

static const struct given_up *lacks(const void *state, struct slice member_id,
                                    const struct command_offset *row)
{
    return streams_group_lacks(state, member_id, row);
}

static enum error_code check_fetch(const void *state, struct slice member_id, int32_t epoch)
{
    return streams_group_check_fetch(state, member_id, epoch);
}

static bool subscribes(const void *state, struct slice topic)
{
    return streams_group_subscribes(state, topic);
}

static int64_t *connected_us(void *state, struct slice member_id)
{
    struct streams_member *m = map_find(&((struct streams_group *)state)->members, member_id);
    return m != nullptr ? &m->connected_us : nullptr;
}

static_assert(BLOB_STREAMS == STREAMS_BLOB_VERSION, "the kind is found by its blob's first byte");

const struct group_kind STREAMS_KIND = {
    .type = "streams",
    .blob_version = BLOB_STREAMS,
    .make = make,
    .free = release,
    .bytes = bytes,
    .encode = encode,
    .decode = decode,
    .members = members,
    .state_name = state_name,
    .deadline = deadline,
    .tick = tick,
    .postpone = postpone,
    .each_session = each_session,
    .check_commit = check_commit,
    .lacks = lacks,
    .check_fetch = check_fetch,
    .subscribes = subscribes,
    .connected_us = connected_us,
};

/* --- Requests --- */

static void heartbeat(void *state, const struct kind_event *e, void *arg)
{
    struct streams_heartbeat *beat = arg;
    struct consumer_event event = configure(state, e);
    streams_group_heartbeat(state, beat, &event, e->fx);
    struct streams_member *m =
        map_find(&((struct streams_group *)state)->members, beat->in->member_id);
    if (m != nullptr)
        group_note_given_up(e->gs, e->id, &m->given_up);
    vec_push(&e->fx->replies,
             ((struct group_reply){.kind = GROUP_REPLY_HEARTBEAT, .token = e->token}));
}

void groups_streams_heartbeat(struct groups *gs, struct request *req,
                              struct streams_heartbeat *beat, group_replied *done)
{
    const struct streams_group_heartbeat_request *in = beat->in;
    if (req->header.api_version >= VERSION_TAGS)
        beat->required_tags = image_resource_config(req->image, RESOURCE_GROUP, in->group_id,
                                                    SLICE("streams.rack.aware.assignment.tags"));
    struct kind_request r = {
        .kind = &STREAMS_KIND,
        .id = in->group_id,
        .make = in->member_epoch == 0,
        /* The usual heartbeat, and one that leaves, is never refused for memory. */
        .grows =
            in->member_epoch == 0 || (in->member_epoch > 0 && req->frame_size > USUAL_FRAME_BYTES),
        .run = heartbeat,
        .arg = beat,
        .done = done,
    };
    groups_kind_request(gs, req, &r);
}

struct look {
    struct arena *arena;
    struct streams_group_describe_group *out;
};

static void describe(void *state, const struct kind_event *e, void *arg)
{
    struct look *look = arg;
    streams_group_describe(state, e->img, look->arena, look->out);
}

void groups_streams_describe(struct groups *gs, struct arena *arena,
                             struct streams_group_describe_group *out)
{
    struct look look = {arena, out};
    struct kind_request r = {
        .kind = &STREAMS_KIND, .id = out->group_id, .run = describe, .arg = &look};
    out->error_code = (int16_t)groups_kind_look(gs, &r, arena, &out->error_message);
}
