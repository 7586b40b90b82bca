/* Judges what a node knows, and puts that into words. */
#include "proto/verdict.h"

#include <stdio.h>

constexpr int NAMED_MAX = 5; /* nodes in one sentence, so that it fits VERDICT_TEXT_SIZE */
#define LAST_KNOWN "Its reports show the last known state"

static bool is_silent_voter(const struct roll_row *row)
{
    return row->silent && row->votes;
}

static bool is_silent_broker(const struct roll_row *row)
{
    return row->silent && row->serves;
}

static bool is_voter(const struct roll_row *row)
{
    return row->votes;
}

static int count_of(const struct verdict_facts *f, bool (*fits)(const struct roll_row *))
{
    int count = 0;
    FOR_EACH (row, f->roll, f->roll_count)
        count += fits(row);
    return count;
}

static bool is_silent(const struct verdict_facts *f, int32_t node)
{
    FOR_EACH (row, f->roll, f->roll_count)
        if (row->node == node)
            return row->silent;
    return false;
}

/* "nodes 2 and 3 do not answer" */
static void silent_name(const struct verdict_facts *f, bool (*fits)(const struct roll_row *),
                        const char *noun, struct buffer *out)
{
    int count = count_of(f, fits), named = 0;
    buffer_printf(out, "%s%s", noun, count == 1 ? "" : "s");
    FOR_EACH (row, f->roll, f->roll_count) {
        if (!fits(row) || named == NAMED_MAX)
            continue;
        named++;
        buffer_printf(out, "%s %d", named == 1 ? "" : named == count ? " and" : ",", row->node);
    }
    if (named < count)
        buffer_printf(out, " and %d more", count - named);
    buffer_printf(out, " %s not answer", count == 1 ? "does" : "do");
}

static enum verdict_kind kind_of(const struct verdict_facts *f)
{
    int voters = count_of(f, is_voter);
    if (voters > 0 && voters - count_of(f, is_silent_voter) <= voters / 2)
        return VERDICT_NO_MAJORITY;
    if (f->controller < 0 || is_silent(f, f->controller) || f->lease == VERDICT_LEASE_LOST)
        return VERDICT_NO_CONTROLLER;
    return count_of(f, is_silent_broker) > 0 ? VERDICT_SILENT_BROKERS : VERDICT_CURRENT;
}

/* The words say what this node sees. The silent nodes may run, and have a majority without it. */
static void words_write(struct verdict *v)
{
    const struct verdict_facts *f = &v->facts;
    int voters = count_of(f, is_voter);
    struct buffer text = {0};
    char who[24] = "this node";
    if (f->node >= 0)
        snprintf(who, sizeof(who), "node %d", f->node);
    if (v->kind == VERDICT_NO_MAJORITY) {
        buffer_printf(&text, "%s has lost the majority: it reaches %d of %d voters, and ", who,
                      voters - count_of(f, is_silent_voter), voters);
        silent_name(f, is_silent_voter, "node", &text);
        snprintf(v->advice, sizeof(v->advice),
                 "It serves no writes and no groups until it reaches %d. " LAST_KNOWN,
                 voters / 2 + 1);
    } else if (v->kind == VERDICT_NO_CONTROLLER) {
        buffer_printf(&text, "%s %s, so its metadata may be old", who,
                      f->controller < 0 ? "knows no controller"
                                        : "has lost contact with the controller");
        snprintf(v->advice, sizeof(v->advice),
                 "A majority of the voters has to be up and connected. " LAST_KNOWN);
    } else {
        silent_name(f, is_silent_broker, "broker", &text);
        buffer_printf(&text, " %s", who);
        snprintf(v->advice, sizeof(v->advice),
                 "The controller has not noticed a failure, so the state of the partitions may "
                 "be old");
    }
    snprintf(v->text, sizeof(v->text), SLICE_FMT, SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&text);
}

struct verdict verdict_of(struct verdict_facts facts)
{
    struct verdict v = {.facts = facts, .kind = kind_of(&facts)};
    v.controller = v.kind < VERDICT_NO_CONTROLLER ? facts.controller : -1;
    /* A broker serves for as long as its lease lasts. If an election made it unready, all brokers
     * would leave their load balancer at once. */
    v.ready =
        facts.lease == VERDICT_LEASE_NONE ? v.controller >= 0 : facts.lease == VERDICT_LEASE_HELD;
    if (v.kind != VERDICT_CURRENT)
        words_write(&v);
    return v;
}

struct verdict verdict_of_status(const struct cluster_status_response *status)
{
    return verdict_of((struct verdict_facts){status->node_id, status->controller_id,
                                             (enum verdict_lease)status->lease, status->roll,
                                             status->roll_count});
}

const char *verdict_doubt(const struct verdict *v, int32_t node)
{
    if (is_silent(&v->facts, node))
        return "unreachable";
    bool asked = v->facts.roll_count > 0 || node == v->facts.node;
    return asked || verdict_is_current(v) ? nullptr : "unknown";
}
