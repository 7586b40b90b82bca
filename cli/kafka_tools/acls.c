/* kafka-acls: adds, removes and lists ACLs. */
#include "cli/admin/acl_words.h"
#include "cli/kafka_tools/print.h"
#include "cli/kafka_tools/tool.h"

#define BIT(operation) (1u << ACL_##operation)
#define SETTINGS       (BIT(DESCRIBE_CONFIGS) | BIT(ALTER_CONFIGS))

static const struct kind {
    const char *option;
    enum acl_resource resource;
    unsigned allowed, producer, consumer; /* operations */
} KINDS[] = {
    {"topic", ACL_TOPIC,
     BIT(READ) | BIT(WRITE) | BIT(CREATE) | BIT(DELETE) | BIT(ALTER) | BIT(DESCRIBE) | SETTINGS,
     BIT(WRITE) | BIT(DESCRIBE) | BIT(CREATE), BIT(READ) | BIT(DESCRIBE)},
    {"group", ACL_GROUP, BIT(READ) | BIT(DELETE) | BIT(DESCRIBE) | SETTINGS, 0, BIT(READ)},
    {"cluster", ACL_CLUSTER,
     BIT(CREATE) | BIT(CLUSTER_ACTION) | BIT(IDEMPOTENT_WRITE) | BIT(ALTER) | BIT(DESCRIBE) |
         SETTINGS,
     0, 0},
    {"idempotent", ACL_CLUSTER, BIT(IDEMPOTENT_WRITE), BIT(IDEMPOTENT_WRITE), 0},
    {"transactional-id", ACL_TRANSACTIONAL_ID, BIT(WRITE) | BIT(DESCRIBE) | BIT(TWO_PHASE_COMMIT),
     BIT(WRITE) | BIT(DESCRIBE), 0},
    {"delegation-token", ACL_DELEGATION_TOKEN, BIT(DESCRIBE), 0, 0},
    {"user-principal", ACL_USER, BIT(CREATE_TOKENS) | BIT(DESCRIBE_TOKENS), 0, 0}};

static const char *const PATTERNS[] = {"UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"};

/* What to do with one resource. `acl` has its type, pattern and name. */
typedef int resource_act(struct tool_call *t, struct acl acl, unsigned operations);

/* --- the command line --- */

static int operations_read(const struct tool_call *t, unsigned *out)
{
    const char *text;
    *out = call_has(t, "operation") ? 0 : BIT(ALL);
    for (size_t at = 0; (text = call_next(t, "operation", &at)) != nullptr;) {
        enum acl_operation it = ACL_ALL;
        while (it <= ACL_TWO_PHASE_COMMIT &&
               !acl_word_is(slice_from_text(text), acl_operation_name(it)))
            it++;
        if (it > ACL_TWO_PHASE_COMMIT)
            return say(STATUS_USAGE, "\"%s\" is not an operation", text);
        *out |= 1u << it;
    }
    return STATUS_DONE;
}

static const char *options_check(const struct tool_call *t)
{
    bool producer = call_has(t, "producer"), consumer = call_has(t, "consumer");
    if ((producer || consumer) && call_count(t, "operation deny-principal deny-host") > 0)
        return "--producer and --consumer cannot be used with --operation or --deny-…";
    if ((producer || consumer) && !call_has(t, "topic"))
        return "--producer and --consumer need --topic";
    if (consumer && !call_has(t, "group"))
        return "--consumer needs --group";
    if (consumer && !producer && call_count(t, "cluster transactional-id") > 0)
        return "--consumer cannot be used with --cluster or --transactional-id";
    if (call_has(t, "idempotent") && !producer)
        return "--idempotent needs --producer";
    FOR_EACH (given, t->given.items, t->given.count)
        if (strstr(given->option->names, "principal") != nullptr &&
            !call_is(given, "user-principal") && strchr(given->value, ':') == nullptr)
            return "write a principal as User:NAME";
    return nullptr;
}

/* Calls `act` for each resource on the command line. With NULL it only checks them. */
static int resources_each(struct tool_call *t, resource_act *act)
{
    const char *text = call_value(t, "resource-pattern-type"), *error = options_check(t);
    bool producer = call_has(t, "producer"), consumer = call_has(t, "consumer");
    struct acl acl = {.pattern = text == nullptr ? ACL_LITERAL : 0};
    unsigned named;
    for (uint8_t i = ACL_ANY_PATTERN; text != nullptr && i <= ACL_PREFIXED; i++)
        acl.pattern = acl_word_is(slice_from_text(text), PATTERNS[i]) ? i : acl.pattern;
    if (error == nullptr && acl.pattern == 0)
        error = "--resource-pattern-type takes literal, prefixed, match or any";
    if (error == nullptr && acl.pattern < ACL_LITERAL && strcmp(t->action->name, "add") == 0)
        error = "a new ACL is literal or prefixed";
    if (error != nullptr)
        return say(STATUS_USAGE, "%s", error);
    int status = operations_read(t, &named);
    FOR_EACH (kind, KINDS, ARRAY_COUNT(KINDS))
        for (size_t at = 0;
             status == STATUS_DONE && (text = call_next(t, kind->option, &at)) != nullptr;) {
            struct acl one = acl;
            unsigned operations = !producer && !consumer ? named
                                                         : (producer ? kind->producer : 0) |
                                                               (consumer ? kind->consumer : 0);
            one.resource = kind->resource;
            one.name = kind->resource == ACL_CLUSTER ? ACL_CLUSTER_NAME
                                                     : slice_trim(slice_from_text(text));
            one.pattern = kind->resource == ACL_CLUSTER ? ACL_LITERAL : one.pattern;
            if (one.pattern != acl.pattern && strcmp(kind->option, "cluster") == 0) {
                if (act == nullptr)
                    say(STATUS_DONE, "--cluster counts only with the pattern type literal");
            } else if ((operations & ~(kind->allowed | BIT(ALL))) != 0)
                status = say(STATUS_USAGE, "an --operation does not apply to --%s", kind->option);
            else if (one.name.size == 0 && strcmp(t->action->name, "add") == 0)
                status = say(STATUS_USAGE, "--%s is empty", kind->option);
            else if (act != nullptr && operations != 0)
                status = act(t, one, operations);
        }
    return status;
}

static bool has_resource(const struct tool_call *t)
{
    const char *pattern = call_value(t, "resource-pattern-type");
    return call_count(t, "topic group transactional-id delegation-token user-principal") > 0 ||
           (call_has(t, "cluster") &&
            (pattern == nullptr || acl_word_is(slice_from_text(pattern), "LITERAL")));
}

static void entry_add(struct acls *e, struct acl acl)
{
    FOR_EACH (it, e->list.items, e->list.count)
        if (acl_compare(it, &acl) == 0)
            return;
    vec_push(&e->list, acl);
}

/* Makes an ACL for each principal, host and operation. */
static struct acls entries_make(const struct tool_call *t, struct acl acl, unsigned operations)
{
    struct acls e = {0};
    FOR_EACH (given, t->given.items, t->given.count) {
        bool allows = call_is(given, "allow-principal");
        if (!allows && !call_is(given, "deny-principal"))
            continue;
        const char *hosts = allows ? "allow-host" : "deny-host";
        size_t at = 0;
        acl.permission = allows ? ACL_ALLOW : ACL_DENY;
        acl.principal = slice_trim(slice_from_text(given->value));
        for (const char *host = call_has(t, hosts) ? call_next(t, hosts, &at) : "*";
             host != nullptr; host = call_next(t, hosts, &at)) {
            acl.host = slice_trim(slice_from_text(host));
            for (acl.operation = ACL_ALL; acl.operation <= ACL_TWO_PHASE_COMMIT; acl.operation++)
                if ((operations & 1u << acl.operation) != 0)
                    entry_add(&e, acl);
        }
    }
    return e;
}

/* --- asking and printing --- */

static struct slice resource_text(struct tool_call *t, const struct acl *acl)
{
    return arena_printf(&t->arena,
                        "ResourcePattern(resourceType=%s, name=" SLICE_FMT ", patternType=%s)",
                        acl_resource_name(acl->resource), SLICE_ARG(acl->name),
                        PATTERNS[acl->pattern <= ACL_PREFIXED ? acl->pattern : 0]);
}

static struct slice entry_text(struct tool_call *t, const struct acl *acl)
{
    return arena_printf(
        &t->arena, "(principal=" SLICE_FMT ", host=" SLICE_FMT ", operation=%s, permissionType=%s)",
        SLICE_ARG(acl->principal), SLICE_ARG(acl->host), acl_operation_name(acl->operation),
        acl->permission == ACL_ALLOW ? "ALLOW" : "DENY");
}

/* Adds the ACLs that the filter's resource, pattern and name match. */
static int resource_find(struct tool_call *t, struct acl filter, struct acls *found)
{
    filter.operation = ACL_ANY_OPERATION;
    filter.permission = ACL_ANY_PERMISSION;
    return acls_find(&t->cluster, &filter, 1, found);
}

/* --- add --- */

static int create(struct tool_call *t, struct acls *e)
{
    print_text("Adding ACLs for resource `" SLICE_FMT "`: \n ",
               SLICE_ARG(resource_text(t, e->list.items)));
    FOR_EACH (acl, e->list.items, e->list.count)
        print_text("\t" SLICE_FMT "\n", SLICE_ARG(entry_text(t, acl)));
    print_text("\n");
    return acls_create(&t->cluster, e);
}

static int resource_add(struct tool_call *t, struct acl resource, unsigned operations)
{
    struct acls wanted = entries_make(t, resource, operations), old = {0};
    int status = resource_find(t, resource, &old);
    FOR_EACH (acl, old.list.items, old.list.count)
        for (size_t i = 0; i < wanted.list.count; i++)
            if (acl_compare(acl, &wanted.list.items[i]) == 0) {
                print_text("Acl (pattern=" SLICE_FMT ", entry=" SLICE_FMT ") already exists.\n",
                           SLICE_ARG(resource_text(t, acl)), SLICE_ARG(entry_text(t, acl)));
                vec_remove(&wanted.list, i);
            }
    if (status == STATUS_DONE && wanted.list.count > 0)
        status = create(t, &wanted);
    vec_deinit(&wanted.list);
    vec_deinit(&old.list);
    return status;
}

static int change(struct tool_call *t, resource_act *act)
{
    if (!has_resource(t))
        return say(STATUS_USAGE, "name a resource, such as --topic, --group or --cluster");
    return resources_each(t, nullptr) || call_connect(t) ? STATUS_REFUSED : resources_each(t, act);
}

static int add(struct tool_call *t)
{
    if (call_count(t, "allow-principal deny-principal") == 0)
        return say(STATUS_USAGE, "--allow-principal or --deny-principal is needed");
    return change(t, resource_add);
}

/* --- remove --- */

static int resource_remove(struct tool_call *t, struct acl resource, unsigned operations)
{
    struct acls e = entries_make(t, resource, operations);
    bool all = e.list.count == 0;
    resource.operation = ACL_ANY_OPERATION;
    resource.permission = ACL_ANY_PERMISSION;
    if (all)
        vec_push(&e.list, resource);
    bool wanted = call_has(t, "force") ||
                  say_confirmed("Remove %s ACLs of " SLICE_FMT "?", all ? "all" : "these",
                                SLICE_ARG(resource_text(t, &resource)));
    int status = wanted ? acls_delete(&t->cluster, &e)
                        : say(STATUS_REFUSED,
                              "these ACLs were not removed. --force does it without a question");
    vec_deinit(&e.list);
    return status;
}

static int remove_acls(struct tool_call *t)
{
    /* Kafka would ignore these options, and remove all ACLs of the resource. */
    if (call_count(t, "allow-principal deny-principal") == 0 &&
        call_count(t, "operation allow-host deny-host producer consumer") > 0)
        return say(STATUS_USAGE, "name a principal, or only the resource to remove all its ACLs");
    return change(t, resource_remove);
}

/* --- list --- */

static struct acls listed; /* what the resources of --list have matched so far */

static int resource_list(struct tool_call *t, struct acl resource, unsigned operations)
{
    (void)operations;
    return resource_find(t, resource, &listed);
}

/* `principal` is null for all. */
static void listed_print(struct tool_call *t, struct slice principal)
{
    const struct acl *last = nullptr;
    FOR_EACH (acl, listed.list.items, listed.list.count) {
        if (!slice_is_null(principal) && !slice_equal(acl->principal, principal))
            continue;
        if (last == nullptr || last->resource != acl->resource || last->pattern != acl->pattern ||
            !slice_equal(last->name, acl->name))
            print_text("%sCurrent ACLs for resource `" SLICE_FMT "`:\n",
                       last != nullptr ? "\n" : "", SLICE_ARG(resource_text(t, acl)));
        print_text("\t" SLICE_FMT "\n", SLICE_ARG(entry_text(t, acl)));
        last = acl;
    }
    print_text("%s", last != nullptr ? "\n" : "");
}

static int list(struct tool_call *t)
{
    const struct acl any = {.resource = ACL_ANY_RESOURCE, .pattern = ACL_ANY_PATTERN};
    const char *principal;
    if (resources_each(t, nullptr) || call_connect(t) ||
        (has_resource(t) ? resources_each(t, resource_list) : resource_find(t, any, &listed)))
        return STATUS_REFUSED;
    if (!call_has(t, "principal"))
        listed_print(t, SLICE_NULL);
    for (size_t at = 0; (principal = call_next(t, "principal", &at)) != nullptr;) {
        print_text("ACLs for principal `%s`\n", principal);
        listed_print(t, slice_trim(slice_from_text(principal)));
    }
    return STATUS_DONE;
}

static const struct tool_action ACTIONS[] = {
    {"list", list}, {"add", add}, {"remove", remove_acls}, {0}};

static const struct tool_option OPTIONS[] = {{"topic", MANY, nullptr},
                                             {"group", MANY, nullptr},
                                             {"cluster", SWITCH, nullptr},
                                             {"transactional-id", MANY, nullptr},
                                             {"delegation-token", MANY, nullptr},
                                             {"user-principal", MANY, nullptr},
                                             {"resource-pattern-type", ONE, nullptr},
                                             {"principal", MANY, "list"},
                                             {"allow-principal", MANY, "add remove"},
                                             {"deny-principal", MANY, "add remove"},
                                             {"allow-host", MANY, "add remove"},
                                             {"deny-host", MANY, "add remove"},
                                             {"operation", MANY, "add remove"},
                                             {"producer", SWITCH, "add remove"},
                                             {"consumer", SWITCH, "add remove"},
                                             {"idempotent", SWITCH, "add remove"},
                                             {"force", SWITCH, nullptr},
                                             {0}};

const struct tool KAFKA_ACLS = {"kafka-acls", ACTIONS, OPTIONS, false};
