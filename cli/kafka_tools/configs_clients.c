/* kafka-configs for users, clients and addresses: quotas and passwords. */
#include "broker/core/access/users/scram_keys.h"
#include "cli/kafka_tools/configs.h"
#include "cli/kafka_tools/print.h"
#include "proto/base/rng.h"

enum { MATCH_NAME, MATCH_DEFAULT, MATCH_ANY };

/* The index is Kafka's number of the mechanism. */
static const char *const MECHANISMS[] = {"UNKNOWN", "SCRAM-SHA-256", "SCRAM-SHA-512"};

static int8_t mechanism_of(struct slice key)
{
    return slice_equals_text(key, MECHANISMS[1])   ? 1
           : slice_equals_text(key, MECHANISMS[2]) ? 2
                                                   : 0;
}

static bool has_passwords(const struct entities *e)
{
    return e->count == 1 && strcmp(e->items[0].type->quota, "user") == 0 && !e->items[0].is_default;
}

/* --- quotas --- */

static int quotas_ask(struct tool_call *t, const struct entities *e,
                      struct describe_client_quotas_response *out)
{
    struct describe_client_quotas_component components[2];
    struct describe_client_quotas_request in = {.components = components, .strict = true};
    FOR_EACH (it, e->items, e->count)
        components[in.components_count++] = (struct describe_client_quotas_component){
            .entity_type = slice_from_text(it->type->quota),
            .match_type = it->is_default            ? MATCH_DEFAULT
                          : slice_is_null(it->name) ? MATCH_ANY
                                                    : MATCH_NAME,
            .match = it->name};
    if (call_ask(t, API_DESCRIBE_CLIENT_QUOTAS, &in, out))
        return STATUS_REFUSED;
    return out->error_code == ERR_NONE ? STATUS_DONE
                                       : say_refused(out->error_code, out->error_message, "quotas");
}

static void quota_print(struct describe_client_quotas_entry *entry)
{
    static const char *const WORDS[][2] = {
        {"user", "user-principal"}, {"client-id", "client-id"}, {"ip", "ip"}};
    struct buffer who = {0}, values = {0};
    FOR_EACH (word, WORDS, ARRAY_COUNT(WORDS))
        FOR_EACH (it, entry->entity, entry->entity_count) {
            if (!slice_equals_text(it->entity_type, (*word)[0]))
                continue;
            buffer_printf(&who, "%s", who.size > 0 ? ", " : "");
            if (slice_is_null(it->entity_name))
                buffer_printf(&who, "the default %s", (*word)[1]);
            else
                buffer_printf(&who, "%s '" SLICE_FMT "'", (*word)[1], SLICE_ARG(it->entity_name));
        }
    sort_by_name(entry->values, entry->values_count, sizeof(*entry->values));
    FOR_EACH (it, entry->values, entry->values_count) {
        buffer_printf(&values, "%s" SLICE_FMT "=", values.size > 0 ? ", " : "", SLICE_ARG(it->key));
        java_double(&values, it->value);
    }
    print_text("Quota configs for " SLICE_FMT " are " SLICE_FMT "\n", SLICE_ARG(buffer_slice(&who)),
               SLICE_ARG(buffer_slice(&values)));
    buffer_deinit(&who);
    buffer_deinit(&values);
}

static int deleted_check(struct tool_call *t, const struct entities *e, const struct pairs *deleted)
{
    struct describe_client_quotas_response now;
    if (deleted->count > 0 && quotas_ask(t, e, &now))
        return STATUS_REFUSED;
    FOR_EACH (it, deleted->items, deleted->count) {
        bool is_set = false;
        FOR_EACH (entry, now.entries, now.entries_count)
            FOR_EACH (value, entry->values, entry->values_count)
                is_set = is_set || slice_equal(value->key, it->key);
        if (!is_set)
            return say(STATUS_REFUSED, SLICE_FMT " is not set", SLICE_ARG(it->key));
    }
    return STATUS_DONE;
}

static int quotas_alter(struct tool_call *t, const struct entities *e,
                        const struct configs_changes *c)
{
    struct alter_client_quotas_entity entity[2];
    struct alter_client_quotas_entry entry = {
        .entity = entity,
        .ops = alter_client_quotas_op_array(&t->arena, c->added.count + c->deleted.count + 1)};
    struct alter_client_quotas_request in = {.entries = &entry, .entries_count = 1};
    struct alter_client_quotas_response out;
    FOR_EACH (it, e->items, e->count)
        entity[entry.entity_count++] = (struct alter_client_quotas_entity){
            .entity_type = slice_from_text(it->type->quota), .entity_name = it->name};
    FOR_EACH (it, c->added.items, c->added.count) {
        char *end;
        entry.ops[entry.ops_count++] = (struct alter_client_quotas_op){
            .key = it->key, .value = strtod((const char *)it->value.data, &end)};
        if (end == (const char *)it->value.data || end[strspn(end, " \t")] != '\0')
            return say(STATUS_USAGE, SLICE_FMT " needs a number", SLICE_ARG(it->key));
    }
    FOR_EACH (it, c->deleted.items, c->deleted.count)
        entry.ops[entry.ops_count++] =
            (struct alter_client_quotas_op){.key = it->key, .remove = true};
    if (deleted_check(t, e, &c->deleted) || call_ask(t, API_ALTER_CLIENT_QUOTAS, &in, &out))
        return STATUS_REFUSED;
    FOR_EACH (it, out.entries, out.entries_count)
        if (it->error_code != ERR_NONE)
            return say_refused(it->error_code, it->error_message, "quotas");
    return STATUS_DONE;
}

/* --- passwords --- */

static int passwords_describe(struct tool_call *t, struct slice name)
{
    struct describe_user_scram_credentials_user user = {.name = name};
    struct describe_user_scram_credentials_request in = {
        .users = &user, .users_count = slice_is_null(name) ? -1 : 1};
    struct describe_user_scram_credentials_response out;
    if (call_ask(t, API_DESCRIBE_USER_SCRAM_CREDENTIALS, &in, &out))
        return STATUS_REFUSED;
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, out.error_message, "users");
    FOR_EACH (one, out.results, out.results_count) {
        if (one->error_code == ERR_RESOURCE_NOT_FOUND)
            continue;
        if (one->error_code != ERR_NONE)
            return say_refused(one->error_code, one->error_message, "user " SLICE_FMT,
                               SLICE_ARG(one->user));
        print_text("SCRAM credential configs for user-principal '" SLICE_FMT "' are ",
                   SLICE_ARG(one->user));
        FOR_EACH (it, one->credential_infos, one->credential_infos_count)
            print_text(
                "%s%s=iterations=%d", it > one->credential_infos ? ", " : "",
                MECHANISMS[(uint8_t)it->mechanism < ARRAY_COUNT(MECHANISMS) ? it->mechanism : 0],
                it->iterations);
        print_text("\n");
    }
    return STATUS_DONE;
}

/* Reads iterations=8192,password=…, of which the first part may be missing. */
static int password_salt(struct tool_call *t, const struct pair *given,
                         struct alter_user_scram_credentials_upsertion *out)
{
    const char *text = (const char *)given->value.data;
    int64_t iterations = SCRAM_ITERATIONS;
    uint8_t random[SCRAM_SALT_RANDOM], *salt = arena_need(&t->arena, SCRAM_SALT_MAX);
    uint8_t *salted = arena_need(&t->arena, SCRAM_HASH_MAX);
    if (strncmp(text, "iterations=", 11) == 0) {
        struct slice digits = slice_of(text + 11, strcspn(text + 11, ","));
        if (!slice_to_number(digits, SCRAM_ITERATIONS, SCRAM_ITERATIONS_MAX, &iterations))
            return say(STATUS_USAGE, "a password has %d to %d iterations", SCRAM_ITERATIONS,
                       SCRAM_ITERATIONS_MAX);
        text += 11 + digits.size;
        text += *text == ',';
    }
    if (strncmp(text, "password=", 9) != 0 || text[9] == '\0')
        return say(STATUS_USAGE, "write it as " SLICE_FMT "=[iterations=8192,password=…]",
                   SLICE_ARG(given->key));
    rng_system_bytes(random, sizeof(random));
    out->mechanism = mechanism_of(given->key);
    out->iterations = (int32_t)iterations;
    out->salt = slice_of(salt, scram_salt_make(random, salt));
    out->salted_password = slice_of(salted, scram_hash_size(out->mechanism));
    if (!scram_salt(out->mechanism, slice_from_text(text + 9), out->salt, out->iterations, salted))
        return say(STATUS_USAGE, SCRAM_REFUSED);
    return STATUS_DONE;
}

/* There are two mechanisms, so there are at most two changes of each kind. */
static int passwords_alter(struct tool_call *t, struct slice name, const struct configs_changes *c)
{
    struct alter_user_scram_credentials_upsertion added[2] = {{.name = name}, {.name = name}};
    struct alter_user_scram_credentials_deletion deleted[2] = {{.name = name}, {.name = name}};
    struct alter_user_scram_credentials_request in = {.upsertions = added, .deletions = deleted};
    struct alter_user_scram_credentials_response out;
    FOR_EACH (it, c->added.items, c->added.count)
        if (password_salt(t, it, &added[in.upsertions_count++]))
            return STATUS_USAGE;
    FOR_EACH (it, c->deleted.items, c->deleted.count)
        deleted[in.deletions_count++].mechanism = mechanism_of(it->key);
    if (call_ask(t, API_ALTER_USER_SCRAM_CREDENTIALS, &in, &out))
        return STATUS_REFUSED;
    FOR_EACH (it, out.results, out.results_count)
        if (it->error_code != ERR_NONE)
            return say_refused(it->error_code, it->error_message, "user " SLICE_FMT,
                               SLICE_ARG(name));
    return STATUS_DONE;
}

/* --- both --- */

int clients_describe(struct tool_call *t, const struct entities *e)
{
    struct describe_client_quotas_response quotas;
    if (quotas_ask(t, e, &quotas))
        return STATUS_REFUSED;
    FOR_EACH (entry, quotas.entries, quotas.entries_count)
        quota_print(entry);
    return has_passwords(e) ? passwords_describe(t, e->items[0].name) : STATUS_DONE;
}

int clients_alter(struct tool_call *t, const struct entities *e, const struct configs_changes *c)
{
    int passwords = 0;
    FOR_EACH (it, c->added.items, c->added.count)
        passwords += mechanism_of(it->key) != 0;
    FOR_EACH (it, c->deleted.items, c->deleted.count)
        passwords += mechanism_of(it->key) != 0;
    if (passwords == 0)
        return quotas_alter(t, e, c);
    if (passwords != c->added.count + c->deleted.count)
        return say(STATUS_USAGE, "passwords and quotas cannot be changed at once");
    if (!has_passwords(e))
        return say(STATUS_USAGE, "a password belongs to one user: name only that user");
    return passwords_alter(t, e->items[0].name, c);
}
