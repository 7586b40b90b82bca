/* millrace cluster sql with -b. It prints what the form with a node's file prints. */
#include "cli/admin/operate.h"
#include "cli/commands.h"
#include "proto/base/json.h"

static void row_print(const struct json *cells, struct buffer *b)
{
    for (const struct json *cell = cells->first; cell != nullptr; cell = cell->next) {
        text_show(b, cell->text, true);
        buffer_printf(b, "%s", cell->next != nullptr ? "\t" : "");
    }
    printf(SLICE_FMT "\n", SLICE_ARG(buffer_slice(b)));
    buffer_clear(b);
}

static void object_print(const struct json *columns, const struct json *row, struct buffer *b)
{
    const struct json *name = columns->first, *cell = row->first;
    json_open(b, '{');
    for (; name != nullptr && cell != nullptr; name = name->next, cell = cell->next) {
        char *key = slice_to_text(name->text);
        json_key(b, key != nullptr ? key : "");
        free(key);
        if (cell->kind == JSON_NUMBER)
            buffer_append_slice(b, cell->text);
        else
            json_text(b, cell->kind == JSON_STRING ? cell->text : SLICE_NULL);
    }
    json_end(b);
}

static int result_print(struct cluster *c, struct slice text)
{
    const struct json *result = json_read(&c->arena, text);
    const struct json *columns = result != nullptr ? json_get(result, "columns") : nullptr;
    const struct json *rows = result != nullptr ? json_get(result, "rows") : nullptr;
    struct buffer b = {0};
    int count = 0;
    if (columns == nullptr || rows == nullptr)
        return say(STATUS_REFUSED, "cannot read the broker's answer");
    if (!c->json)
        row_print(columns, &b);
    for (const struct json *row = rows->first; row != nullptr; row = row->next, count++) {
        if (c->json)
            object_print(columns, row, &b);
        else
            row_print(row, &b);
    }
    buffer_deinit(&b);
    const struct json *cut = json_get(result, "cut");
    if (cut != nullptr && cut->kind == JSON_TRUE)
        return say(STATUS_REFUSED,
                   "the result was cut after %d rows. Use LIMIT and OFFSET, or run the query on a "
                   "node: millrace cluster sql FILE.properties QUERY",
                   count);
    return STATUS_DONE;
}

/* *result is JSON with "columns", "rows" and "cut". */
static int query_ask(struct cluster *c, const char *query, struct slice *result)
{
    struct query_metadata_request in = {.query = slice_from_text(query)};
    struct query_metadata_response out;
    struct operating o = {.cluster = c};
    int status = cluster_needs_millrace(c, "");
    if (status == STATUS_DONE && in.query.size > INT16_MAX)
        status = say(STATUS_USAGE, "a query can have at most %d bytes", INT16_MAX);
    if (status == STATUS_DONE)
        status = operate_ask(&o, API_QUERY_METADATA, &in, &out);
    if (status != STATUS_DONE)
        return status;
    *result = out.result;
    return out.error_code == ERR_NONE
               ? STATUS_DONE
               : say_refused(out.error_code, out.error_message, "the query failed");
}

int run_cluster_sql(struct cluster *c, const struct args *a)
{
    struct slice result = SLICE_NULL;
    int status = query_ask(c, a->words.items[0], &result);
    return status == STATUS_DONE ? result_print(c, result) : status;
}
