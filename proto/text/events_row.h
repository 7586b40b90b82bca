/* One event of a cluster. Its fields are in schema/list_events.msg. */
#pragma once

#include "proto/base/buffer.h"
#include "proto/messages.h"

#define EVENTS_KINDS                                                                               \
    "acl,balance,broker,config,controller,denied,disk,drain,fenced,group,health,isr,leader,"       \
    "mirror,move,offsets,queue,quota,schema,skipped,throttled,token,topic,transaction,txn_"        \
    "timeout,user"

/* The texts that are recorded: all but `text`. In the order of the table's columns. */
#define EVENTS_ROW_TEXTS(row)                                                                      \
    {&(row)->kind,    &(row)->resource, &(row)->subject,   &(row)->old_value, &(row)->new_value,   \
     &(row)->details, &(row)->reason,   &(row)->principal, &(row)->address,   &(row)->partitions}

struct events_row events_row_copy(struct arena *arena, const struct events_row *row);
/* Returns the event as one sentence, in the arena. */
struct slice events_row_sentence(struct arena *arena, const struct events_row *row);
/* Appends a JSON object. Empty texts are null. */
void events_row_json(struct buffer *b, const struct events_row *row);

/* Appends a duration in its largest unit, such as "3 min". */
void events_duration(struct buffer *b, int64_t ms);
