/*
 * millrace cluster sql: reads the metadata that a node keeps in metadata.db.
 *
 * It works on a copy of the file, while the node runs or after it stopped. So it shows what this
 * node has applied of the metadata log. A line on standard error says when the node once had more.
 * Queries cannot change anything.
 */
#pragma once

#include <stdio.h>

#include "proto/base/check.h"

/* Runs SELECTs on the database of the node with this quorum folder. Prints a header and the rows of
 * each, separated by tabs, or one object of JSON for each row. Ids are printed as Kafka prints
 * them. Returns 0, or -errno after a line on standard error. Any thread. */
[[nodiscard]] int sql_run(const char *quorum_dir, const char *query, bool json, FILE *out);
