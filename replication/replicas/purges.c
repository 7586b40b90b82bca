/* See purges.h. */
#include "replication/replicas/purges.h"

#include "replication/partition/partition_compare.h"
#include "replication/partition/partition_purges.h"
#include "replication/replicas/mending.h"
#include "replication/replicas/replicas_internal.h"

bool replica_may_be_cut(struct replica *r, const struct fetched *answer, struct log_purges purges)
{
    struct batch_header first;
    if (answer->records.size == 0)
        return false;
    bool known = batch_header_decode(answer->records, &first) == 0;
    mutex_lock(&r->lock);
    const struct log *log = replica_log(r);
    bool may = log != nullptr && ((known && first.base_offset < log_end_offset(log)) ||
                                  partition_is_comparing(r->partition) ||
                                  purges_begin_copy(r->partition, answer, purges));
    may = may || loan_hides(ENTRY(r)); /* that is not known now */
    mutex_unlock(&r->lock);
    return may;
}

struct slice replica_records_to_cut(struct replica *r, struct slice records)
{
    struct slice rest = records, batch;
    struct batch_header h;
    size_t size = 0;
    mutex_lock(&r->lock);
    const struct log *log = replica_log(r);
    int64_t end = log != nullptr ? log_end_offset(log) : 0;
    mutex_unlock(&r->lock);
    while (batch_next(&rest, &batch, &h) > 0 && (size == 0 || h.base_offset < end))
        size += batch.size;
    return size > 0 ? slice_of(records.data, size) : records;
}

enum error_code replica_follow_purges(struct replica *r, const struct fetched *answer,
                                      struct log_purges purges, bool *emptied)
{
    struct partition_effects fx = {0};
    *emptied = false;
    bool notes = answer->error_code == ERR_OFFSET_OUT_OF_RANGE && purges.end_offset > 0;
    if (answer->records.size == 0 && answer->diverging_epoch < 0 && !notes)
        return ERR_NONE;
    mutex_lock(&r->lock);
    bool lent = loan_begin_cut(ENTRY(r));
    const struct log *log = ENTRY(r)->state == REPLICA_REPLACING ? nullptr : replica_log(r);
    enum error_code err = log != nullptr ? purges_follow(r->partition, answer, purges, &fx)
                                         : ERR_REPLICA_NOT_AVAILABLE;
    if (fx.cut)
        replica_effects(ENTRY(r), &fx);
    if (log != nullptr && err != ERR_NONE && log_is_failed(log))
        replica_offline(ENTRY(r), "copy anew");
    if (lent)
        loan_end(ENTRY(r));
    mutex_unlock(&r->lock);
    *emptied = fx.cut;
    return err;
}
