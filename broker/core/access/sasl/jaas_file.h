/* The JAAS file that -Djava.security.auth.login.config names in KAFKA_OPTS or the like. */
#pragma once

#include "broker/core/access/sasl/jaas.h"

/* Returns the file's path, which the caller frees, or NULL if no variable names one. */
char *jaas_file_path(void);
/* As jaas_read_section(), for a file. */
[[nodiscard]] const char *jaas_file_read(struct jaas *j, const char *path, const char *section,
                                         const char *module);
