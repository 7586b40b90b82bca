/* What the files of kafka-consumer-groups share. */
#pragma once

#include "cli/admin/group.h"
#include "cli/kafka_tools/tool.h"

/* Connects, and finds the groups of --group or --all-groups, as the keys of `out`. */
[[nodiscard]] int groups_chosen(struct tool_call *t, struct pairs *out);
/* Adds the partitions of each --topic, which is TOPIC or TOPIC:0,2, to the parts of `out`. */
[[nodiscard]] int groups_partitions(struct tool_call *t, struct group *out);
int consumer_groups_describe(struct tool_call *t);
int consumer_groups_reset(struct tool_call *t);
