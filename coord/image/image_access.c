/* Credentials, tokens and ACLs in an image, as sorted lists. */
#include "coord/image/image_access.h"

#include "coord/image/image_list.h"
#include "proto/base/order.h"

static int compare_acls(const void *a, const void *b)
{
    return acl_compare(a, b);
}

ORDER_BY_TWO(compare_users, struct image_user, name, mechanism)

ORDER_BY(compare_tokens, struct image_token, id)

ROWS(acls, acl, compare_acls, ROW_FIELD(acl, resource), ROW_FIELD(acl, pattern),
     ROW_FIELD(acl, name), ROW_FIELD(acl, principal), ROW_FIELD(acl, host),
     ROW_FIELD(acl, operation), ROW_FIELD(acl, permission));
ROWS(users, image_user, compare_users, ROW_FIELD(image_user, name),
     ROW_FIELD(image_user, mechanism), ROW_FIELD(image_user, credential.iterations),
     ROW_BLOB(image_user, credential.salt), ROW_BLOB(image_user, credential.stored_key),
     ROW_BLOB(image_user, credential.server_key));
ROWS(delegation_tokens, image_token, compare_tokens, ROW_FIELD(image_token, id),
     ROW_FIELD(image_token, owner), ROW_FIELD(image_token, requester),
     ROW_BLOB(image_token, renewers), ROW_BLOB(image_token, fingerprint),
     ROW_FIELD(image_token, issue_ms), ROW_FIELD(image_token, expiry_ms),
     ROW_FIELD(image_token, max_ms));

const struct acl *image_acls(const struct image *img, int *count)
{
    return image_rows(img, TABLE_acls, count);
}

int64_t image_acls_version(const struct image *img)
{
    return img->lists[TABLE_acls] != nullptr ? img->lists[TABLE_acls]->version : 0;
}

int64_t image_logins_version(const struct image *img)
{
    const struct image_list *users = img->lists[TABLE_users];
    const struct image_list *tokens = img->lists[TABLE_delegation_tokens];
    return (users != nullptr ? users->version : 0) + (tokens != nullptr ? tokens->version : 0);
}

bool image_has_acl(const struct image *img, const struct acl *acl)
{
    return image_find_row(img, TABLE_acls, acl) != nullptr;
}

struct slice image_scram_secret(const struct image *img)
{
    struct scram_credential secret;
    return image_scram_credential(img, SLICE(""), 0, &secret) ? secret.stored_key : SLICE_NULL;
}

const struct image_user *image_users(const struct image *img, int *count)
{
    const struct image_user *users = image_rows(img, TABLE_users, count);
    if (slice_is_null(image_scram_secret(img)))
        return users;
    (*count)--; /* the secret is sorted before all users */
    return users + 1;
}

bool image_scram_credential(const struct image *img, struct slice user, int mechanism,
                            struct scram_credential *out)
{
    struct image_user key = {.name = user, .mechanism = (int8_t)mechanism};
    const struct image_user *found = image_find_row(img, TABLE_users, &key);
    *out = found != nullptr ? found->credential : (struct scram_credential){0};
    return found != nullptr;
}

void image_put_users(struct image *img, const struct image_user *users, int count)
{
    image_edit_rows(img, TABLE_users, users, count, false);
}

const struct image_token *image_tokens(const struct image *img, int *count)
{
    return image_rows(img, TABLE_delegation_tokens, count);
}

const struct image_token *image_find_token(const struct image *img, struct slice id)
{
    return image_find_row(img, TABLE_delegation_tokens, &(struct image_token){.id = id});
}
