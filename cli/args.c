/* Reads options as getopt does: -c5, -c 5, -eq, --count 5, --count=5, and -- before the rest. */
#include "cli/args.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/output/say.h"

const struct option GLOBAL_OPTIONS[] = {
    {'b', "bootstrap-server", "HOST:PORT,...", "any broker of the cluster; 127.0.0.1:9092"},
    {0, "profile", "NAME",
     "~/.config/millrace/NAME.properties, the settings of a Kafka\n"
     "client; or the environment's MILLRACE_PROFILE"},
    {'F', "command-config", "FILE", "another file with such settings"},
    {'X', "command-property", "KEY=VALUE", "one such setting, in Java's or librdkafka's words"},
    {0, "tls", NULL, "encrypt, and trust the system's certificates"},
    {0, "ca", "FILE", "encrypt, and trust these certificates (PEM or PKCS12)"},
    {0, "cert", "FILE", "the certificate to show"},
    {0, "key", "FILE", "its key, if it is not in the same file"},
    {0, "user", "NAME",
     "log in; the password comes from MILLRACE_PASSWORD, the\n"
     "profile's sasl.password, or the terminal"},
    {0, "json", NULL, "one JSON object a line, for programs"},
    {'h', "help", NULL, "this text"},
    {0},
};

static const struct option *find_in(const struct option *options, char letter, const char *name,
                                    size_t size)
{
    for (; options != NULL && options->name != NULL; options++)
        if (name != NULL ? strlen(options->name) == size && memcmp(options->name, name, size) == 0
                         : letter != 0 && options->letter == letter)
            return options;
    return NULL;
}

static const struct option *find(const struct command *command, char letter, const char *name,
                                 size_t size)
{
    const struct option *own = find_in(command->options, letter, name, size);
    return own != NULL ? own : find_in(GLOBAL_OPTIONS, letter, name, size);
}

static int unknown(const struct command *command, const char *word)
{
    /* What stands behind "=" may be a password. */
    return say(STATUS_USAGE, "unknown option \"%.*s\". See millrace %s%s%s --help",
               (int)strcspn(word, "="), word, command->noun, command->verb != NULL ? " " : "",
               command->verb != NULL ? command->verb : "");
}

static void keep(struct args *a, const struct option *option, const char *value)
{
    struct given new = {option, value};
    vec_push(&a->given, new);
}

/* Reads the option at words[*i], and its value, which may be the next word. */
static int option_read(struct args *a, char **words, int count, int *i)
{
    const char *word = words[*i], *value = NULL;
    if (word[1] == '-') {
        size_t size = strcspn(word + 2, "=");
        const struct option *option = find(a->command, 0, word + 2, size);
        if (option == NULL)
            return unknown(a->command, word);
        value = word[2 + size] == '=' ? word + 3 + size : NULL;
        if (option->value == NULL && value != NULL)
            return say(STATUS_USAGE, "--%s takes no value", option->name);
        if (option->value != NULL && value == NULL && *i + 1 == count)
            return say(STATUS_USAGE, "--%s needs a value: %s", option->name, option->value);
        if (option->value != NULL && value == NULL)
            value = words[++*i];
        keep(a, option, value != NULL ? value : "");
        return STATUS_DONE;
    }
    for (const char *at = word + 1; *at != '\0'; at++) {
        const struct option *option = find(a->command, *at, NULL, 0);
        if (option == NULL)
            return unknown(a->command, word);
        if (option->value == NULL) {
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

int args_parse(struct args *a, const struct command *command, char **words, int count)
{
    int status = STATUS_DONE;
    bool only_words = false;
    *a = (struct args){.command = command};
    for (int i = 0; i < count && status == STATUS_DONE; i++) {
        if (!only_words && strcmp(words[i], "--") == 0)
            only_words = true;
        else if (!only_words && words[i][0] == '-' && words[i][1] != '\0')
            status = option_read(a, words, count, &i);
        else
            vec_push(&a->words, words[i]);
    }
    if (status != STATUS_DONE || arg(a, "help") != NULL)
        return status;
    int given = (int)a->words.count;
    if (given < command->words_min || given > command->words_max)
        return say(STATUS_USAGE, "millrace %s%s%s takes %s: %s. See --help", command->noun,
                   command->verb != NULL ? " " : "", command->verb != NULL ? command->verb : "",
                   command->words_max == 0 ? "nothing more" : command->words,
                   given < command->words_min ? "something is missing" : "this is too much");
    return STATUS_DONE;
}

void args_deinit(struct args *a)
{
    vec_deinit(&a->given);
    vec_deinit(&a->words);
}

const char *arg(const struct args *a, const char *name)
{
    const char *value = NULL, *next;
    size_t at = 0;
    while ((next = arg_next(a, name, &at)) != NULL)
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
    return NULL;
}

int arg_number(const struct args *a, const char *name, int64_t min, int64_t max, int64_t *out)
{
    const char *text = arg(a, name);
    char *end;
    if (text == NULL)
        return STATUS_DONE;
    errno = 0;
    long long value = strtoll(text, &end, 10);
    if (end == text || *end != '\0' || errno != 0 || value < min || value > max)
        return say(STATUS_USAGE, "\"%s\" is not right for --%s: it needs a number from %lld", text,
                   name, (long long)min);
    *out = value;
    return STATUS_DONE;
}
