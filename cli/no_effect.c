/* Which options depend on others, for our commands and for Kafka's tools. */
#include "cli/no_effect.h"

#include "cli/output/say.h"
#include "proto/base/vec.h"

/* The options have no effect if one of `with` is given, and none of `without`. A list that is NULL
 * is no condition. */
static const struct rule {
    const char *commands, *options, *with, *without;
} RULES[] = {
    {"consume queue", "format key-delimiter offsets null", "json envelope", nullptr},
    {"consume", "key-delimiter offsets delimiter", "format", "json envelope"},
    {"consume", "delimiter", "json", nullptr},
    {"consume topic group queue schema", "json", "envelope names", nullptr},
    {"produce", "key-delimiter null", "json", nullptr},
    {"produce", "null", nullptr, "key-delimiter json"},
    {"consume queue", "registry", nullptr, "decode"},
    {"queue", "decode", "exec", nullptr},
    {"produce", "registry", nullptr, "schema key-schema"},
    {"produce", "message", nullptr, "schema"},
    {"produce", "key-message", nullptr, "key-schema"},
    {"produce", "key-schema", nullptr, "key-delimiter with-key json"},
    {"schema", "version", "id", nullptr},
    {"schema", "all", "names", nullptr},
    {"acl", "prefix", "cluster", "topic group transactional-id"},
    {"move", "timeout keep-throttle", nullptr, "wait cancel"},
    {"mirror", "from", "from-source", nullptr},
    {"mirror", "max-age", "accept", nullptr},
    {"mirror", "replace", nullptr, "from from-source"},
    {"dump", "bootstrap-server tls ca cert key user", nullptr, nullptr},
    {"kafka-topics", "topic", "topic-id", nullptr},
    {"kafka-topics", "exclude-internal", "create", nullptr},
    {"kafka-topics kafka-configs kafka-consumer-groups",
     "partition-size-limit-per-response all verbose", nullptr, "describe"},
    {"kafka-acls", "allow-host", nullptr, "allow-principal"},
    {"kafka-acls", "deny-host", nullptr, "deny-principal"},
    {"kafka-acls", "group", "producer", "consumer"},
    {"kafka-acls", "cluster delegation-token user-principal", "producer consumer", nullptr},
    {"kafka-acls", "resource-pattern-type", nullptr,
     "topic group cluster transactional-id delegation-token user-principal"},
    {"kafka-consumer-groups", "topic", "from-file", nullptr},
    {"kafka-consumer-groups", "execute all-topics", nullptr, "reset-offsets"},
    {"kafka-consumer-groups", "timeout", nullptr, nullptr},
    {"kafka-console-producer",
     "sync batch-size timeout max-memory-bytes max-partition-memory-bytes message-send-max-retries "
     "metadata-expiry-ms request-timeout-ms retry-backoff-ms socket-buffer-size",
     nullptr, nullptr},
};

/* Returns the first word that both lists have, or null. */
static struct slice common(struct slice some, struct slice others)
{
    for (struct slice word; slice_next(&some, ' ', &word);)
        for (struct slice rest = others, other; slice_next(&rest, ' ', &other);)
            if (slice_equal(word, other))
                return word;
    return SLICE_NULL;
}

static void option_warn(struct slice option, struct slice with, const char *without)
{
    if (with.size > 0)
        say(STATUS_DONE, "--" SLICE_FMT " has no effect with --" SLICE_FMT, SLICE_ARG(option),
            SLICE_ARG(with));
    else if (without != nullptr)
        say(STATUS_DONE, "--" SLICE_FMT " has no effect without --%.*s", SLICE_ARG(option),
            (int)strcspn(without, " "), without);
    else
        say(STATUS_DONE, "--" SLICE_FMT " has no effect here", SLICE_ARG(option));
}

void no_effect_warn(const char *command, struct slice given)
{
    FOR_EACH (r, RULES, ARRAY_COUNT(RULES)) {
        struct slice with = common(slice_from_text(r->with), given);
        if (common(slice_from_text(r->commands), slice_from_text(command)).size == 0 ||
            (r->with != nullptr && with.size == 0) ||
            common(slice_from_text(r->without), given).size > 0)
            continue;
        for (struct slice rest = slice_from_text(r->options), option;
             slice_next(&rest, ' ', &option);)
            if (common(option, given).size > 0)
                option_warn(option, with, r->without);
    }
}
