/* Reads ACLs from arguments, and prints them. */
#include "cli/admin/acl_words.h"

#include <ctype.h>

#include "cli/output/table.h"
#include "proto/base/json.h"
#include "proto/text/names.h"

bool acl_word_is(struct slice word, const char *name)
{
    FOR_EACH (letter, word.data, word.size) {
        name += *name == '_';
        if (*letter != '_' && *letter != '-' && toupper(*letter) != *name++)
            return false;
    }
    return *name == '\0';
}

static int operations_add(const struct args *a, struct acl acl, struct acls *out)
{
    if (a->words.count < 2) {
        vec_push(&out->list, acl);
        return STATUS_DONE;
    }
    for (struct slice rest = slice_from_text(a->words.items[1]), word; names_next(&rest, &word);) {
        for (acl.operation = ACL_ALL; !acl_word_is(word, acl_operation_name(acl.operation));
             acl.operation++)
            if (acl.operation == ACL_TWO_PHASE_COMMIT)
                return say(STATUS_USAGE,
                           "\"" SLICE_FMT "\" is not an operation. Use " ACL_OPERATIONS,
                           SLICE_ARG(word));
        vec_push(&out->list, acl);
    }
    return STATUS_DONE;
}

static struct slice principal_read(struct cluster *c, const char *word)
{
    if (strncasecmp(word, "Group:", 6) == 0)
        return arena_printf(&c->arena, "Group:%s", word + 6);
    return arena_printf(&c->arena, "User:%s", strncasecmp(word, "User:", 5) == 0 ? word + 5 : word);
}

int acls_read(struct cluster *c, const struct args *a, struct acls *out)
{
    static const char *const OPTIONS[] = {[ACL_TOPIC] = "topic",
                                          [ACL_GROUP] = "group",
                                          [ACL_CLUSTER] = "cluster",
                                          [ACL_TRANSACTIONAL_ID] = "transactional-id"};
    bool prefix = arg(a, "prefix") != nullptr;
    struct acl any = {.resource = ACL_ANY_RESOURCE,
                      .pattern = prefix ? ACL_PREFIXED : ACL_ANY_PATTERN,
                      .operation = ACL_ANY_OPERATION,
                      .permission = ACL_ANY_PERMISSION,
                      .principal =
                          a->words.count > 0 ? principal_read(c, a->words.items[0]) : SLICE_NULL,
                      .host = slice_from_text(arg(a, "host"))};
    struct acl acl = any;
    for (acl.resource = ACL_TOPIC; acl.resource < ARRAY_COUNT(OPTIONS); acl.resource++) {
        size_t at = 0;
        for (const char *name; (name = arg_next(a, OPTIONS[acl.resource], &at)) != nullptr;) {
            acl.name = acl.resource == ACL_CLUSTER ? ACL_CLUSTER_NAME : slice_from_text(name);
            acl.pattern = prefix && acl.resource != ACL_CLUSTER ? ACL_PREFIXED : ACL_LITERAL;
            if (operations_add(a, acl, out) != STATUS_DONE)
                return STATUS_USAGE;
        }
    }
    return out->list.count > 0 ? STATUS_DONE : operations_add(a, any, out);
}

void acls_print(const struct cluster *c, const struct acls *acls)
{
    static const char *const KEYS[] = {"principal", "permission", "operation", "resource_type",
                                       "name",      "pattern",    "host"};
    struct table t = {.heads = "PRINCIPAL|PERMISSION|OPERATION|RESOURCE|NAME|PATTERN|HOST"};
    struct buffer b = {0};
    FOR_EACH (acl, acls->list.items, acls->list.count) {
        struct slice cells[] = {acl->principal,
                                acl->permission == ACL_DENY ? SLICE("DENY") : SLICE("ALLOW"),
                                slice_from_text(acl_operation_name(acl->operation)),
                                slice_from_text(acl_resource_name(acl->resource)),
                                acl->name,
                                acl->pattern == ACL_PREFIXED ? SLICE("PREFIXED") : SLICE("LITERAL"),
                                acl->host};
        if (!c->json) {
            FOR_EACH (cell, cells, ARRAY_COUNT(cells))
                table_add_text(&t, *cell);
            continue;
        }
        json_open(&b, '{');
        for (size_t i = 0; i < ARRAY_COUNT(cells); i++)
            json_key_text(&b, KEYS[i], cells[i]);
        json_end(&b);
    }
    if (t.cells.count > 0)
        table_print(&t);
}
