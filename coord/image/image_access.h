/*
 * Who may log in, and who may do what: the SCRAM credentials of users, delegation tokens and the
 * ACLs. They are part of an image (image.h). Slices in the results belong to the image.
 */
#pragma once

#include "coord/image/acl.h"
#include "coord/image/image.h"

enum scram_mechanism { SCRAM_SHA_256 = 1, SCRAM_SHA_512 = 2 }; /* Kafka's numbers */

/* What a server keeps of a password (RFC 5802). All three are secrets: they must not get into logs
 * or answers. */
struct scram_credential {
    struct slice salt, stored_key, server_key;
    int32_t iterations;
};

struct image_user {
    struct slice name;
    struct scram_credential credential;
    int8_t mechanism; /* enum scram_mechanism */
};

/* Returns false when the user has no credential for this mechanism. */
bool image_scram_credential(const struct image *img, struct slice user, int mechanism,
                            struct scram_credential *out);
/* All credentials, sorted by user and mechanism. */
const struct image_user *image_users(const struct image *img, int *count);

constexpr int SCRAM_SECRET_SIZE = 32;
/* Random bytes that are the same on all nodes and never change. With them, the server invents a
 * salt for a user who does not exist, so that the answer does not reveal this. A null slice: no
 * credential was ever stored. It is the stored key of a user without a name. */
struct slice image_scram_secret(const struct image *img);

/* A delegation token (KIP-48). Its password is not stored: each broker makes it from the id and
 * delegation.token.secret.key. Users stand here by their names, without "User:". */
struct image_token {
    struct slice id, owner, requester;
    struct slice renewers;    /* a NUL follows each name */
    struct slice fingerprint; /* a hash of the password; secret */
    int64_t issue_ms, expiry_ms, max_ms;
};

/* For this long, a client is told that its token has expired. Then the token is unknown. */
constexpr int EXPIRED_TOKEN_KEPT_MS = 3600000;

/* All tokens, sorted by id. Some may have expired. */
const struct image_token *image_tokens(const struct image *img, int *count);
const struct image_token *image_find_token(const struct image *img, struct slice id);

/* A number that changes whenever a credential or a token does. */
int64_t image_logins_version(const struct image *img);

/* All ACLs, sorted by acl_compare(). */
const struct acl *image_acls(const struct image *img, int *count);
/* A number that changes whenever the ACLs change. 0: there never were any. */
int64_t image_acls_version(const struct image *img);
bool image_has_acl(const struct image *img, const struct acl *acl);

/* For an image that is not from the state machine, with refs == 1. It copies the users. */
void image_put_users(struct image *img, const struct image_user *users, int count);
