/* Names the options of a command line that will have no effect, before the command runs. */
#pragma once

#include "proto/base/slice.h"

/* `command` is a noun, or the name of a tool. `given` has the verb or action, and the names of the
 * options, with blanks between them. It only warns, because scripts have such options. */
void no_effect_warn(const char *command, struct slice given);
