/*
 * A borrowed range of bytes, such as a string, a key or a record batch. A slice never owns its
 * memory. data == NULL is Kafka's null, and size is then 0. An empty string has data != NULL.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const uint8_t *data __attribute__((counted_by(size))); /* data[size] stops the process */
    size_t size;
};

struct uuid {
    uint8_t bytes[16];
};

#define SLICE_NULL     ((struct slice){nullptr, 0})
#define SLICE(literal) ((struct slice){(const uint8_t *)(literal), sizeof(literal) - 1})
#define SLICE_FMT      "%.*s"
#define SLICE_ARG(s)   (int)(s).size, (const char *)((s).data ? (s).data : (const uint8_t *)"")
#define UUID_ZERO      ((struct uuid){{0}})
constexpr int UUID_TEXT_SIZE = 23;

static inline struct slice slice_of(const void *data, size_t size)
{
    return (struct slice){data, size};
}

static inline struct slice slice_from_text(const char *text)
{
    return text ? slice_of(text, strlen(text)) : SLICE_NULL;
}

static inline bool slice_is_null(struct slice s)
{
    return s.data == nullptr;
}

static inline bool slice_equal(struct slice a, struct slice b)
{
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

/* Here a null slice differs from an empty one. */
static inline bool slice_same(struct slice a, struct slice b)
{
    return slice_is_null(a) == slice_is_null(b) && slice_equal(a, b);
}

static inline bool slice_equals_text(struct slice a, const char *text)
{
    return slice_equal(a, slice_from_text(text));
}

/* Compares the bytes like memcmp. If one slice is the beginning of the other, the shorter one comes
 * first. */
int slice_compare(struct slice a, struct slice b);

/* True for a text that is empty or has only white space. Null is not blank. */
bool slice_is_blank(struct slice s);
/* Without the white space at both ends. */
struct slice slice_trim(struct slice text);
bool slice_equal_any_case(struct slice a, struct slice b);
/* Reads a whole number from min to max. */
bool slice_to_number(struct slice text, int64_t min, int64_t max, int64_t *out);

/* Returns a copy with a final NUL, which the caller frees; NULL for a null slice. */
char *slice_to_text(struct slice s);

/* Reads the next entry of a list such as "a, b", without the spaces around it, and takes it off
 * `rest`. Returns false at the end, when `rest` is null. An empty list has one empty entry.
 * Lists that people write are read with proto/text/names.h. */
bool slice_next(struct slice *rest, char separator, struct slice *entry);

static inline bool uuid_equal(struct uuid a, struct uuid b)
{
    return memcmp(a.bytes, b.bytes, sizeof(a.bytes)) == 0;
}

static inline bool uuid_is_zero(struct uuid id)
{
    return uuid_equal(id, UUID_ZERO);
}

/* Writes an id as text, as Kafka does: URL-safe base64 without padding, 22 characters and a NUL. */
void uuid_to_text(struct uuid id, char text[UUID_TEXT_SIZE]);

/* Reads an id from its text form. 0 or -EINVAL. */
int uuid_from_text(struct slice text, struct uuid *id);
