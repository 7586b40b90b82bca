/* The steps of a login. */
#include "proto/client/sasl_client.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <stdlib.h>

#include "proto/base/base64.h"
#include "proto/errors.h"

void sasl_client_init(struct sasl_client *s, const char *mechanism, const char *user,
                      const char *password, const uint8_t random[SASL_CLIENT_RANDOM])
{
    *s = (struct sasl_client){.api_key = API_SASL_HANDSHAKE,
                              .request.handshake.mechanism = slice_from_text(mechanism),
                              .mechanism = mechanism,
                              .user = user,
                              .password = password};
    memcpy(s->random, random, sizeof(s->random));
}

void sasl_client_deinit(struct sasl_client *s)
{
    if (s->message.size > 0)
        OPENSSL_cleanse(s->message.data, s->message.size);
    buffer_deinit(&s->message);
    scram_deinit(&s->scram);
}

static bool is_plain(const struct sasl_client *s)
{
    return strcmp(s->mechanism, "PLAIN") == 0;
}

static bool is_bearer(const struct sasl_client *s)
{
    return strcmp(s->mechanism, "OAUTHBEARER") == 0;
}

static int send_message(struct sasl_client *s)
{
    s->api_key = API_SASL_AUTHENTICATE;
    s->request.authenticate =
        (struct sasl_authenticate_request){.auth_bytes = buffer_slice(&s->message)};
    return 1;
}

static int handshake_take(struct sasl_client *s, const struct sasl_handshake_response *answer,
                          struct buffer *why)
{
    struct buffer nonce = {0};
    if (answer->error_code != ERR_NONE) {
        buffer_printf(why, "it does not accept %s: %s. It accepts", s->mechanism,
                      error_name(answer->error_code));
        FOR_EACH (it, answer->mechanisms, answer->mechanisms_count)
            buffer_printf(why, " " SLICE_FMT, SLICE_ARG(*it));
        return -EACCES;
    }
    if (is_plain(s)) {
        buffer_append(&s->message, "", 1);
        buffer_append(&s->message, s->user, strlen(s->user) + 1);
    }
    if (is_plain(s) || is_bearer(s)) {
        buffer_append(&s->message, s->password, strlen(s->password));
        return send_message(s);
    }
    base64_append(&nonce, slice_of(s->random, sizeof(s->random)));
    buffer_append(&nonce, "", 1);
    scram_begin(&s->scram, s->mechanism, s->user, (const char *)nonce.data, &s->message);
    buffer_deinit(&nonce);
    return send_message(s);
}

/* kcat drops blanks at the end of a line, a shell drops quotes, and people expect a comment to end
 * a value. Here all of them count, which nobody sees in a refusal. */
static void password_form_name(const char *password, struct buffer *why)
{
    struct slice text = slice_from_text(password);
    const char *form = nullptr;
    if (slice_trim(text).size < text.size)
        form = "begins or ends with a blank, which counts";
    else if (text.size >= 2 && strchr("\"'", password[0]) && password[text.size - 1] == password[0])
        form = "is in quotes, which count";
    else if (strstr(password, " #") != nullptr || strstr(password, "\t#") != nullptr)
        form = "seems to end in a comment, which counts";
    if (form != nullptr)
        buffer_printf(why, ". The password %s as a part of it", form);
}

int sasl_client_take(struct sasl_client *s, const union sasl_answer *answer, struct buffer *why)
{
    const struct sasl_authenticate_response *out = &answer->authenticate;
    if (++s->answers == 1)
        return handshake_take(s, &answer->handshake, why);
    if (out->error_code != ERR_NONE) {
        buffer_printf(why, "%s: " SLICE_FMT, error_name(out->error_code),
                      SLICE_ARG(out->error_message));
        if (out->error_code == ERR_SASL_AUTHENTICATION_FAILED && !is_bearer(s))
            password_form_name(s->password, why);
        return -EACCES;
    }
    if (is_bearer(s) && out->auth_bytes.size > 0) { /* as RFC 7628 and Kafka refuse */
        buffer_printf(why, "the token is refused: " SLICE_FMT, SLICE_ARG(out->auth_bytes));
        return -EACCES;
    }
    if (is_plain(s) || is_bearer(s))
        return 0;
    buffer_clear(&s->message);
    int rc =
        s->answers == 2 ? scram_answer(&s->scram, s->password, out->auth_bytes, &s->message) : -1;
    if (rc == 0)
        return send_message(s);
    if (rc == -EACCES) {
        buffer_printf(why, "OpenSSL refuses the password or its salt, as in FIPS mode short ones");
        return rc;
    }
    if (s->answers == 3 && scram_check(&s->scram, out->auth_bytes) == 0)
        return 0;
    buffer_printf(why, "%s",
                  s->answers == 2
                      ? "the broker's SCRAM message is invalid"
                      : "the broker does not know this user's password: do not trust it");
    return -EPROTO;
}
