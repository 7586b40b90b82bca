/* Makes the records of dead letters available to their share group again, one page at a time. The
 * letters stay in their topic. */
#include "broker/console/routes/routes.h"
#include "broker/console/routes/topic_search.h"
#include "proto/base/clock.h"
#include "proto/base/order.h"
#include "proto/text/letter_headers.h"

#define LETTERS_MAX 1000
#define SEARCH_MS   3000

/* What a letter says about its record. */
struct origin {
    const struct image_topic *topic;
    int64_t partition, offset;
};

struct tally {
    int64_t letters, redriven, gone;
};

ORDER_BY_THREE(by_origin, struct origin, topic->name, partition, offset)

/* The leader refuses all offsets if its log lacks one. Halving finds which. */
static void offsets_redrive(struct call *c, int32_t leader, struct redrive_shares_request in,
                            struct tally *t)
{
    if (leader < 0)
        call_check(c, ERR_LEADER_NOT_AVAILABLE, SLICE_NULL);
    const struct redrive_shares_response *out = ask_node(c, leader, API_REDRIVE_SHARES, &in);
    if (out == NULL)
        return;
    if (out->error_code != ERR_OFFSET_OUT_OF_RANGE) {
        t->redriven += call_check(c, out->error_code, SLICE_NULL) ? out->reopened : 0;
    } else if (in.offsets_count == 1) {
        t->gone++;
    } else {
        struct redrive_shares_request rest = in;
        in.offsets_count /= 2;
        rest.offsets += in.offsets_count;
        rest.offsets_count -= in.offsets_count;
        offsets_redrive(c, leader, in, t);
        offsets_redrive(c, leader, rest, t);
    }
}

static void origins_redrive(struct call *c, struct slice group, struct origin *all, size_t count,
                            struct tally *t)
{
    int64_t *offsets = CALL_ARRAY(c, int64_t, count);
    qsort(all, count, sizeof(*all), by_origin);
    for (size_t i = 0; i < count;) {
        const struct origin *first = &all[i];
        struct redrive_shares_request in = {group, first->topic->id, (int32_t)first->partition,
                                            &offsets[i], 0};
        for (; i < count && all[i].topic == first->topic && all[i].partition == in.partition; i++)
            if (&all[i] == first || all[i].offset != all[i - 1].offset)
                in.offsets[in.offsets_count++] = all[i].offset;
        offsets_redrive(c, first->topic->partitions[in.partition].leader, in, t);
    }
}

static struct tally letters_redrive(struct topic_search *h, struct slice group, bool dry_run)
{
    struct call *c = h->call;
    struct origin *all = CALL_ARRAY(c, struct origin, h->selection.hits.count + 1);
    struct tally t = {0};
    size_t count = 0;
    FOR_EACH (one, h->selection.hits.items, h->selection.hits.count) {
        struct origin *o = &all[count];
        struct letter_source source;
        if (!letter_source_read((*one)->hit.headers, &source) || !slice_equal(source.group, group))
            continue;
        *o = (struct origin){image_find_topic(c->img, source.topic), source.partition,
                             source.offset};
        t.letters++;
        if (o->topic == NULL || !letter_source_is_in(&source, o->topic->id) ||
            image_find_partition(o->topic, source.partition) == NULL)
            t.gone++;
        else
            count++;
    }
    if (!dry_run)
        origins_redrive(c, group, all, count, &t);
    return t;
}

void route_redrive(struct call *c)
{
    struct slice group = argument_needed(c, "group");
    int32_t limit = argument_number(c, "limit", 1, LETTERS_MAX);
    bool dry_run = argument_flag(c, "dry_run", false);
    const struct json *after = argument(c, "after");
    struct position from = argument_position(c, "from", false);
    struct topic_search h;
    if (from.kind == POSITION_BEFORE_END)
        call_invalid(c, "\"from\" has to be oldest, offset:N or time:T.");
    from.kind = from.kind != POSITION_NONE ? from.kind : POSITION_BEGINNING;
    if (!topic_search_start(&h, c, from))
        return;
    call_needs(c, ACL_TOPIC, h.topic->name, ACL_READ);
    /* Records that fail again get new letters, which must not be taken in the same run. */
    h.in.until_time = h.in.until_time >= 0 ? h.in.until_time : clock_wall_ms();
    if (after != NULL)
        topic_search_cursor_read(&h, after->text);
    topic_search_run(&h, limit > 0 ? limit : LETTERS_MAX, SEARCH_MS);
    FOR_EACH (part, h.parts.items, h.parts.count)
        if (part->at.state == PART_FAILED)
            call_fail(c, ERR_LEADER_NOT_AVAILABLE, "Partition %d of the letters cannot be read.",
                      part->at.index);
    struct tally t = letters_redrive(&h, group, dry_run);
    json_open(&c->out, '{');
    json_key_number(&c->out, "letters", t.letters);
    json_key_number(&c->out, "redriven", t.redriven);
    json_key_number(&c->out, "gone", t.gone);
    put_time(&c->out, "until", h.in.until_time);
    topic_search_cursor_put(&h, &c->out);
    json_close(&c->out, '}');
    topic_search_stop(&h);
}
