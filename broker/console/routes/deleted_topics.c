/* Deleted topics that can come back. */
#include "broker/console/arguments.h"
#include "broker/console/ask.h"
#include "broker/console/page.h"
#include "broker/console/put.h"
#include "broker/console/routes/routes.h"

static void topic_put(struct buffer *b, const struct list_deleted_topics_topic *topic)
{
    char id[UUID_TEXT_SIZE];
    uuid_to_text(topic->topic_id, id);
    json_open(b, '{');
    json_key_text(b, "name", topic->name);
    put_word(b, "id", id);
    put_count(b, "partitions", topic->partitions);
    put_count(b, "size_bytes", topic->bytes);
    put_time(b, "deleted", topic->deleted_ms);
    put_time(b, "until", topic->until_ms);
    json_key_text(b, "problem", topic->problem.size > 0 ? topic->problem : SLICE_NULL);
    json_close(b, '}');
}

void route_deleted_topics(struct call *c)
{
    struct page page = page_start(c, nullptr);
    struct list_deleted_topics_request in = {SLICE("")};
    const struct list_deleted_topics_response *out = ask_here(c, API_LIST_DELETED_TOPICS, &in);
    if (out == nullptr || !call_check(c, out->error_code, SLICE_NULL))
        return;
    for (int32_t i = 0; i < out->topics_count; i++)
        page_add(&page, out->topics[i].name, i, &out->topics[i]);
    page_open(&page);
    FOR_EACH (row, page.rows, page.count)
        topic_put(&c->out, row->item);
    page_close(&page);
}

static void alter(struct call *c, struct alter_deleted_topic_request in)
{
    struct slice id = argument_text(c, "id");
    in.topic = argument_text(c, "topic");
    if (!slice_is_null(id) && (uuid_from_text(id, &in.topic_id) != 0 || uuid_is_zero(in.topic_id)))
        call_invalid(c, "\"id\" is not the id of a topic.");
    const struct alter_deleted_topic_response *out = ask_here(c, API_ALTER_DELETED_TOPIC, &in);
    if (out != nullptr)
        call_check(c, out->error_code, out->error_message);
}

void route_topic_undelete(struct call *c)
{
    struct slice name = argument_text(c, "new_name");
    alter(c, (struct alter_deleted_topic_request){.new_name = name.size > 0 ? name : SLICE(""),
                                                  .replaces = argument_flag(c, "replace", false),
                                                  .validate_only =
                                                      argument_flag(c, "dry_run", false)});
}

void route_topic_purge(struct call *c)
{
    alter(c, (struct alter_deleted_topic_request){.new_name = SLICE(""), .purges = true});
}
