/* DescribeUserScramCredentials and AlterUserScramCredentials (KIP-554). The client sends salted
 * passwords. The metadata gets keys that are made of them, and no answer has any of these. */
#include "broker/core/access/principal.h"
#include "broker/core/access/users/user_changes.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/catch_up.h"
#include "broker/core/requests/login.h"
#include "broker/core/requests/named.h"
#include "broker/core/requests/request.h"
#include "broker/handlers/access/user_tokens.h"
#include "broker/node.h"
#include "coord/metadata/command.h"
#include "proto/base/rng.h"

static void fill(struct request *req, const struct image_user *users, int count,
                 struct describe_user_scram_credentials_result *o)
{
    o->user = users[0].name;
    o->credential_infos = describe_user_scram_credentials_credential_info_array(&req->arena, count);
    o->credential_infos_count = count;
    for (int i = 0; i < count; i++) {
        o->credential_infos[i].mechanism = users[i].mechanism;
        o->credential_infos[i].iterations = users[i].credential.iterations;
    }
}

/* The list is sorted, so all credentials of a user are side by side. */
static void describe_all(struct request *req, struct describe_user_scram_credentials_response *out)
{
    int count = 0, same;
    const struct image_user *users = req->image ? image_users(req->image, &count) : nullptr;
    out->results = describe_user_scram_credentials_result_array(&req->arena, count);
    for (int i = 0; i < count; i += same) {
        for (same = 1; i + same < count && slice_equal(users[i].name, users[i + same].name);)
            same++;
        fill(req, users + i, same, &out->results[out->results_count++]);
    }
}

static void describe_one(struct request *req, struct slice name, bool twice,
                         struct describe_user_scram_credentials_result *o)
{
    struct image_user found[2];
    int count = 0;
    for (int8_t m = SCRAM_SHA_256; m <= SCRAM_SHA_512; m++) {
        found[count] = (struct image_user){.name = name, .mechanism = m};
        count += req->image != nullptr &&
                 image_scram_credential(req->image, name, m, &found[count].credential);
    }
    o->user = name;
    if (twice) {
        o->error_code = ERR_DUPLICATE_RESOURCE;
        o->error_message = SLICE("The user is named twice in the request");
    } else if (count == 0) {
        o->error_code = ERR_RESOURCE_NOT_FOUND;
        o->error_message = SLICE("The user has no SCRAM credentials");
    } else {
        fill(req, found, count, o);
    }
}

HANDLER(describe_user_scram_credentials)
{
    thread_assert(&NET);
    int32_t count = MAX(in->users_count, 0);
    if (count == 0) {
        describe_all(req, out);
        request_reply(req);
        return;
    }
    out->results = describe_user_scram_credentials_result_array(&req->arena, count);
    struct map named = {0}, answered = {0};
    FOR_EACH (user, in->users, count)
        named_note(&named, user->name);
    FOR_EACH (user, in->users, count) {
        struct describe_user_scram_credentials_result *o = &out->results[out->results_count];
        if (map_put(&answered, user->name, o) != nullptr)
            continue;
        describe_one(req, user->name, named_twice(&named, user->name), o);
        out->results_count++;
    }
    map_deinit(&named);
    map_deinit(&answered);
    request_reply(req);
}

/* Whether the change deletes exactly the credentials that the user has. */
static bool deletes_user(const struct image *img, const struct user_change *change)
{
    struct scram_credential unused;
    int held = 0;
    if (img == nullptr)
        return false;
    for (int mechanism = SCRAM_SHA_256; mechanism <= SCRAM_SHA_512; mechanism++)
        held += image_scram_credential(img, change->name, mechanism, &unused);
    FOR_EACH (user, change->users, change->users_count)
        if (user->credential.stored_key.size > 0 ||
            !image_scram_credential(img, change->name, user->mechanism, &unused))
            return false;
    return change->users_count == held;
}

static void changed(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)req;
    struct alter_user_scram_credentials_result *o = arg;
    if (err == ERR_NONE || err == ERR_DELEGATION_TOKEN_NOT_FOUND)
        return;
    o->error_code = (int16_t)err;
    o->error_message = value;
}

HANDLER(alter_user_scram_credentials)
{
    thread_assert(&NET);
    enum error_code refused = access_check(req, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_ALTER);
    /* A deleted user loses its tokens, also the newest ones. */
    if (refused == ERR_NONE && in->deletions_count > 0 && request_catch_up(req))
        return;
    int32_t count;
    struct user_change *changes = user_changes_read(in, &req->arena, &count);
    int64_t timeout_ms = config_number(&req->node->config, CONFIG_REQUEST_TIMEOUT_MS);
    struct submissions *all = submissions_new(req, timeout_ms, request_reply);
    uint8_t secret[SCRAM_SECRET_SIZE];
    rng_system_bytes(secret, sizeof(secret));
    out->results = alter_user_scram_credentials_result_array(&req->arena, count);
    out->results_count = count;
    for (int i = 0; i < count; i++) {
        struct alter_user_scram_credentials_result *o = &out->results[i];
        o->user = changes[i].name;
        o->error_code = (int16_t)(refused != ERR_NONE ? refused : changes[i].err);
        o->error_message = refused != ERR_NONE ? SLICE("This needs ALTER on the cluster")
                                               : slice_from_text(changes[i].reason);
        if (o->error_code != ERR_NONE)
            continue;
        /* The tokens come first. After a failure in between, the deletion can be repeated. */
        if (deletes_user(req->image, &changes[i]))
            user_tokens_end(req, all, o->user, changed, o);
        if (slice_equals_text(o->user, request_principal(req)->name))
            FOR_EACH (user, changes[i].users, changes[i].users_count)
                login_expect(req->conn->login, user);
        struct buffer command = {0};
        command_encode_alter_users(&command,
                                   &(struct alter_users){changes[i].users, changes[i].users_count,
                                                         slice_of(secret, SCRAM_SECRET_SIZE)});
        submissions_add_custom(req, all, &command, changed, o);
    }
    submissions_end(req, all);
}
