/*
 * Lets tests in Python call proto/formats. A request is a line with commas: a command, and its
 * arguments in base64, or "-" for null. The answer is "ok" and the result, or "no" and the reason.
 *
 *   parse TYPE TEXT [NAME TEXT]…   gives the number of the schema, S below
 *   stored TYPE TEXT [NAME TEXT]…  the same for a text that a registry holds
 *   print S FORM                   reads S S                   lenient S S
 *   decode S INDEXES BODY          check S INDEXES BODY         name S INDEXES BODY
 *   encode S MESSAGE JSON
 *   time S BODY…                   decodes each for a second; gives the nanoseconds for one
 */
#include <stdio.h>
#include <time.h>

#include "proto/base/base64.h"
#include "proto/base/vec.h"
#include "proto/formats/schema.h"

static VEC(struct schema *) schemas;
static VEC(struct slice) arguments;
static struct buffer out, why;

static struct slice argument(size_t i)
{
    CHECK(i < arguments.count);
    return arguments.items[i];
}

static size_t number_below(size_t i, size_t bound)
{
    int64_t number;
    CHECK(slice_to_number(argument(i), 0, (int64_t)bound - 1, &number));
    return (size_t)number;
}

static bool parse(bool is_stored)
{
    struct schema_import *imports = mem_alloc(arguments.count * sizeof(*imports));
    struct schema_source source = {.text = argument(1), .imports = imports, .is_stored = is_stored};
    CHECK(schema_type_read(argument(0), &source.type));
    for (size_t i = 2; i < arguments.count; i += 2)
        imports[source.imports_count++] = (struct schema_import){argument(i), argument(i + 1)};
    struct schema *s = schema_parse(&source, &why);
    free(imports);
    buffer_printf(&out, "%zu", schemas.count);
    vec_push(&schemas, s);
    return s != nullptr;
}

static bool measure(const struct schema *s)
{
    clock_t start = clock();
    double count = 0;
    while (clock() - start < CLOCKS_PER_SEC) {
        for (size_t i = 1; i < arguments.count; i++, count++) {
            if (!schema_decode(s, (struct schema_record){.body = argument(i)}, &out, &why))
                return false;
            buffer_clear(&out);
        }
    }
    buffer_printf(&out, "%f", (double)(clock() - start) * 1e9 / CLOCKS_PER_SEC / count);
    return true;
}

static bool run(struct slice command)
{
    if (slice_equals_text(command, "parse") || slice_equals_text(command, "stored"))
        return parse(slice_equals_text(command, "stored"));
    const struct schema *s = schemas.items[number_below(0, schemas.count)];
    if (slice_equals_text(command, "print")) {
        schema_print(s, (enum schema_form)number_below(1, SCHEMA_MEANING + 1), &out);
        return true;
    }
    if (slice_equals_text(command, "time"))
        return measure(s);
    if (slice_equals_text(command, "reads"))
        return schema_reads(s, schemas.items[number_below(1, schemas.count)], &(size_t){0}, &why);
    if (slice_equals_text(command, "lenient"))
        return schema_reads_leniently(s, schemas.items[number_below(1, schemas.count)],
                                      &(size_t){0}, &why);
    if (slice_equals_text(command, "encode"))
        return schema_encode(s, argument(1), argument(2), &out, &why);
    struct schema_record record = {argument(1), argument(2)};
    if (slice_equals_text(command, "name")) {
        buffer_append_slice(&out, schema_record_name(s, record));
        return true;
    }
    return schema_decode(s, record, slice_equals_text(command, "check") ? nullptr : &out, &why);
}

static void answer(struct slice line)
{
    struct arena arena = {0};
    struct buffer bytes = {0};
    struct slice command, word;
    CHECK(slice_next(&line, ',', &command));
    while (slice_next(&line, ',', &word)) {
        bool is_null = slice_equals_text(word, "-");
        CHECK(is_null || word.size == 0 || base64_decode(word, &bytes));
        vec_push(&arguments, is_null ? SLICE_NULL : arena_copy(&arena, buffer_slice(&bytes)));
        buffer_clear(&bytes);
    }
    bool good = run(command);
    CHECK(good == (why.size == 0));
    base64_append(&bytes, buffer_slice(good ? &out : &why));
    printf("%s," SLICE_FMT "\n", good ? "ok" : "no", SLICE_ARG(buffer_slice(&bytes)));
    fflush(stdout);
    vec_clear(&arguments);
    buffer_clear(&out);
    buffer_clear(&why);
    buffer_deinit(&bytes);
    arena_deinit(&arena);
}

int main(void)
{
    char *line = nullptr;
    size_t capacity = 0;
    for (ssize_t size; (size = getline(&line, &capacity, stdin)) > 0;)
        answer(slice_of(line, (size_t)size - 1));
    free(line);
    return 0;
}
