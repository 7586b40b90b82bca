/*
 * The commands and their options, as tables. Parsing, help, the manual page and completion all read
 * them.
 */
#pragma once

#include <stdint.h>

#include "proto/base/vec.h"

struct cluster;
struct args;
struct settings;

struct option {
    char letter;       /* 0: it has none */
    const char *name;  /* without "--"; unique in its command */
    const char *value; /* what the value is called in the help; NULL: a switch */
    const char *help;  /* unless it says "repeatable", only the last value counts */
};

enum cli_kind {
    CONNECTED, /* a client: it is connected to a broker before run() */
    LOCAL,     /* it has a client's options, but run() connects itself, if at all */
    ON_NODE,   /* it has only its own options, and every failure is status 1 */
};

struct cli_command {
    const char *noun, *verb; /* verb NULL: the noun is a whole command */
    const char *words;       /* what follows, for the help */
    int words_min, words_max;
    const struct option *options; /* ends with a name of NULL; NULL: none */
    const char *help; /* one line for lists; further lines are for the command's own help */
    int (*run)(struct cluster *c, const struct args *a); /* returns the exit status */
    enum cli_kind kind;
};

extern const struct option GLOBAL_OPTIONS[];
extern const struct cli_command COMMAND_TABLE[]; /* ends with a noun of NULL */

/* Returns NULL if there is no such command. `verb` may be NULL. Of a command that has a second form
 * with a node's file, it returns the first form. */
const struct cli_command *command_find(const char *noun, const char *verb);
/* Returns the form of this command that begins with a node's file, or NULL. */
const struct cli_command *command_with_file(const struct cli_command *c);
/* The options that a command has besides its own. */
const struct option *command_shared_options(const struct cli_command *c);

struct args {
    const struct cli_command *command;
    VEC(struct given {
        const struct option *option;
        const char *value;
    })
    given;
    VEC(char *) words;
};

/* Returns an exit status after saying what is wrong. */
int args_parse(struct args *a, const struct cli_command *command, char **words, int count);
void args_deinit(struct args *a);

/* The last value of an option; "" for a switch; NULL: it was not given. */
const char *arg(const struct args *a, const char *name);
/* Each value of an option in turn: *at begins with 0. Returns NULL at the end. */
const char *arg_next(const struct args *a, const char *name, size_t *at);
/* Reads a whole number. If the option was not given, *out stays. Returns an exit status. */
int arg_number(const struct args *a, const char *name, int64_t min, int64_t max, int64_t *out);
/* Reads a word that is a number from 0 to `max`. `what` is its name, such as "broker id". Returns
 * an exit status. */
int word_number(const char *word, int32_t max, const char *what, int32_t *out);
/* Asks on the terminal, unless --yes was given. Returns STATUS_DONE if the answer is yes. */
[[nodiscard]] int args_confirm(const struct args *a, const char *fmt, ...) PRINTF(2, 3);
/* Puts together what the options, the profile and other files say. Returns an exit status. */
int settings_gather(struct settings *s, const struct args *a);
