/* SCRAM messages, byte by byte. The first login is the example of RFC 7677; the other values were
 * computed with Python's hashlib. */
#include <stdio.h>
#include <stdlib.h>

#include "broker/core/access/sasl/scram.h"
#include "coord/image/image_access.h"
#include "coord/image/image_internal.h"
#include "proto/base/base64.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

#define CLIENT "rOprNGfwEbeRWgbNEkqO"
#define SERVER "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
#define NONCE  CLIENT SERVER

struct kit {
    struct image *img;
    struct scram_server scram;
    struct buffer out;
};

static void user_put(struct image *img, const char *name, int mechanism)
{
    struct buffer salt = {0};
    uint8_t salted[SCRAM_HASH_MAX];
    assert_true(base64_decode(SLICE("W22ZaJ0SNY7soEsUEjb6gQ=="), &salt));
    scram_salt(mechanism, SLICE("pencil"), buffer_slice(&salt), 4096, salted);
    struct scram_keys keys = scram_keys_of(mechanism, salted);
    struct image_user user = {
        .name = slice_from_text(name),
        .mechanism = (int8_t)mechanism,
        .credential = {.salt = buffer_slice(&salt),
                       .stored_key = slice_of(keys.stored_key, keys.size),
                       .server_key = slice_of(keys.server_key, keys.size),
                       .iterations = 4096},
    };
    image_put_users(img, &user, 1);
    buffer_deinit(&salt);
}

static int kit_init(void **state)
{
    static struct kit kit;
    kit = (struct kit){.img = image_new()};
    user_put(kit.img, "user", SCRAM_SHA_256);
    user_put(kit.img, "user", SCRAM_SHA_512);
    user_put(kit.img, "a,b=c", SCRAM_SHA_256);
    *state = &kit;
    return 0;
}

static int kit_deinit(void **state)
{
    struct kit *k = *state;
    scram_server_deinit(&k->scram);
    buffer_deinit(&k->out);
    image_unref(k->img);
    return 0;
}

static void assert_out(const struct kit *k, const char *text)
{
    char *got = slice_to_text(buffer_slice(&k->out));
    assert_string_equal(got, text);
    free(got);
}

static void begin(struct kit *k, int mechanism, const char *message)
{
    scram_server_deinit(&k->scram);
    k->scram = (struct scram_server){0};
    assert_true(scram_server_begin(&k->scram, mechanism, slice_from_text(message)));
    scram_server_challenge(&k->scram, k->img, SLICE(SERVER), &k->out);
}

static bool end(struct kit *k, const char *message)
{
    return scram_server_end(&k->scram, slice_from_text(message), &k->out);
}

#define KIT_TEST(name) TEST_WITH(name, kit_init, kit_deinit)

KIT_TEST(the_example_of_the_rfc_logs_in)
{
    struct kit *k = *state;
    begin(k, SCRAM_SHA_256, "n,,n=user,r=" CLIENT);
    assert_out(k, "r=" NONCE ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
    assert_true(end(k, "c=biws,r=" NONCE ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="));
    assert_out(k, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
}

/* librdkafka does this before version 2.6.1, and Debian 12 has 2.0.2. */
KIT_TEST(a_client_may_repeat_its_own_nonce)
{
    struct kit *k = *state;
    begin(k, SCRAM_SHA_256, "n,,n=user,r=" CLIENT);
    assert_true(end(k, "c=biws,r=" CLIENT NONCE ",p=1Y75+q7XaCGJj/r6vyQWwoNxSzV5ksS8xhp5Lqyriec="));
}

KIT_TEST(sha_512_has_its_own_keys)
{
    struct kit *k = *state;
    begin(k, SCRAM_SHA_512, "n,,n=user,r=" CLIENT);
    assert_true(end(k,
                    "c=biws,r=" NONCE ",p=gMGXRcevScNtxZ6/8lQYpGtnsNAc3mGcmNomv+xnoOMw+3R2xNJdMNnz"
                    "MlTN8PPC6wdp6dybEmDYXYTxwnYPJQ=="));
    assert_out(k,
               "v=ZQnYEgWQMFmmsM8aQMF0nDDCy/AgCzkwk8CmMZYcMg0vSVlKDanekLtifDSeVGT4+5ZxXnJq199RVG2r"
               "R7N7Zw==");
}

KIT_TEST(a_name_may_have_commas_and_an_authzid)
{
    struct kit *k = *state;
    begin(k, SCRAM_SHA_256, "n,a=a=2Cb=3Dc,n=a=2Cb=3Dc,r=" CLIENT);
    assert_true(end(k, "c=bixhPWE9MkNiPTNEYyw=,r=" NONCE
                       ",p=vNBh/ah8Jji8u1THzrqj2tjEuyHptqSOBt2k/dlzeMc="));
    assert_out(k, "v=1hoPX7lTNdVXdfu1egJchfhqpZEVppY9r4DwUng2TAE=");
}

KIT_TEST(first_messages_that_are_refused)
{
    static const char *const WRONG[] = {
        "",
        "n",
        "n,",
        "n,,",
        "n,,n=user",
        "n,,n=user,r=",
        "n,,n=,r=abc",
        "n,,r=abc,n=user",
        "n,,n=us=er,r=abc",
        "n,,n=user=2,r=abc",
        "n,,n=user,r=a\x01",
        "n,,n=user,r=a b",
        "y,,n=user,r=abc", /* channel binding */
        "p=tls-unique,,n=user,r=abc",
        "n,a=admin,n=user,r=abc", /* one user acts as another */
        "n,,m=x,n=user,r=abc",    /* a mandatory extension */
    };
    for (size_t i = 0; i < ARRAY_COUNT(WRONG); i++) {
        struct scram_server s = {0};
        if (scram_server_begin(&s, SCRAM_SHA_256, slice_from_text(WRONG[i])))
            fail_msg("%s is taken", WRONG[i]);
        scram_server_deinit(&s);
    }
}

KIT_TEST(last_messages_that_are_refused)
{
    static const char *const WRONG[] = {
        "",
        "c=biws",
        "c=biws,r=" NONCE,
        "c=biws,r=" NONCE ",p=",
        "c=biws,r=" NONCE ",p=AAAA",
        "c=biws,r=" NONCE ",p=eHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
        "c=biwS,r=" NONCE ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
        /* only the end of the nonce is right (CVE-2024-56128) */
        "c=biws,r=x" SERVER ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
        /* the nonce has a wrong prefix, although the proof is right */
        "c=biws,r=x" NONCE ",p=p7x95cxl15Yv6bKlx4AhGsuqndss3Z8C23UR4HdPPpQ=",
        "c=biws,r=" CLIENT CLIENT NONCE ",p=4EpKIrw4Ag40JVwq2/qNwfdcyGKlY0pjt2aLjlNtUbg=",
    };
    struct kit *k = *state;
    for (size_t i = 0; i < ARRAY_COUNT(WRONG); i++) {
        begin(k, SCRAM_SHA_256, "n,,n=user,r=" CLIENT);
        if (end(k, WRONG[i]))
            fail_msg("%s is taken", WRONG[i]);
    }
}

static void assert_salt(const uint8_t *random, const char *wanted)
{
    uint8_t salt[SCRAM_SALT_MAX];
    size_t size = scram_salt_make(random, salt);
    assert_true(slice_equals_text(slice_of(salt, size), wanted));
}

KIT_TEST(a_salt_is_a_number_of_130_bits_in_base_36)
{
    uint8_t random[SCRAM_SALT_RANDOM] = {0};
    assert_salt(random, "0");
    for (size_t i = 0; i < sizeof(random); i++)
        random[i] = (uint8_t)(0x10 + i);
    assert_salt(random, "10drja72xsaqa4aldcm17yp7k");
    memset(random, 0xff, sizeof(random));
    assert_salt(random, "1omfro7zwmumr3umxudzyj6scf");
}

/* Kafka's tools make salts from 130-bit numbers in base 36. So a salt of 26 digits begins with a 1,
 * and most salts are shorter. */
KIT_TEST(made_up_salts_look_like_those_of_kafka)
{
    struct kit *k = *state;
    int shorter = 0;
    image_put_users(
        k->img,
        &(struct image_user){SLICE(""), .credential.stored_key = SLICE("the cluster's secret")}, 1);
    for (int i = 0; i < 200; i++) {
        char first[64];
        struct buffer salt = {0};
        snprintf(first, sizeof(first), "n,,n=nobody%d,r=" CLIENT, i);
        begin(k, i % 2 ? SCRAM_SHA_256 : SCRAM_SHA_512, first);
        const uint8_t *at = memmem(k->out.data, k->out.size, ",s=", 3);
        const uint8_t *end = memmem(k->out.data, k->out.size, ",i=", 3);
        assert_true(base64_decode(slice_of(at + 3, (size_t)(end - at - 3)), &salt));
        assert_in_range(salt.size, 15, 26);
        assert_true(salt.size < 26 || salt.data[0] == '1');
        shorter += salt.size < 26;
        buffer_deinit(&salt);
    }
    assert_in_range(shorter, 80, 160);
}

/* A client cannot find out which users exist: an unknown user gets a salt, always the same one. */
KIT_TEST(an_unknown_user_looks_like_a_known_one)
{
    struct kit *k = *state;
    struct buffer first = {0};
    image_put_users(
        k->img,
        &(struct image_user){SLICE(""), .credential.stored_key = SLICE("the cluster's secret")}, 1);
    begin(k, SCRAM_SHA_256, "n,,n=nobody,r=" CLIENT);
    buffer_append_slice(&first, buffer_slice(&k->out));
    begin(k, SCRAM_SHA_256, "n,,n=nobody,r=" CLIENT);
    assert_true(slice_equal(buffer_slice(&first), buffer_slice(&k->out)));
    begin(k, SCRAM_SHA_256, "n,,n=somebody,r=" CLIENT);
    assert_false(slice_equal(buffer_slice(&first), buffer_slice(&k->out)));
    /* The keys of an unknown user are zero. They must not allow a login. */
    uint8_t zero[SCRAM_HASH_MAX] = {0}, proof[SCRAM_HASH_MAX];
    struct buffer message = {0}, course = {0};
    buffer_append_slice(&course, buffer_slice(&k->scram.course));
    buffer_printf(&course,
                  ",c=biws,r="
                  "%s",
                  NONCE);
    scram_hmac(SCRAM_SHA_256, slice_of(zero, 32), buffer_slice(&course), proof);
    buffer_printf(&message,
                  "c=biws,r="
                  "%s"
                  ",p=",
                  NONCE);
    base64_append(&message, slice_of(proof, 32));
    assert_false(scram_server_end(&k->scram, buffer_slice(&message), &k->out));
    buffer_deinit(&first);
    buffer_deinit(&message);
    buffer_deinit(&course);
}
