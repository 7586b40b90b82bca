/* What the two files of kafka-topics share. */
#pragma once

#include "cli/kafka_tools/tool.h"

/* Connects, and finds the topics of --topic or --topic-id. It is an error if there is none, unless
 * --if-exists is given. */
[[nodiscard]] int topics_find(struct tool_call *t, struct metadata_response *out);
int topics_describe(struct tool_call *t);
