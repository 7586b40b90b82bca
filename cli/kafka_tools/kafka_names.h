/*
 * Kafka's own tools by their names. Health checks and scripts call `kafka-topics --list` or
 * `/opt/kafka/bin/kafka-topics.sh --list`, and both may be links to this program.
 */
#pragma once

/* Whether the program was called by the name of one of Kafka's tools. */
bool kafka_names_know(const char *program);
/* `argv` is that of main(). Returns the exit status. */
int kafka_names_run(int argc, char **argv);
