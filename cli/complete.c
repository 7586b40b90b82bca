/* Completion: scripts for shells, which ask this program what could come next. */
#include <ctype.h>
#include <signal.h>
#include <stdio.h>
#include <sys/time.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/commands.h"
#include "proto/text/events_row.h"

constexpr int TIME_US = 500000; /* a user would not wait longer for a list */

static const char BASH[] =
    "# eval \"$(millrace completion bash)\" in ~/.bashrc\n"
    "_millrace() {\n"
    "    local IFS=$'\\n'\n"
    "    COMPREPLY=($(millrace __complete \"${COMP_LINE:0:COMP_POINT}\" 2>/dev/null))\n"
    "}\n"
    "complete -o default -F _millrace millrace\n";
static const char ZSH[] = "#compdef millrace\n"
                          "# eval \"$(millrace completion zsh)\" in ~/.zshrc, below compinit\n"
                          "_millrace() {\n"
                          "    local -a found\n"
                          "    found=(${(f)\"$(millrace __complete \"$LBUFFER\" 2>/dev/null)\"})\n"
                          "    (( $#found )) && compadd -a found || _files\n"
                          "}\n"
                          "# As a file in $fpath, all of this runs as the function.\n"
                          "if [[ $funcstack[1] == _millrace ]]; then _millrace \"$@\"\n"
                          "else compdef _millrace millrace; fi\n";
static const char FISH[] =
    "# millrace completion fish > ~/.config/fish/completions/millrace.fish\n"
    "function __millrace\n"
    "    set -l found (millrace __complete (commandline -cp | string collect) 2>/dev/null)\n"
    "    if set -q found[1]\n"
    "        printf '%s\\n' $found\n"
    "    else\n"
    "        __fish_complete_path (commandline -ct)\n"
    "    end\n"
    "end\n"
    "complete -c millrace -f -a '(__millrace)'\n";

int run_completion(struct cluster *c, const struct args *a)
{
    const char *shell = a->words.items[0];
    (void)c;
    const char *script = strcmp(shell, "bash") == 0   ? BASH
                         : strcmp(shell, "zsh") == 0  ? ZSH
                         : strcmp(shell, "fish") == 0 ? FISH
                                                      : nullptr;
    if (script == nullptr)
        return say(STATUS_USAGE, "there is no completion for \"%s\", only bash, zsh and fish",
                   shell);
    fputs(script, stdout);
    return STATUS_DONE;
}

/* --- what could come next --- */

/* Shells put the word into the command line as it is. So the name of a group, which anybody can
 * choose, must not have a meaning there. */
static bool is_plain(struct slice word)
{
    for (size_t i = 0; i < word.size; i++)
        if (!isalnum(word.data[i]) && memchr("._-:@/+,%", word.data[i], 9) == nullptr)
            return false;
    return true;
}

static void offer(const char *begun, struct slice word)
{
    size_t size = strlen(begun);
    if (!is_plain(word))
        return;
    if (word.size >= size && memcmp(word.data, begun, size) == 0)
        printf(SLICE_FMT "\n", SLICE_ARG(word));
}

static void offer_options(const char *begun, const struct option *options)
{
    for (; options != nullptr && options->name != nullptr; options++) {
        char text[64];
        snprintf(text, sizeof(text), "--%s", options->name);
        offer(begun, slice_from_text(text));
    }
}

static void offer_topics(struct cluster *c, const char *begun)
{
    struct metadata_response m;
    if (cluster_metadata(c, nullptr, -1, &m) == STATUS_DONE)
        FOR_EACH (topic, m.topics, m.topics_count)
            if (!topic->is_internal || *begun != '\0')
                offer(begun, topic->name);
}

static void offer_groups(struct cluster *c, const char *begun)
{
    struct list_groups_request in = {0};
    struct list_groups_response out;
    struct metadata_response m;
    struct channel *channel;
    int status = cluster_metadata(c, nullptr, 0, &m);
    for (size_t i = 0; i < c->nodes.count && status == STATUS_DONE; i++)
        if (cluster_connect(c, c->nodes.items[i].id, &channel) == STATUS_DONE &&
            cluster_ask(c, channel, API_LIST_GROUPS, INT16_MAX, &in, &out) == STATUS_DONE)
            FOR_EACH (group, out.groups, out.groups_count)
                offer(begun, group->group_id);
}

static void offer_brokers(struct cluster *c, const char *begun)
{
    struct metadata_response m;
    if (cluster_metadata(c, nullptr, 0, &m) == STATUS_DONE)
        FOR_EACH (node, c->nodes.items, c->nodes.count)
            offer(begun, arena_printf(&c->arena, "%d", node->id));
}

static void offer_users(struct cluster *c, const char *begun)
{
    struct describe_user_scram_credentials_request in = {.users_count = -1};
    struct describe_user_scram_credentials_response out;
    if (cluster_ask(c, nullptr, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &in, &out) == STATUS_DONE)
        FOR_EACH (it, out.results, out.results_count)
            offer(begun, it->user);
}

static void offer_mirrors(struct cluster *c, const char *begun)
{
    struct describe_mirrors_request in = {.states = true};
    struct describe_mirrors_response out;
    if (cluster_ask(c, nullptr, API_DESCRIBE_MIRRORS, 0, &in, &out) == STATUS_DONE)
        FOR_EACH (it, out.mirrors, out.mirrors_count)
            offer(begun, it->name);
}

/* Returns the word at this position of a command's usage. In "TOPIC ..." every position is a
 * topic. */
static struct slice kind_of(const struct cli_command *command, size_t at)
{
    struct slice rest = slice_from_text(command->words), word, kind = SLICE_NULL;
    bool many = false; /* "[TOPIC ...]" has its closing bracket in the next word */
    for (size_t i = 0; i <= at && slice_next(&rest, ' ', &word); i++) {
        if (word.size > 0 && word.data[0] == '.')
            break;
        kind = word;
        many = slice_equals_text(rest, "...]");
    }
    bool optional = kind.size > 2 && kind.data[0] == '[';
    return optional ? slice_of(kind.data + 1, kind.size - 2 + many) : kind;
}

static void offer_values(struct cluster *c, struct slice kind, const char *begun)
{
    static const struct {
        const char *kind, *values;
    } LISTS[] = {{"KIND", "topic,broker,group,logger"},
                 {"EVENT,...", EVENTS_KINDS},
                 {"OPERATION,...", ACL_OPERATIONS},
                 {"SHELL", "bash,zsh,fish"},
                 {"WHERE", "beginning,end"},
                 {"ENTITY", "user,client-id,ip"},
                 {"STATE", "Ongoing,PrepareCommit,PrepareAbort,CompleteCommit,CompleteAbort,Empty"},
                 {"CODEC", "gzip,snappy,lz4,zstd"}};
    static const struct {
        const char *kind;
        void (*offer)(struct cluster *c, const char *begun);
    } ASKED[] = {{"TOPIC", offer_topics},   {"TOPIC[:0,1]", offer_topics}, {"GROUP", offer_groups},
                 {"BROKER", offer_brokers}, {"MIRROR", offer_mirrors},     {"USER", offer_users}};
    struct slice value;
    for (size_t i = 0; i < ARRAY_COUNT(LISTS); i++) {
        struct slice rest = slice_from_text(LISTS[i].values);
        while (slice_equals_text(kind, LISTS[i].kind) && slice_next(&rest, ',', &value))
            offer(begun, value);
    }
    FOR_EACH (it, ASKED, ARRAY_COUNT(ASKED))
        if (slice_equals_text(kind, it->kind) && cluster_start(c) == STATUS_DONE)
            it->offer(c, begun);
}

/* Returns the option that `word` names, if it takes a value. `word` comes before the one that is
 * being completed. */
static const struct option *option_before(const struct args *a, const char *word)
{
    const struct option *const LISTS[] = {a->command->options, command_shared_options(a->command)};
    for (size_t i = 0; i < ARRAY_COUNT(LISTS); i++)
        for (const struct option *o = LISTS[i]; o != nullptr && o->name != nullptr; o++)
            if (o->value != nullptr && word[0] == '-' &&
                ((word[1] == '-' && strcmp(word + 2, o->name) == 0) ||
                 (o->letter != 0 && word[1] == o->letter && word[2] == '\0')))
                return o;
    return nullptr;
}

/* Offers the nouns, or the verbs of one. Each is offered once. */
static void offer_commands(const char *noun, const char *begun)
{
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++) {
        const struct cli_command *first = COMMAND_TABLE;
        while (strcmp(first->noun, it->noun) != 0)
            first++;
        if (noun == nullptr && it == first && it->noun[0] != '_')
            offer(begun, slice_from_text(it->noun));
        else if (noun != nullptr && it->verb != nullptr && command_find(noun, it->verb) == it)
            offer(begun, slice_from_text(it->verb));
    }
}

static void leave(int signal)
{
    (void)signal;
    _exit(STATUS_DONE);
}

static void complete(struct cluster *c, char **words, int count)
{
    const char *begun = words[count - 1];
    const struct cli_command *command = count > 2 ? command_find(words[1], words[2]) : nullptr;
    int skipped = command != nullptr && command->verb != nullptr ? 3 : 2;
    struct args a;
    if (command == nullptr || skipped >= count) {
        offer_commands(count > 2 ? words[1] : nullptr, begun);
        return;
    }
    args_parse(&a, command, words + skipped, count - skipped - 1); /* it is not complete yet */
    const struct option *option =
        count - 1 > skipped ? option_before(&a, words[count - 2]) : nullptr;
    if (option == nullptr && begun[0] == '-') {
        offer_options(begun, command->options);
        offer_options(begun, command_shared_options(command));
    } else if (count == 3 && command->kind == ON_NODE) {
        if (*begun != '\0' || command->words_min == 0) /* otherwise the shell offers files */
            offer_commands(words[1], begun);
    } else if (command->kind != ON_NODE && settings_gather(&c->settings, &a) == STATUS_DONE) {
        offer_values(
            c, option != nullptr ? slice_from_text(option->value) : kind_of(command, a.words.count),
            begun);
    }
    args_deinit(&a);
}

int run_complete(struct cluster *c, const struct args *a)
{
    struct itimerval limit = {.it_value = {.tv_usec = TIME_US}};
    struct slice rest = slice_from_text(a->words.items[0]), word;
    VEC(char *) words = {0};
    signal(SIGALRM, leave);
    setitimer(ITIMER_REAL, &limit, nullptr);
    while (slice_next(&rest, ' ', &word))
        if (word.size > 0 || slice_is_null(rest)) /* several blanks are one */
            vec_push(&words, slice_to_text(word));
    if (words.count > 1)
        complete(c, words.items, (int)words.count);
    fflush(stdout);
    FOR_EACH (it, words.items, words.count)
        free(*it);
    vec_deinit(&words);
    return STATUS_DONE;
}
