/* See config_letters.h. */
#include "broker/core/requests/config_letters.h"

#include <stdio.h>
#include <strings.h>

#include "broker/core/config/share_settings.h"
#include "broker/core/requests/access.h"
#include "coord/image/image_shares.h"

static struct slice value_after(const struct config_change *c, const char *name, struct slice now)
{
    FOR_EACH (op, c->ops, c->ops_count)
        if (slice_equals_text(op->name, name))
            return op->operation == CONFIG_DELETE ? SLICE("") : op->value;
    return c->replace_all ? SLICE("") : now;
}

static bool may_read_all(struct request *req, struct slice group) ON(NET)
{
    int count;
    const struct image_share *rows = image_shares_of(req->image, group, &count);
    FOR_EACH (row, rows, count)
        if ((row == rows || !uuid_equal(row[-1].topic_id, row->topic_id)) &&
            !access_allowed(req, ACL_TOPIC, image_find_topic_by_id(req->image, row->topic_id)->name,
                            ACL_READ))
            return false;
    return true;
}

enum error_code config_check_letters(struct request *req, const struct config_change *c,
                                     char reason[200])
{
    thread_assert(&NET);
    struct share_settings now = share_settings_of(req->parts->config, req->image, c->name);
    struct slice topic = value_after(c, "errors.deadletterqueue.topic.name", now.letters_topic);
    struct slice copy = value_after(c, "errors.deadletterqueue.copy.record.enable",
                                    now.letters_copy ? SLICE("true") : SLICE(""));
    bool copies = copy.size == 4 && strncasecmp((const char *)copy.data, "true", 4) == 0;
    bool moves = topic.size > 0 && !slice_equal(topic, now.letters_topic);
    const char *lacks;
    /* Copies are checked also without a topic, because another request may be setting one. */
    if (!moves && (!copies || now.letters_copy))
        return ERR_NONE;
    if (topic.size > 0 && !access_allowed(req, ACL_TOPIC, topic, ACL_WRITE))
        lacks = "WRITE on their topic";
    else if (moves && now.letters_create && image_find_topic(req->image, topic) == NULL &&
             access_check_topic(req, topic, ACL_CREATE) != ERR_NONE)
        lacks = "CREATE on their topic, which does not exist yet";
    else if (copies && !may_read_all(req, c->name))
        lacks = "READ on all topics of the group, because they have copies of its records";
    else
        return ERR_NONE;
    snprintf(reason, 200, "To set up these dead letters, you need %s", lacks);
    return ERR_TOPIC_AUTHORIZATION_FAILED;
}
