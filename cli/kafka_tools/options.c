/* Reads a command line as Kafka's tools do: --name value, --name=value or -name value. */
#include <ctype.h>
#include <stdio.h>

#include "cli/kafka_tools/tool.h"
#include "cli/no_effect.h"
#include "proto/text/properties.h"

static const struct tool_option EVERYWHERE[] = {
    {"bootstrap-server broker-list", ONE, nullptr},
    {"command-config producer.config consumer.config", MANY, nullptr},
    {"command-property producer-property consumer-property", MANY, nullptr},
    {"help h", SWITCH, nullptr},
    {"version", SWITCH, nullptr},
    {0}};

static bool has_word(const char *words, struct slice wanted)
{
    struct slice rest = slice_from_text(words), word;
    while (slice_next(&rest, ' ', &word))
        if (slice_equal(word, wanted))
            return true;
    return false;
}

static struct slice first_name(const struct tool_option *option)
{
    return slice_of(option->names, strcspn(option->names, " "));
}

static const struct tool_option *option_find(const struct tool *tool, struct slice name)
{
    const struct tool_option *const tables[] = {tool->options, EVERYWHERE};
    FOR_EACH (table, tables, ARRAY_COUNT(tables))
        for (const struct tool_option *it = *table; it->names != nullptr; it++)
            if (has_word(it->names, name))
                return it;
    return nullptr;
}

static const struct tool_action *action_find(const struct tool *tool, struct slice name)
{
    for (const struct tool_action *it = tool->actions; it->name != nullptr; it++)
        if (slice_equals_text(name, it->name))
            return it;
    return nullptr;
}

/* --- parsing --- */

static int unknown_refuse(const struct tool_call *t, struct slice name)
{
    bool other_address = has_word("zookeeper bootstrap-controller authorizer-properties", name);
    return say(STATUS_USAGE, "%s: --" SLICE_FMT " is not an option here. %s", t->tool->name,
               SLICE_ARG(name),
               other_address ? "Name a broker with --bootstrap-server. In a container's health "
                               "check, use: docker-healthcheck"
                             : "See --help");
}

/* After `--topic $EMPTY` the next option must not become the topic's name. */
static bool is_value(const struct tool *tool, const struct tool_option *option, const char *word)
{
    if (word == nullptr || (option->arity == OPTIONAL && *word == '-'))
        return false;
    if (strncmp(word, "--", 2) != 0)
        return true;
    struct slice name = slice_of(word + 2, strcspn(word + 2, "="));
    return name.size == 0 ||
           (option_find(tool, name) == nullptr && action_find(tool, name) == nullptr);
}

static int option_read(struct tool_call *t, struct slice name, char **words, int count, int *i)
{
    const struct tool_option *option = option_find(t->tool, name);
    const char *behind = (const char *)name.data + name.size;
    const char *next = *i + 1 < count ? words[*i + 1] : nullptr;
    if (option == nullptr)
        return unknown_refuse(t, name);
    struct call_option given = {option, *behind == '=' ? behind + 1 : ""};
    if (option->arity == SWITCH && *behind == '=' && strcmp(behind, "=true") != 0)
        return say(STATUS_USAGE, "--" SLICE_FMT " takes no value", SLICE_ARG(name));
    if (option->arity != SWITCH && *behind != '=') {
        if (is_value(t->tool, option, next))
            given.value = words[++*i];
        else if (option->arity != OPTIONAL)
            return say(STATUS_USAGE, "--" SLICE_FMT " needs a value", SLICE_ARG(name));
    }
    FOR_EACH (earlier, t->given.items, t->given.count)
        if (earlier->option == option && option->arity != MANY && option->arity != SWITCH &&
            strcmp(earlier->value, given.value) != 0)
            return say(STATUS_USAGE, "--" SLICE_FMT " may be given only once", SLICE_ARG(name));
    vec_push(&t->given, given);
    return STATUS_DONE;
}

static int word_read(struct tool_call *t, char **words, int count, int *i)
{
    const char *word = words[*i];
    size_t dashes = MIN(strspn(word, "-"), (size_t)2);
    struct slice name = slice_of(word + dashes, strcspn(word + dashes, "="));
    const struct tool_action *action =
        (dashes == 0) == t->tool->by_word ? action_find(t->tool, name) : nullptr;
    if (action != nullptr && t->action != nullptr && t->action != action)
        return say(STATUS_USAGE, "%s and %s cannot be done at once", t->action->name, action->name);
    if (action != nullptr) {
        t->action = action;
        return STATUS_DONE;
    }
    if (dashes > 0)
        return option_read(t, name, words, count, i);
    /* Published scripts have such words, as in --cluster kafka-cluster. It may be a password. */
    return say(STATUS_DONE, "word %d belongs to no option, and has no effect", *i + 1);
}

int call_parse(struct tool_call *t, int count, char **words)
{
    t->action = action_find(t->tool, SLICE(""));
    for (int i = 0; i < count; i++)
        if (word_read(t, words, count, &i) != STATUS_DONE)
            return STATUS_USAGE;
    if (call_count(t, "help version") > 0)
        return STATUS_DONE;
    if (t->action == nullptr && call_has(t, "delete-config")) /* it can mean nothing else */
        t->action = action_find(t->tool, SLICE("alter"));
    if (t->action == nullptr) {
        call_usage(t->tool);
        return say(STATUS_USAGE, "say what to do, such as %s%s", t->tool->by_word ? "" : "--",
                   t->tool->actions->name);
    }
    struct buffer names = {0};
    FOR_EACH (given, t->given.items, t->given.count)
        if (given->option->actions != nullptr &&
            !has_word(given->option->actions, slice_from_text(t->action->name)))
            return say(STATUS_USAGE, "--" SLICE_FMT " cannot be used with %s",
                       SLICE_ARG(first_name(given->option)), t->action->name);
    buffer_printf(&names, "%s", t->action->name);
    FOR_EACH (given, t->given.items, t->given.count)
        buffer_printf(&names, " %s", given->option->names);
    no_effect_warn(t->tool->name, buffer_slice(&names));
    buffer_deinit(&names);
    return STATUS_DONE;
}

void call_usage(const struct tool *tool)
{
    static const char *const VALUES[] = {
        [SWITCH] = "", [ONE] = " VALUE", [MANY] = " VALUE ...", [OPTIONAL] = " [VALUE]"};
    const struct tool_option *const tables[] = {tool->options, EVERYWHERE};
    fprintf(stderr, "%s, by Millrace. The options mean what they mean in Apache Kafka.\n\n",
            tool->name);
    for (const struct tool_action *it = tool->actions; it->name != nullptr && *it->name != '\0';
         it++)
        fprintf(stderr, "  %s%s\n", tool->by_word ? "" : "--", it->name);
    FOR_EACH (table, tables, ARRAY_COUNT(tables))
        for (const struct tool_option *it = *table; it->names != nullptr; it++) {
            int width = fprintf(stderr, "  --" SLICE_FMT "%s", SLICE_ARG(first_name(it)),
                                VALUES[it->arity]);
            if (it->actions != nullptr)
                fprintf(stderr, "%*s for: %s", MAX(44 - width, 0), "", it->actions);
            fputc('\n', stderr);
        }
}

/* --- values --- */

bool call_is(const struct call_option *given, const char *name)
{
    return slice_equals_text(first_name(given->option), name);
}

const char *call_next(const struct tool_call *t, const char *name, size_t *at)
{
    while (*at < t->given.count)
        if (call_is(&t->given.items[(*at)++], name))
            return t->given.items[*at - 1].value;
    return nullptr;
}

const char *call_value(const struct tool_call *t, const char *name)
{
    return call_next(t, name, &(size_t){0});
}

bool call_has(const struct tool_call *t, const char *name)
{
    return call_value(t, name) != nullptr;
}

int call_count(const struct tool_call *t, const char *names)
{
    struct slice rest = slice_from_text(names), name;
    int count = 0;
    while (slice_next(&rest, ' ', &name)) {
        bool given = false;
        FOR_EACH (it, t->given.items, t->given.count)
            given = given || slice_equal(first_name(it->option), name);
        count += given;
    }
    return count;
}

int call_one_of(const struct tool_call *t, const char *names, int least)
{
    int count = call_count(t, names);
    if (count >= least && count <= 1)
        return STATUS_DONE;
    if (strchr(names, ' ') == nullptr)
        return say(STATUS_USAGE, "--%s is needed", names);
    return say(STATUS_USAGE, "give %s of these options: %s", count > 1 ? "only one" : "one", names);
}

int call_number(const struct tool_call *t, const char *name, int64_t min, int64_t max, int64_t *out)
{
    const char *text = call_value(t, name);
    if (text == nullptr || slice_to_number(slice_from_text(text), min, max, out))
        return STATUS_DONE;
    return say(STATUS_USAGE, "--%s takes a whole number from %lld to %lld, not \"%s\"", name,
               (long long)min, (long long)max, text);
}

/* --- properties --- */

void pairs_put(struct tool_call *t, struct pairs *p, struct slice key, struct slice value)
{
    int32_t at = 0;
    while (at < p->count && !slice_equal(p->items[at].key, key))
        at++;
    if (at < p->count && !slice_equal(p->items[at].value, value))
        say_given_again(key);
    if (at == p->count && (at & (at - 1)) == 0) { /* the array is full at each power of two */
        struct pair *more = arena_need(&t->arena, sizeof(*more) * (size_t)MAX(2 * at, 1));
        if (at > 0)
            memcpy(more, p->items, sizeof(*more) * (size_t)at);
        p->items = more;
    }
    p->items[at] = (struct pair){arena_printf(&t->arena, SLICE_FMT, SLICE_ARG(key)),
                                 arena_printf(&t->arena, SLICE_FMT, SLICE_ARG(value))};
    p->count = MAX(p->count, at + 1);
}

struct slice pairs_get(const struct pairs *p, const char *key, const char *absent)
{
    FOR_EACH (it, p->items, p->count)
        if (slice_equals_text(it->key, key))
            return it->value;
    return slice_from_text(absent);
}

static bool is_word(struct slice text, const char *word)
{
    return slice_equal_any_case(slice_trim(text), slice_from_text(word));
}

bool pairs_is_true(const struct pairs *p, const char *key, bool absent)
{
    return is_word(pairs_get(p, key, absent ? "true" : "false"), "true");
}

int pairs_read(struct tool_call *t, struct pairs *p, const char *path)
{
    struct properties file = {0};
    int status = say_unread(path, properties_read(&file, path));
    FOR_EACH (it, file.list.items, file.list.count)
        pairs_put(t, p, slice_from_text(it->key), slice_from_text(it->value));
    properties_deinit(&file);
    return status;
}

int pairs_gather(struct tool_call *t, struct pairs *p, const char *file_option, const char *option,
                 const char *known)
{
    const char *text = call_value(t, file_option);
    if (text != nullptr && pairs_read(t, p, text) != STATUS_DONE)
        return STATUS_USAGE;
    for (size_t at = 0; (text = call_next(t, option, &at)) != nullptr;) {
        size_t size = strcspn(text, "=");
        pairs_put(t, p, slice_of(text, size), slice_from_text(text + size + (text[size] == '=')));
    }
    FOR_EACH (it, p->items, p->count) {
        const char *key = (const char *)it->key.data;
        bool is_switch = strncmp(key, "print.", 6) == 0 || strncmp(key, "parse.", 6) == 0 ||
                         strcmp(key, "ignore.error") == 0;
        if (!has_word(known, it->key))
            say(STATUS_DONE, "the property %s has no effect here", key);
        else if (is_switch && !is_word(it->value, "true") && !is_word(it->value, "false"))
            return say(STATUS_USAGE, "%s must be true or false", key);
    }
    return STATUS_DONE;
}
