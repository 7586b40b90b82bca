/* The fields of a record, and Kafka's deserializers for text and numbers. */
#include "cli/kafka_tools/formatter.h"

#include "cli/kafka_tools/print.h"
#include "proto/records.h"

#define PACKAGE "org.apache.kafka.common.serialization."
#define PROPERTIES                                                                                 \
    "print.timestamp print.partition print.offset print.delivery print.epoch print.headers "       \
    "print.key print.value key.separator line.separator headers.separator null.literal "           \
    "key.deserializer value.deserializer headers.deserializer"

static const struct deserializer {
    const char *class;
    size_t size; /* 0: it is text */
    bool is_double;
} DESERIALIZERS[] = {{PACKAGE "StringDeserializer", 0, false},
                     {PACKAGE "ShortDeserializer", 2, false},
                     {PACKAGE "IntegerDeserializer", 4, false},
                     {PACKAGE "LongDeserializer", 8, false},
                     {PACKAGE "DoubleDeserializer", 8, true}};

static int deserializer_find(struct slice class, const struct deserializer **out)
{
    if (class.size == 0)
        return STATUS_DONE;
    FOR_EACH (it, DESERIALIZERS, ARRAY_COUNT(DESERIALIZERS))
        if (slice_equals_text(slice_trim(class), it->class)) {
            *out = it->size > 0 ? it : nullptr;
            return STATUS_DONE;
        }
    return say(STATUS_USAGE,
               SLICE_FMT " does not run here. There are the deserializers for String, "
                         "Short, Integer, Long and Double",
               SLICE_ARG(class));
}

int formatter_read(struct tool_call *t, struct formatter *f)
{
    const char *class = call_value(t, "formatter");
    const char *dot = class != nullptr ? strrchr(class, '.') : nullptr;
    struct pairs p = {0};
    if (class != nullptr && (dot == nullptr || strcmp(dot, ".DefaultMessageFormatter") != 0))
        return say(STATUS_USAGE, "%s does not run here. There is only the default formatter",
                   class);
    if (pairs_gather(t, &p, "formatter-config", "formatter-property", PROPERTIES))
        return STATUS_USAGE;
    *f = (struct formatter){.timestamp = pairs_is_true(&p, "print.timestamp", false),
                            .partition = pairs_is_true(&p, "print.partition", false),
                            .offset = pairs_is_true(&p, "print.offset", false),
                            .delivery = pairs_is_true(&p, "print.delivery", false),
                            .epoch = pairs_is_true(&p, "print.epoch", false),
                            .headers = pairs_is_true(&p, "print.headers", false),
                            .key = pairs_is_true(&p, "print.key", false),
                            .value = pairs_is_true(&p, "print.value", true),
                            .separator = pairs_get(&p, "key.separator", "\t"),
                            .line_end = pairs_get(&p, "line.separator", "\n"),
                            .header_end = pairs_get(&p, "headers.separator", ","),
                            .null = pairs_get(&p, "null.literal", "null")};
    return deserializer_find(pairs_get(&p, "key.deserializer", call_value(t, "key-deserializer")),
                             &f->keys) ||
                   deserializer_find(
                       pairs_get(&p, "value.deserializer", call_value(t, "value-deserializer")),
                       &f->values) ||
                   deserializer_find(pairs_get(&p, "headers.deserializer", nullptr),
                                     &f->header_values)
               ? STATUS_USAGE
               : STATUS_DONE;
}

static bool bytes_write(const struct formatter *f, const struct deserializer *d, struct slice bytes,
                        struct buffer *out)
{
    if (d == nullptr || slice_is_null(bytes)) {
        buffer_append_slice(out, slice_is_null(bytes) ? f->null : bytes);
        return true;
    }
    if (bytes.size != d->size)
        return false;
    uint64_t bits = wire_load(bytes.data, d->size);
    double real;
    memcpy(&real, &bits, sizeof(real));
    if (d->is_double)
        java_double(out, real);
    else
        buffer_printf(out, "%lld",
                      d->size == 2   ? (int16_t)bits
                      : d->size == 4 ? (int32_t)bits
                                     : (long long)bits);
    return true;
}

static bool headers_write(const struct formatter *f, struct slice headers, struct buffer *out)
{
    struct slice name, value;
    bool good = true;
    if (headers.size == 0)
        buffer_printf(out, "NO_HEADERS");
    while (good && record_header_next(&headers, &name, &value) > 0) {
        buffer_append_slice(out, name);
        buffer_append(out, ":", 1);
        good = bytes_write(f, f->header_values, value, out);
        if (headers.size > 0)
            buffer_append_slice(out, f->header_end);
    }
    return good;
}

/* Puts the separator before each field but the first. Returns `wanted`. */
static bool field_begin(const struct formatter *f, bool wanted, int *fields, struct buffer *out)
{
    if (wanted && (*fields)++ > 0)
        buffer_append_slice(out, f->separator);
    return wanted;
}

bool formatter_write(const struct formatter *f, const struct shown *r, struct buffer *out)
{
    size_t before = out->size;
    int fields = 0;
    if (field_begin(f, f->timestamp, &fields, out))
        buffer_printf(out, "%s:%lld", r->log_append_time ? "LogAppendTime" : "CreateTime",
                      (long long)r->timestamp);
    if (field_begin(f, f->partition, &fields, out))
        buffer_printf(out, "Partition:%d", r->partition);
    if (field_begin(f, f->offset, &fields, out))
        buffer_printf(out, "Offset:%lld", (long long)r->offset);
    if (field_begin(f, f->delivery, &fields, out))
        buffer_printf(out, "Delivery:NOT_PRESENT");
    if (field_begin(f, f->epoch, &fields, out))
        buffer_printf(out, "Epoch:NOT_PRESENT"); /* Kafka's tool drops the record's epoch */
    bool good =
        (!field_begin(f, f->headers, &fields, out) || headers_write(f, r->headers, out)) &&
        (!field_begin(f, f->key, &fields, out) || bytes_write(f, f->keys, r->key, out)) &&
        (!field_begin(f, f->value, &fields, out) || bytes_write(f, f->values, r->value, out));
    if (fields > 0)
        buffer_append_slice(out, f->line_end);
    out->size = good ? out->size : before;
    return good;
}
