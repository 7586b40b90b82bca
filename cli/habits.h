/* Advice for people who type what rpk or kcat would take. habits.def has the table. Each function
 * that returns a text returns NULL if there is no advice. */
#pragma once

#include "cli/args.h"
#include "proto/base/slice.h"

/* For words that name no command here. *typed becomes the part of them that the advice is for. */
const char *habit_of_command(char **words, int count, struct slice *typed);
/* For an option or an argument that this command does not take. */
const char *habit_of_option(const struct cli_command *command, struct slice name);
/* For a key of -X that has no effect. */
const char *habit_of_property(const char *key);
/* Warns of values that are valid here, but mean something else in rpk. */
void habits_warn(const struct args *a);
