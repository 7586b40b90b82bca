/* Prints help, the text of the manual page, and the version. */
#include "cli/help.h"

#include "cli/commands.h"

constexpr int NOUN_COLUMN = 27; /* where the explanations begin: in the overview */
constexpr int COLUMN = 36;      /* and elsewhere */
constexpr int WIDTH = 100;

static bool is_shown(const struct cli_command *c)
{
    return c->run != nullptr && c->noun[0] != '_';
}

static int summary_size(const struct cli_command *c)
{
    return (int)strcspn(c->help, "\n");
}

static int usage_print(FILE *out, const char *before, const struct cli_command *c)
{
    return fprintf(out, "%smillrace %s%s%s%s%s", before, c->noun, c->verb != nullptr ? " " : "",
                   c->verb != nullptr ? c->verb : "", *c->words != '\0' ? " " : "", c->words);
}

/* Goes to a column: of this line, which has `width` characters, or else of the next one. */
static int indent(FILE *out, int width, int column)
{
    if (width > column - 2)
        fprintf(out, "\n%*s", column, "");
    else
        fprintf(out, "%*s", column - width, "");
    return column;
}

/* --- lists --- */

/* Prints one line for the verbs of a noun that follow each other. Returns the last of them. */
static const struct cli_command *verbs_print(FILE *out, const struct cli_command *first)
{
    const struct cli_command *it = first;
    int width = indent(out, fprintf(out, "  millrace %s", first->noun), NOUN_COLUMN);
    for (; it->verb != nullptr && strcmp(it->noun, first->noun) == 0; it++) {
        if (command_find(it->noun, it->verb) != it)
            continue; /* the second form of a command */
        if (it != first && width + (int)strlen(it->verb) + 5 > WIDTH) {
            fputs(" |", out);
            width = indent(out, width, NOUN_COLUMN);
        } else if (it != first) {
            width += fprintf(out, " | ");
        }
        width += fprintf(out, "%s", it->verb);
    }
    fputc('\n', out);
    return it - 1;
}

int help_overview(FILE *out)
{
    fputs("millrace - a Kafka-compatible, clustered, replicated broker in one binary\n", out);
    fputs("Add --help to a command for its options, as in: millrace topic create --help\n", out);
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++) {
        if (it->run == nullptr) {
            fprintf(out, "\n%s\n", it->help);
        } else if (is_shown(it) && it->verb != nullptr && it[1].noun != nullptr &&
                   strcmp(it[1].noun, it->noun) == 0) {
            it = verbs_print(out, it);
        } else if (is_shown(it)) {
            indent(out,
                   fprintf(out, "  millrace %s %s", it->noun, it->verb != nullptr ? it->verb : ""),
                   NOUN_COLUMN);
            fprintf(out, "%.*s\n", summary_size(it), it->help);
        }
    }
    return STATUS_DONE;
}

static void row_print(FILE *out, const struct cli_command *c)
{
    indent(out, usage_print(out, "  ", c), COLUMN + 6);
    fprintf(out, "%.*s\n", summary_size(c), c->help);
}

int help_noun(FILE *out, const char *noun)
{
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++)
        if (strcmp(it->noun, noun) == 0)
            row_print(out, it);
    fputs("\nAdd --help to a command for its options.\n", out);
    return STATUS_DONE;
}

/* --- one command --- */

static void options_print(const struct option *options)
{
    for (; options != nullptr && options->name != nullptr; options++) {
        int width = options->letter != 0 ? printf("  -%c, ", options->letter) : printf("      ");
        width += printf("--%s%s%s", options->name, options->value != nullptr ? " " : "",
                        options->value != nullptr ? options->value : "");
        indent(stdout, width, COLUMN);
        for (const char *at = options->help; *at != '\0'; at++) {
            putchar(*at);
            if (*at == '\n')
                printf("%*s", COLUMN, "");
        }
        putchar('\n');
    }
}

static void command_print(const struct cli_command *c)
{
    usage_print(stdout, "", c);
    printf("%s\n\n%s\n", c->options != nullptr || c->kind != ON_NODE ? " [OPTIONS]" : "", c->help);
    if (c->options != nullptr)
        puts("\nOptions:");
    options_print(c->options);
}

int help_command(const struct cli_command *c)
{
    const struct cli_command *with_file = command_with_file(c);
    bool first = true;
    command_print(c);
    if (c->kind != ON_NODE) {
        puts("\nConnection and output:");
        options_print(GLOBAL_OPTIONS);
    }
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++) {
        if (it != with_file && (it == c || c->verb != nullptr || strcmp(it->noun, c->noun) != 0))
            continue;
        if (first)
            puts("\nSee also:");
        first = false;
        row_print(stdout, it);
    }
    return STATUS_DONE;
}

/* --- commands --- */

int run_help(struct cluster *c, const struct args *a)
{
    const char *noun = a->words.count > 0 ? a->words.items[0] : "";
    const struct cli_command *one =
        command_find(noun, a->words.count > 1 ? a->words.items[1] : nullptr);
    (void)c;
    if (one != nullptr)
        return help_command(one);
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++)
        if (is_shown(it) && strcmp(it->noun, noun) == 0)
            return help_noun(stdout, noun);
    return help_overview(stdout);
}

int run_manual(struct cluster *c, const struct args *a)
{
    (void)c, (void)a;
    for (const struct cli_command *it = COMMAND_TABLE; it->noun != nullptr; it++) {
        if (!is_shown(it))
            continue;
        command_print(it);
        putchar('\n');
    }
    puts("Options of all commands that connect to a cluster:");
    options_print(GLOBAL_OPTIONS);
    return STATUS_DONE;
}

int run_version(struct cluster *c, const struct args *a)
{
    (void)c, (void)a;
    printf("millrace %s\n", VERSION_TEXT);
    return STATUS_DONE;
}
