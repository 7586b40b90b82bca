/*
 * Log folders with a blank too many in their names. Version 0.1.0 did not cut the blanks around an
 * entry of log.dirs: `/a, /b` kept the records of /b in a folder ` /b` below the working directory,
 * and KAFKA_LOG_DIRS='/a ' made a folder `/a `. Such a folder stays in use under its name, so that
 * the older version finds it as well.
 */
#pragma once

/* Returns the entries of `list` (separated by commas) by the names under which their data is found.
 * The caller frees the result. */
char *folder_names_find(const char *list);
