/*
 * Gives out producer ids. They come in blocks from the metadata log. No id is given out twice, on
 * any node and after any restart. The rest of a block is lost in a crash, on purpose.
 */
#pragma once

#include "broker/core/requests/request.h"

struct producer_ids;
struct producer_ids *producer_ids_new(int32_t node_id);
void producer_ids_free(struct producer_ids *ids);

/* Called on the request's NET thread, possibly before producer_ids_next() returns. A node that is
 * left behind cannot get a block. It closes the connection instead, so the client asks another. */
typedef void producer_id_done(struct request *req, enum error_code err, int64_t id);
void producer_ids_next(struct producer_ids *ids, struct request *req, int64_t timeout_ms,
                       producer_id_done *done) ON(NET);
