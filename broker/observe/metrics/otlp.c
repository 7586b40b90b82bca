/*
 * The data has this structure:
 *
 *   MetricsData { ResourceMetrics { ScopeMetrics { Metric { name, gauge | sum { point { labels,
 *   number }}}}}}
 *
 * The path of field numbers is fixed, so the client's data cannot cause a deep recursion.
 */
#include "broker/observe/metrics/otlp.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "broker/observe/metrics/exposition.h"

constexpr int LABELS_MAX = 8;
constexpr int TEXT_MAX = 200;           /* for a name or a label */
#define JAVA SLICE("org.apache.kafka.") /* the start of the names in Kafka's clients */

enum wire_type { VARINT = 0, FIXED64 = 1, BYTES = 2, FIXED32 = 5 };

/* The fields' numbers in opentelemetry/proto/metrics/v1/metrics.proto. */
enum {
    DATA_RESOURCE = 1,
    RESOURCE_SCOPE = 2,
    SCOPE_METRIC = 2,
    METRIC_NAME = 1,
    METRIC_GAUGE = 5,
    METRIC_SUM = 7,
    NUMBERS_POINT = 1,
    POINT_DOUBLE = 4,
    POINT_INT = 6,
    POINT_LABEL = 7,
    LABEL_KEY = 1,
    LABEL_VALUE = 2
};

struct field {
    uint64_t number;
    enum wire_type type;
    struct slice bytes; /* for BYTES */
    uint64_t bits;      /* for all other types */
};

struct lines {
    struct buffer *out;
    struct slice labels;
    size_t end; /* the largest size of `out` */
    bool full;
    int count;
    struct slice name; /* of the current metric */
};

static int take_varint(struct slice *in, uint64_t *value)
{
    *value = 0;
    for (unsigned shift = 0; shift < 64 && in->size > 0; shift += 7) {
        uint8_t byte = *in->data;
        *in = slice_of(in->data + 1, in->size - 1);
        *value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return 0;
    }
    return -EBADMSG;
}

static int take_fixed(struct slice *in, size_t size, uint64_t *value)
{
    *value = 0;
    if (in->size < size)
        return -EBADMSG;
    for (size_t i = 0; i < size; i++)
        *value |= (uint64_t)in->data[i] << (8 * i);
    *in = slice_of(in->data + size, in->size - size);
    return 0;
}

/* Reads the next field. Returns 1, 0 at the end of the message, or -EBADMSG. */
static int field_next(struct slice *in, struct field *f)
{
    uint64_t key, size;
    if (in->size == 0)
        return 0;
    if (take_varint(in, &key) != 0 || key >> 3 == 0)
        return -EBADMSG;
    *f = (struct field){.number = key >> 3, .type = (enum wire_type)(key & 7)};
    int rc = -EBADMSG;
    if (f->type == VARINT)
        rc = take_varint(in, &f->bits);
    else if (f->type == FIXED64 || f->type == FIXED32)
        rc = take_fixed(in, f->type == FIXED64 ? 8 : 4, &f->bits);
    if (f->type != BYTES)
        return rc == 0 ? 1 : rc;
    if (take_varint(in, &size) != 0 || size > in->size)
        return -EBADMSG;
    f->bytes = slice_of(in->data, size);
    *in = slice_of(in->data + size, in->size - size);
    return 1;
}

/* Returns the last field with this number. In protobuf the last one is valid. */
static int field_find(struct slice in, uint64_t number, struct slice *bytes)
{
    struct field f;
    int rc;
    *bytes = SLICE("");
    while ((rc = field_next(&in, &f)) > 0)
        if (f.number == number && f.type == BYTES)
            *bytes = f.bytes;
    return rc;
}

static struct slice cut(struct slice text)
{
    return slice_of(text.data, MIN(text.size, (size_t)TEXT_MAX));
}

/* Writes a name with the characters that Prometheus allows. */
static void append_name(struct buffer *out, struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        buffer_append(out, isalnum(name.data[i]) ? (const char *)name.data + i : "_", 1);
}

/* Where the names of a point's labels stand in the output. */
struct label_names {
    size_t starts[LABELS_MAX], sizes[LABELS_MAX];
    int count;
};

/* Notes the name that the output has from `start` on. Returns false if the point has it already. */
static bool name_note(struct label_names *names, const struct buffer *out, size_t start)
{
    struct slice name = slice_of(out->data + start, out->size - start);
    for (int i = 0; i < names->count; i++)
        if (slice_equal(slice_of(out->data + names->starts[i], names->sizes[i]), name))
            return false;
    names->starts[names->count] = start;
    names->sizes[names->count++] = name.size;
    return true;
}

/* A label whose name the point has already is left out: Prometheus would refuse the whole page. */
static int append_label(struct buffer *out, struct label_names *names, struct slice label)
{
    struct slice key, value, own = SLICE("client");
    char number[32] = "";
    struct field f = {0};
    int rc = field_find(label, LABEL_KEY, &key);
    if (rc == 0)
        rc = field_find(label, LABEL_VALUE, &value);
    if (rc == 0)
        rc = field_next(&value, &f); /* the value has one of several types */
    if (rc < 0)
        return rc;
    if (f.type == VARINT)
        snprintf(number, sizeof(number), "%lld", (long long)f.bits);
    /* The name must not be one of our own labels, and must start with a letter. */
    bool taken = key.size == 0 || !isalpha(key.data[0]) ||
                 slice_equal(slice_of(key.data, MIN(key.size, own.size)), own);
    size_t start = out->size;
    buffer_printf(out, taken ? ",label_" : ",");
    append_name(out, cut(key));
    if (name_note(names, out, start))
        label_write(out, "", f.type == BYTES ? cut(f.bytes) : slice_from_text(number));
    else
        out->size = start;
    return 0;
}

static int point_read(struct lines *lines, struct slice in)
{
    struct slice labels[LABELS_MAX];
    int labels_count = 0, rc;
    double number = 0;
    struct field f;
    while ((rc = field_next(&in, &f)) > 0) {
        if (f.number == POINT_LABEL && f.type == BYTES && labels_count < LABELS_MAX)
            labels[labels_count++] = f.bytes;
        else if (f.number == POINT_INT && f.type == FIXED64)
            number = (double)(int64_t)f.bits;
        else if (f.number == POINT_DOUBLE && f.type == FIXED64)
            memcpy(&number, &f.bits, sizeof(number));
    }
    lines->count++;
    if (rc < 0 || lines->full)
        return rc;
    size_t before = lines->out->size;
    struct slice name = lines->name;
    if (name.size > JAVA.size && slice_equal(slice_of(name.data, JAVA.size), JAVA))
        name = slice_of(name.data + JAVA.size, name.size - JAVA.size);
    buffer_printf(lines->out, "kafka_client_");
    append_name(lines->out, cut(name));
    buffer_printf(lines->out, "{" SLICE_FMT, SLICE_ARG(lines->labels));
    struct label_names names = {0};
    for (int i = 0; rc == 0 && i < labels_count; i++)
        rc = append_label(lines->out, &names, labels[i]);
    buffer_printf(lines->out, "} %.17g\n", number);
    lines->full = lines->out->size > lines->end;
    if (rc < 0 || lines->full)
        lines->out->size = before;
    return rc;
}

static int numbers_read(struct lines *lines, struct slice in)
{
    struct field f;
    int rc;
    while ((rc = field_next(&in, &f)) > 0)
        if (f.number == NUMBERS_POINT && f.type == BYTES && (rc = point_read(lines, f.bytes)) < 0)
            return rc;
    return rc;
}

static int metric_read(struct lines *lines, struct slice in)
{
    struct field f;
    int rc = field_find(in, METRIC_NAME, &lines->name);
    while (rc >= 0 && (rc = field_next(&in, &f)) > 0)
        if ((f.number == METRIC_GAUGE || f.number == METRIC_SUM) && f.type == BYTES)
            rc = numbers_read(lines, f.bytes);
    return rc;
}

int otlp_to_text(struct slice data, struct slice labels, size_t limit_bytes, struct buffer *out,
                 int *count)
{
    struct lines lines = {.out = out, .labels = labels, .end = out->size + limit_bytes};
    struct slice resources = data, scopes, metrics;
    struct field resource, scope, metric;
    int rc;
    *count = 0;
    while ((rc = field_next(&resources, &resource)) > 0) {
        scopes = resource.number == DATA_RESOURCE ? resource.bytes : SLICE_NULL;
        while ((rc = field_next(&scopes, &scope)) > 0) {
            metrics = scope.number == RESOURCE_SCOPE ? scope.bytes : SLICE_NULL;
            while ((rc = field_next(&metrics, &metric)) > 0)
                if (metric.number == SCOPE_METRIC && metric.type == BYTES &&
                    (rc = metric_read(&lines, metric.bytes)) < 0)
                    return rc;
            if (rc < 0)
                return rc;
        }
        if (rc < 0)
            return rc;
    }
    *count = lines.count;
    return rc;
}
