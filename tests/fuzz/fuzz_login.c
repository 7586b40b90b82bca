/*
 * Fuzzes what clients send before they are authenticated, and configuration data from outside. The
 * first byte chooses the kind. The fuzzer knows no password and has no key that signs tokens.
 */
#include <openssl/x509.h>

#include "broker/core/access/oauth/token.h"
#include "broker/core/access/principal_rules.h"
#include "broker/core/access/sasl/bearer.h"
#include "broker/core/access/sasl/jaas.h"
#include "broker/core/access/sasl/plain.h"
#include "broker/core/access/sasl/sasl_state.h"
#include "broker/core/access/sasl/scram.h"
#include "broker/core/net/tls_subject.h"
#include "coord/image/image_internal.h"
#include "proto/frame.h"
#include "proto/messages.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/broker/access/tokens.h"

enum kind { PLAIN, SCRAM, BEARER, TOKEN, KEY_SET, JAAS, RULES_OF_KERBEROS, SUBJECT, FRAMES, KINDS };

static bool has_nul(struct slice s)
{
    return s.size > 0 && memchr(s.data, '\0', s.size) != nullptr;
}

/* The input has the client's two messages, separated by a zero byte. */
static void check_scram(struct slice input)
{
    struct scram_server s = {0};
    struct buffer out = {0};
    struct image *img = image_new();
    const uint8_t *end = input.size > 0 ? memchr(input.data, '\0', input.size) : nullptr;
    size_t size = end != nullptr ? (size_t)(end - input.data) : input.size;
    if (scram_server_begin(&s, 1, slice_of(input.data, size))) {
        CHECK(s.user.size > 0 && !has_nul(buffer_slice(&s.user)));
        scram_server_challenge(&s, img, SLICE("nonce"), &out);
        if (end != nullptr)
            CHECK(!scram_server_end(&s, slice_of(end + 1, input.size - size - 1), &out));
    }
    scram_server_deinit(&s);
    buffer_deinit(&out);
    image_unref(img);
}

static void check_token(struct slice input)
{
    static const struct token_rules RULES = {
        .issuer = "https://issuer.test", .audience = "millrace", .user = "sub", .skew_s = 30};
    struct buffer user = {0};
    struct token_keys *keys = token_keys_read(SLICE(KEYS));
    struct token_result r = token_check(&RULES, keys, input, 1500, &user);
    CHECK(r.wrong != nullptr || slice_equals_text(buffer_slice(&user), "alice"));
    CHECK(r.wrong == nullptr || user.size == 0);
    token_keys_free(keys);
    buffer_deinit(&user);
}

static void check_subject(struct slice input)
{
    const unsigned char *at = input.data;
    X509_NAME *name = d2i_X509_NAME(nullptr, &at, (long)input.size);
    struct buffer text = {0};
    if (name != nullptr)
        tls_subject_text(name, &text);
    CHECK(!has_nul(buffer_slice(&text)));
    X509_NAME_free(name);
    buffer_deinit(&text);
}

static void check_text(enum kind kind, struct slice input)
{
    struct jaas j;
    struct buffer body = {0};
    char *text = slice_to_text(input);
    if (kind == JAAS) {
        const char *error = jaas_read(&j, text);
        CHECK(error != nullptr || j.module != nullptr);
        jaas_deinit(&j);
    } else {
        struct principal_rules *rules = principal_rules_new_kerberos(text);
        if (rules != nullptr && principal_rules_apply_kerberos(rules, "R", SLICE("ab/c@R"), &body))
            CHECK(body.size > 0 && !has_nul(buffer_slice(&body)));
        principal_rules_free(rules);
    }
    buffer_deinit(&body);
    free(text);
}

/* Returns false if the connection is closed. Authentication never completes here. */
static bool frame_take(struct sasl_session *s, struct slice frame, enum error_code answer)
{
    struct request_header header = {.api_key = API_SASL_AUTHENTICATE};
    struct wire_reader r;
    wire_reader_init(&r, frame, nullptr);
    if (s->state != SASL_RAW_TOKEN && request_header_decode(&r, &header) != 0)
        return false;
    struct sasl_request asked = {header.api_key, header.api_version,
                                 api_find(header.api_key) != nullptr};
    enum sasl_verdict verdict = sasl_admit(s, &asked);
    CHECK(verdict != SASL_REFUSE); /* an unauthenticated client is disconnected instead */
    if (verdict != SASL_SERVE)
        return false;
    CHECK(asked.key == API_API_VERSIONS || asked.key == API_SASL_HANDSHAKE ||
          asked.key == API_SASL_AUTHENTICATE);
    struct sasl_outcome outcome = sasl_served(s, &asked, answer, false);
    CHECK(outcome.next != SASL_READY);
    CHECK(asked.key != API_SASL_AUTHENTICATE || answer == ERR_NONE ||
          (outcome.late && outcome.close));
    s->state = outcome.next;
    return !outcome.close;
}

/* One byte precedes each frame: its size, and in the highest bit whether it is refused. */
static void check_frames(struct slice input)
{
    struct sasl_session session = {0};
    for (bool open = true; open && input.size > 0;) {
        size_t size = MIN((size_t)(input.data[0] & 0x7f), input.size - 1);
        open = frame_take(&session, slice_of(input.data + 1, size),
                          input.data[0] & 0x80 ? ERR_INVALID_REQUEST : ERR_NONE);
        input = slice_of(input.data + 1 + size, input.size - 1 - size);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct plain p;
    struct bearer b;
    if (size == 0)
        return 0;
    struct slice input = slice_of(data + 1, size - 1);
    switch (data[0] % KINDS) {
    case PLAIN:
        CHECK(!plain_read(input, &p) ||
              (p.user.size > 0 && !has_nul(p.user) && !has_nul(p.password)));
        break;
    case SCRAM:
        check_scram(input);
        break;
    case BEARER:
        CHECK(!bearer_read(input, &b) || b.token.size > 0);
        bearer_deinit(&b);
        break;
    case TOKEN:
        check_token(input);
        break;
    case KEY_SET:
        token_keys_free(token_keys_read(input));
        break;
    case FRAMES:
        check_frames(input);
        break;
    case SUBJECT:
        check_subject(input);
        break;
    default:
        check_text(data[0] % KINDS, input);
    }
    return 0;
}

void fuzz_generate(struct rng *rng, struct buffer *out)
{
    static const struct slice INPUTS[KINDS] = {
        [PLAIN] = SLICE("alice\0alice\0secret"),
        [SCRAM] = SLICE("n,a=a=2Cb,n=a=2Cb,r=abc\0c=biws,r=abcnonce,p=AAAA"),
        [BEARER] = SLICE("n,a=alice,\1host=x\1auth=Bearer a.b.c\1\1"),
        [TOKEN] = SLICE(GOOD),
        [FRAMES] = SLICE("\12\0\22\0\0\0\0\0\1\0\0" /* ApiVersions */
                         "\12\0\21\0\1\0\0\0\2\0\0" /* SaslHandshake */
                         "\12\0\44\0\1\0\0\0\3\0\0" /* SaslAuthenticate */
                         "\12\0\3\0\1\0\0\0\4\0\0"),
        [KEY_SET] = SLICE(KEYS),
        [JAAS] = SLICE("a.b.Module required user_a=\"b\\101\" /* x */ c='d'; // y"),
        [RULES_OF_KERBEROS] = SLICE("RULE:[2:$1@$0](a.*@R)s/(a)|@.*/$1/g/U,DEFAULT"),
        [SUBJECT] = SLICE("\x30\x21\x31\x0d\x30\x0b\x06\x03\x55\x04\x0a\x0c\x04"
                          "Acme"
                          "\x31\x10\x30\x0e\x06\x03\x55\x04\x03\x0c\x07"
                          "a b,c=d"),
    };
    uint8_t kind = (uint8_t)rng_below(rng, KINDS);
    buffer_append(out, &kind, 1);
    buffer_append_slice(out, INPUTS[kind]);
}
