/* See redrive.h. */
#include "proto/client/redrive.h"

#include <stdio.h>

#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "proto/errors.h"
#include "proto/text/names.h"

/* The letters about one partition. */
struct turn {
    struct redriver *r;
    struct uuid topic_id;
    VEC(const struct redrive_letter *) letters; /* one for each record */
    VEC(int64_t) offsets;
    VEC(struct redrive_letter) copies;
};

static void gone_note(struct turn *t, const struct redrive_letter *l)
{
    struct redriver *r = t->r;
    bool has_copy =
        !slice_is_null(l->key) || !slice_is_null(l->value) || l->source.headers_count > 0;
    if (has_copy && r->copies != COPIES_NONE) {
        vec_push(&t->copies, *l);
        return;
    }
    r->gone++;
    if (has_copy)
        r->copyable_ms =
            r->copyable++ == 0 ? l->timestamp_ms : MIN(r->copyable_ms, l->timestamp_ms);
}

/* The leader refuses all offsets if its log lacks one. Halving finds which. */
static int16_t offsets_ask(struct turn *t, int32_t first, int32_t count)
{
    const struct redrive_letter *l = t->letters.items[first];
    struct redrive_shares_request in = {t->r->group, t->topic_id, .partition = l->source.partition};
    struct redrive_shares_response out = {0};
    in.offsets = in.sought = t->offsets.items + first;
    if (t->r->copies == COPIES_ONLY)
        in.sought_count = count;
    else
        in.offsets_count = count;
    int16_t err = t->r->ask(t->r->arg, &l->source, &in, &out);
    if (err == ERR_NONE) {
        t->r->reopened += out.reopened;
        return out.found == in.sought_count ? ERR_NONE : ERR_UNSUPPORTED_VERSION;
    }
    if (err != ERR_OFFSET_OUT_OF_RANGE || count == 0)
        return err;
    if (count == 1) {
        gone_note(t, l);
        return ERR_NONE;
    }
    err = offsets_ask(t, first, count / 2);
    return err != ERR_NONE ? err : offsets_ask(t, first + count / 2, count - count / 2);
}

/* After the backup, the former topic may have had other records at the offsets of this one. */
bool redrive_letter_is_in(const struct redrive_letter *l, struct uuid topic_id,
                          struct slice origins)
{
    bool is_in = letter_source_is_in(&l->source, topic_id);
    for (struct slice origin, id_text;
         !is_in && origins.size > 0 && names_next(&origins, &origin);) {
        char ms[24];
        struct uuid id;
        if (!slice_next(&origin, '@', &id_text) || uuid_from_text(id_text, &id) != 0)
            continue;
        snprintf(ms, sizeof(ms), SLICE_FMT, SLICE_ARG(origin));
        is_in = uuid_equal(id, l->source.topic_id) && l->timestamp_ms <= strtoll(ms, nullptr, 10);
    }
    return is_in;
}

/* Puts the letters about records of this topic first, and counts them. */
static int32_t letters_sort_out(struct turn *t, struct slice origins)
{
    int32_t count = 0;
    FOR_EACH (l, t->letters.items, t->letters.count) {
        const struct redrive_letter *own = *l;
        if (!redrive_letter_is_in(own, t->topic_id, origins))
            continue;
        *l = t->letters.items[count];
        t->offsets.items[count] = own->source.offset;
        t->letters.items[count++] = own;
    }
    return count;
}

/* If the topic was created anew, the leader only tells whether the group reads it. So no letter
 * gets a copy into any other topic. */
static int16_t turn_run(struct turn *t)
{
    struct redriver *r = t->r;
    const struct letter_source *source = r->failed = &t->letters.items[0]->source;
    struct slice origins = SLICE_NULL;
    int16_t err = r->find(r->arg, source, &t->topic_id);
    if (err == ERR_NONE && !letter_source_is_in(source, t->topic_id))
        err = r->origins(r->arg, source, &origins);
    int32_t own = letters_sort_out(t, origins);
    if (err == ERR_NONE)
        err = offsets_ask(t, 0, own);
    if (err == ERR_GROUP_ID_NOT_FOUND) {
        r->gone += (int64_t)t->letters.count;
        return ERR_NONE;
    }
    for (size_t i = (size_t)own; err == ERR_NONE && i < t->letters.count; i++)
        gone_note(t, t->letters.items[i]);
    if (err == ERR_NONE && t->copies.count > 0)
        err = r->produce(r->arg, t->copies.items, t->copies.count);
    r->copied += err == ERR_NONE ? (int64_t)t->copies.count : 0;
    return err;
}

static int partition_compare(const struct redrive_letter *a, const struct redrive_letter *b)
{
    int order = slice_compare(a->source.topic, b->source.topic);
    if (order == 0)
        order = memcmp(&a->source.topic_id, &b->source.topic_id, sizeof(struct uuid));
    return order != 0 ? order : a->source.partition - b->source.partition;
}

static int source_compare(const void *one, const void *other)
{
    const struct redrive_letter *a = one, *b = other;
    int order = partition_compare(a, b);
    return order != 0
               ? order
               : (a->source.offset > b->source.offset) - (a->source.offset < b->source.offset);
}

int16_t redrive_letters(struct redriver *r, struct redrive_letter *letters, size_t count)
{
    int16_t err = ERR_NONE;
    qsort(letters, count, sizeof(*letters), source_compare);
    for (const struct redrive_letter *l = letters; l < letters + count && err == ERR_NONE;) {
        const struct redrive_letter *first = l;
        struct turn t = {.r = r};
        for (int64_t last = -1; l < letters + count && partition_compare(first, l) == 0; l++) {
            if (l->repeated || l->source.offset == last)
                continue;
            last = l->source.offset;
            vec_push(&t.letters, l);
            vec_push(&t.offsets, last);
        }
        if (t.letters.count > 0)
            err = turn_run(&t);
        vec_deinit(&t.letters);
        vec_deinit(&t.offsets);
        vec_deinit(&t.copies);
    }
    return err;
}

int64_t redrive_turn_new(void)
{
    int64_t number;
    rng_system_bytes(&number, sizeof(number));
    return number | 1;
}

struct slice redrive_error_text(int16_t err)
{
    if (err == ERR_OPERATION_NOT_ATTEMPTED)
        return SLICE("Another redrive of this group is running. If it was killed, try again in 30 "
                     "seconds.");
    if (err == ERR_POLICY_VIOLATION)
        return SLICE("A mirror copies this queue, and would undo that. Redrive at the source, or "
                     "after the workers have moved here.");
    return SLICE_NULL;
}
