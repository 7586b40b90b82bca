/* Copies another registry, with its ids and versions. */
#include "broker/features/schema_client/import.h"

#include "cli/commands.h"
#include "cli/schemas/connect.h"

static const char *const ACTIONS[] = {[SR_OPEN] = "set the mode IMPORT for",
                                      [SR_REGISTER] = "register",
                                      [SR_DELETE] = "delete",
                                      [SR_CONFIGURE] = "set the level of",
                                      [SR_CLOSE] = "set the mode of"};

struct tally {
    size_t done[ARRAY_COUNT(ACTIONS)], problems;
};

static struct slice step_text(struct arena *arena, const struct sr_step *step)
{
    struct slice name = step->subject->name.size > 0 ? step->subject->name : SLICE("the registry");
    if (step->version == nullptr)
        return arena_printf(arena, "%s " SLICE_FMT, ACTIONS[step->action], SLICE_ARG(name));
    return arena_printf(arena, "%s " SLICE_FMT ", version %d, id %d", ACTIONS[step->action],
                        SLICE_ARG(name), step->version->version, step->version->id);
}

/* It goes on after a refusal, so that each subject gets its mode back. */
static int steps_take(struct sr_session *s, const struct sr_plan *plan, struct tally *t)
{
    int status = STATUS_DONE;
    interrupts_catch();
    FOR_EACH (step, plan->steps.items, plan->steps.count) {
        if (interrupts_seen() != 0 && step->action != SR_CLOSE)
            continue;
        if (sr_step_take(s, step)) {
            t->done[step->action]++;
            continue;
        }
        t->problems++;
        status = schemas_say(s, "cannot %s", (const char *)step_text(s->arena, step).data);
        if (sr_is_passing(s->status) || s->status == SR_NO_LOGIN)
            return say((enum status)status, "run the import again. Until then, some subjects are "
                                            "in the mode IMPORT, and take no new schemas");
    }
    return interrupts_seen() != 0 ? interrupts_seen() : status;
}

static void tally_print(const struct sr_plan *plan, const struct tally *t, bool dry, bool json)
{
    struct buffer b = {0};
    if (!json) {
        printf("%sVersions: %zu copied, %zu there already, %zu marked as deleted, %zu only in the "
               "target. Levels set: %zu. Problems: %zu.\n",
               dry ? "This is a dry run. " : "", t->done[SR_REGISTER], plan->present,
               t->done[SR_DELETE], plan->extra, t->done[SR_CONFIGURE], t->problems);
        return;
    }
    json_open(&b, '{');
    json_key_bool(&b, "dry_run", dry);
    json_key_number(&b, "copied", (int64_t)t->done[SR_REGISTER]);
    json_key_number(&b, "present", (int64_t)plan->present);
    json_key_number(&b, "deleted", (int64_t)t->done[SR_DELETE]);
    json_key_number(&b, "only_in_target", (int64_t)plan->extra);
    json_key_number(&b, "levels", (int64_t)t->done[SR_CONFIGURE]);
    json_key_number(&b, "problems", (int64_t)t->problems);
    json_end(&b);
}

static int plan_run(struct sr_session *to, const struct sr_plan *plan, bool dry, bool json)
{
    struct tally t = {.problems = plan->obstacles.count};
    FOR_EACH (why, plan->obstacles.items, plan->obstacles.count)
        say(STATUS_DONE, SLICE_FMT, SLICE_ARG(*why));
    if (plan->conflicts > 0)
        return say(STATUS_REFUSED,
                   "nothing was imported, because records would be read with the wrong schema. "
                   "Import into a registry or a context that has not given out these ids");
    if (dry) {
        FOR_EACH (step, plan->steps.items, plan->steps.count) {
            t.done[step->action]++;
            if (!json && step->action != SR_OPEN &&
                (step->action != SR_CLOSE || step->subject->mode.size > 0))
                line_print(step_text(to->arena, step));
        }
    }
    int status = dry ? STATUS_DONE : steps_take(to, plan, &t);
    tally_print(plan, &t, dry, json);
    return status == STATUS_DONE && t.problems > 0 ? STATUS_REFUSED : status;
}

/* Returns the ":.name:" that an address chooses. It is empty for the default context. */
static struct slice context_of_url(struct arena *arena, const char *url)
{
    static const char PATH[] = "/contexts/";
    const char *name = strstr(url, PATH);
    name = name != nullptr ? name + strlen(PATH) : "";
    name += strspn(name, ":.");
    int size = (int)strcspn(name, ":/, \t\r\n");
    return size > 0 ? arena_printf(arena, ":.%.*s:", size, name) : SLICE("");
}

static void context_drop(struct slice *name, struct slice context)
{
    if (name->size > context.size && slice_equal(sr_context_of(*name), context))
        *name = slice_of(name->data + context.size, name->size - context.size);
}

/* The context of the target's address gets the source's default context. But the target lists its
 * subjects by their full names, which the plan would not find. */
static void names_shorten(struct sr_contents *target, struct slice context)
{
    FOR_EACH (subject, target->subjects, target->count) {
        if (!slice_equal(sr_context_of(subject->name), context))
            continue;
        context_drop(&subject->name, context);
        FOR_EACH (v, subject->versions, subject->versions_count) {
            v->subject = subject->name;
            FOR_EACH (r, v->references, v->references_count)
                context_drop(&r->subject, context);
        }
    }
}

static int import(struct sr_session *from, struct sr_session *to, const char *to_url, bool dry,
                  bool json)
{
    struct sr_contents source, target;
    if (!sr_contents_read(from, &source))
        return schemas_say(from, "cannot read the source%s",
                           from->status == SR_NO_LOGIN ? ", whose login is in --source-config"
                                                       : "");
    if (!sr_contents_read(to, &target))
        return schemas_say(to, "cannot read the target");
    names_shorten(&target, context_of_url(to->arena, to_url));
    struct sr_plan plan = sr_plan_make(from->arena, &source, &target);
    int status = plan_run(to, &plan, dry, json);
    bool has_run =
        !dry && plan.conflicts == 0 && (status == STATUS_DONE || status == STATUS_REFUSED);
    if (has_run && !sr_ids_reserve(to, &source))
        status = schemas_say(to, "cannot reserve the ids that were not copied");
    sr_plan_deinit(&plan);
    return status;
}

int run_schema_import(struct cluster *c, const struct args *a)
{
    struct schemas from = {0}, to = {0};
    struct settings settings = {0};
    const char *path = arg(a, "source-config");
    if (strstr(a->words.items[0], "/contexts/") != nullptr)
        return say(STATUS_USAGE, "an import copies all contexts. Name the source without one");
    int status = path != nullptr ? settings_read(&settings, path) : STATUS_DONE;
    settings_put(&settings, SR_URL, a->words.items[0]);
    if (status == STATUS_DONE)
        status = schemas_open_by(&from, &settings);
    if (status == STATUS_DONE)
        status = schemas_open(&to, c, a);
    if (status == STATUS_DONE)
        status = import(&from.session, &to.session, setting(&c->settings, SR_URL),
                        arg(a, "dry-run") != nullptr, c->json);
    schemas_close(&from);
    schemas_close(&to);
    properties_deinit(&settings.all);
    return status;
}
