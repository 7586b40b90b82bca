/* Finds the command, reads the settings, connects, and runs it. */
#include "cli/cli.h"

#include <signal.h>
#include <stdlib.h>

#include "cli/commands.h"

#define COLUMN 42 /* where the explanations begin */

const struct command *command_find(const char *noun, const char *verb)
{
    for (const struct command *it = COMMANDS; it->noun != NULL; it++)
        if (strcmp(it->noun, noun) == 0 &&
            (it->verb == NULL || (verb != NULL && strcmp(it->verb, verb) == 0)))
            return it;
    return NULL;
}

static bool is_noun(const char *word)
{
    for (const struct command *it = COMMANDS; it->noun != NULL; it++)
        if (strcmp(it->noun, word) == 0)
            return true;
    return false;
}

bool cli_knows(int argc, char **argv)
{
    if (argc < 2 || !is_noun(argv[1]))
        return false;
    if (strcmp(argv[1], "cluster") == 0) { /* the other forms begin with a node's file */
        const struct command *c = argc > 2 ? command_find(argv[1], argv[2]) : NULL;
        return c != NULL && (*c->words != '\0' || argc == 3 || *argv[3] == '-');
    }
    return strcmp(argv[1], "config") != 0 || (argc > 2 && command_find(argv[1], argv[2]) != NULL);
}

/* --- help --- */

static void command_line(FILE *out, const struct command *c)
{
    int width = fprintf(out, "  millrace %s%s%s%s%s", c->noun, c->verb != NULL ? " " : "",
                        c->verb != NULL ? c->verb : "", *c->words != '\0' ? " " : "", c->words);
    if (width > COLUMN - 2)
        width = fprintf(out, "\n") - 1;
    fprintf(out, "%*s%s\n", COLUMN - width, "", c->help);
}

void cli_help(FILE *out)
{
    for (const struct command *it = COMMANDS; it->noun != NULL; it++)
        if (it->noun[0] != '_')
            command_line(out, it);
}

static void options_print(const struct option *options)
{
    for (; options != NULL && options->name != NULL; options++) {
        int width = options->letter != 0 ? printf("  -%c, ", options->letter) : printf("      ");
        width += printf("--%s%s%s", options->name, options->value != NULL ? " " : "",
                        options->value != NULL ? options->value : "");
        printf("%*s", width < COLUMN ? COLUMN - width : 1, "");
        for (const char *at = options->help; *at != '\0'; at++) {
            putchar(*at);
            if (*at == '\n')
                printf("%*s", COLUMN, "");
        }
        putchar('\n');
    }
}

static void usage_print(const struct command *c)
{
    printf("millrace %s%s%s%s%s [OPTIONS]\n\n%s\n", c->noun, c->verb != NULL ? " " : "",
           c->verb != NULL ? c->verb : "", *c->words != '\0' ? " " : "", c->words, c->help);
    if (c->options != NULL)
        puts("\nOptions:");
    options_print(c->options);
}

static int help_print(const struct command *c)
{
    usage_print(c);
    puts("\nWhere to, and how:");
    options_print(GLOBAL_OPTIONS);
    return STATUS_DONE;
}

int run_manual(struct cluster *c, const struct args *a)
{
    (void)c;
    (void)a;
    for (const struct command *it = COMMANDS; it->noun != NULL; it++) {
        if (it->noun[0] == '_')
            continue;
        usage_print(it);
        putchar('\n');
    }
    puts("All of these commands:");
    options_print(GLOBAL_OPTIONS);
    return STATUS_DONE;
}

static int noun_help(const char *noun, const char *verb)
{
    bool asked = verb == NULL || verb[0] == '-';
    FILE *out = asked ? stdout : stderr;
    if (!asked)
        say(STATUS_USAGE, "\"%s %s\" is not a command", noun, verb);
    for (const struct command *it = COMMANDS; it->noun != NULL; it++)
        if (strcmp(it->noun, noun) == 0)
            command_line(out, it);
    return asked ? STATUS_DONE : STATUS_USAGE;
}

/* --- settings --- */

/* Options that stand for one setting each. */
static const char *const SHORT_FORMS[][2] = {{"bootstrap-server", "bootstrap.servers"},
                                             {"ca", "ssl.truststore.location"},
                                             {"cert", "ssl.keystore.location"},
                                             {"key", "ssl.key.location"},
                                             {"user", "sasl.username"}};

static void protocol_choose(struct settings *s, const struct args *a)
{
    bool sasl = arg(a, "user") != NULL, tls = false;
    static const char *const FOR_TLS[] = {"tls", "ca", "cert", "key"};
    for (size_t i = 0; i < ARRAY_COUNT(FOR_TLS); i++)
        tls = tls || arg(a, FOR_TLS[i]) != NULL;
    const char *given = setting(s, "security.protocol");
    if (given != NULL) {
        tls = tls || strcasecmp(given, "SSL") == 0 || strcasecmp(given, "SASL_SSL") == 0;
        sasl = sasl || strncasecmp(given, "SASL_", 5) == 0;
    }
    if (tls || sasl)
        settings_put(s, "security.protocol",
                     tls && sasl ? "SASL_SSL"
                     : tls       ? "SSL"
                                 : "SASL_PLAINTEXT");
}

int settings_gather(struct settings *s, const struct args *a)
{
    const char *profile = arg(a, "profile"), *value;
    int status = STATUS_DONE;
    size_t at = 0;
    if (profile == NULL)
        profile = getenv("MILLRACE_PROFILE");
    if (profile != NULL && *profile != '\0')
        status = settings_read_profile(s, profile);
    while (status == STATUS_DONE && (value = arg_next(a, "command-config", &at)) != NULL)
        status = settings_read(s, value);
    at = 0;
    while (status == STATUS_DONE && (value = arg_next(a, "command-property", &at)) != NULL)
        status = settings_put_pair(s, value);
    for (size_t i = 0; i < ARRAY_COUNT(SHORT_FORMS); i++)
        if ((value = arg(a, SHORT_FORMS[i][0])) != NULL)
            settings_put(s, SHORT_FORMS[i][1], value);
    if (status == STATUS_DONE)
        status = settings_check(s);
    protocol_choose(s, a);
    return status;
}

int cli_command(const struct command *command, int count, char **words)
{
    /* They are static, so that LeakSanitizer accepts what is kept until the end. */
    static struct cluster cluster;
    static struct args args;
    int status = args_parse(&args, command, words, count);
    if (status == STATUS_DONE && arg(&args, "help") != NULL)
        return help_print(command);
    cluster.json = arg(&args, "json") != NULL;
    if (status == STATUS_DONE)
        status = settings_gather(&cluster.settings, &args);
    if (status == STATUS_DONE && !command->local)
        status = cluster_start(&cluster);
    if (status == STATUS_DONE)
        status = command->run(&cluster, &args);
    if (fflush(stdout) != 0 && errno != EPIPE && status == STATUS_DONE)
        status = say(STATUS_REFUSED, "the output cannot be written: %s", strerror(errno));
    if (!command->local)
        cluster_stop(&cluster);
    args_deinit(&args);
    return status;
}

int cli_run(int argc, char **argv)
{
    const char *verb = argc > 2 ? argv[2] : NULL;
    const struct command *command = command_find(argv[1], verb);
    signal(SIGPIPE, SIG_IGN);
    if (command != NULL)
        return cli_command(command, argc - 2 - (command->verb != NULL),
                           argv + 2 + (command->verb != NULL));
    bool help = verb != NULL && (strcmp(verb, "--help") == 0 || strcmp(verb, "-h") == 0);
    command = command_find(argv[1], "list");
    if (help || command == NULL || (verb != NULL && verb[0] != '-'))
        return noun_help(argv[1], verb);
    return cli_command(command, argc - 2, argv + 2); /* `list` may be left out */
}
