/* kafka-console-producer: each line is a record, also an empty one. */
#include <errno.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/kafka_tools/tool.h"
#include "cli/records/producer.h"
#include "proto/base/clock.h"
#include "proto/text/record_json.h"

constexpr int READ_BYTES = 256 << 10;
constexpr int WAIT_MS = 1000;
#define PROPERTIES                                                                                 \
    "parse.key parse.headers ignore.error key.separator headers.delimiter headers.separator "      \
    "headers.key.separator null.marker"

struct lines {
    struct records_producer producer;
    bool keys, headers, lenient;
    struct slice key_end, headers_end, header_end, name_end, null; /* `null` may be null */
    int64_t number, added;
    bool after_cr; /* the last line ended with CR, so an LF may still follow */
};

/* Takes the text before a separator, and the separator, off `rest`. Null: there is none. */
static struct slice cut(struct slice *rest, struct slice separator)
{
    const uint8_t *at = memmem(rest->data, rest->size, separator.data, separator.size);
    if (at == nullptr)
        return SLICE_NULL;
    struct slice before = slice_of(rest->data, (size_t)(at - rest->data));
    *rest = slice_of(at + separator.size, rest->size - before.size - separator.size);
    return before;
}

static struct slice or_null(const struct lines *l, struct slice text)
{
    return !slice_is_null(l->null) && slice_equal(text, l->null) ? SLICE_NULL : text;
}

/* Returns NULL, or what the line lacks. */
static const char *headers_read(const struct lines *l, struct slice *line, struct buffer *out,
                                int32_t *count)
{
    struct slice rest = cut(line, l->headers_end);
    if (slice_is_null(rest) && !l->lenient)
        return "No headers delimiter found";
    for (rest = or_null(l, rest); !slice_is_null(rest); ++*count) {
        struct slice pair = cut(&rest, l->header_end);
        if (slice_is_null(pair) || rest.size == 0) {
            pair = slice_is_null(pair) ? rest : pair;
            rest = SLICE_NULL;
        }
        struct slice name = cut(&pair, l->name_end);
        if (slice_is_null(name) ? !l->lenient : slice_is_null(or_null(l, name)))
            return "No header key found";
        record_headers_add(out, slice_is_null(name) ? pair : name);
        record_headers_add(out, slice_is_null(name) ? SLICE_NULL : or_null(l, pair));
    }
    return nullptr;
}

static int line_take(struct lines *l, struct slice line)
{
    struct buffer headers = {0};
    int32_t count = 0;
    const char *error = l->headers ? headers_read(l, &line, &headers, &count) : nullptr;
    struct slice key = l->keys ? cut(&line, l->key_end) : SLICE_NULL;
    if (error == nullptr && l->keys && slice_is_null(key) && !l->lenient)
        error = "No key separator found";
    l->number++;
    int status = error != nullptr
                     ? say(STATUS_REFUSED, "%s on line number %lld", error, (long long)l->number)
                     : producer_add(&l->producer, -1, clock_wall_ms(), or_null(l, key),
                                    or_null(l, line), buffer_slice(&headers), count);
    l->added += status == STATUS_DONE;
    buffer_deinit(&headers);
    return status;
}

/* Takes whole lines off the buffer. They end with LF, CR or both. Bytes before `from` have none. */
static int lines_take(struct lines *l, struct buffer *bytes, size_t from)
{
    size_t start = 0;
    int status = STATUS_DONE;
    for (size_t i = from; i < bytes->size && status == STATUS_DONE; i++) {
        uint8_t c = bytes->data[i];
        if (c == '\r' || (c == '\n' && !l->after_cr))
            status = line_take(l, slice_of(bytes->data + start, i - start));
        start = c == '\r' || c == '\n' ? i + 1 : start;
        l->after_cr = c == '\r';
    }
    memmove(bytes->data, bytes->data + start, bytes->size - start);
    bytes->size -= start;
    return status;
}

static int lines_read(struct lines *l)
{
    struct buffer bytes = {0};
    int status = STATUS_DONE;
    for (ssize_t n = -1; status == STATUS_DONE && n != 0 && interrupts_seen() == 0;) {
        status = producer_turn(&l->producer, STDIN_FILENO, WAIT_MS);
        if (status != STATUS_DONE || !l->producer.input_ready)
            continue;
        size_t known = bytes.size;
        n = read(STDIN_FILENO, buffer_reserve(&bytes, READ_BYTES), READ_BYTES);
        bytes.size += n > 0 ? (size_t)n : 0;
        if (n < 0 && errno != EINTR && errno != EAGAIN)
            status = say(STATUS_USAGE, "cannot read the input: %s", strerror(errno));
        else if (n == 0 && bytes.size > 0)
            status = line_take(l, buffer_slice(&bytes));
        else
            status = lines_take(l, &bytes, known);
    }
    buffer_deinit(&bytes);
    return status;
}

static int reader_prepare(struct tool_call *t, struct lines *l)
{
    struct pairs p = {0};
    if (pairs_gather(t, &p, "reader-config", "reader-property", PROPERTIES))
        return STATUS_USAGE;
    *l = (struct lines){.keys = pairs_is_true(&p, "parse.key", false),
                        .headers = pairs_is_true(&p, "parse.headers", false),
                        .lenient = pairs_is_true(&p, "ignore.error", false),
                        .key_end = pairs_get(&p, "key.separator", "\t"),
                        .headers_end = pairs_get(&p, "headers.delimiter", "\t"),
                        .header_end = pairs_get(&p, "headers.separator", ","),
                        .name_end = pairs_get(&p, "headers.key.separator", ":"),
                        .null = pairs_get(&p, "null.marker", nullptr)};
    if (!l->keys && !slice_is_null(pairs_get(&p, "key.separator", nullptr)))
        say(STATUS_DONE, "key.separator has no effect without parse.key=true");
    /* Kafka reads this separator as a regular expression, so people write \| for |. */
    if (l->header_end.size == 2 && l->header_end.data[0] == '\\')
        l->header_end = slice_of(l->header_end.data + 1, 1);
    if (l->headers &&
        (l->header_end.size == 0 || slice_equal(l->header_end, l->headers_end) ||
         slice_equal(l->name_end, l->headers_end) || slice_equal(l->name_end, l->header_end)))
        return say(STATUS_USAGE, "the three separators of headers must differ, and not be empty");
    return STATUS_DONE;
}

static bool is_other_class(const char *class, const char *own)
{
    const char *dot = class != nullptr ? strrchr(class, '.') : nullptr;
    return class != nullptr && (dot == nullptr || strcmp(dot, own) != 0);
}

static int settings_take(struct tool_call *t)
{
    struct settings *s = &t->cluster.settings;
    const char *codec = call_value(t, "compression-codec"), *reader = call_value(t, "line-reader");
    const char *partitioner = setting(s, "partitioner.class");
    if (is_other_class(reader, ".LineMessageReader"))
        return say(STATUS_USAGE, "--line-reader %s does not run here", reader);
    if (is_other_class(partitioner, ".DefaultPartitioner"))
        return say(STATUS_USAGE, "partitioner.class=%s does not run here", partitioner);
    if (setting(s, "interceptor.classes") != nullptr)
        say(STATUS_DONE, "interceptor.classes has no effect here");
    if (codec != nullptr)
        settings_put(s, "compression.type", *codec != '\0' ? codec : "gzip");
    if (call_has(t, "request-required-acks"))
        settings_put(s, "acks", call_value(t, "request-required-acks"));
    t->cluster.wait_ms = setting_number(s, "max.block.ms", t->cluster.wait_ms);
    return call_number(t, "max-block-ms", 0, INT32_MAX, &t->cluster.wait_ms) ||
                   setting_require_known(s, "acks")
               ? STATUS_USAGE
               : STATUS_DONE;
}

static int run(struct tool_call *t)
{
    static struct lines l;
    if (call_one_of(t, "topic", 1) || reader_prepare(t, &l) || settings_take(t) ||
        call_connect(t) ||
        producer_start(&l.producer, &t->cluster, slice_from_text(call_value(t, "topic"))))
        return STATUS_REFUSED;
    interrupts_catch();
    int status = lines_read(&l);
    int sent = producer_finish(&l.producer, l.added);
    return status != STATUS_DONE ? status : sent != STATUS_DONE ? sent : interrupts_seen();
}

static const struct tool_action ACTIONS[] = {{"", run}, {0}};

/* The options from "sync" on tune Java's producer, and have no effect. */
static const struct tool_option OPTIONS[] = {{"topic", ONE, nullptr},
                                             {"reader-property property", MANY, nullptr},
                                             {"reader-config", ONE, nullptr},
                                             {"line-reader", ONE, nullptr},
                                             {"compression-codec", OPTIONAL, nullptr},
                                             {"request-required-acks", ONE, nullptr},
                                             {"max-block-ms", ONE, nullptr},
                                             {"sync", SWITCH, nullptr},
                                             {"batch-size", ONE, nullptr},
                                             {"timeout", ONE, nullptr},
                                             {"max-memory-bytes", ONE, nullptr},
                                             {"max-partition-memory-bytes", ONE, nullptr},
                                             {"message-send-max-retries", ONE, nullptr},
                                             {"metadata-expiry-ms", ONE, nullptr},
                                             {"request-timeout-ms", ONE, nullptr},
                                             {"retry-backoff-ms", ONE, nullptr},
                                             {"socket-buffer-size", ONE, nullptr},
                                             {0}};

const struct tool KAFKA_CONSOLE_PRODUCER = {"kafka-console-producer", ACTIONS, OPTIONS, false};
