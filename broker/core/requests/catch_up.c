/* A command that changes nothing brings the node up to date, because its result comes after it is
 * applied here. */
#include "broker/core/requests/catch_up.h"

#include "broker/core/config/config.h"
#include "broker/core/requests/dispatch.h"
#include "coord/metadata/command.h"
#include "coord/quorum/quorum.h"

static void submitted(struct request *req, void *arg, enum error_code err, struct slice value)
{
    thread_assert(&NET);
    (void)arg;
    (void)value;
    if (err != ERR_UNKNOWN_TOPIC_ID) { /* the command's expected result */
        request_refuse(req, "this node cannot get the newest metadata");
        return;
    }
    image_unref(req->image);
    req->image = quorum_image(req->parts->quorum);
    handler_run(req);
}

bool request_catch_up(struct request *req)
{
    int64_t timeout_ms = config_number(req->parts->config, CONFIG_REQUEST_TIMEOUT_MS);
    if (req->caught_up || req->image == nullptr)
        return false;
    req->caught_up = true;
    struct delete_topic nothing = {.topic_id = UUID_ZERO};
    request_submit(req, COMMAND(delete_topic, &nothing), timeout_ms, submitted, nullptr);
    return true;
}
