/* See round.h. */
#include "broker/features/mirror/schemas/round.h"

#include "broker/features/mirror/schemas/listing.h"
#include "broker/features/registry/sites.h"
#include "broker/features/schema_client/subjects.h"
#include "coord/compare/compare.h"
#include "coord/quorum/pending.h"
#include "proto/base/logging.h"

constexpr int COMMAND_MS = 8000;
constexpr int TRIES = 5;
#define LEAVE_IT "To leave this registry alone, give the mirror --without schemas."

struct round {
    struct mirror_task *task;
    struct image *before; /* the task's, from before the source was read */
    struct image *now;    /* owned; it has all commands of this round */
    enum schemas_state state;
    struct listing listing;
    struct schema_plan plan;
    struct map revisions; /* of the subjects that this round has changed */
    bool overtaken;       /* either side has changed meanwhile */
    bool refused;         /* a version was not copied */
    bool stuck;           /* it has failed, and so would the next one */
};

bool schemas_set_state(struct mirror_task *task, enum schemas_state state)
{
    struct follow_schemas c = {task->name, (int8_t)schemas_state_of(task->mirror), (int8_t)state,
                               0};
    if (c.from == c.to)
        return true;
    task_submit(task, COMMAND(follow_schemas, &c), "change the schemas of mirror", task->name);
    return task_wait(task) && task_refresh(task);
}

/* --- Commands --- */

static bool overtaken(struct round *r)
{
    r->overtaken = true;
    return false;
}

static bool commit(struct round *r, struct buffer *command)
{
    struct quorum_pending pending;
    quorum_begin(r->task->parts->quorum, command, COMMAND_MS, &pending);
    enum error_code err = quorum_wait(&pending);
    image_unref(r->now);
    r->now = quorum_image(r->task->parts->quorum);
    if (err == SCHEMAS_CHANGED)
        return overtaken(r);
    r->stuck = err == ERR_POLICY_VIOLATION;
    return (err == ERR_NONE && !r->task->canceled) ||
           task_problem(r->task, "Could not copy the schemas: %s.",
                        err != ERR_NONE ? pending.reason.text : "the mirror stops");
}

static struct subject_seen seen(const struct round *r, struct slice subject)
{
    const int64_t *own = map_find(&r->revisions, subject);
    return (struct subject_seen){
        subject, own != nullptr ? *own : schemas_subject(r->before, subject).revision,
        schemas_settings(r->now, subject), r->task->name};
}

static bool subject_change(struct round *r, struct slice subject, struct buffer *command)
{
    int64_t *revision = TASK_ARRAY(r->task, int64_t, 1);
    bool done = commit(r, command);
    *revision = schemas_subject(r->now, subject).revision;
    map_put(&r->revisions, subject, revision);
    return done;
}

static bool state_change(struct round *r, enum schemas_state state)
{
    struct follow_schemas c = {r->task->name, (int8_t)r->state, (int8_t)state,
                               r->listing.highest_id};
    r->state = state;
    return (c.from == c.to && c.highest_id <= schemas_highest_id(r->now)) ||
           commit(r, COMMAND(follow_schemas, &c));
}

/* --- Versions --- */

static struct registry_import import_of(struct round *r, const struct listed *v)
{
    static const char *const KEYS[] = {"id",         "guid",     "schemaType", "schema",
                                       "references", "metadata", "ruleSet",    "ts"};
    struct arena *arena = &r->task->arena;
    struct buffer body = {0};
    buffer_printf(&body, "{\"deleted\":%s", v->deleted ? "true" : "false");
    json_key_number(&body, "version", v->version);
    FOR_EACH (key, KEYS, ARRAY_COUNT(KEYS)) {
        if (json_get(v->body, *key) == nullptr)
            continue;
        json_key(&body, *key);
        json_write(&body, json_get(v->body, *key), false);
    }
    json_close(&body, '}');
    const char *path =
        sr_path(&(struct sr_session){.arena = arena}, "/subjects/", v->subject, "/versions");
    struct registry_request post = {"POST", slice_from_text(path), buffer_slice(&body),
                                    .mirrors = true, .holder = r->task->name};
    struct registry_import made =
        registry_import(r->task->parts->subsystems->registry, r->now, &post, arena);
    buffer_deinit(&body);
    return made;
}

static void refusal_tell(struct round *r, const struct listed *v, struct slice why)
{
    struct slice name = arena_printf(&r->task->arena, "schemas:" SLICE_FMT ":%d",
                                     SLICE_ARG(v->subject), v->version);
    if (compare_is_accepted(mirror_setting(r->task->mirror, MIRROR_ACCEPT), name))
        return;
    r->refused = true;
    task_problem(r->task,
                 "Version %d of subject " SLICE_FMT " is not copied. " SLICE_FMT " [" SLICE_FMT "]",
                 v->version, SLICE_ARG(v->subject), SLICE_ARG(why), SLICE_ARG(name));
}

static bool put(struct round *r, const struct listed *v)
{
    if (v->body == nullptr ||
        seen(r, v->subject).revision != schemas_subject(r->now, v->subject).revision)
        return overtaken(r);
    struct registry_import made = import_of(r, v);
    if (!slice_is_null(made.refusal))
        refusal_tell(r, v, made.refusal);
    return made.command.size == 0 || subject_change(r, v->subject, &made.command);
}

/* Without its references a schema does not parse, and producers would not find it. */
static bool awaits_reference(struct round *r, const struct listed *v)
{
    struct arena arena = {0};
    struct sr_version read;
    bool waits = false;
    size_t count = sr_version_read(&arena, v->body, &read) ? read.references_count : 0;
    FOR_EACH (it, read.references, count) {
        struct slice subject = sr_referred(&arena, v->subject, it);
        waits |=
            schemas_version(r->now, subject, it->version) == nullptr &&
            map_find(&r->listing.versions, listing_key(&arena, subject, it->version)) != nullptr;
    }
    arena_deinit(&arena);
    return waits;
}

static bool puts_take(struct round *r)
{
    struct listed **all = r->plan.puts.items;
    size_t left = r->plan.puts.count;
    for (size_t count = 0; count != left;) {
        count = left;
        left = 0;
        FOR_EACH (v, all, count)
            if (awaits_reference(r, *v))
                all[left++] = *v;
            else if (!put(r, *v))
                return false;
    }
    FOR_EACH (v, all, left)
        refusal_tell(r, *v, SLICE("It refers to a version that is not copied."));
    return true;
}

static bool drop(struct round *r, const struct schema_version *v)
{
    struct drop_schema c = {seen(r, v->subject), v->version,
                            schema_plan_keeps(&r->listing, r->state, v)};
    if (!subject_change(r, v->subject, COMMAND(drop_schema, &c)))
        return false;
    LOG_INFO("removed a schema's version that the source lacks",
             "mirror=" SLICE_FMT " subject=\"" SLICE_FMT "\" version=%d id=%d id_stays=%d",
             SLICE_ARG(r->task->name), SLICE_ARG(v->subject), v->version, v->id,
             schemas_find(r->now, v->context, v->id) != nullptr);
    return true;
}

static bool steps_take(struct round *r)
{
    if (!listing_complete(r->task, r->plan.puts.items, r->plan.puts.count))
        return false;
    FOR_EACH (v, r->plan.drops.items, r->plan.drops.count)
        if (!drop(r, v))
            return false;
    if (!puts_take(r))
        return false;
    FOR_EACH (s, r->plan.settings.items, r->plan.settings.count) {
        struct set_subject c = {seen(r, s->name), s->settings};
        if (!subject_change(r, s->name, COMMAND(set_subject, &c)))
            return false;
    }
    /* Until the joining began, clients could add versions that the plan does not know. */
    bool knew_all = schemas_holder(r->before) != nullptr;
    if (knew_all && !state_change(r, SCHEMAS_FOLLOWING))
        return false;
    r->stuck = r->refused && r->listing.is_exact;
    return !r->stuck;
}

/* --- Whether it may follow --- */

/* Only a source that is known to have deleted an id may give it to another schema. */
static bool clashes_find(struct round *r)
{
    struct listed **all = TASK_ARRAY(r->task, struct listed *, r->listing.versions.count);
    size_t count = 0;
    MAP_FOR_EACH (entry, &r->listing.versions)
        if (listed_may_clash(entry->value, r->before))
            all[count++] = entry->value;
    if (!listing_complete(r->task, all, count))
        return false;
    FOR_EACH (v, all, count) {
        if ((*v)->body == nullptr)
            return overtaken(r);
        struct registry_import made = import_of(r, *v);
        buffer_deinit(&made.command);
        (*v)->clashes = made.id_is_taken;
        r->stuck = made.id_is_taken && !(r->listing.is_exact && r->state == SCHEMAS_FOLLOWING);
        if (r->stuck)
            return task_problem(
                r->task,
                "No schema is copied, because id %d is version %d of subject " SLICE_FMT
                " at the source, and another schema here. " LEAVE_IT,
                (*v)->id, (*v)->version, SLICE_ARG((*v)->subject));
    }
    return true;
}

static bool drops_are_allowed(struct round *r)
{
    const struct schema_version *first = r->plan.drops.items;
    if (r->plan.drops.count > 0 && r->state == SCHEMAS_NONE)
        return task_problem(
            r->task,
            "No schema is copied, because the source lacks version %d of subject " SLICE_FMT
            ", with id %d. Import it there, or delete it permanently here. " LEAVE_IT,
            first->version, SLICE_ARG(first->subject), first->id);
    FOR_EACH (v, first, r->plan.drops.count)
        if (!r->listing.is_exact && r->listing.versions.count == 0 && !v->deleted)
            return task_problem(r->task, "The source's registry is empty. It may have lost its "
                                         "data, so the schemas here stay as they are.");
    return true;
}

static bool is_free(struct round *r)
{
    const struct image_resource *holder = schemas_holder(r->before);
    return holder == nullptr || slice_equal(holder->name, r->task->name) ||
           task_problem(r->task,
                        "The registry here follows mirror " SLICE_FMT " already. " LEAVE_IT,
                        SLICE_ARG(holder->name));
}

static bool run(struct round *r, enum round_aim aim)
{
    if (!is_free(r) || !listing_read(r->task, r->before, &r->listing))
        return false;
    if (r->listing.follows_us) /* one of the two has to take new schemas */
        return aim < ROUND_JOIN || !schemas_are_held(r->state) || state_change(r, SCHEMAS_RELEASED);
    if (!clashes_find(r))
        return false;
    r->plan = schema_plan_make(&r->listing, r->before, &r->task->arena);
    if (aim == ROUND_LOSSES && r->plan.drops.count > 0)
        task_note(r->task,
                  "Versions of schemas that are set aside: %zu. Their ids stay readable here.",
                  r->plan.drops.count);
    if (aim == ROUND_CHECK)
        task_note(r->task, "Versions of schemas: %zu.", r->listing.versions.count);
    if (aim != ROUND_LOSSES && !drops_are_allowed(r))
        return false;
    return aim < ROUND_JOIN ||
           (state_change(r, schemas_are_copied(r->state) ? r->state : SCHEMAS_JOINING) &&
            (aim == ROUND_JOIN || steps_take(r)));
}

bool schemas_round(struct mirror_task *task, enum round_aim aim)
{
    size_t said = task->findings.count;
    for (int tries = 0; tries < TRIES; tries++) {
        if (aim >= ROUND_JOIN && !task_refresh(task))
            break;
        enum schemas_state state = schemas_state_of(task->mirror);
        if (aim >= ROUND_COPY && !schemas_are_copied(state) &&
            (state != SCHEMAS_NONE || !task_copies(task, "schemas") || task_is_over(task)))
            return true;
        struct round r = {task, task->img, image_ref(task->img), .state = state};
        task->findings.count = said;
        bool done = run(&r, aim);
        image_unref(r.now);
        schema_plan_deinit(&r.plan);
        listing_deinit(&r.listing);
        map_deinit(&r.revisions);
        if (r.stuck && aim == ROUND_POINT) {
            task->findings.count = said; /* schemas_follow() reports it */
            return true;
        }
        if (!r.overtaken)
            return done;
    }
    return task_problem(task, "The schemas have changed while they were copied. Try again.");
}
