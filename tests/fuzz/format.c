/* What must hold for every type of schema. */
#include "tests/fuzz/format.h"

#include "proto/formats/format.h"

static struct buffer why;

/* Each refusal has a reason, and nothing else has one. */
static bool judged(bool good)
{
    CHECK(good == (why.size == 0));
    buffer_deinit(&why);
    return good;
}

static struct schema *parse(struct schema_source source)
{
    struct schema *s = schema_parse(&source, &why);
    judged(s != nullptr);
    return s;
}

static struct slice take_text(struct slice *rest)
{
    struct slice text = slice_of(rest->data, strnlen((const char *)rest->data, rest->size));
    size_t taken = MIN(text.size + 1, rest->size);
    *rest = slice_of(rest->data + taken, rest->size - taken);
    return text;
}

static void printing_is_stable(const struct schema *s, struct schema_source source,
                               enum schema_form form)
{
    struct buffer first = {0}, second = {0};
    schema_print(s, form, &first);
    source.text = buffer_slice(&first);
    if (first.size <= SCHEMA_TEXT_MAX && !source.is_stored) {
        struct schema *again = parse(source);
        CHECK(again != nullptr);
        schema_print(again, form, &second);
        CHECK(slice_equal(source.text, buffer_slice(&second)));
        schema_free(again);
    }
    buffer_deinit(&first);
    buffer_deinit(&second);
}

static void encoded_is_valid(const struct schema *s, struct slice json)
{
    struct buffer body = {0};
    if (judged(schema_encode(s, SLICE_NULL, json, &body, &why)))
        CHECK(schema_decode(s, (struct schema_record){.body = buffer_slice(&body)}, nullptr, &why));
    buffer_deinit(&body);
}

/* An Avro map may have a key twice, and then only its last value is encoded. */
static bool has_no_key_twice(struct slice json, struct arena *arena)
{
    struct buffer merged = {0};
    const struct json *value = format_json_read(arena, json, &why);
    if (judged(value != nullptr))
        json_write(&merged, value, false);
    bool has_none = slice_equal(json, buffer_slice(&merged));
    buffer_deinit(&merged);
    return has_none;
}

/* An encoder may refuse what was decoded, such as an unknown field. But it never makes another
 * record of it. */
static void encoding_keeps(const struct schema *s, struct schema_record record, struct slice json)
{
    struct buffer body = {0}, again = {0};
    struct slice name = schema_record_name(s, record);
    bool has_messages = schema_type_of(s) == SCHEMA_PROTOBUF;
    if (judged(schema_encode(s, has_messages ? name : SLICE_NULL, json, &body, &why))) {
        struct schema_record made = {.body = buffer_slice(&body)};
        struct arena arena = {0};
        CHECK(slice_equal(name, schema_record_name(s, made)) || name.size == 0);
        if (judged(schema_decode(s, made, &again, &why)) && has_no_key_twice(json, &arena))
            CHECK(slice_equal(json, buffer_slice(&again)));
        arena_deinit(&arena);
    }
    buffer_deinit(&body);
    buffer_deinit(&again);
}

static void decoded_is_json(const struct schema *s, struct schema_record record)
{
    struct buffer json = {0};
    struct arena arena = {0};
    bool is_valid = judged(schema_decode(s, record, nullptr, &why));
    schema_record_name(s, record);
    if (judged(schema_decode(s, record, &json, &why))) {
        CHECK(is_valid);
        CHECK(json_read_strict(&arena, buffer_slice(&json), SCHEMA_JSON_DEPTH_MAX, &(size_t){0}));
        encoded_is_valid(s, buffer_slice(&json));
        encoding_keeps(s, record, buffer_slice(&json));
    }
    arena_deinit(&arena);
    buffer_deinit(&json);
}

void fuzz_format(enum schema_type type, struct slice input)
{
    if (input.size == 0)
        return;
    struct schema_source source = {.type = type, .text = take_text(&input)};
    struct schema_import import = {SLICE("other"), take_text(&input)};
    struct schema *other = parse((struct schema_source){.type = type, .text = import.text});
    struct schema *s = parse(source);
    if (s == nullptr) {
        source.imports = &import;
        source.imports_count = 1;
        s = parse(source);
    }
    if (s == nullptr) {
        source = (struct schema_source){.type = type, .text = source.text, .is_stored = true};
        s = parse(source);
    }
    if (s != nullptr) {
        for (enum schema_form form = SCHEMA_PRINTED; form <= SCHEMA_SERIALIZED; form++)
            printing_is_stable(s, source, form);
        struct buffer meaning = {0};
        if (type == SCHEMA_AVRO)
            schema_print(s, SCHEMA_MEANING, &meaning);
        buffer_deinit(&meaning);
        judged(schema_reads(s, other != nullptr ? other : s, &(size_t){0}, &why));
        if (type == SCHEMA_JSON && other != nullptr)
            judged(schema_reads_leniently(other, s, &(size_t){0}, &why));
        decoded_is_json(s, (struct schema_record){.body = input});
        encoded_is_valid(s, input);
    }
    schema_free(s);
    schema_free(other);
}

void fuzz_format_generate(enum schema_type type, const struct fuzz_sample *samples, size_t count,
                          struct rng *rng, struct buffer *out)
{
    const struct fuzz_sample *one = &samples[rng_below(rng, count)];
    const struct fuzz_sample *other = rng_below(rng, 2) ? one : &samples[rng_below(rng, count)];
    buffer_printf(out, "%s%c%s%c", one->schema, 0, other->schema, 0);
    if (rng_below(rng, 3) == 0) {
        buffer_printf(out, "%s", one->json);
        return;
    }
    struct schema *s =
        parse((struct schema_source){.type = type, .text = slice_from_text(one->schema)});
    CHECK(s != nullptr && schema_encode(s, SLICE_NULL, slice_from_text(one->json), out, &why));
    schema_free(s);
}
