/* Settings: which values a key allows, which of several names wins, and what is logged. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "broker/core/config/config.h"
#include "tests/unit/unit.h"

static int config_new(void **state)
{
    static struct config c;
    config_init(&c);
    *state = &c;
    return 0;
}

static int config_end(void **state)
{
    config_deinit(*state);
    return 0;
}

/* Takes "key=value|key=value|…" and returns the result of config_apply(). */
static int apply(struct config *c, const char *settings)
{
    struct slice rest = slice_from_text(settings), setting;
    config_deinit(c);
    config_init(c);
    while (slice_next(&rest, '|', &setting)) {
        char *text = slice_to_text(setting);
        assert_int_equal(config_set(c, text), 0);
        free(text);
    }
    return config_apply(c);
}

static void assert_all_refused(struct config *c, const char *const *settings, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (apply(c, settings[i]) == 0)
            fail_msg("%s is taken", settings[i]);
}

#define CONFIG_TEST(name) TEST_WITH(name, config_new, config_end)

CONFIG_TEST(the_largest_time_can_be_added_to_a_clock_and_is_shown_as_given)
{
    struct config *c = *state;
    int times = 0;
    for (enum config_key key = 0; key < CONFIG_COUNT; key++) {
        if (config_type(key) != CONFIG_LONG ||
            config_parse_number(key, "9223372036854775807", &(int64_t){0}) != 0)
            continue;
        char text[200];
        snprintf(text, sizeof(text), "%s=9223372036854775807", config_name(key));
        bool is_time = strstr(text, ".ms=") != nullptr;
        times += is_time;
        assert_int_equal(apply(c, text), 0);
        assert_int_equal(config_number(c, key), is_time ? CONFIG_MS_MAX : INT64_MAX);
        assert_int_equal(config_mechanism_number(c, "A", "PLAIN", key), config_number(c, key));
        config_value_text(c, key, text, sizeof(text));
        assert_string_equal(text, "9223372036854775807");
    }
    assert_true(times > 20);
}

CONFIG_TEST(a_number_is_checked_in_each_unit)
{
    static const char *const WRONG[] = {
        "log.retention.hours=30 days", "log.retention.hours=\"168\"", "log.retention.hours=1e9",
        "log.retention.hours=0",       "log.retention.hours=",        "log.retention.minutes=0",
        "log.roll.hours=weekly",       "log.retention.ms=0",          "log.roll.ms=0",
    };
    struct config *c = *state;
    assert_all_refused(c, WRONG, ARRAY_COUNT(WRONG));
    assert_int_equal(apply(c, "log.retention.hours=2147483647"), 0);
    assert_int_equal(config_unbounded(c, CONFIG_RETENTION_MS), 2147483647 * 3600000L);
    assert_int_equal(apply(c, "log.retention.minutes=-1|log.roll.hours=2"), 0);
    assert_int_equal(config_number(c, CONFIG_RETENTION_MS), -1);
    assert_int_equal(config_number(c, CONFIG_ROLL_MS), 7200000);
}

CONFIG_TEST(odd_values_are_taken_only_if_kafka_takes_them)
{
    static const char *const WRONG[] = {
        "log.roll.hours=-1",
        "log.roll.jitter.hours=-1",
        "compression.type=none",
        "log.cleanup.policy=none",
        "log.cleaner.min.cleanable.ratio=2",
        "ssl.endpoint.identification.algorithm=none",
        "socket.send.buffer.bytes=100KB",
        "num.replica.fetchers=",
        "log.local.retention.ms=",
        "group.share.max.size=5000",
        "schema.registry.ssl.truststore.location=\"/a\"",

    };
    struct config *c = *state;
    assert_all_refused(c, WRONG, ARRAY_COUNT(WRONG));
    assert_int_equal(apply(c, "log.cleanup.policy=|ssl.enabled.protocols=|log.retention.ms=-2"), 0);
    assert_string_equal(config_text(c, CONFIG_CLEANUP_POLICY), "");
    assert_string_equal(config_text(c, CONFIG_SSL_PROTOCOLS), "TLSv1.2,TLSv1.3");
    assert_int_equal(config_number(c, CONFIG_RETENTION_MS), -1);
    assert_int_equal(apply(c, "log.retention.hours=0|log.retention.minutes=-7"), 0);
    assert_int_equal(config_number(c, CONFIG_RETENTION_MS), -1);
}

CONFIG_TEST(the_smaller_unit_counts_in_any_order)
{
    struct config *c = *state;
    assert_int_equal(apply(c, "log.retention.minutes=5|log.retention.hours=168"), 0);
    assert_int_equal(config_number(c, CONFIG_RETENTION_MS), 300000);
    assert_int_equal(apply(c, "log.retention.ms=7|log.retention.hours=1|log.retention.minutes=5"),
                     0);
    assert_int_equal(config_number(c, CONFIG_RETENTION_MS), 7);
    assert_int_equal(apply(c, "log.dirs=/a|log.dir=/b"), 0);
    assert_string_equal(config_text(c, CONFIG_LOG_DIRS), "/a");
}

CONFIG_TEST(each_unit_can_come_from_the_environment)
{
    struct config *c = *state;
    char *environment[] = {"KAFKA_LOG_ROLL_HOURS=1", "KAFKA_HEAP_OPTS=-Xmx1g",
                           "KAFKA_LOG_DIRS=/data ", nullptr};
    assert_int_equal(config_read_environment(c, environment), 0);
    assert_int_equal(config_apply(c), 0);
    assert_int_equal(config_number(c, CONFIG_ROLL_MS), 3600000);
    assert_string_equal(config_text(c, CONFIG_LOG_DIRS), "/data");
}

CONFIG_TEST(words_are_checked_and_may_have_any_letter_case)
{
    static const char *const WRONG[] = {
        "log.cleanup.policy=remove",
        "log.cleanup.policy=delete;compact",
        "log.dirs= , ",
        "compression.type=zip",
        "log.message.timestamp.type=append",
        "ssl.client.auth=yes",
        "ssl.enabled.protocols=SSLv3",
        "ssl.endpoint.identification.algorithm=http",
        "log.cleaner.min.cleanable.ratio=0,5",
        "replica.selector.class=Mine",
        "log.preallocate=yes",
        "log.dirs=\"/data\"",
    };
    struct config *c = *state;
    assert_all_refused(c, WRONG, ARRAY_COUNT(WRONG));
    assert_int_equal(apply(c, "log.cleanup.policy= Compact , DELETE |compression.type=GZIP|"
                              "log.message.timestamp.type=logappendtime|log.preallocate=True|"
                              "ssl.endpoint.identification.algorithm=|broker.rack="),
                     0);
    assert_string_equal(config_text(c, CONFIG_CLEANUP_POLICY), "compact,delete");
    assert_string_equal(config_text(c, CONFIG_COMPRESSION_TYPE), "gzip");
    assert_string_equal(config_text(c, CONFIG_TIMESTAMP_TYPE), "LogAppendTime");
    assert_string_equal(config_text(c, CONFIG_SSL_HOST_CHECK), "");
    assert_int_equal(config_number(c, CONFIG_PREALLOCATE), 1);
    assert_null(config_text(c, CONFIG_RACK));
}

CONFIG_TEST(fractions_keep_the_meaning_that_kafka_gives_them)
{
    struct config *c = *state;
    assert_int_equal(apply(c, "log.cleaner.io.max.bytes.per.second=1.7976931348623157E308|"
                              "log.cleaner.min.cleanable.ratio=0.25"),
                     0);
    assert_int_equal(config_number(c, CONFIG_CLEANER_RATE), INT64_MAX);
    assert_string_equal(config_text(c, CONFIG_CLEANER_RATIO), "0.25");
    assert_int_equal(apply(c, "log.cleaner.io.max.bytes.per.second=1048576.9"), 0);
    assert_int_equal(config_number(c, CONFIG_CLEANER_RATE), 1048576);
}

CONFIG_TEST(lists_have_no_blanks_and_no_empty_entries)
{
    struct config *c = *state;
    assert_int_equal(apply(c, "log.dirs= /a ,\t/b,|group.consumer.assignors=uniform, range|"
                              "controller.quorum.bootstrap.servers=h1:1 , h2:1"),
                     0);
    assert_string_equal(config_text(c, CONFIG_LOG_DIRS), "/a,/b");
    assert_string_equal(config_text(c, CONFIG_CONSUMER_ASSIGNORS), "uniform,range");
    assert_string_equal(config_text(c, CONFIG_QUORUM_BOOTSTRAP), "h1:1,h2:1");
}

/* Writes a file and reads it as the configuration. Returns the read's error, or the result of
 * config_apply(). */
static int apply_file(struct config *c, const char *text)
{
    char path[] = "/tmp/millrace-config-XXXXXX";
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
    config_deinit(c);
    config_init(c);
    int rc = config_read_file(c, path);
    unlink(path);
    return rc < 0 ? rc : config_apply(c);
}

CONFIG_TEST(no_break_spaces_are_blanks_but_in_passwords)
{
    struct config *c = *state;
    assert_int_equal(apply_file(c, "\xc2\xa0num.partitions\xc2\xa0=\xc2\xa0"
                                   "6\xc2\xa0\nbroker.rack=row\xc2\xa0"
                                   "7\n"
                                   "ssl.key.password=a\xc2\xa0z"),
                     0);
    assert_int_equal(config_number(c, CONFIG_NUM_PARTITIONS), 6);
    assert_string_equal(config_text(c, CONFIG_RACK), "row 7");
    assert_string_equal(config_text(c, CONFIG_SSL_KEY_PASSWORD), "a\xc2\xa0z");
}

CONFIG_TEST(providers_fill_in_values)
{
    static const char ENV[] = "config.providers=env\n"
                              "config.providers.env.class="
                              "org.apache.kafka.common.config.provider.EnvVarConfigProvider\n";
    struct config *c = *state;
    char text[600];
    setenv("MILLRACE_TEST_HOST", "h1 ", 1);
    snprintf(text, sizeof(text), "%scluster.id=x${env:MILLRACE_TEST_HOST}:${other:a}:9", ENV);
    assert_int_equal(apply_file(c, text), 0);
    assert_string_equal(config_text(c, CONFIG_CLUSTER_ID), "xh1 :${other:a}:9");
    snprintf(text, sizeof(text), "broker.rack=${env:MILLRACE_TEST_HOST}\n%s", ENV);
    assert_int_equal(apply_file(c, text), 0);
    assert_string_equal(config_text(c, CONFIG_RACK), "h1");
    snprintf(text, sizeof(text), "%sbroker.rack=${env:MILLRACE_TEST_NOTHING}", ENV);
    assert_int_equal(apply_file(c, text), -EINVAL);
    snprintf(text, sizeof(text),
             "%sconfig.providers.env.param.allowlist.pattern=KAFKA_.*\n"
             "broker.rack=${env:MILLRACE_TEST_HOST}",
             ENV);
    assert_int_equal(apply_file(c, text), -EINVAL);
}

CONFIG_TEST(providers_read_files_and_folders)
{
    static const char CLASSES[] =
        "config.providers=f, d\n"
        "config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
        "config.providers.d.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider"
        "\n";
    struct config *c = *state;
    char text[900], folder[] = "/tmp/millrace-folder-XXXXXX", path[64];
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof(path), "%s/password", folder);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs("key=secret\n", file);
    fclose(file);
    snprintf(text, sizeof(text),
             "%sssl.keystore.password=${f:%s:key}\nssl.key.password=${d:%s:password}", CLASSES,
             path, folder);
    assert_int_equal(apply_file(c, text), 0);
    assert_string_equal(config_text(c, CONFIG_SSL_KEYSTORE_PASSWORD), "secret");
    assert_string_equal(config_text(c, CONFIG_SSL_KEY_PASSWORD), "key=secret");
    snprintf(text, sizeof(text),
             "%sconfig.providers.f.param.allowed.paths=/etc\nbroker.rack=${f:%s:key}", CLASSES,
             path);
    assert_int_equal(apply_file(c, text), -EINVAL);
    unlink(path);
    rmdir(folder);
}

CONFIG_TEST(a_key_of_which_only_the_first_line_belongs_to_the_setting_is_refused)
{
    struct config *c = *state;
    assert_int_equal(apply_file(c, "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nMIIE\n"),
                     -EINVAL);
    assert_int_equal(apply_file(c,
                                "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\\n\\\n  MIIE\\n\\\n"
                                "-----END PRIVATE KEY-----\n"),
                     0);
    assert_string_equal(config_text(c, CONFIG_SSL_KEY),
                        "-----BEGIN PRIVATE KEY-----\nMIIE\n-----END PRIVATE KEY-----");
}

CONFIG_TEST(no_secret_is_logged)
{
    static const char *const FILES[] = {
        ("ssl.keystore.password secret.word\nsecret.word\nssl.truststore.password=\nSecret/x=\n"
         "num.partitions=0"),
        "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nsecret",
        "sasl.kerberos.kinit.cmd=secret",
        "sasl.jaas.config=secret\nlistener.name.a.plain.sasl.jaas.config=secret\n",
        "listener.name.ssl.ssl.key.password='secret'\nnum.partitions=x",
    };
    struct config *c = *state;
    char said[4096];
    FILE *log = tmpfile();
    int before = dup(STDERR_FILENO);
    assert_true(log != nullptr && before >= 0 && dup2(fileno(log), STDERR_FILENO) >= 0);
    int rc = 0;
    for (size_t i = 0; i < ARRAY_COUNT(FILES); i++)
        rc += apply_file(c, FILES[i]);
    rc += config_set(c, "ssl.keystore.password secret");
    dup2(before, STDERR_FILENO);
    close(before);
    rewind(log);
    said[fread(said, 1, sizeof(said) - 1, log)] = '\0';
    fclose(log);
    assert_int_equal(rc, -EINVAL * 4);
    assert_non_null(strstr(said, "key=sasl.kerberos.kinit.cmd where"));
    assert_null(strcasestr(said, "secret"));
}
