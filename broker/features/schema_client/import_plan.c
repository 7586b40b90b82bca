/* Decides what an import does, and in which order. Pure. */
#include "broker/features/schema_client/import.h"

#include "proto/base/map.h"

/* A version of the source. */
struct item {
    const struct sr_subject *subject;
    const struct sr_version *version;
    const struct sr_version *there; /* the target's version of this number, or NULL */
    enum { UNSEEN, WAITING, TAKEN, LEFT_OUT } state;
    size_t visited; /* how many of its references */
};

struct planner {
    struct arena *arena;
    struct sr_plan plan;
    struct map subjects, versions, ids; /* of the target */
    struct map items;
    VEC(struct item *) taken; /* each behind those that it refers to */
    struct map changed;       /* the subjects in which a version is registered or deleted */
};

static struct slice key_of(struct planner *p, struct slice name, int32_t number)
{
    return arena_printf(p->arena, "%d " SLICE_FMT, number, SLICE_ARG(name));
}

static void index_fill(struct planner *p, const struct sr_contents *source,
                       const struct sr_contents *target)
{
    FOR_EACH (subject, target->subjects, target->count) {
        map_put(&p->subjects, subject->name, subject);
        FOR_EACH (v, subject->versions, subject->versions_count) {
            map_put(&p->versions, key_of(p, subject->name, v->version), v);
            map_put(&p->ids, key_of(p, sr_context_of(subject->name), v->id), v);
        }
    }
    p->plan.extra = p->versions.count;
    FOR_EACH (subject, source->subjects, source->count)
        FOR_EACH (v, subject->versions, subject->versions_count) {
            struct slice key = key_of(p, subject->name, v->version);
            struct item *it = arena_need(p->arena, sizeof(*it));
            *it = (struct item){subject, v, map_find(&p->versions, key), UNSEEN, 0};
            p->plan.extra -= it->there != nullptr;
            map_put(&p->items, key, it);
        }
}

/* --- Which versions can be copied --- */

static bool normalize(const struct sr_version *v, struct buffer *out)
{
    struct schema_source source = {.text = v->text, .is_stored = true};
    struct schema *parsed =
        schema_type_read(v->type, &source.type) ? schema_parse(&source, out) : nullptr;
    if (parsed == nullptr)
        return false;
    schema_print(parsed, SCHEMA_NORMALIZED, out);
    schema_free(parsed);
    return true;
}

/* Two registries may print one schema differently. */
static bool is_same(struct planner *p, const struct sr_version *a, const struct sr_version *b)
{
    struct buffer x = {0}, y = {0};
    bool same = slice_equal(a->type, b->type) && a->references_count == b->references_count;
    for (size_t i = 0; same && i < a->references_count; i++) {
        const struct sr_reference *r = &a->references[i], *s = &b->references[i];
        same =
            slice_equal(r->name, s->name) && r->version == s->version &&
            slice_equal(sr_referred(p->arena, a->subject, r), sr_referred(p->arena, b->subject, s));
    }
    if (same && !slice_equal(a->text, b->text))
        same =
            normalize(a, &x) && normalize(b, &y) && slice_equal(buffer_slice(&x), buffer_slice(&y));
    buffer_deinit(&x);
    buffer_deinit(&y);
    return same;
}

static struct item *referred(struct planner *p, const struct item *it, const struct sr_reference *r)
{
    return map_find(&p->items, key_of(p, sr_referred(p->arena, it->subject->name, r), r->version));
}

static struct slice conflict_of(struct planner *p, const struct item *it)
{
    const struct sr_version *v = it->version;
    const struct sr_version *other = map_find(&p->ids, key_of(p, sr_context_of(v->subject), v->id));
    if (it->there != nullptr && it->there->id != v->id)
        return arena_printf(p->arena, "it has the id %d in the source, but %d in the target", v->id,
                            it->there->id);
    if (other != nullptr && !is_same(p, v, other))
        return arena_printf(p->arena, "in the target, its id %d is another schema, of " SLICE_FMT,
                            v->id, SLICE_ARG(other->subject));
    return SLICE_NULL;
}

static struct slice obstacle_of(struct planner *p, const struct item *it)
{
    const struct sr_version *v = it->version;
    if (it->there != nullptr)
        return it->there->deleted && !v->deleted ? SLICE("it is deleted in the target")
                                                 : SLICE_NULL;
    if (v->rules != nullptr)
        return SLICE("it has rules, without which clients would not encrypt or check its records");
    FOR_EACH (r, v->references, v->references_count) {
        const struct item *needed = referred(p, it, r);
        if (needed == nullptr || needed->state != TAKEN)
            return arena_printf(p->arena, "it refers to version %d of " SLICE_FMT ", which %s",
                                r->version, SLICE_ARG(r->subject),
                                needed == nullptr ? "the source did not list" : "is not copied");
    }
    return SLICE_NULL;
}

static bool needs_delete(const struct item *it)
{
    return it->version->deleted && (it->there == nullptr || !it->there->deleted);
}

static void judge(struct planner *p, struct item *it)
{
    struct slice why = conflict_of(p, it);
    p->plan.conflicts += why.size > 0;
    why = why.size > 0 ? why : obstacle_of(p, it);
    it->state = why.size > 0 ? LEFT_OUT : TAKEN;
    if (it->state == LEFT_OUT) {
        vec_push(&p->plan.obstacles,
                 arena_printf(p->arena, SLICE_FMT ", version %d: " SLICE_FMT,
                              SLICE_ARG(it->subject->name), it->version->version, SLICE_ARG(why)));
        return;
    }
    vec_push(&p->taken, it);
    p->plan.present += it->there != nullptr;
    if (it->there == nullptr || needs_delete(it))
        map_put(&p->changed, it->subject->name, it);
}

/* Judges references first. A chain of them may be long, so this is no recursion. */
static void judge_all(struct planner *p)
{
    VEC(struct item *) path = {0};
    MAP_FOR_EACH (entry, &p->items)
        for (struct item *next = entry->value;;) {
            if (next != nullptr && next->state == UNSEEN) {
                next->state = WAITING;
                vec_push(&path, next);
            }
            if (path.count == 0)
                break;
            struct item *it = path.items[path.count - 1];
            if (it->visited < it->version->references_count)
                next = referred(p, it, &it->version->references[it->visited++]);
            else
                judge(p, path.items[--path.count]);
        }
    vec_deinit(&path);
}

/* --- Steps --- */

static bool subject_needs(const struct planner *p, const struct sr_subject *subject,
                          enum sr_action action)
{
    static const struct sr_subject NONE;
    const struct sr_subject *there = map_find(&p->subjects, subject->name);
    bool changes = map_find(&p->changed, subject->name) != nullptr;
    if (there == nullptr && subject->versions_count > 0 && !changes)
        return false; /* all of it is left out */
    if (subject->name.size == 0 && subject->level.size == 0)
        return false; /* the source does not tell its global level */
    there = there != nullptr ? there : &NONE;
    bool differs =
        !slice_equal(subject->level, there->level) || subject->normalize != there->normalize ||
        !slice_equal(subject->policy, there->policy) || subject->validate != there->validate;
    /* A subject that is read-only refuses a new level, too. */
    bool opens = changes || (differs && there->mode.size > 0);
    if (action == SR_CONFIGURE)
        return differs;
    return opens || (action == SR_CLOSE && !slice_equal(subject->mode, there->mode));
}

static void subject_steps_add(struct planner *p, const struct sr_contents *source,
                              enum sr_action action)
{
    FOR_EACH (subject, source->subjects, source->count)
        if (subject_needs(p, subject, action))
            vec_push(&p->plan.steps, ((struct sr_step){action, subject, nullptr}));
}

static void version_step_add(struct planner *p, const struct item *it, enum sr_action action)
{
    vec_push(&p->plan.steps, ((struct sr_step){action, it->subject, it->version}));
}

struct sr_plan sr_plan_make(struct arena *arena, const struct sr_contents *source,
                            const struct sr_contents *target)
{
    struct planner p = {.arena = arena};
    index_fill(&p, source, target);
    judge_all(&p);
    subject_steps_add(&p, source, SR_OPEN);
    FOR_EACH (it, p.taken.items, p.taken.count)
        if ((*it)->there == nullptr)
            version_step_add(&p, *it, SR_REGISTER);
    for (size_t i = p.taken.count; i-- > 0;)
        if (needs_delete(p.taken.items[i]))
            version_step_add(&p, p.taken.items[i], SR_DELETE);
    subject_steps_add(&p, source, SR_CONFIGURE);
    subject_steps_add(&p, source, SR_CLOSE);
    FOR_EACH (it, source->subjects, source->count) {
        struct slice name = it->name.size > 0 ? it->name : SLICE("the registry");
        if (it->other.size > 0)
            vec_push(&p.plan.obstacles,
                     arena_printf(arena, SLICE_FMT ": its setting " SLICE_FMT " is not copied",
                                  SLICE_ARG(name), SLICE_ARG(it->other)));
    }
    struct map *maps[] = {&p.subjects, &p.versions, &p.ids, &p.items, &p.changed};
    FOR_EACH (map, maps, ARRAY_COUNT(maps))
        map_deinit(*map);
    vec_deinit(&p.taken);
    return p.plan;
}

void sr_plan_deinit(struct sr_plan *plan)
{
    vec_deinit(&plan->steps);
    vec_deinit(&plan->obstacles);
}
