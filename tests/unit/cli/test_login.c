/* Client settings for login (credentials, addresses), and the SCRAM proof of the password. */
#include <errno.h>
#include <stdlib.h>

#include "cli/client/cluster.h"
#include "proto/client/scram.h"
#include "proto/text/address.h"
#include "tests/unit/unit.h"

static void assert_text(struct buffer *b, const char *wanted)
{
    char *text = slice_to_text(buffer_slice(b));
    assert_string_equal(text, wanted);
    free(text);
    buffer_clear(b);
}

/* The example of RFC 7677, section 3. */
TEST(the_example_of_the_standard)
{
    static const char FIRST[] = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                                "s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
    struct scram s;
    struct buffer out = {0};
    scram_begin(&s, "SCRAM-SHA-256", "user", "rOprNGfwEbeRWgbNEkqO", &out);
    assert_text(&out, "n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
    assert_int_equal(scram_answer(&s, "pencil", SLICE(FIRST), &out), 0);
    assert_text(&out, "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                      "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
    assert_int_equal(scram_check(&s, SLICE("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")), 0);
    assert_int_equal(scram_check(&s, SLICE("v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")),
                     -EBADMSG);
    scram_deinit(&s);
    buffer_deinit(&out);
}

TEST(a_wrong_broker_gets_no_proof)
{
    static const char *const WRONG[] = {
        "",
        "r=mine,s=AAAA,i=4096",   /* the broker adds nothing to the nonce */
        "r=others,s=AAAA,i=4096", /* another nonce */
        "r=mine+more,s=AAAA,i=0", /* no iterations */
        "r=mine+more,s=AAAA,i=1000001",
        "r=mine+more,s=A,i=4096",
        "r=mine+more,i=4096",
    };
    struct scram s;
    struct buffer out = {0};
    scram_begin(&s, "SCRAM-SHA-512", "a,b=c", "mine", &out);
    assert_text(&out, "n,,n=a=2Cb=3Dc,r=mine");
    for (size_t i = 0; i < ARRAY_COUNT(WRONG); i++)
        assert_int_equal(scram_answer(&s, "p", slice_from_text(WRONG[i]), &out), -EBADMSG);
    assert_int_equal(out.size, 0);
    scram_deinit(&s);
    buffer_deinit(&out);
}

static void jaas(const char *config, const char *user, const char *password)
{
    struct settings s = {0};
    settings_put(&s, "sasl.jaas.config", config);
    struct buffer why = {0};
    assert_int_equal(settings_jaas(&s, nullptr, &s, &why), 0);
    buffer_deinit(&why);
    if (user == nullptr) {
        assert_null(setting(&s, "sasl.username"));
    } else {
        assert_string_equal(setting(&s, "sasl.username"), user);
        assert_string_equal(setting(&s, "sasl.password"), password);
    }
    properties_deinit(&s.all);
}

TEST(credentials_of_a_java_client)
{
    jaas("org.apache.kafka.common.security.plain.PlainLoginModule required username=\"alice\" "
         "password=\"a \\\"b\\\" ;\";",
         "alice", "a \"b\" ;");
    jaas("X required\n  username = 'bob'\n  password=secret;", "bob", "secret");
    jaas("X required note=\" password=x\" username='bob' password=1+a//b", "bob", "1+a//b");
    jaas("X username = bob password=\"a\\\"\";;", "bob", "a\"");
    jaas("X required myusername=\"x\";", nullptr, nullptr);
}

TEST(names_of_both_libraries_are_one_setting)
{
    struct settings s = {0};
    settings_put(&s, "metadata.broker.list", "a");
    assert_string_equal(setting(&s, "bootstrap.servers"), "a");
    settings_put(&s, "bootstrap.servers", "");
    assert_null(setting(&s, "bootstrap.servers"));
    settings_put(&s, "topic.request.required.acks", "1");
    assert_int_equal(setting_number(&s, "acks", 7), 1);
    settings_put(&s, "acks", "all");
    assert_int_equal(setting_number(&s, "acks", 7), 7);
    properties_deinit(&s.all);
}

static void address(const char *text, const char *host, int32_t port)
{
    struct address found;
    assert_true(address_of_broker(slice_from_text(text), ADDRESS_KAFKA_PORT, &found));
    assert_string_equal(found.host, host);
    assert_int_equal(found.port, port);
}

TEST(addresses)
{
    static const char *const WRONG[] = {"",    ":",       "A://", "a:",     "a:x",
                                        "a:0", "a:65536", "[]:1", "a:9092x"};
    address("broker", "broker", 9092);
    address("broker:1234", "broker", 1234);
    address("[::1]:1234", "::1", 1234);
    address(":9092", "localhost", 9092);
    address("INSIDE://broker:1234", "broker", 1234);
    address("[::1]", "::1", 9092);
    address("fe80::1", "fe80::1", 9092);
    for (size_t i = 0; i < ARRAY_COUNT(WRONG); i++) {
        struct address found;
        if (address_of_broker(slice_from_text(WRONG[i]), ADDRESS_KAFKA_PORT, &found))
            fail_msg("\"%s\" was taken", WRONG[i]);
    }
}
