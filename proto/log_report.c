/* Compares the reports of two logs, and writes and reads a report as text. */
#include "proto/log_report.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char *const CONDITIONS[LOG_CONDITIONS] = {"whole", "doubtful", "unsynced", "damaged",
                                                       "unreadable"};

bool log_report_is_usable(const struct log_report *r)
{
    return r->condition != LOG_DAMAGED && r->condition != LOG_UNREADABLE;
}

int32_t log_report_epoch(const struct log_report *r)
{
    return r->epochs_count > 0 ? r->epochs[r->epochs_count - 1].epoch : -1;
}

int log_report_compare(const struct log_report *a, const struct log_report *b)
{
    int32_t x = log_report_epoch(a), y = log_report_epoch(b);
    /* A log whose records were all deleted has no epoch, but its end still counts. */
    if (x >= 0 && y >= 0 && x != y)
        return x > y ? 1 : -1;
    return (a->end_offset > b->end_offset) - (a->end_offset < b->end_offset);
}

/* A later epoch alone proves nothing. Its leader may have lacked records of the epoch before, which
 * the leader after it had and committed. */
bool log_report_extends(const struct log_report *a, const struct log_report *b)
{
    int32_t epoch = log_report_epoch(b);
    if (log_report_compare(a, b) <= 0)
        return false;
    if (epoch < 0)
        return true;
    int64_t shared_end = a->end_offset; /* where the epochs after b's last one begin in `a` */
    for (int i = a->epochs_count - 1; i >= 0; i--) {
        if (a->epochs[i].epoch <= epoch)
            return a->epochs[i].epoch == epoch && shared_end >= b->end_offset;
        shared_end = a->epochs[i].start_offset;
    }
    return (a->epochs_count > 0 ? shared_end : a->start_offset) >= b->end_offset;
}

void log_report_print(const struct log_report *r, struct buffer *out)
{
    buffer_printf(out, "%" PRId32 " %s %" PRId64 "-%" PRId64, r->node_id, CONDITIONS[r->condition],
                  r->start_offset, r->end_offset);
    for (int i = 0; i < r->epochs_count; i++)
        buffer_printf(out, " %" PRId32 "@%" PRId64, r->epochs[i].epoch, r->epochs[i].start_offset);
}

int log_report_parse(const char **text, struct log_report *out)
{
    char word[16];
    int size;
    *out = (struct log_report){0};
    if (sscanf(*text, "%" SCNd32 " %15s %" SCNd64 "-%" SCNd64 "%n", &out->node_id, word,
               &out->start_offset, &out->end_offset, &size) != 4)
        return -EBADMSG;
    *text += size;
    while (out->condition < LOG_CONDITIONS && strcmp(word, CONDITIONS[out->condition]) != 0)
        out->condition++;
    while (out->epochs_count < LOG_REPORT_EPOCHS) {
        struct log_report_epoch e;
        if (sscanf(*text, " %" SCNd32 "@%" SCNd64 "%n", &e.epoch, &e.start_offset, &size) != 2)
            break;
        out->epochs[out->epochs_count++] = e;
        *text += size;
    }
    return out->condition < LOG_CONDITIONS ? 0 : -EBADMSG;
}
