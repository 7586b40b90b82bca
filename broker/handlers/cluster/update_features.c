/* UpdateFeatures (KIP-584, 778): either all updates are made, or none. */
#include <stdio.h>

#include "broker/core/cluster/level_survey.h"
#include "broker/core/config/features.h"
#include "broker/core/requests/request.h"
#include "broker/core/requests/submissions.h"
#include "broker/node.h"
#include "coord/image/image_resources.h"
#include "coord/image/level.h"
#include "coord/metadata/command.h"

enum upgrade_type { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };

static int8_t type_of(const struct request *req, const struct update_features_feature_update *u)
{
    if (req->header.api_version > 0)
        return u->upgrade_type;
    return u->allow_downgrade ? SAFE_DOWNGRADE : UPGRADE;
}

static enum error_code refuse(struct reason *reason, const struct update_features_feature_update *u,
                              const char *why)
{
    return reason_refuse(reason, ERR_INVALID_UPDATE_VERSION,
                         "Invalid update version %d for feature %.*s. %s", u->max_version_level,
                         (int)MIN(u->feature.size, 80), (const char *)u->feature.data, why);
}

static enum error_code check(struct request *req, int index, struct reason *reason)
{
    const struct update_features_request *in = req->in;
    const struct update_features_feature_update *u = &in->feature_updates[index];
    const struct feature *f = feature_find(u->feature);
    int8_t type = type_of(req, u);
    for (int i = 0; i < index; i++)
        if (slice_equal(in->feature_updates[i].feature, u->feature))
            return reason_refuse(reason, ERR_INVALID_REQUEST, "A feature is named twice");
    if (f == nullptr)
        return refuse(reason, u, "This cluster does not support the feature.");
    if (u->max_version_level < f->min || u->max_version_level > f->max) {
        char range[64];
        snprintf(range, sizeof(range), "This cluster only supports versions %d-%d", f->min, f->max);
        return refuse(reason, u, range);
    }
    int16_t now = feature_level(req->image, f);
    if (type < UPGRADE || type > UNSAFE_DOWNGRADE)
        return refuse(reason, u, "The upgrade type is not known.");
    if (u->max_version_level < now && type == UPGRADE)
        return refuse(reason, u, "To lower the version, set the upgrade type to a downgrade.");
    if (u->max_version_level > now && type != UPGRADE)
        return refuse(reason, u, "Cannot downgrade to a newer version.");
    return ERR_NONE;
}

/* Fills in a result for each feature in versions that have it. Later versions have one result for
 * all. */
static void results_fill(struct request *req)
{
    const struct update_features_request *in = req->in;
    struct update_features_response *out = req->out;
    if (req->header.api_version > 1)
        return;
    bool whole_failed = out->error_code != ERR_NONE;
    out->results = update_features_result_array(&req->arena, in->feature_updates_count);
    out->results_count = whole_failed ? 0 : in->feature_updates_count;
    for (int i = 0; i < out->results_count; i++)
        out->results[i].feature = in->feature_updates[i].feature;
}

static void finish(struct request *req)
{
    thread_assert(&NET);
    results_fill(req);
    request_reply(req);
}

static void submit(struct request *req, const struct update_features_request *in,
                   struct update_features_response *out)
{
    thread_assert(&NET);
    int32_t count = in->feature_updates_count;
    struct alter_resource c = {.kind = RESOURCE_FEATURE,
                               .name = FEATURES_RESOURCE,
                               .ops = arena_need(&req->arena, sizeof(*c.ops) * (size_t)count),
                               .ops_count = count};
    for (int i = 0; i < count; i++)
        c.ops[i] = (struct command_config_op){
            in->feature_updates[i].feature, CONFIG_SET,
            arena_printf(&req->arena, "%d", in->feature_updates[i].max_version_level)};
    struct submissions *all = submissions_new(req, in->timeout_ms, finish);
    submissions_add(req, all, COMMAND(alter_resource, &c), &out->error_code, &out->error_message);
    submissions_end(req, all);
}

static void conclude(struct request *req, enum error_code err, const char *reason) ON(NET)
{
    const struct update_features_request *in = req->in;
    struct update_features_response *out = req->out;
    if (err == ERR_NONE && !in->validate_only && in->feature_updates_count > 0) {
        submit(req, in, out);
        return;
    }
    out->error_code = (int16_t)err;
    if (err != ERR_NONE)
        out->error_message = arena_printf(
            &req->arena,
            "The update failed for all features since the following feature had an error: %s",
            reason);
    finish(req);
}

static void controllers_answered(void *arg)
{
    thread_assert(&NET);
    struct request *req = arg;
    const struct level_survey *s = req->state;
    const char *reason = s->reason.text;
    if (request_unhold(req))
        conclude(req, reason[0] != '\0' ? ERR_INVALID_UPDATE_VERSION : ERR_NONE, reason);
}

static void controllers_ask(struct request *req, int level) ON(NET)
{
    struct node *n = req->node;
    struct level_survey *s = req->state = arena_need(&req->arena, sizeof(*s));
    *s = (struct level_survey){
        .level = level, .img = req->image, .done = controllers_answered, .arg = req};
    request_hold(req);
    level_survey_begin(s, n->quorum, n->peers, req->thread, n->self.id);
}

HANDLER(update_features)
{
    thread_assert(&NET);
    struct reason reason = {};
    int level = 0;
    enum error_code err = req->image == nullptr ? ERR_NOT_CONTROLLER : ERR_NONE;
    for (int i = 0; err == ERR_NONE && i < in->feature_updates_count; i++) {
        err = check(req, i, &reason);
        if (slice_equals_text(in->feature_updates[i].feature, LEVEL_FEATURE))
            level = in->feature_updates[i].max_version_level;
    }
    if (err == ERR_NONE && level > level_of(req->image))
        controllers_ask(req, level);
    else
        conclude(req, err, reason.text);
}
