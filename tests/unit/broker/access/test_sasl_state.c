/* Which requests a client may send while it logs in. The rows follow Kafka's
 * SaslServerAuthenticator. */
#include "broker/core/access/sasl/sasl_state.h"
#include "proto/base/vec.h"
#include "proto/messages.h"
#include "tests/unit/unit.h"

#define VERSIONS     {.key = API_API_VERSIONS, .version = 4, .known = true}
#define VERSIONS_NEW {.key = API_API_VERSIONS, .version = 99}
#define HANDSHAKE    {.key = API_SASL_HANDSHAKE, .version = 1, .known = true}
#define HANDSHAKE_0  {.key = API_SASL_HANDSHAKE, .version = 0, .known = true}
#define HANDSHAKE_9  {.key = API_SASL_HANDSHAKE, .version = 9}
#define TOKEN        {.key = API_SASL_AUTHENTICATE, .version = 2, .known = true}
#define TOKEN_9      {.key = API_SASL_AUTHENTICATE, .version = 9}
#define METADATA     {.key = API_METADATA, .version = 12, .known = true}
#define UNKNOWN      {.key = 999, .version = 0}

TEST(a_request_is_admitted_by_the_state)
{
    static const struct {
        enum sasl_state state;
        struct sasl_request request;
        enum sasl_verdict verdict;
    } ROWS[] = {
        {SASL_START, VERSIONS, SASL_SERVE},
        {SASL_START, VERSIONS_NEW, SASL_SERVE},
        {SASL_START, HANDSHAKE, SASL_SERVE},
        {SASL_START, HANDSHAKE_0, SASL_SERVE},
        {SASL_START, HANDSHAKE_9, SASL_CLOSE},
        {SASL_START, TOKEN, SASL_CLOSE},
        {SASL_START, METADATA, SASL_CLOSE},
        {SASL_START, UNKNOWN, SASL_CLOSE},
        {SASL_VERSIONS_KNOWN, VERSIONS, SASL_CLOSE},
        {SASL_VERSIONS_KNOWN, VERSIONS_NEW, SASL_CLOSE},
        {SASL_VERSIONS_KNOWN, HANDSHAKE, SASL_SERVE},
        {SASL_VERSIONS_KNOWN, METADATA, SASL_CLOSE},
        {SASL_TOKEN, TOKEN, SASL_SERVE},
        {SASL_TOKEN, TOKEN_9, SASL_CLOSE},
        {SASL_TOKEN, VERSIONS, SASL_REFUSE_LATE},
        {SASL_TOKEN, HANDSHAKE, SASL_REFUSE_LATE},
        {SASL_TOKEN, METADATA, SASL_REFUSE_LATE},
        {SASL_TOKEN, VERSIONS_NEW, SASL_CLOSE},
        {SASL_TOKEN, UNKNOWN, SASL_CLOSE}, /* an unknown API has no response */
        {SASL_RAW_TOKEN, {0}, SASL_SERVE},
        {SASL_READY, METADATA, SASL_SERVE},
        {SASL_READY, UNKNOWN, SASL_SERVE}, /* dispatch refuses it */
        {SASL_READY, VERSIONS, SASL_SERVE},
        {SASL_READY, HANDSHAKE, SASL_REFUSE},
        {SASL_READY, TOKEN, SASL_REFUSE},
    };
    for (size_t i = 0; i < ARRAY_COUNT(ROWS); i++) {
        const struct sasl_session s = {.state = ROWS[i].state, .age_ms = 5000};
        if (sasl_admit(&s, &ROWS[i].request) != ROWS[i].verdict)
            fail_msg("row %zu", i);
    }
}

TEST(an_answer_leads_to_the_next_state)
{
    static const struct {
        enum sasl_state state;
        struct sasl_request request;
        enum error_code error;
        bool complete;
        struct sasl_outcome outcome;
    } ROWS[] = {
        {SASL_START, VERSIONS, ERR_NONE, false, {SASL_VERSIONS_KNOWN, false, false}},
        {SASL_START, VERSIONS_NEW, ERR_UNSUPPORTED_VERSION, false, {SASL_START, false, false}},
        {SASL_START, VERSIONS, ERR_INVALID_REQUEST, false, {SASL_START, false, false}},
        {SASL_START, HANDSHAKE, ERR_NONE, false, {SASL_TOKEN, false, false}},
        {SASL_START, HANDSHAKE_0, ERR_NONE, false, {SASL_RAW_TOKEN, false, false}},
        {SASL_VERSIONS_KNOWN, HANDSHAKE, ERR_NONE, false, {SASL_TOKEN, false, false}},
        {SASL_VERSIONS_KNOWN,
         HANDSHAKE,
         ERR_UNSUPPORTED_SASL_MECHANISM,
         false,
         {SASL_VERSIONS_KNOWN, true, false}},
        {SASL_TOKEN, TOKEN, ERR_NONE, false, {SASL_TOKEN, false, false}},
        {SASL_TOKEN, TOKEN, ERR_NONE, true, {SASL_READY, false, false}},
        {SASL_TOKEN, TOKEN, ERR_SASL_AUTHENTICATION_FAILED, false, {SASL_TOKEN, true, true}},
        {SASL_TOKEN, TOKEN, ERR_SASL_AUTHENTICATION_FAILED, true, {SASL_TOKEN, true, true}},
        {SASL_RAW_TOKEN, {0}, ERR_NONE, false, {SASL_RAW_TOKEN, false, false}},
        {SASL_RAW_TOKEN, {0}, ERR_NONE, true, {SASL_READY, false, false}},
        {SASL_RAW_TOKEN, {0}, ERR_SASL_AUTHENTICATION_FAILED, false, {SASL_RAW_TOKEN, true, true}},
        {SASL_READY, METADATA, ERR_NONE, false, {SASL_READY, false, false}},
        {SASL_READY, VERSIONS, ERR_NONE, false, {SASL_READY, false, false}},
    };
    for (size_t i = 0; i < ARRAY_COUNT(ROWS); i++) {
        const struct sasl_session s = {.state = ROWS[i].state};
        struct sasl_outcome got =
            sasl_served(&s, &ROWS[i].request, ROWS[i].error, ROWS[i].complete);
        if (got.next != ROWS[i].outcome.next || got.late != ROWS[i].outcome.late ||
            got.close != ROWS[i].outcome.close)
            fail_msg("row %zu", i);
    }
}

TEST(a_session_that_ends_can_be_renewed)
{
    const struct sasl_request handshake = HANDSHAKE, token = TOKEN, metadata = METADATA;
    struct sasl_session s = {.state = SASL_READY, .age_ms = 999, .end_ms = 60000};
    assert_int_equal(sasl_admit(&s, &handshake), SASL_REFUSE); /* too early */
    s.age_ms = 1000;
    assert_int_equal(sasl_admit(&s, &handshake), SASL_SERVE);
    assert_int_equal(sasl_admit(&s, &token), SASL_REFUSE);
    assert_int_equal(sasl_admit(&s, &metadata), SASL_SERVE);
    s.age_ms = 60000;
    assert_int_equal(sasl_admit(&s, &metadata), SASL_CLOSE);
    assert_int_equal(sasl_admit(&s, &token), SASL_CLOSE);
    assert_int_equal(sasl_admit(&s, &handshake), SASL_SERVE);
    s.again = true;
    struct sasl_outcome refused =
        sasl_served(&s, &handshake, ERR_UNSUPPORTED_SASL_MECHANISM, false);
    assert_int_equal(refused.next, SASL_READY);
    assert_false(refused.close);
}
