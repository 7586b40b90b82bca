/* Chooses the broker that clients take for the controller. */
#include "broker/handlers/cluster/controller_told.h"

#include "broker/self.h"
#include "coord/quorum/quorum.h"

int32_t controller_told(const struct request *req)
{
    const struct image *img = req->image;
    struct quorum_status status;
    if (img == nullptr)
        return NO_CONTROLLER;
    quorum_status(req->parts->quorum, &status);
    if (image_broker_here(img, status.leader_id))
        return status.leader_id;
    if (image_broker_here(img, req->parts->self->id))
        return req->parts->self->id;
    FOR_EACH (b, img->brokers, img->brokers_count)
        if (!(*b)->fenced)
            return (*b)->node_id;
    return NO_CONTROLLER;
}
