/* Applies quotas to a request. */
#include "broker/core/requests/request_quota.h"

#include "broker/core/access/principal.h"

struct quota_limit request_quota(struct request *req, enum quota_kind kind)
{
    struct slice user = slice_from_text(request_principal(req)->name);
    return quota_limit_find(&req->conn->quota_client, req->image, user, req->header.client_id, kind,
                            &req->arena);
}

enum error_code request_count_partitions(struct request *req, int16_t strict, int32_t partitions)
{
    struct quota_limit limit = request_quota(req, QUOTA_MUTATION);
    int32_t throttle_ms;
    enum error_code err = quotas_mutate(req->parts->quotas, &limit, partitions,
                                        req->header.api_version >= strict, &throttle_ms);
    request_throttle(req, throttle_ms);
    return err;
}
