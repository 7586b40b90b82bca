/* kafka-consumer-groups --reset-offsets. In a plan, `committed` is the offset that is asked for. */
#include <ctype.h>

#include "cli/admin/chosen.h"
#include "cli/kafka_tools/groups.h"
#include "cli/kafka_tools/print.h"
#include "proto/base/clock.h"
#include "proto/text/text_file.h"

#define WAYS "to-earliest to-latest to-current to-offset to-datetime by-duration shift-by from-file"

struct plan {
    struct group group;
    struct place *places; /* the new offsets; NULL: the group is left alone */
};

struct reset {
    struct tool_call *call;
    struct position position; /* POSITION_NONE: each partition has an offset of its own */
    int64_t shift;
    struct buffer file;
    bool several; /* groups: a file then names the group in each line */
    VEC(struct plan) plans;
    struct columns table;
};

/* --- the command line --- */

/* Reads a duration of ISO 8601 such as P1DT2H30M10.5S. */
static bool duration_read(const char *text, int64_t *ms)
{
    static const struct {
        char letter;
        bool of_time;
        double ms;
    } UNITS[] = {{'D', false, 86400e3}, {'H', true, 3600e3}, {'M', true, 60e3}, {'S', true, 1e3}};
    bool of_time = false, any = false;
    double sum = 0;
    if (toupper((uint8_t)*text++) != 'P')
        return false;
    FOR_EACH (unit, UNITS, ARRAY_COUNT(UNITS)) {
        if (unit->of_time && !of_time && toupper((uint8_t)*text) == 'T') {
            of_time = true;
            text++;
        }
        size_t size = strspn(text, unit->letter == 'S' ? "0123456789." : "0123456789");
        if (size == 0 || size > 9 || unit->of_time != of_time ||
            toupper((uint8_t)text[size]) != unit->letter)
            continue;
        char *end;
        sum += strtod(text, &end) * unit->ms;
        if (end != text + size)
            return false;
        text += size + 1;
        any = true;
    }
    *ms = (int64_t)sum;
    return any && *text == '\0';
}

static int way_read(struct reset *r)
{
    struct tool_call *t = r->call;
    const char *date = call_value(t, "to-datetime"), *duration = call_value(t, "by-duration");
    const char *offset = call_value(t, "to-offset");
    struct range range = {0};
    int64_t ms;
    if (call_one_of(t, WAYS, 1) || call_one_of(t, "execute dry-run", 0) ||
        call_one_of(t, "topic all-topics",
                    call_has(t, "all-groups") && !call_has(t, "from-file")) ||
        call_number(t, "shift-by", INT64_MIN / 2, INT64_MAX / 2, &r->shift))
        return STATUS_USAGE;
    r->position.kind = call_has(t, "to-earliest") ? POSITION_BEGINNING
                       : call_has(t, "to-latest") ? POSITION_BEFORE_END
                       : call_has(t, "to-offset") ? POSITION_OFFSET
                                                  : POSITION_NONE;
    if (offset != nullptr &&
        !slice_to_number(slice_from_text(offset), INT64_MIN, INT64_MAX, &r->position.value)) {
        if (range_read(offset, clock_wall_ms(), &range) < 0 || range.to.kind != POSITION_NONE ||
            range.from.kind == POSITION_STORED)
            return say(STATUS_USAGE, "--to-offset takes an offset, not \"%s\"", offset);
        r->position = range.from;
    }
    if (duration != nullptr && !duration_read(duration, &ms))
        return say(STATUS_USAGE, "write --by-duration as P1DT2H30M0S, not \"%s\"", duration);
    if (duration != nullptr)
        r->position = (struct position){POSITION_TIME, MAX(clock_wall_ms() - ms, 0)};
    if (date != nullptr &&
        (strchr(date, 'T') == nullptr ||
         range_read((const char *)arena_printf(&t->arena, "@%s", date).data, 0, &range) < 0 ||
         range.to.kind != POSITION_NONE))
        return say(STATUS_USAGE, "write --to-datetime as 2026-02-14T10:30:00.000, not \"%s\"",
                   date);
    if (date != nullptr)
        r->position = range.from;
    const char *path = call_value(t, "from-file");
    return path != nullptr ? say_unread(path, text_file_read(path, &r->file)) : STATUS_DONE;
}

/* --- the plan --- */

static struct slice unquoted(struct slice cell)
{
    cell = slice_trim(cell);
    bool quoted = cell.size > 1 && cell.data[0] == '"' && cell.data[cell.size - 1] == '"';
    return quoted ? slice_of(cell.data + 1, cell.size - 2) : cell;
}

/* A null group is the only one. */
static void line_take(const struct reset *r, int number, struct slice group, struct place wanted)
{
    FOR_EACH (it, r->plans.items, r->plans.count) {
        size_t before = it->group.parts.count;
        if (!slice_is_null(group) && !slice_equal(group, it->group.id))
            continue;
        group_part(&it->group, wanted.topic, wanted.partition)->committed = wanted.offset;
        if (it->group.parts.count == before)
            say(STATUS_DONE, "line %d replaces an earlier line for the same partition", number);
        return;
    }
    say(STATUS_DONE, "line %d has no effect without --group " SLICE_FMT, number, SLICE_ARG(group));
}

/* Each line is [GROUP,]TOPIC,PARTITION,OFFSET. */
static int lines_take(const struct reset *r)
{
    struct slice rest = buffer_slice(&r->file), line;
    int columns = 0;
    for (int number = 1; text_next_line(&rest, &line); number++) {
        struct slice cells[5];
        int64_t partition, offset;
        int count = 0;
        if (slice_trim(line).size == 0)
            continue;
        while (count < 5 && slice_next(&line, ',', &cells[count]))
            count++;
        const struct slice *cell = cells + (count == 4);
        columns = columns == 0 ? count : columns;
        if (count != columns || (count != 4 && (count != 3 || r->several)) ||
            !slice_to_number(unquoted(cell[1]), 0, INT32_MAX, &partition) ||
            !slice_to_number(unquoted(cell[2]), INT64_MIN, INT64_MAX, &offset))
            return say(STATUS_USAGE, "line %d of %s is not %sTOPIC,PARTITION,OFFSET", number,
                       call_value(r->call, "from-file"), r->several ? "GROUP," : "");
        line_take(r, number, count == 4 ? unquoted(cells[0]) : SLICE_NULL,
                  (struct place){unquoted(cell[0]), (int32_t)partition, .offset = offset});
    }
    return STATUS_DONE;
}

/* Otherwise a partition that does not exist would be taken for one without a leader. */
static int partitions_check(struct cluster *c, const struct group *plan)
{
    char **words = arena_need(&c->arena, sizeof(*words) * plan->parts.count), **word = words;
    FOR_EACH (p, plan->parts.items, plan->parts.count)
        *word++ =
            (char *)arena_printf(&c->arena, SLICE_FMT ":%d", SLICE_ARG(p->topic), p->partition)
                .data;
    return chosen_read(c, words, plan->parts.count, &(struct chosen){0});
}

/* Chooses the partitions, each with the offset that it asks for if that is its own. */
static int partitions_choose(const struct reset *r, struct group *now, struct group *plan)
{
    struct tool_call *t = r->call;
    if (call_has(t, "from-file") && plan->parts.count > 0)
        return partitions_check(&t->cluster, plan);
    if (call_has(t, "from-file"))
        return call_has(t, "all-groups")
                   ? STATUS_DONE
                   : say(STATUS_USAGE, "the file has no line for group " SLICE_FMT,
                         SLICE_ARG(plan->id));
    if (groups_partitions(t, plan))
        return STATUS_REFUSED;
    FOR_EACH (p, now->parts.items, now->parts.count)
        if (!call_has(t, "topic") && p->committed >= 0)
            group_part(plan, p->topic, p->partition);
    if (plan->parts.count == 0)
        return say(call_has(t, "all-topics") ? STATUS_DONE : STATUS_USAGE,
                   "group " SLICE_FMT " has no committed offsets: name a --topic",
                   SLICE_ARG(plan->id));
    FOR_EACH (p, plan->parts.items, plan->parts.count) {
        int64_t committed = group_part(now, p->topic, p->partition)->committed;
        if (committed < 0 && call_has(t, "shift-by"))
            return say(STATUS_REFUSED, SLICE_FMT "-%d has no committed offset to shift",
                       SLICE_ARG(p->topic), p->partition);
        p->committed = committed < 0 ? INT64_MAX : committed + r->shift;
    }
    return STATUS_DONE;
}

/* Finds the new offsets, none of which lies outside its partition. */
static int offsets_find(const struct reset *r, const struct group *plan, struct place **out)
{
    bool own = r->position.kind == POSITION_NONE;
    size_t count = plan->parts.count, step = own ? 1 : count;
    struct place *places = arena_need(&r->call->arena, sizeof(*places) * (count + 1));
    for (size_t i = 0; i < count; i++)
        places[i] = (struct place){.topic = plan->parts.items[i].topic,
                                   .partition = plan->parts.items[i].partition};
    for (size_t i = 0; i < count; i += step) {
        struct position wanted = {POSITION_OFFSET, plan->parts.items[i].committed};
        if (wanted.value == INT64_MAX) /* --to-current without a committed offset */
            wanted = (struct position){POSITION_BEFORE_END, 0};
        if (offsets_resolve(&r->call->cluster, places + i, step, own ? wanted : r->position, 0))
            return STATUS_REFUSED;
    }
    *out = places;
    return places_say_errors(places, count);
}

static void plan_add(struct reset *r, const struct group *plan, const struct place *places)
{
    FOR_EACH (p, places, plan->parts.count) {
        if (call_has(r->call, "export")) {
            if (r->several)
                print_text(SLICE_FMT ",", SLICE_ARG(plan->id));
            print_text(SLICE_FMT ",%d,%lld\n", SLICE_ARG(p->topic), p->partition,
                       (long long)p->offset);
            continue;
        }
        if (r->table.cells.count == 0) {
            columns_head(&r->table, "GROUP", 15);
            columns_head(&r->table, "TOPIC", 15);
            columns_head(&r->table, "PARTITION", 10);
            columns_head(&r->table, "NEW-OFFSET", 0);
        }
        columns_add_text(&r->table, plan->id);
        columns_add_text(&r->table, p->topic);
        columns_add_number(&r->table, p->partition);
        columns_add_number(&r->table, p->offset);
    }
}

/* As in Kafka, a group with members is left out, and does not hold up the others. */
static int plan_make(struct reset *r, struct plan *plan)
{
    struct slice id = plan->group.id;
    struct cluster *c = &r->call->cluster;
    struct group now;
    int status = group_look(c, id, &now);
    if (status == STATUS_DONE && now.error_code != ERR_NONE &&
        now.error_code != ERR_GROUP_ID_NOT_FOUND)
        status = say_refused(now.error_code, SLICE_NULL, "group " SLICE_FMT, SLICE_ARG(id));
    if (status == STATUS_DONE && now.members_count > 0) {
        print_text("\nError: Assignments can only be reset if the group '" SLICE_FMT
                   "' is inactive, but the current state is " SLICE_FMT ".\n",
                   SLICE_ARG(id), SLICE_ARG(now.state));
    }
    if (status == STATUS_DONE && (now.members_count == 0 || !call_has(r->call, "execute")))
        status = partitions_choose(r, &now, &plan->group) ||
                 offsets_find(r, &plan->group, &plan->places);
    vec_deinit(&now.parts);
    return status;
}

/* All groups are planned before the first one changes. */
static int plans_run(struct reset *r)
{
    int status = STATUS_DONE;
    FOR_EACH (it, r->plans.items, r->plans.count)
        if (plan_make(r, it))
            return say(STATUS_REFUSED, "nothing was changed");
    FOR_EACH (it, r->plans.items, r->plans.count) {
        const struct group *g = &it->group;
        if (it->places == nullptr)
            status =
                say_refused(ERR_NON_EMPTY_GROUP, SLICE_NULL, "group " SLICE_FMT, SLICE_ARG(g->id));
        else if (call_has(r->call, "execute") && g->parts.count > 0 &&
                 group_commit(&r->call->cluster, g->id, it->places, g->parts.count))
            status = STATUS_REFUSED;
        else
            plan_add(r, g, it->places);
    }
    return status;
}

int consumer_groups_reset(struct tool_call *t)
{
    struct reset r = {.call = t};
    struct pairs groups = {0};
    int status = way_read(&r) || groups_chosen(t, &groups) ? STATUS_REFUSED : STATUS_DONE;
    r.several = call_has(t, "all-groups") || groups.count > 1;
    if (status == STATUS_DONE && call_count(t, "execute dry-run") == 0)
        say(STATUS_DONE, "nothing is changed without --execute");
    FOR_EACH (it, groups.items, groups.count)
        vec_push(&r.plans, (struct plan){.group.id = it->key});
    status = status || lines_take(&r) || plans_run(&r);
    FOR_EACH (it, r.plans.items, r.plans.count)
        vec_deinit(&it->group.parts);
    vec_deinit(&r.plans);
    if (status == STATUS_DONE || r.table.cells.count > 0)
        print_text("\n");
    columns_print(&r.table);
    buffer_deinit(&r.file);
    return status;
}
