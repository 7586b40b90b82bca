/* Makes the records of dead letters available to their share group again, one page at a time. The
 * letters stay in their topic. */
#include "proto/client/redrive.h"
#include "broker/console/routes/group_facts.h"
#include "broker/console/routes/routes.h"
#include "broker/console/routes/spots.h"
#include "broker/console/routes/topic_search.h"
#include "proto/base/clock.h"

constexpr int LETTERS_MAX = 1000;
constexpr int BATCH_BYTES = 16 << 10; /* of several copies */
constexpr int SEARCH_MS = 3000;

/* --- The records --- */

static struct spot spot_of(const struct call *c, const struct letter_source *source)
{
    /* An undeleted topic may have another name. */
    const struct image_topic *same = image_find_topic_by_id(c->img, source->topic_id);
    return (struct spot){.topic = same != nullptr ? same : image_find_topic(c->img, source->topic),
                         .index = source->partition};
}

static int16_t on_find(void *call, const struct letter_source *source, struct uuid *topic_id)
{
    struct spot to = spot_of(call, source);
    if (to.topic == nullptr || image_find_partition(to.topic, to.index) == nullptr)
        return ERR_GROUP_ID_NOT_FOUND;
    *topic_id = to.topic->id;
    return spot_leader(&to) < 0 ? ERR_LEADER_NOT_AVAILABLE : ERR_NONE;
}

static struct slice origins_of(struct call *c, const struct letter_source *source)
{
    const struct image_topic *topic = spot_of(c, source).topic;
    return topic != nullptr ? image_topic_config(topic, SLICE(REDRIVE_ORIGINS)) : SLICE_NULL;
}

static int16_t on_origins(void *call, const struct letter_source *source, struct slice *out)
{
    *out = origins_of(call, source);
    return ERR_NONE;
}

static int16_t on_ask(void *call, const struct letter_source *source,
                      const struct redrive_shares_request *in, struct redrive_shares_response *out)
{
    struct call *c = call;
    struct spot to = spot_of(c, source);
    const struct redrive_shares_response *got =
        ask_node(c, spot_leader(&to), API_REDRIVE_SHARES, in);
    if (got == nullptr)
        return (int16_t)c->error;
    *out = *got;
    return got->error_code;
}

static int16_t on_produce(void *call, const struct redrive_letter *letters, size_t count)
{
    struct call *c = call;
    struct spot to = spot_of(c, &letters->source);
    struct batch_builder batch;
    batch_builder_init(&batch);
    FOR_EACH (l, letters, count) {
        size_t size = batch.body.size + l->key.size + l->value.size + l->source.headers.size;
        if (batch.body.size > 0 && size > BATCH_BYTES)
            (void)spot_send(c, &to, &batch);
        batch_builder_append(&batch, clock_wall_ms(), l->key, l->value, l->source.headers,
                             l->source.headers_count);
    }
    (void)spot_send(c, &to, &batch);
    batch_builder_deinit(&batch);
    return (int16_t)c->error;
}

/* Returns how many letters are the group's. */
static size_t letters_redrive(struct topic_search *h, struct redriver *r, bool dry_run)
{
    struct call *c = h->call;
    struct redrive_letter *all = CALL_ARRAY(c, struct redrive_letter, h->selection.hits.count + 1);
    size_t count = 0;
    FOR_EACH (one, h->selection.hits.items, h->selection.hits.count) {
        const struct search_records_hit *hit = &(*one)->hit;
        struct redrive_letter l = {hit->partition, hit->offset, hit->timestamp, .key = hit->key,
                                   .value = hit->value};
        struct uuid id;
        if (!letter_source_read(hit->headers, &l.source) || !slice_equal(l.source.group, r->group))
            continue;
        all[count++] = l;
        r->gone += dry_run && (on_find(c, &l.source, &id) == ERR_GROUP_ID_NOT_FOUND ||
                               !redrive_letter_is_in(&l, id, origins_of(c, &l.source)));
    }
    int16_t err = !dry_run && call_ok(c) ? redrive_letters(r, all, count) : ERR_NONE;
    call_check(c, err, redrive_error_text(err));
    return count;
}

/* --- The place where the next redrive goes on --- */

/* A page has the group's turn from before it reads the place until it has moved the place. */
static void turn_ask(struct call *c, struct slice group, int64_t turn, bool ends)
{
    struct redrive_shares_request in = {group, .turn = turn, .ends_turn = ends};
    struct ask ask = {.node = facts_of(c, group).coordinator, .in = &in};
    enum error_code before = c->error;
    c->error = ends ? ERR_NONE : before; /* a call that has failed asks nobody */
    ask_all(c, API_REDRIVE_SHARES, &ask, 1, ASK_WAIT_MS);
    int16_t err = ask.out != nullptr ? ((const struct redrive_shares_response *)ask.out)->error_code
                                     : (int16_t)ask.err;
    if (ends)
        c->error = before;
    else
        call_check(c, err, redrive_error_text(err));
}

/* Another redrive may have gone on since the page before. */
static void place_read(struct topic_search *h, struct group_facts *place)
{
    if (ask_catch_up(h->call))
        facts_offsets(h->call, place, 1);
    FOR_EACH (o, place->offsets.items, place->offsets.count)
        if (uuid_equal(o->topic->id, h->topic->id) && (size_t)o->index < h->parts.count)
            h->parts.items[o->index].at.position =
                MAX(h->parts.items[o->index].at.position, o->committed);
    facts_deinit(place, 1);
}

static void place_commit(struct topic_search *h, const struct group_facts *place)
{
    struct call *c = h->call;
    struct offset_commit_partition *all =
        offset_commit_partition_array(&c->arena, (int32_t)h->parts.count);
    struct offset_commit_topic topic = {.name = h->topic->name, .partitions = all};
    struct offset_commit_request in = {.group_id = place->name,
                                       .generation_id_or_member_epoch = -1,
                                       .member_id = SLICE(""),
                                       .retention_time_ms = REDRIVE_RETENTION_MS,
                                       .topics = &topic,
                                       .topics_count = 1};
    FOR_EACH (one, h->selection.hits.items, h->selection.hits.count) {
        all[(*one)->hit.partition].partition_index = (*one)->hit.partition;
        all[(*one)->hit.partition].committed_offset = (*one)->hit.offset + 1;
    }
    FOR_EACH (p, all, h->parts.count)
        if (p->committed_offset > 0)
            all[topic.partitions_count++] = *p;
    const struct offset_commit_response *out =
        ask_node(c, place->coordinator, API_OFFSET_COMMIT, &in);
    if (out != nullptr && ask_has(c, out->topics_count, 1))
        FOR_EACH (p, out->topics->partitions, out->topics->partitions_count)
            call_check(c, p->error_code, SLICE_NULL);
}

void route_redrive(struct call *c)
{
    struct slice group = argument_needed(c, "group");
    int32_t limit = argument_number(c, "limit", 1, LETTERS_MAX);
    bool dry_run = argument_flag(c, "dry_run", false);
    const struct json *after = argument(c, "after");
    struct position from = argument_position(c, "from", false);
    int copies = argument_choice(c, "copies", "none, also, only");
    struct redriver r = {group, MAX(copies, 0), on_find, on_ask, on_produce, on_origins, .arg = c};
    struct group_facts place =
        facts_of(c, arena_printf(&c->arena, SLICE_FMT REDRIVE_SUFFIX, SLICE_ARG(group)));
    bool goes_on = from.kind == POSITION_NONE && call_may(c, ACL_GROUP, group, ACL_READ);
    bool remembers =
        !dry_run && r.copies != COPIES_ONLY && call_may(c, ACL_GROUP, place.name, ACL_READ);
    struct topic_search h;
    if (from.kind == POSITION_BEFORE_END)
        call_invalid(c, "\"from\" has to be oldest, offset:N or time:T.");
    from.kind = from.kind != POSITION_NONE ? from.kind : POSITION_BEGINNING;
    if (!topic_search_start(&h, c, from))
        return;
    call_needs(c, ACL_TOPIC, h.topic->name, ACL_READ);
    /* Records that fail again get new letters, which must not be taken in the same run. */
    h.in.until_time = h.in.until_time >= 0 ? h.in.until_time : clock_wall_ms();
    int64_t turn = redrive_turn_new();
    bool takes_turn = !dry_run && call_ok(c);
    if (takes_turn)
        turn_ask(c, group, turn, false);
    if (after != nullptr)
        topic_search_cursor_read(&h, after->text);
    if (goes_on)
        place_read(&h, &place);
    topic_search_run(&h, limit > 0 ? limit : LETTERS_MAX, SEARCH_MS);
    FOR_EACH (part, h.parts.items, h.parts.count)
        if (part->at.state == PART_FAILED)
            call_fail(c, ERR_LEADER_NOT_AVAILABLE, "Partition %d of the letters cannot be read.",
                      part->at.index);
    size_t letters = letters_redrive(&h, &r, dry_run);
    if (remembers && letters > 0)
        place_commit(&h, &place);
    if (takes_turn)
        turn_ask(c, group, turn, true);
    json_open(&c->out, '{');
    json_key_number(&c->out, "letters", (int64_t)letters);
    json_key_number(&c->out, "redriven", r.reopened);
    json_key_number(&c->out, "gone", r.gone);
    json_key_number(&c->out, "copied", r.copied);
    json_key_number(&c->out, "copyable", r.copyable);
    put_bool(&c->out, "remembered", remembers);
    put_time(&c->out, "until", h.in.until_time);
    topic_search_cursor_put(&h, &c->out);
    json_close(&c->out, '}');
    topic_search_stop(&h);
}
