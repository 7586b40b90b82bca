/* See habits.h. */
#include "cli/habits.h"

#include <stdio.h>
#include <unistd.h>

#include "cli/output/say.h"
#include "proto/text/names.h"

enum kind { OF_COMMAND, OF_OPTION, OF_PROPERTY };

static const struct habit {
    enum kind kind;
    const char *commands, *names, *advice;
} HABITS[] = {
#define COMMAND(names, advice)          {OF_COMMAND, nullptr, names, advice},
#define OPTION(commands, names, advice) {OF_OPTION, commands, names, advice},
#define PROPERTY(names, advice)         {OF_PROPERTY, nullptr, names, advice},
#include "cli/habits.def"
};

/* Returns how many of the words this name has, or 0 if they do not begin with it. */
static int words_matched(struct slice name, char **words, int count)
{
    int matched = 0;
    for (struct slice word; slice_next(&name, ' ', &word); matched++)
        if (matched == count || !slice_equals_text(word, words[matched]))
            return 0;
    return matched;
}

static const char *longest_find(char **words, int count, struct slice *typed)
{
    const char *advice = nullptr;
    int longest = 0;
    FOR_EACH (h, HABITS, ARRAY_COUNT(HABITS)) {
        struct slice rest = slice_from_text(h->names), name;
        while (h->kind == OF_COMMAND && slice_next(&rest, ',', &name)) {
            int matched = words_matched(name, words, count);
            if (matched <= longest)
                continue;
            longest = matched;
            advice = h->advice;
            *typed = name;
        }
    }
    return advice;
}

const char *habit_of_command(char **words, int count, struct slice *typed)
{
    if (words[0][0] != '-')
        return longest_find(words, count, typed);
    /* kcat's mode may stand anywhere, and have letters behind it. Without one, -t means -C or
     * -P. */
    const char *advice = nullptr;
    for (int i = 0; i < count && advice == nullptr; i++) {
        char mode[3];
        snprintf(mode, sizeof(mode), "%.2s", words[i]);
        if (mode[0] == '-')
            advice = longest_find(&(char *){mode}, 1, typed);
    }
    if (advice != nullptr)
        return advice;
    *typed = slice_of(words[0], strcspn(words[0], "="));
    return "The command comes first, as in millrace consume TOPIC -b HOST:PORT. See millrace "
           "--help";
}

const char *habit_of_option(const struct cli_command *command, struct slice name)
{
    char ours[64];
    snprintf(ours, sizeof(ours), "%s%s%s", command->noun, command->verb != nullptr ? " " : "",
             command->verb != nullptr ? command->verb : "");
    FOR_EACH (h, HABITS, ARRAY_COUNT(HABITS))
        if (h->kind == OF_OPTION && names_have(slice_from_text(h->names), name) &&
            (strcmp(h->commands, "*") == 0
                 ? command->kind != ON_NODE
                 : names_have(slice_from_text(h->commands), slice_from_text(ours))))
            return h->advice;
    return nullptr;
}

const char *habit_of_property(const char *key)
{
    FOR_EACH (h, HABITS, ARRAY_COUNT(HABITS))
        if (h->kind == OF_PROPERTY && names_have(slice_from_text(h->names), slice_from_text(key)))
            return h->advice;
    return nullptr;
}

/* These keep kcat's meaning, which scripts may rely on. */
void habits_warn(const struct args *a)
{
    const char *value;
    for (size_t at = 0; (value = arg_next(a, "header", &at)) != nullptr;) {
        int size = (int)strcspn(value, ":");
        if (value[size] == ':' && strchr(value, '=') == nullptr)
            say(STATUS_DONE,
                "all of \"%s\" is the name of a header without a value. Write %.*s=%s to give it "
                "one",
                value, size, value, value + size + 1);
    }
    if ((value = arg(a, "format")) != nullptr && strcmp(value, "json") == 0)
        say(STATUS_DONE, "--format json prints this word for each record. Use --json");
    if (strcmp(a->command->noun, "produce") == 0 && (value = arg(a, "key")) != nullptr &&
        access(value, F_OK) != 0)
        say(STATUS_DONE, "--key is a file for TLS. For the key of records, use --with-key KEY");
}
