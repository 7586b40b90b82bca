/*
 * Whether a batch that the producer state takes for a duplicate really is one.
 *
 * Sequence numbers do not prove it. When librdkafka aborts a transaction, it gives the numbers of a
 * batch that is still under way to other records, and franz-go can do so with canceled records. So
 * the records are compared with those in the log. Every replica has these, also after a restart.
 *
 * Only what every client keeps in a retry counts. sarama builds its batches anew: with other
 * bounds, with new timestamps, and with the headers that its interceptors add once more. So keys
 * and values count. In a transaction the headers do too, because a refusal there only aborts it.
 *
 * Lock: the log's.
 */
#pragma once

#include "replication/log/log.h"

/* Call it with a whole batch for which log_check_producer() has told of a duplicate. Records that
 * the log no longer has, or that are older than the producer's last five batches, count as equal.
 *   ERR_UNKNOWN_PRODUCER_ID            other records have these numbers; the transaction aborts
 *   ERR_OUT_OF_ORDER_SEQUENCE_NUMBER   the same outside a transaction; a new epoch begins
 *   ERR_KAFKA_STORAGE_ERROR            the log cannot be read now */
enum error_code log_check_repeat(struct log *log, struct slice batch, const struct batch_header *h);
