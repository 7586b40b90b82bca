/* Properties that hold for all user names, passwords and tokens. */
#include "broker/core/access/oauth/token.h"
#include "broker/core/access/sasl/bearer.h"
#include "broker/core/access/sasl/plain.h"
#include "broker/core/access/sasl/scram.h"
#include "coord/image/image_access.h"
#include "coord/image/image_internal.h"
#include "proto/base/base64.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "tests/unit/broker/access/tokens.h"
#include "tests/unit/unit.h"

constexpr int SEEDS = 2000;

/* The random values of one seed. */
struct drawn {
    struct rng rng;
    struct arena arena;
    struct slice user, escaped, password;
};

static struct slice text_draw(struct drawn *d)
{
    static const char *const PIECES[] = {
        "a", "Z",  ",",  "=",  "=2C", "=3D", ",r=", ",p=",
        " ", "\"", "%s", "\\", "ß",   "密",  "😀",  ",tokenauth=true"};
    struct slice text = SLICE("");
    for (uint64_t left = 1 + rng_below(&d->rng, 8); left > 0; left--)
        text = arena_printf(&d->arena, SLICE_FMT "%s", SLICE_ARG(text),
                            PIECES[rng_below(&d->rng, ARRAY_COUNT(PIECES))]);
    return text;
}

static void for_all(bool (*holds)(struct drawn *d))
{
    for (int seed = 1; seed <= SEEDS; seed++) {
        struct drawn d = {0};
        struct buffer escaped = {0};
        rng_init(&d.rng, (uint64_t)seed);
        arena_init(&d.arena, 0);
        d.user = text_draw(&d);
        d.password = text_draw(&d);
        FOR_EACH (c, d.user.data, d.user.size)
            buffer_printf(&escaped, *c == ',' || *c == '=' ? "=%02X" : "%c", *c);
        d.escaped = buffer_slice(&escaped);
        if (!holds(&d))
            fail_msg("seed %d", seed);
        buffer_deinit(&escaped);
        arena_deinit(&d.arena);
    }
}

/* Changes one of the first `size` bytes. */
static struct slice damaged(struct drawn *d, struct slice text, size_t size)
{
    uint8_t *copy = memcpy(arena_need(&d->arena, text.size), text.data, text.size);
    copy[rng_below(&d->rng, size)] ^= (uint8_t)(1 << rng_below(&d->rng, 8));
    return slice_of(copy, text.size);
}

static bool plain_holds(struct drawn *d)
{
    struct plain p;
    struct slice authzids[] = {SLICE(""), d->user, text_draw(d)};
    struct slice authzid = authzids[rng_below(&d->rng, 3)];
    bool read = plain_read(arena_printf(&d->arena, SLICE_FMT "%c" SLICE_FMT "%c" SLICE_FMT,
                                        SLICE_ARG(authzid), 0, SLICE_ARG(d->user), 0,
                                        SLICE_ARG(d->password)),
                           &p);
    if (authzid.size > 0 && !slice_equal(authzid, d->user))
        return !read;
    return read && slice_equal(p.user, d->user) && slice_equal(p.password, d->password);
}

TEST(plain_gives_any_user_and_password_unless_the_authzid_differs)
{
    for_all(plain_holds);
}

static bool bearer_holds(struct drawn *d)
{
    struct bearer b;
    struct slice message = arena_printf(&d->arena, "n,a=" SLICE_FMT ",\1auth=Bearer %s\1\1",
                                        SLICE_ARG(d->escaped), GOOD);
    bool same = bearer_read(message, &b) && slice_equals_text(b.token, GOOD) &&
                slice_equal(buffer_slice(&b.authzid), d->user);
    bearer_deinit(&b);
    return same;
}

TEST(oauthbearer_gives_any_authzid_and_the_token)
{
    for_all(bearer_holds);
}

static void proof_append(struct buffer *out, int mechanism, const uint8_t *salted,
                         struct slice course)
{
    uint8_t key[SCRAM_HASH_MAX], stored[SCRAM_HASH_MAX], proof[SCRAM_HASH_MAX];
    size_t size = scram_hash_size(mechanism);
    scram_hmac(mechanism, slice_of(salted, size), SLICE("Client Key"), key);
    scram_hash(mechanism, slice_of(key, size), stored);
    scram_hmac(mechanism, slice_of(stored, size), course, proof);
    for (size_t i = 0; i < size; i++)
        proof[i] ^= key[i];
    base64_append(out, slice_of(proof, size));
}

static bool scram_passes(const struct image *img, int mechanism, struct slice first,
                         struct slice last)
{
    struct scram_server s = {0};
    struct buffer out = {0};
    bool passes = scram_server_begin(&s, mechanism, first) && !s.delegated;
    if (passes)
        scram_server_challenge(&s, img, SLICE("server"), &out);
    passes = passes && scram_server_end(&s, last, &out);
    scram_server_deinit(&s);
    buffer_deinit(&out);
    return passes;
}

static bool scram_holds(struct drawn *d)
{
    static const char LAST[] = "c=biws,r=clientserver";
    int8_t mechanism = rng_below(&d->rng, 2) ? SCRAM_SHA_256 : SCRAM_SHA_512;
    uint8_t salted[SCRAM_HASH_MAX];
    struct buffer text = {0};
    struct image *img = image_new();
    scram_salt(mechanism, d->password, SLICE("abc"), 1, salted);
    struct scram_keys k = scram_keys_of(mechanism, salted);
    struct scram_credential kept = {SLICE("abc"), slice_of(k.stored_key, k.size),
                                    slice_of(k.server_key, k.size), 1};
    image_put_users(img, &(struct image_user){d->user, kept, mechanism}, 1);

    struct slice first =
        arena_printf(&d->arena, "n,,n=" SLICE_FMT ",r=client", SLICE_ARG(d->escaped));
    buffer_printf(&text, "%s,p=", LAST);
    proof_append(&text, mechanism, salted,
                 arena_printf(&d->arena, "n=" SLICE_FMT ",r=client,r=clientserver,s=YWJj,i=1,%s",
                              SLICE_ARG(d->escaped), LAST));
    struct slice last = buffer_slice(&text); /* the last base64 digit has unused bits */
    bool holds = scram_passes(img, mechanism, first, last) &&
                 !scram_passes(img, mechanism, damaged(d, first, first.size), last) &&
                 !scram_passes(img, mechanism, first, damaged(d, last, last.size - 3));
    buffer_deinit(&text);
    image_unref(img);
    return holds;
}

TEST(scram_lets_in_any_user_but_not_with_one_bit_changed)
{
    for_all(scram_holds);
}

static bool token_holds(struct drawn *d)
{
    static const struct token_rules RULES = {
        .issuer = "https://issuer.test", .audience = "millrace", .user = "sub", .skew_s = 30};
    static const char *const TOKENS[] = {GOOD, GOOD_PS, GOOD_ES};
    struct slice good = slice_from_text(TOKENS[rng_below(&d->rng, ARRAY_COUNT(TOKENS))]);
    struct slice bad = rng_below(&d->rng, 4) == 0
                           ? slice_of(good.data, rng_below(&d->rng, good.size))
                           : damaged(d, good, good.size - 1);
    struct token_keys *keys = token_keys_read(SLICE(KEYS));
    struct buffer user = {0};
    bool holds = token_check(&RULES, keys, bad, 1500, &user).wrong != nullptr && user.size == 0 &&
                 token_check(&RULES, keys, good, 1500, &user).wrong == nullptr;
    token_keys_free(keys);
    buffer_deinit(&user);
    return holds;
}

TEST(a_token_that_is_cut_or_has_one_bit_changed_is_refused)
{
    for_all(token_holds);
}
