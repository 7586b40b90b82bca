/* Reads options as getopt does: -c5, -c 5, -eq, --count 5, --count=5, and -- before the rest. */
#include "cli/args.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/habits.h"
#include "cli/output/say.h"

const struct option GLOBAL_OPTIONS[] = {
    {'b', "bootstrap-server", "HOST:PORT,...",
     "any broker of the cluster (default: 127.0.0.1:9092)"},
    {0, "profile", "NAME",
     "read client settings from ~/.config/millrace/NAME.properties\n"
     "(default: the variable MILLRACE_PROFILE)"},
    {'F', "command-config", "FILE", "read client settings from this file; repeatable"},
    {'X', "command-property", "KEY=VALUE", "a setting of Java or librdkafka clients; repeatable"},
    {0, "tls", nullptr, "use TLS, and trust the system's certificates"},
    {0, "ca", "FILE", "use TLS, and trust these certificates (PEM or PKCS12)"},
    {0, "cert", "FILE", "the client certificate"},
    {0, "key", "FILE", "its private key, if that is in a separate file"},
    {0, "user", "NAME",
     "log in as this user; the password comes from the profile's\n"
     "sasl.password, MILLRACE_PASSWORD, or the terminal"},
    {0, "json", nullptr, "print one JSON object per line"},
    {'h', "help", nullptr, "show this help"},
    {0},
};

const struct option *command_shared_options(const struct cli_command *c)
{
    const struct option *only_help = &GLOBAL_OPTIONS[ARRAY_COUNT(GLOBAL_OPTIONS) - 2];
    return c->kind == ON_NODE ? only_help : GLOBAL_OPTIONS;
}

static const struct option *find_in(const struct option *options, char letter, const char *name,
                                    size_t size)
{
    for (; options != nullptr && options->name != nullptr; options++)
        if (name != nullptr
                ? strlen(options->name) == size && memcmp(options->name, name, size) == 0
                : letter != 0 && options->letter == letter)
            return options;
    return nullptr;
}

static const struct option *find(const struct cli_command *command, char letter, const char *name,
                                 size_t size)
{
    const struct option *found = find_in(command->options, letter, name, size);
    return found ?: find_in(command_shared_options(command), letter, name, size);
}

static int unknown(const struct cli_command *command, const char *what, const char *word)
{
    /* What stands behind "=" may be a password. */
    struct slice name = slice_of(word, strcspn(word, "="));
    const char *advice = habit_of_option(command, name);
    return say(STATUS_USAGE, "%s " SLICE_FMT ". %s%sSee millrace %s%s%s --help", what,
               SLICE_ARG(name), advice != nullptr ? advice : "", advice != nullptr ? ". " : "",
               command->noun, command->verb != nullptr ? " " : "",
               command->verb != nullptr ? command->verb : "");
}

static void keep(struct args *a, const struct option *option, const char *value)
{
    struct given new = {option, value};
    vec_push(&a->given, new);
}

/* Reads the option at words[*i], and its value, which may be the next word. */
static int option_read(struct args *a, char **words, int count, int *i)
{
    const char *word = words[*i], *value = nullptr;
    if (word[1] == '-') {
        size_t size = strcspn(word + 2, "=");
        const struct option *option = find(a->command, 0, word + 2, size);
        if (option == nullptr)
            return unknown(a->command, "unknown option", word);
        value = word[2 + size] == '=' ? word + 3 + size : nullptr;
        if (option->value == nullptr && value != nullptr)
            return say(STATUS_USAGE, "--%s takes no value", option->name);
        if (option->value != nullptr && value == nullptr && *i + 1 == count)
            return say(STATUS_USAGE, "--%s needs a value: %s", option->name, option->value);
        if (option->value != nullptr && value == nullptr)
            value = words[++*i];
        keep(a, option, value != nullptr ? value : "");
        return STATUS_DONE;
    }
    for (const char *at = word + 1; *at != '\0'; at++) {
        const struct option *option = find(a->command, *at, nullptr, 0);
        if (option == nullptr) /* a byte above 127 is only a part of a letter */
            return unknown(a->command, "unknown option",
                           (unsigned char)*at < 128 ? (char[]){'-', *at, '\0'} : word);
        if (option->value == nullptr) {
            keep(a, option, "");
            continue;
        }
        if (at[1] == '\0' && *i + 1 == count)
            return say(STATUS_USAGE, "-%c needs a value: %s", *at, option->value);
        keep(a, option, at[1] != '\0' ? at + 1 : words[++*i]);
        break;
    }
    return STATUS_DONE;
}

/* A query may begin with a comment, "-- ...". And `cluster user FILE -bob` names a user: the forms
 * with a node's file have no short options but -h. */
static bool is_option(const struct cli_command *command, const char *word)
{
    if (word[0] != '-' || word[1] == '\0')
        return false;
    if (word[1] == '-')
        return strcspn(word, " \n") >= strcspn(word, "=");
    return command->kind != ON_NODE || command->verb == nullptr || strcmp(word, "-h") == 0;
}

int args_parse(struct args *a, const struct cli_command *command, char **words, int count)
{
    int status = STATUS_DONE;
    bool only_words = false;
    *a = (struct args){.command = command};
    for (int i = 0; i < count && status == STATUS_DONE; i++) {
        if (!only_words && strcmp(words[i], "--") == 0)
            only_words = true;
        else if (!only_words && is_option(command, words[i]))
            status = option_read(a, words, count, &i);
        else
            vec_push(&a->words, words[i]);
    }
    if (status != STATUS_DONE || arg(a, "help") != nullptr)
        return status;
    int given = (int)a->words.count;
    if (given > command->words_max)
        return unknown(command, "unexpected argument", a->words.items[command->words_max]);
    if (given < command->words_min)
        return say(STATUS_USAGE, "an argument is missing. Usage: millrace %s%s%s %s", command->noun,
                   command->verb != nullptr ? " " : "",
                   command->verb != nullptr ? command->verb : "", command->words);
    return STATUS_DONE;
}

void args_deinit(struct args *a)
{
    vec_deinit(&a->given);
    vec_deinit(&a->words);
}

const char *arg(const struct args *a, const char *name)
{
    const char *value = nullptr, *next;
    size_t at = 0;
    while ((next = arg_next(a, name, &at)) != nullptr)
        value = next;
    return value;
}

const char *arg_next(const struct args *a, const char *name, size_t *at)
{
    while (*at < a->given.count) {
        const struct given *it = &a->given.items[(*at)++];
        if (strcmp(it->option->name, name) == 0)
            return it->value;
    }
    return nullptr;
}

int arg_number(const struct args *a, const char *name, int64_t min, int64_t max, int64_t *out)
{
    const char *text = arg(a, name);
    if (text != nullptr && !slice_to_number(slice_from_text(text), min, max, out))
        return say(STATUS_USAGE, "--%s needs a number from %lld to %lld, not \"%s\"", name,
                   (long long)min, (long long)max, text);
    return STATUS_DONE;
}

int word_number(const char *word, int32_t max, const char *what, int32_t *out)
{
    int64_t number;
    if (!slice_to_number(slice_from_text(word), 0, max, &number))
        return say(STATUS_USAGE, "\"%s\" is not a valid %s", word, what);
    *out = (int32_t)number;
    return STATUS_DONE;
}

int args_confirm(const struct args *a, const char *fmt, ...)
{
    char question[512];
    va_list args;
    va_start(args, fmt);
    vsnprintf(question, sizeof(question), fmt, args);
    va_end(args);
    if (arg(a, "yes") != nullptr || say_confirmed("%s", question))
        return STATUS_DONE;
    return say(STATUS_USAGE, "nothing was changed. Without a terminal, add --yes");
}
