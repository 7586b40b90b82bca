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

static const struct row_kind ACLS = {sizeof(struct acl), offsetof(struct acl, name), 3,
                                     compare_acls};
static const struct row_kind USERS = {sizeof(struct image_user), 0, 4, compare_users};
static const struct row_kind TOKENS = {sizeof(struct image_token), 0, 5, compare_tokens};
_Static_assert(offsetof(struct image_token, fingerprint) == 4 * sizeof(struct slice),
               "the slices of a token follow each other");
_Static_assert(offsetof(struct acl, host) == offsetof(struct acl, name) + 2 * sizeof(struct slice),
               "the slices of an ACL follow each other");
_Static_assert(offsetof(struct image_user, credential.server_key) == 3 * sizeof(struct slice),
               "the slices of a user follow each other");

const struct acl *image_acls(const struct image *img, int *count)
{
    *count = img->acls != NULL ? img->acls->count : 0;
    return img->acls != NULL ? (const struct acl *)(void *)img->acls->rows : NULL;
}

int64_t image_acls_version(const struct image *img)
{
    return img->acls != NULL ? img->acls->version : 0;
}

bool image_has_acl(const struct image *img, const struct acl *acl)
{
    return image_list_find(img->acls, acl) != NULL;
}

void image_add_acls(struct image *img, const struct acl *acls, int count)
{
    image_list_edit(img, &img->acls, &ACLS, acls, count, false);
}

void image_remove_acls(struct image *img, const struct acl *acls, int count)
{
    image_list_edit(img, &img->acls, &ACLS, acls, count, true);
}

struct slice image_scram_secret(const struct image *img)
{
    struct scram_credential secret;
    return image_scram_credential(img, SLICE(""), 0, &secret) ? secret.stored_key : SLICE_NULL;
}

const struct image_user *image_users(const struct image *img, int *count)
{
    *count = 0;
    if (img->users == NULL)
        return NULL;
    int first = slice_is_null(image_scram_secret(img)) ? 0 : 1; /* it is sorted before all users */
    *count = img->users->count - first;
    return (const struct image_user *)(void *)img->users->rows + first;
}

bool image_scram_credential(const struct image *img, struct slice user, int mechanism,
                            struct scram_credential *out)
{
    struct image_user key = {.name = user, .mechanism = (int8_t)mechanism};
    const struct image_user *found = image_list_find(img->users, &key);
    *out = found != NULL ? found->credential : (struct scram_credential){0};
    return found != NULL;
}

void image_put_users(struct image *img, const struct image_user *users, int count)
{
    image_list_edit(img, &img->users, &USERS, users, count, false);
}

void image_put_scram_secret(struct image *img, struct slice secret)
{
    struct image_user row = {
        .name = SLICE(""),
        .credential = {.salt = SLICE(""), .stored_key = secret, .server_key = SLICE("")}};
    image_put_users(img, &row, 1);
}

void image_remove_user(struct image *img, struct slice name, int8_t mechanism)
{
    struct image_user key = {.name = name, .mechanism = mechanism};
    image_list_edit(img, &img->users, &USERS, &key, 1, true);
}

const struct image_token *image_tokens(const struct image *img, int *count)
{
    *count = img->tokens != NULL ? img->tokens->count : 0;
    return img->tokens != NULL ? (const struct image_token *)(void *)img->tokens->rows : NULL;
}

const struct image_token *image_find_token(const struct image *img, struct slice id)
{
    return image_list_find(img->tokens, &(struct image_token){.id = id});
}

void image_put_tokens(struct image *img, const struct image_token *tokens, int count)
{
    image_list_edit(img, &img->tokens, &TOKENS, tokens, count, false);
}

void image_remove_tokens(struct image *img, const struct image_token *tokens, int count)
{
    image_list_edit(img, &img->tokens, &TOKENS, tokens, count, true);
}
