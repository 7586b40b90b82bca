/* `kafka-storage`, which scripts for Apache Kafka call before a broker's first start. A node needs
 * no format step, so only `random-uuid` and `format --add-scram` do anything. */
#pragma once

/* Whether the program was called by that name. */
bool storage_command_is(const char *program);
/* `argv` is that of main(). Returns the exit status. */
int storage_command(int argc, char **argv);
