/* See compare.h. */
#include "coord/compare/look.h"
#include "coord/image/image_mirrors.h"
#include "proto/text/names.h"

constexpr int FAILURES_MS = 20000; /* how long a broker or a coordinator may be away */
constexpr int SHOWN_MAX = 50;      /* differences of one kind, and as many accepted ones */

static const struct kind {
    const char *name;
    void (*look)(struct look *l);
    const char *counted; /* what `compared` counts; NULL: nothing */
    const char *without; /* a word of --without that leaves it out, besides its name */
    bool ends;           /* it is not copied once the move is over */
} KINDS[] = {
    {"topics", topics_look, nullptr, nullptr, false},
    {"lost", lost_look, nullptr, nullptr, false},
    {"settings", settings_look, "Topics whose settings", nullptr, true},
    {"offsets", offsets_look, "Groups whose offsets", "groups", false},
    {"queues", queues_look, "Share groups that", "groups", true},
    {"acls", acls_look, "ACLs that", nullptr, true},
    {"quotas", quotas_look, "Quotas that", nullptr, true},
    {"users", users_look, "SCRAM users who", nullptr, true},
    {"schemas", schemas_look, "Versions of schemas that", nullptr, true},
};

/* What is known of one kind after some rounds. */
struct verdict {
    struct look last;
    struct map open;   /* names of the differences that each complete round has found */
    struct map firsts; /* see struct look */
    bool was_complete, is_final;
};

struct comparison_run {
    const struct compare_order *order;
    struct arena *arena;
    struct slice accepted; /* by the order or by the mirror */
    struct verdict verdicts[ARRAY_COUNT(KINDS)];
    VEC(struct mirror_finding) findings;
};

bool compare_is_accepted(struct slice list, struct slice name)
{
    for (struct slice entry; names_next(&list, &entry);)
        if (slice_equals_text(entry, "all") ||
            (entry.size > 0 && entry.size <= name.size &&
             memcmp(entry.data, name.data, entry.size) == 0 &&
             (entry.size == name.size || name.data[entry.size] == ':')))
            return true;
    return false;
}

bool compare_accepts_are_valid(struct slice list)
{
    for (struct slice entry; names_next(&list, &entry);) {
        bool known = slice_equals_text(entry, "all");
        FOR_EACH (kind, KINDS, ARRAY_COUNT(KINDS))
            known = known || compare_is_accepted(slice_from_text(kind->name), entry);
        if (!known)
            return false;
    }
    return true;
}

/* --- The scope --- */

static bool pattern_read(struct look *l, const struct scope *s, const char *key, struct regex **out)
{
    struct slice text = scope_setting(s, key);
    return slice_is_null(text) || regex_new(REGEX_RE2, text, out, nullptr) == 0 ||
           look_sees(l, AT_COPY, ERR_INVALID_REGULAR_EXPRESSION, "anything");
}

static bool scope_read(struct look *l, struct scope *s)
{
    struct describe_mirrors_request in = {.mirror = l->order->mirror, .partitions = true};
    const struct describe_mirrors_response *out = look_ask(
        l, (struct compare_question){AT_COPY, COMPARE_ANY_BROKER, API_DESCRIBE_MIRRORS, 0, &in},
        "anything");
    struct map named = {0};
    bool promoted = false, follows = false;
    if (out == nullptr || !look_sees(l, AT_COPY, out->error_code, "anything"))
        return false;
    if (out->mirrors_count != 1)
        return look_sees(l, AT_COPY, ERR_RESOURCE_NOT_FOUND, "anything");
    s->mirror = out->mirrors;
    FOR_EACH (name, l->order->topics, l->order->topics_count)
        map_put(&named, *name, s);
    FOR_EACH (t, s->mirror->topics, s->mirror->topics_count) {
        if (named.count == 0 || map_find(&named, t->name) != nullptr)
            map_put(&s->topics, t->name, t);
        promoted = promoted || is_promoted(t);
        follows = follows || !(is_promoted(t) || slice_equals_text(t->state, "stopped"));
    }
    map_deinit(&named);
    s->is_over = promoted && !follows;
    return pattern_read(l, s, "topics", &s->chosen) && pattern_read(l, s, "groups", &s->groups) &&
           pattern_read(l, s, MIRROR_EXCEPT, &s->excepted);
}

static void scope_deinit(struct scope *s)
{
    map_deinit(&s->topics);
    regex_free(s->chosen);
    regex_free(s->excepted);
    regex_free(s->groups);
}

/* --- Rounds --- */

static void kind_look(const struct kind *kind, struct look *l)
{
    struct slice without = scope_setting(l->scope, "without");
    if (names_have(without, slice_from_text(kind->name)) ||
        (kind->without != nullptr && names_have(without, slice_from_text(kind->without)))) {
        look_note(l, "Not compared, because of --without: %s.", kind->name);
    } else if (kind->ends && l->scope->is_over) {
        look_note(l, "Not compared, because the move is over: %s.", kind->name);
    } else {
        kind->look(l);
        if (kind->counted != nullptr && l->compared > 0 && !l->failed)
            look_note(l, "%s were compared: %lld.", kind->counted, (long long)l->compared);
    }
    arena_deinit(&l->answers);
}

/* Drops what was equal in an earlier round. Returns whether a difference may still pass. */
static bool verdict_narrow(struct verdict *v, struct slice accepted)
{
    struct map open = {0};
    size_t kept = 0;
    bool waits = false;
    FOR_EACH (r, v->last.remarks.items, v->last.remarks.count) {
        if (r->weight == MAY_PASS && v->was_complete && map_find(&v->open, r->name) == nullptr)
            continue;
        map_put(&open, r->name, v);
        waits = waits || (r->weight == MAY_PASS && !compare_is_accepted(accepted, r->name));
        v->last.remarks.items[kept++] = *r;
    }
    v->last.remarks.count = kept;
    map_deinit(&v->open);
    v->open = open;
    v->was_complete = true;
    return waits;
}

/* Returns whether another round is needed. */
static bool round_run(struct comparison_run *c, const struct scope *scope, int64_t waited_ms)
{
    bool again = false, patient = !scope->mirror->paused && waited_ms < c->order->patience_ms;
    c->accepted = arena_printf(c->arena, SLICE_FMT "," SLICE_FMT, SLICE_ARG(c->order->accepted),
                               SLICE_ARG(scope_setting(scope, MIRROR_ACCEPT)));
    for (size_t i = 0; i < ARRAY_COUNT(KINDS); i++) {
        struct verdict *v = &c->verdicts[i];
        bool is_first = !v->was_complete && !scope->mirror->paused;
        if (v->is_final)
            continue;
        look_deinit(&v->last);
        v->last = (struct look){c->order, scope, KINDS[i].name, .firsts = &v->firsts};
        kind_look(&KINDS[i], &v->last);
        v->is_final = v->last.failed ? waited_ms >= FAILURES_MS
                                     : !verdict_narrow(v, c->accepted) || !(patient || is_first);
        again = again || !v->is_final;
    }
    return again;
}

/* --- The report --- */

static void remarks_tell(struct comparison_run *c, const struct look *l)
{
    int counts[2] = {0}; /* of accepted differences, and of the others */
    FOR_EACH (r, l->remarks.items, l->remarks.count) {
        bool problem = r->weight != IS_NOTE && !compare_is_accepted(c->accepted, r->name);
        if ((l->failed && r->weight == MAY_PASS) ||
            (r->weight != IS_NOTE && ++counts[problem] > SHOWN_MAX))
            continue;
        struct mirror_finding f = {
            problem,
            r->weight == IS_NOTE
                ? arena_copy(c->arena, r->sentence)
                : arena_printf(c->arena, SLICE_FMT " [%s" SLICE_FMT "]", SLICE_ARG(r->sentence),
                               problem ? "" : "accepted ", SLICE_ARG(r->name))};
        vec_push(&c->findings, f);
    }
    for (int problem = 0; problem < 2; problem++) {
        if (counts[problem] <= SHOWN_MAX)
            continue;
        struct mirror_finding f = {problem, arena_printf(c->arena, "There are %d more. [%s%s]",
                                                         counts[problem] - SHOWN_MAX,
                                                         problem ? "" : "accepted ", l->kind)};
        vec_push(&c->findings, f);
    }
}

static struct mirror_finding *findings_take(struct comparison_run *c, int32_t *count)
{
    struct mirror_finding *all = arena_need(c->arena, sizeof(*all) * (c->findings.count + 1));
    *count = 0;
    FOR_EACH (f, c->findings.items, c->findings.count)
        all[(*count)++] = *f;
    vec_deinit(&c->findings);
    return all;
}

struct mirror_finding *compare_run(const struct compare_order *order, struct arena *arena,
                                   int32_t *count)
{
    struct comparison_run c = {order, arena, .accepted = order->accepted};
    bool again = true;
    for (int64_t waited_ms = 0; again; waited_ms = again ? order->pause(order->arg) : 0) {
        struct look l = {order, .kind = "mirror"};
        struct scope scope = {0};
        again = scope_read(&l, &scope) ? round_run(&c, &scope, waited_ms)
                                       : l.failed && waited_ms < FAILURES_MS;
        if (!again)
            remarks_tell(&c, &l);
        scope_deinit(&scope);
        look_deinit(&l);
    }
    FOR_EACH (v, c.verdicts, ARRAY_COUNT(KINDS)) {
        remarks_tell(&c, &v->last);
        look_deinit(&v->last);
        map_deinit(&v->open);
        map_deinit(&v->firsts);
    }
    return findings_take(&c, count);
}

struct mirror_finding *compare_brokers(const struct compare_order *order, struct arena *arena,
                                       int32_t *count)
{
    struct comparison_run c = {order, .arena = arena};
    struct look l = {order, .kind = "the settings of the brokers"};
    brokers_look(&l);
    FOR_EACH (r, l.remarks.items, l.remarks.count)
        r->weight = IS_NOTE;
    remarks_tell(&c, &l);
    look_deinit(&l);
    return findings_take(&c, count);
}
