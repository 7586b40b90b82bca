/* `millrace backup verify`, and the checks that a restore shares with it. */
#pragma once

#include "coord/database/backup_file.h"
#include "replication/copy/log_copy.h"

/* Reads all of a backup, and names what is damaged. -EBADMSG if anything is. */
[[nodiscard]] int verify_run(const char *dir);

/* These two print what is damaged, and return -EBADMSG then. */
[[nodiscard]] int verify_metadata(const char *dir);
/* log_copy() from a backup's folder. It also prints other errors. */
[[nodiscard]] int verify_copy(const struct log_copy *copy, const struct backup_log *log,
                              struct log_copied *out);
