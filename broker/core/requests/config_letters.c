/* See config_letters.h. */
#include "broker/core/requests/config_letters.h"

#include <stdio.h>
#include <strings.h>

#include "broker/core/access/acl/authorizer.h"
#include "broker/core/config/share_settings.h"
#include "broker/core/requests/access.h"
#include "coord/image/image_access.h"
#include "coord/image/image_resources.h"
#include "coord/image/image_shares.h"
#include "coord/metadata/metadata.h"

#define TOPIC_NAME "errors.deadletterqueue.topic.name"
#define COPIES     "errors.deadletterqueue.copy.record.enable"

static struct slice value_after(const struct config_change *c, const char *name, struct slice now)
{
    FOR_EACH (op, c->ops, c->ops_count)
        if (slice_equals_text(op->name, name))
            return op->operation == CONFIG_DELETE ? SLICE("") : op->value;
    return c->replace_all ? SLICE("") : now;
}

typedef bool access_test(struct request *req, enum acl_resource resource, struct slice name,
                         enum acl_operation operation);

static bool may_read_all(struct request *req, struct slice group, access_test *may) ON(NET)
{
    int count;
    const struct image_share *rows = image_shares_of(req->image, group, &count);
    FOR_EACH (row, rows, count)
        if ((row == rows || !uuid_equal(row[-1].topic_id, row->topic_id)) &&
            !may(req, ACL_TOPIC, image_find_topic_by_id(req->image, row->topic_id)->name, ACL_READ))
            return false;
    return true;
}

/* The letters of a group as a change leaves them. */
struct letters_wish {
    struct slice topic; /* "": none */
    bool copies;
    bool moves, begins_copies;
};

static struct letters_wish wish_of(const struct request *req, const struct config_change *c)
{
    struct share_settings now = share_settings_of(req->parts->config, req->image, c->name);
    struct slice topic = value_after(c, TOPIC_NAME, now.letters_topic);
    struct slice copy = value_after(c, COPIES, now.letters_copy ? SLICE("true") : SLICE(""));
    bool copies = copy.size == 4 && strncasecmp((const char *)copy.data, "true", 4) == 0;
    return (struct letters_wish){topic, copies,
                                 topic.size > 0 && !slice_equal(topic, now.letters_topic),
                                 copies && !now.letters_copy};
}

/* --- The owner: its address, a blank, and its names in hexadecimal, because they have NULs --- */

/* Returns false if the owner stays. A client with all the rights takes the letters over by naming
 * their settings again. */
static bool owner_change(struct request *req, const struct config_change *c,
                         struct alter_resource *out) ON(NET)
{
    struct letters_wish w = wish_of(req, c);
    bool names = value_after(c, TOPIC_NAME, SLICE_NULL).size > 0 ||
                 value_after(c, COPIES, SLICE_NULL).size > 0;
    if (!access_is_checked(req) || w.topic.size == 0 || !names ||
        !access_shows(req, ACL_TOPIC, w.topic, ACL_WRITE) ||
        (w.copies && !may_read_all(req, c->name, access_shows)))
        return false;
    struct slice who = access_principal(req);
    struct buffer text = {0};
    buffer_printf(&text, SLICE_FMT " ", SLICE_ARG(conn_address(req->conn)));
    FOR_EACH (byte, who.data, who.size)
        buffer_printf(&text, "%02x", *byte);
    struct command_config_op *op = arena_need(&req->arena, sizeof(*op));
    *op = slice_is_null(who)
              ? (struct command_config_op){w.topic, CONFIG_DELETE, SLICE_NULL}
              : (struct command_config_op){w.topic, CONFIG_SET,
                                           arena_copy(&req->arena, buffer_slice(&text))};
    buffer_deinit(&text);
    *out = (struct alter_resource){RESOURCE_LETTERS_OWNER, c->name, .ops = op, .ops_count = 1};
    return !slice_equal(op->value, image_resource_config(req->image, out->kind, c->name, w.topic));
}

void config_letters_note_owner(struct request *req, const struct config_change *c,
                               struct buffer *command)
{
    thread_assert(&NET);
    struct alter_resource change;
    if (owner_change(req, c, &change))
        command_encode_alter_resource(command, &change);
}

bool config_letters_may_copy(const struct config *config, const struct image *img,
                             struct slice group, struct slice topic, struct buffer *owner)
{
    struct slice address,
        hex = image_resource_config(img, RESOURCE_LETTERS_OWNER, group,
                                    share_settings_of(config, img, group).letters_topic);
    if (config_text(config, CONFIG_AUTHORIZER) == nullptr || !slice_next(&hex, ' ', &address))
        return true;
    struct buffer names = {0};
    for (size_t i = 0; i + 1 < hex.size; i += 2) {
        char digits[] = {(char)hex.data[i], (char)hex.data[i + 1], '\0'};
        buffer_append(&names, &(uint8_t){(uint8_t)strtol(digits, nullptr, 16)}, 1);
    }
    struct access_rules rules = {.open = config_number(config, CONFIG_OPEN_WITHOUT_ACL) != 0};
    struct access_client client = access_client_read(buffer_slice(&names));
    rules.acls = image_acls(img, &rules.count);
    client.address = access_address_parse(address);
    bool may = (access_decide(&rules, &client, ACL_TOPIC, topic) & ACCESS(ACL_READ)) != 0;
    if (!may)
        buffer_append_slice(owner, client.principal);
    buffer_deinit(&names);
    return may;
}

/* --- The check --- */

static const char *right_lacking(struct request *req, const struct config_change *c) ON(NET)
{
    struct letters_wish w = wish_of(req, c);
    /* Copies are checked also without a topic, because another request may be setting one. */
    if (!w.moves && !w.begins_copies)
        return nullptr;
    if (w.topic.size > 0 && !access_allowed(req, ACL_TOPIC, w.topic, ACL_WRITE))
        return "WRITE on their topic";
    if (w.moves && share_settings_of(req->parts->config, req->image, c->name).letters_create &&
        image_find_topic(req->image, w.topic) == nullptr &&
        access_check_topic(req, w.topic, ACL_CREATE) != ERR_NONE)
        return "CREATE on their topic, which does not exist yet";
    if (w.copies && !may_read_all(req, c->name, access_allowed))
        return "READ on all topics of the group, because they have copies of its records";
    return nullptr;
}

enum error_code config_check_letters(struct request *req, const struct config_change *c,
                                     struct reason *reason)
{
    thread_assert(&NET);
    struct alter_resource change;
    const char *lacks = right_lacking(req, c);
    if (lacks == nullptr)
        return owner_change(req, c, &change)
                   ? metadata_check_alter_resource(req->image, &change, reason)
                   : ERR_NONE;
    return reason_refuse(reason, ERR_TOPIC_AUTHORIZATION_FAILED,
                         "To set up these dead letters, you need %s", lacks);
}
