/*
 * Credentials and ACLs in an image, as sorted lists. A list never changes: an edit makes the next
 * one, which shares the texts of the rows that stay. So an edit costs one pass over the list, also
 * when it adds thousands of rows.
 */
#include "coord/image/image_access.h"

#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/base/vec.h"

/* The texts of one row, in one piece of memory. The row's first slice points to its beginning. */
struct texts {
    atomic_int refs;
    uint8_t bytes[];
};

/* What the lists differ in. */
struct row_kind {
    size_t size;
    size_t slices_at; /* where the row has its slices, one after the other */
    int slices;
    int (*compare)(const void *, const void *);
};

struct image_list {
    atomic_int refs;
    const struct row_kind *kind;
    int64_t version; /* index of the image that it was made for */
    int count;
    char *rows;
};

static int compare_acls(const void *a, const void *b)
{
    return acl_compare(a, b);
}

static int compare_users(const void *a, const void *b)
{
    const struct image_user *x = a, *y = b;
    int by_name = slice_compare(x->name, y->name);
    return by_name != 0 ? by_name : x->mechanism - y->mechanism;
}

static int compare_tokens(const void *a, const void *b)
{
    const struct image_token *x = a, *y = b;
    return slice_compare(x->id, y->id);
}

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

static struct slice *slices_of(const struct row_kind *kind, void *row)
{
    return (struct slice *)(void *)((char *)row + kind->slices_at);
}

static struct texts *texts_of(const struct row_kind *kind, void *row)
{
    return CONTAINER_OF(slices_of(kind, row)->data, struct texts, bytes);
}

struct image_list *image_list_ref(struct image_list *list)
{
    if (list != NULL)
        atomic_fetch_add_explicit(&list->refs, 1, memory_order_relaxed);
    return list;
}

void image_list_unref(struct image_list *list)
{
    if (list == NULL || atomic_fetch_sub_explicit(&list->refs, 1, memory_order_acq_rel) > 1)
        return;
    for (int i = 0; i < list->count; i++) {
        struct texts *texts = texts_of(list->kind, list->rows + (size_t)i * list->kind->size);
        if (atomic_fetch_sub_explicit(&texts->refs, 1, memory_order_acq_rel) == 1)
            free(texts);
    }
    free(list->rows);
    free(list);
}

/* Appends a row that shares its texts with `row`. */
static void push_shared(struct image_list *list, void *row)
{
    atomic_fetch_add_explicit(&texts_of(list->kind, row)->refs, 1, memory_order_relaxed);
    memcpy(list->rows + (size_t)list->count++ * list->kind->size, row, list->kind->size);
}

/* Appends a row with texts of its own. */
static void push_copy(struct image_list *list, const void *row)
{
    const struct row_kind *kind = list->kind;
    char *to = list->rows + (size_t)list->count++ * kind->size;
    memcpy(to, row, kind->size);
    struct slice *slices = slices_of(kind, to);
    size_t size = 0;
    for (int i = 0; i < kind->slices; i++)
        size += slices[i].size;
    struct texts *texts = mem_alloc(sizeof(*texts) + size);
    atomic_init(&texts->refs, 1);
    uint8_t *at = texts->bytes;
    for (int i = 0; i < kind->slices; i++) {
        if (slices[i].size > 0)
            memcpy(at, slices[i].data, slices[i].size);
        slices[i].data = at;
        at += slices[i].size;
    }
}

/* Makes the next list. `changes` are sorted rows that are added or replaced, or else removed. */
static void merge(struct image_list *next, const struct image_list *old, const char *changes,
                  int count, bool removed)
{
    const struct row_kind *kind = next->kind;
    int old_count = old != NULL ? old->count : 0;
    for (int i = 0, j = 0; i < old_count || j < count;) {
        char *row = i < old_count ? old->rows + (size_t)i * kind->size : NULL;
        const char *change = j < count ? changes + (size_t)j * kind->size : NULL;
        int order = row == NULL ? 1 : change == NULL ? -1 : kind->compare(row, change);
        if (order < 0) {
            push_shared(next, row);
            i++;
            continue;
        }
        j++;
        if (j < count && kind->compare(change, changes + (size_t)j * kind->size) == 0)
            continue; /* the change is named twice */
        i += order == 0;
        if (!removed)
            push_copy(next, change);
    }
}

static void edit(struct image *img, struct image_list **list, const struct row_kind *kind,
                 const void *changes, int count, bool removed)
{
    struct image_list *old = *list;
    struct image_list *next = mem_zalloc(sizeof(*next));
    size_t room = (size_t)(old != NULL ? old->count : 0) + (size_t)(removed ? 0 : count);
    char *sorted = mem_alloc((size_t)count * kind->size);
    if (count > 0)
        memcpy(sorted, changes, (size_t)count * kind->size);
    qsort(sorted, (size_t)count, kind->size, kind->compare);
    atomic_init(&next->refs, 1);
    next->kind = kind;
    next->version = img->index;
    next->rows = mem_alloc(room * kind->size);
    merge(next, old, sorted, count, removed);
    free(sorted);
    image_list_unref(old);
    *list = next;
}

static void *find(const struct image_list *list, const void *row)
{
    if (list == NULL || list->count == 0)
        return NULL;
    return bsearch(row, list->rows, (size_t)list->count, list->kind->size, list->kind->compare);
}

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
    return find(img->acls, acl) != NULL;
}

void image_add_acls(struct image *img, const struct acl *acls, int count)
{
    edit(img, &img->acls, &ACLS, acls, count, false);
}

void image_remove_acls(struct image *img, const struct acl *acls, int count)
{
    edit(img, &img->acls, &ACLS, acls, count, true);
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
    const struct image_user *found = find(img->users, &key);
    *out = found != NULL ? found->credential : (struct scram_credential){0};
    return found != NULL;
}

void image_put_users(struct image *img, const struct image_user *users, int count)
{
    edit(img, &img->users, &USERS, users, count, false);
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
    edit(img, &img->users, &USERS, &key, 1, true);
}

const struct image_token *image_tokens(const struct image *img, int *count)
{
    *count = img->tokens != NULL ? img->tokens->count : 0;
    return img->tokens != NULL ? (const struct image_token *)(void *)img->tokens->rows : NULL;
}

const struct image_token *image_find_token(const struct image *img, struct slice id)
{
    return find(img->tokens, &(struct image_token){.id = id});
}

void image_put_tokens(struct image *img, const struct image_token *tokens, int count)
{
    edit(img, &img->tokens, &TOKENS, tokens, count, false);
}

void image_remove_tokens(struct image *img, const struct image_token *tokens, int count)
{
    edit(img, &img->tokens, &TOKENS, tokens, count, true);
}
