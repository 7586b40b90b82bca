/* What the command line and the console both do with a queue, such as adding up its figures. */
#pragma once

#include "proto/messages.h"

/* Sets lag, available, held, delayed, archiving and oldest_ms. The numbers are -1 if the leader of
 * a row has not answered. A row before its first fetch counts as empty. */
struct queue_row queue_sums(const struct queue_row *rows, int32_t count);
/* The age of the oldest record that is available or held. 0: there is none. -1: it is not known. */
int64_t queue_age_ms(const struct queue_row *row, int64_t now_ms);
const char *queue_state(const struct describe_queues_queue *q);
/* The change of a group's settings that pauses it, or resumes it. */
struct incremental_alter_configs_config queue_pause_change(bool pause);
