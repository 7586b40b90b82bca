/* AlterDeletedTopic: an undelete, or a purge. */
#include "broker/core/requests/access.h"
#include "broker/core/requests/catch_up.h"
#include "broker/core/requests/submissions.h"
#include "broker/features/undelete/census.h"
#include "broker/features/undelete/purger.h"
#include "broker/features/undelete/verdict.h"
#include "broker/node.h"
#include "coord/image/level.h"
#include "coord/metadata/metadata.h"

constexpr int SUBMIT_MS = 10000;

static void refuse(struct request *req, enum error_code err, struct slice message) ON(NET)
{
    struct alter_deleted_topic_response *out = req->out;
    out->error_code = (int16_t)err;
    out->error_message = arena_copy(&req->arena, message);
    request_reply(req);
}

static struct slice next_name(const struct alter_deleted_topic_request *in)
{
    return in->new_name.size > 0 ? in->new_name : in->topic;
}

static void submit(struct request *req, struct buffer *command) ON(NET)
{
    const struct alter_deleted_topic_request *in = req->in;
    struct alter_deleted_topic_response *out = req->out;
    struct submissions *all = submissions_new(req, SUBMIT_MS, request_reply);
    if (in->validate_only)
        buffer_deinit(command);
    else
        submissions_add(req, all, command, &out->error_code, &out->error_message);
    submissions_end(req, all);
}

static void counted(struct request *req, struct counted_topic *topic, int count)
{
    thread_assert(&NET);
    (void)count;
    if (topic->problem.size > 0)
        refuse(req, ERR_ELIGIBLE_LEADERS_NOT_AVAILABLE, topic->problem);
    else
        submit(req, COMMAND(undelete_topic, req->state));
}

/* Only those who may see the ACLs learn who would gain. */
static enum error_code check_readers(struct request *req, const struct deleted_topic *row,
                                     struct slice name, struct slice *reason) ON(NET)
{
    const struct alter_deleted_topic_request *in = req->in;
    const struct deleted_content *kept = deleted_content_decode(row, &req->arena);
    bool open = config_number(req->parts->config, CONFIG_OPEN_WITHOUT_ACL) != 0;
    struct access_rules before = {kept->acls, kept->acls_count, open}, now = {.open = open};
    now.acls = image_acls_of_topic(req->image, name, &req->arena, &now.count);
    struct slice who = verdict_on_readers(&before, &now, &req->arena);
    if (who.size == 0)
        return ERR_NONE;
    if (in->adds_readers)
        return access_check(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALTER);
    if (!access_shows(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_DESCRIBE))
        who = SLICE("somebody");
    *reason = arena_printf(&req->arena,
                           "Under this name, " SLICE_FMT " could read the topic, and could not "
                           "before. Choose another name, or change the ACLs, or allow it with "
                           "millrace topic undelete --accept readers",
                           SLICE_ARG(who));
    return ERR_POLICY_VIOLATION;
}

static enum error_code check_undelete(struct request *req, struct undelete_topic *c,
                                      struct reason *reason) ON(NET)
{
    const struct alter_deleted_topic_request *in = req->in;
    const struct image_topic *other =
        in->replaces ? image_find_topic(req->image, c->name) : nullptr;
    if (other != nullptr && !config_number(req->parts->config, CONFIG_DELETE_TOPICS))
        return ERR_TOPIC_DELETION_DISABLED;
    if (other != nullptr)
        c->replaced = purger_plan(req->parts->services, req->image, other);
    return metadata_check_undelete_topic(req->image, c, reason);
}

static void undelete(struct request *req, const struct deleted_topic *row) ON(NET)
{
    struct alter_deleted_topic_response *out = req->out;
    struct counted_topic *topic = arena_need(&req->arena, sizeof(*topic));
    struct undelete_topic *c = req->state = arena_need(&req->arena, sizeof(*c));
    struct reason reason = {};
    *c = (struct undelete_topic){
        .topic_id = row->id, .deleted_index = row->deleted_index, .name = next_name(req->in)};
    if (level_of(req->image) >= LEVEL_RETENTION_FROM)
        c->retention_from_ms = self_wall_ms(&req->node->self);
    topic->row = row;
    enum error_code err = check_undelete(req, c, &reason);
    struct slice message = slice_from_text(reason.text);
    if (err == ERR_NONE && access_is_checked(req))
        err = check_readers(req, row, c->name, &message);
    out->replaced_id = c->replaced.topic_id;
    if (err == ERR_NONE)
        census_take(req, topic, 1, counted);
    else
        refuse(req, err, message);
}

static enum error_code check_rights(struct request *req,
                                    const struct alter_deleted_topic_request *in) ON(NET)
{
    enum error_code err = access_check_topic(req, in->topic, ACL_DELETE);
    if (err == ERR_NONE && !in->purges)
        err = access_check_topic(req, next_name(in), ACL_CREATE);
    if (err == ERR_NONE && in->replaces)
        err = access_check_topic(req, next_name(in), ACL_DELETE);
    return err == ERR_NONE && req->image == nullptr ? ERR_BROKER_NOT_AVAILABLE : err;
}

static const struct deleted_topic *find(const struct image *img,
                                        const struct alter_deleted_topic_request *in,
                                        int32_t *others)
{
    int count;
    const struct deleted_topic *rows = image_deleted_topics(img, &count), *found = nullptr;
    FOR_EACH (row, rows, count) {
        if (!slice_equal(row->name, in->topic))
            continue;
        (*others)++;
        if (uuid_is_zero(in->topic_id)
                ? found == nullptr || row->deleted_index > found->deleted_index
                : uuid_equal(row->id, in->topic_id))
            found = row;
    }
    *others -= found != nullptr;
    return found;
}

static struct slice why_none(int32_t others)
{
    if (others > 0)
        return SLICE("No deleted topic of this name has this id");
    return SLICE("No deleted topic has this name. They are kept for deleted.topic.retention.ms");
}

HANDLER(alter_deleted_topic)
{
    thread_assert(&NET);
    enum error_code err = check_rights(req, in);
    if (err != ERR_NONE) {
        refuse(req, err, SLICE_NULL);
        return;
    }
    if (request_catch_up(req))
        return;
    const struct deleted_topic *row = find(req->image, in, &out->others);
    out->topic_id = row != nullptr ? row->id : in->topic_id;
    if (row == nullptr)
        refuse(req, ERR_UNKNOWN_TOPIC_OR_PARTITION, why_none(out->others));
    else if (in->purges)
        submit(req, COMMAND(purge_topic, &(struct purge_topic){row->id, row->deleted_index}));
    else
        undelete(req, row);
}
