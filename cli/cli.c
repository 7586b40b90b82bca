/* Finds the command, reads the settings, connects, and runs it. */
#include "cli/cli.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/habits.h"
#include "cli/help.h"
#include "cli/no_effect.h"

/* --- finding a command --- */

const struct cli_command *command_find(const char *noun, const char *verb)
{
    const struct cli_command *without_verb = nullptr;
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++) {
        if (it->run == nullptr || strcmp(it->noun, noun) != 0)
            continue;
        if (it->verb == nullptr)
            without_verb = it;
        else if (verb != nullptr && strcmp(it->verb, verb) == 0)
            return it;
    }
    return without_verb;
}

const struct cli_command *command_with_file(const struct cli_command *c)
{
    if (c->verb == nullptr)
        return nullptr;
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++)
        if (it != c && it->kind == ON_NODE && it->verb != nullptr &&
            strcmp(it->noun, c->noun) == 0 && strcmp(it->verb, c->verb) == 0)
            return it;
    return nullptr;
}

/* Whether the words begin with a node's file, and not with what the client's form takes. */
static bool begins_with_file(const struct cli_command *c, int count, char **words)
{
    int at = count > 0 && strcmp(words[0], "--json") == 0, plain = 0;
    FOR_EACH (it, words, count)
        if (strcmp(*it, "-b") == 0 || strcmp(*it, "--bootstrap-server") == 0 ||
            strcmp(*it, "--profile") == 0)
            return false;
    while (at + plain < count && words[at + plain][0] != '-')
        plain++;
    if (plain == 0 || plain > c->words_max)
        return plain > 0;
    const char *word = words[at];
    if (word[strspn(word, "0123456789")] == '\0')
        return false;
    return access(word, F_OK) == 0 ||
           (strpbrk(word, "./") != nullptr && strchr(word, ' ') == nullptr);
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
    bool sasl = arg(a, "user") != nullptr || settings_want_sasl(s), tls = settings_want_tls(s);
    static const char *const FOR_TLS[] = {"tls", "ca", "cert", "key"};
    for (size_t i = 0; i < ARRAY_COUNT(FOR_TLS); i++)
        tls = tls || arg(a, FOR_TLS[i]) != nullptr;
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
    /* A new profile has only what the command line names, and keeps each ${…} as it is. */
    bool saves = a->command->run == run_profile_create;
    if (profile == nullptr && !saves)
        profile = getenv("MILLRACE_PROFILE");
    if (profile != nullptr && *profile != '\0')
        status = settings_read_profile(s, profile);
    while (status == STATUS_DONE && (value = arg_next(a, "command-config", &at)) != nullptr)
        status = settings_read(s, value);
    at = 0;
    while (status == STATUS_DONE && (value = arg_next(a, "command-property", &at)) != nullptr)
        status = settings_put_pair(s, value);
    for (size_t i = 0; i < ARRAY_COUNT(SHORT_FORMS); i++)
        if ((value = arg(a, SHORT_FORMS[i][0])) != nullptr)
            settings_put(s, SHORT_FORMS[i][1], value);
    if (status == STATUS_DONE && !saves)
        status = settings_check(s);
    protocol_choose(s, a);
    return status;
}

/* --- running --- */

static bool is_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

static void options_warn(const struct args *a)
{
    struct buffer given = {0};
    buffer_append_slice(&given, slice_from_text(a->command->verb));
    FOR_EACH (it, a->given.items, a->given.count) {
        const struct option *o = it->option;
        buffer_printf(&given, " %s", o->name);
        if (strstr(o->help, "repeatable") == nullptr && strcmp(it->value, arg(a, o->name)) != 0)
            say(STATUS_DONE, "--%s is given again, so its earlier value has no effect", o->name);
    }
    no_effect_warn(a->command->noun, buffer_slice(&given));
    buffer_deinit(&given);
    habits_warn(a);
}

/* These have to answer while a cluster starts, to say why it takes long. */
static bool reports(const struct cli_command *command)
{
    return command->kind != CONNECTED || strcmp(command->noun, "cluster") == 0 ||
           strcmp(command->noun, "why") == 0 || strcmp(command->noun, "events") == 0;
}

static int client_prepare(struct cluster *c, const struct args *a)
{
    signal(SIGPIPE, SIG_IGN);
    c->awaits_start = !reports(a->command);
    int status = settings_gather(&c->settings, a);
    return status == STATUS_DONE && a->command->kind == CONNECTED ? cluster_start(c) : status;
}

int cli_command(const struct cli_command *command, int count, char **words)
{
    /* They are static, so that LeakSanitizer accepts what is kept until the end. */
    static struct cluster cluster;
    static struct args args;
    if (command->kind == ON_NODE && count > 0 && is_help(words[count - 1]))
        return help_command(command);
    int status = args_parse(&args, command, words, count);
    if (status == STATUS_DONE && arg(&args, "help") != nullptr)
        return help_command(command);
    if (status == STATUS_DONE)
        options_warn(&args);
    cluster.json = arg(&args, "json") != nullptr;
    if (status == STATUS_DONE && command->kind != ON_NODE)
        status = client_prepare(&cluster, &args);
    if (status == STATUS_DONE)
        status = command->run(&cluster, &args);
    if (fflush(stdout) != 0 && errno != EPIPE && status == STATUS_DONE)
        status = say(STATUS_REFUSED, "cannot write the output: %s", strerror(errno));
    if (command->kind == CONNECTED)
        cluster_stop(&cluster);
    args_deinit(&args);
    return command->kind == ON_NODE && status != STATUS_DONE ? EXIT_FAILURE : status;
}

/* The words name no command. Prints the help that fits best. */
static int no_command(int argc, char **argv)
{
    bool known = false, on_node = false, asked = is_help(argv[argc - 1]);
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++)
        if (it->run != nullptr && strcmp(it->noun, argv[1]) == 0) {
            known = true;
            on_node = on_node || it->kind == ON_NODE;
        }
    struct slice typed;
    const char *advice = habit_of_command(argv + 1, argc - 1, &typed);
    if (!known && asked && (advice == nullptr || argv[1][0] == '-'))
        return help_overview(stdout);
    if (advice != nullptr) /* with the status that the other ways below have */
        return say(asked && (on_node || !known) ? STATUS_DONE
                   : known && !on_node          ? STATUS_USAGE
                                                : STATUS_REFUSED,
                   "\"" SLICE_FMT "\" is not a command. %s", SLICE_ARG(typed), advice);
    if (!known)
        return say(STATUS_REFUSED, "\"%.*s\" is not a command. See millrace --help",
                   (int)strcspn(argv[1], "="), argv[1]);
    bool verb = argc > 2 && argv[2][0] != '-';
    if (on_node ? asked : !verb)
        return help_noun(stdout, argv[1]);
    if (verb)
        say(STATUS_USAGE, "\"%s %s\" is not a command", argv[1], argv[2]);
    help_noun(stderr, argv[1]);
    return on_node ? EXIT_FAILURE : STATUS_USAGE;
}

int cli_run(int argc, char **argv)
{
    if (argc < 2) {
        help_overview(stderr);
        return EXIT_FAILURE;
    }
    if (argc > 3 && strcmp(argv[1], "cluster") == 0 && strcmp(argv[2], "--json") == 0) {
        char *json = argv[2]; /* it may stand before the verb */
        argv[2] = argv[3];
        argv[3] = json;
    }
    const char *noun = strcmp(argv[1], "--version") == 0 ? "version" : argv[1];
    const char *verb = argc > 2 ? argv[2] : nullptr;
    const struct cli_command *command = command_find(noun, verb);
    int skipped = command != nullptr && command->verb != nullptr ? 3 : 2;
    if (command == nullptr && (verb == nullptr || (verb[0] == '-' && !is_help(verb))))
        command = command_find(noun, "list"); /* `list` may be left out */
    if (command == nullptr)
        return no_command(argc, argv);
    if (command->run == run_version && !is_help(argv[argc - 1]))
        argc = skipped; /* scripts add options such as --short */
    const struct cli_command *with_file = command_with_file(command);
    if (with_file != nullptr && begins_with_file(command, argc - skipped, argv + skipped))
        command = with_file;
    return cli_command(command, argc - skipped, argv + skipped);
}
