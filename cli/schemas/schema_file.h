/* A schema in a file: its own text, or a registry's answer that has it. */
#pragma once

#include "broker/features/schema_client/subjects.h"

/* Without a `type`, the file's name or its text decides. "-" is the standard input. Returns an exit
 * status. */
[[nodiscard]] int schema_file_read(struct arena *arena, const char *path, const char *type,
                                   struct sr_version *out);
