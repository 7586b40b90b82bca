/* millrace cluster unregister: lets an upgrade go on without a broker. */
#include "cli/admin/operate.h"
#include "cli/commands.h"
#include "proto/base/json.h"

/* One row if the broker is registered: whether it is fenced, and the number of partitions of which
 * no other registered broker is known to have all records. */
#define QUERY                                                                                      \
    "WITH p(members) AS (SELECT ','||isr||','||elr||',' FROM partitions)"                          \
    " SELECT fenced, (SELECT count(*) FROM p WHERE instr(members, ','||b.node_id||',') AND NOT"    \
    " EXISTS (SELECT 1 FROM brokers o WHERE o.node_id<>b.node_id AND"                              \
    " instr(members, ','||o.node_id||','))) FROM brokers b WHERE node_id=%d"

/* *alone is the number of those partitions. */
static int broker_check(struct operating *o, int32_t id, struct slice *alone)
{
    struct arena *arena = &o->cluster->arena;
    struct query_metadata_request in = {.query = arena_printf(arena, QUERY, id)};
    struct query_metadata_response out;
    int status = operate_ask(o, API_QUERY_METADATA, &in, &out);
    if (status != STATUS_DONE)
        return status;
    if (out.error_code == ERR_NOT_CONTROLLER)
        return say(STATUS_REFUSED,
                   "this node has no quorum yet. Start a majority of the voters. If "
                   "that is gone for good, see millrace cluster restore");
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, out.error_message, "cannot read the metadata");
    const struct json *result = json_read(arena, out.result);
    const struct json *rows = result != nullptr ? json_get(result, "rows") : nullptr;
    if (rows == nullptr || rows->first == nullptr)
        return say(STATUS_REFUSED, "broker %d is not registered", id);
    const struct json *fenced = rows->first->first;
    if (fenced == nullptr || fenced->next == nullptr)
        return say(STATUS_REFUSED, "cannot read the broker's answer");
    if (slice_equals_text(fenced->text, "0"))
        return say(STATUS_REFUSED, "broker %d is up. To remove it, use millrace cluster drain", id);
    *alone = fenced->next->text;
    return STATUS_DONE;
}

int operate_unregister(struct operating *o, const struct args *a, const char *broker)
{
    struct unregister_broker_request in;
    struct unregister_broker_response out;
    struct slice alone = SLICE_NULL;
    int status = word_number(broker, INT32_MAX - 1, "broker id", &in.broker_id);
    if (status == STATUS_DONE)
        status = broker_check(o, in.broker_id, &alone);
    if (status != STATUS_DONE)
        return status;
    if (!slice_equals_text(alone, "0"))
        say(STATUS_DONE,
            "partitions that only broker %d is known to have whole: " SLICE_FMT
            ". They stay offline until it returns, or until an unclean election",
            in.broker_id, SLICE_ARG(alone));
    status = args_confirm(a,
                          "Unregister broker %d? If an upgrade waits for it, you cannot go back to "
                          "the old version afterwards.",
                          in.broker_id);
    if (status == STATUS_DONE)
        status = operate_ask(o, API_UNREGISTER_BROKER, &in, &out);
    if (status != STATUS_DONE)
        return status;
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, out.error_message, "cannot unregister broker %d",
                           in.broker_id);
    operate_tell(o->cluster, true, "broker %d is unregistered\n", in.broker_id);
    return STATUS_DONE;
}
