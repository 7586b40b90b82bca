/* The routes of compatibility levels and modes. */
#include "broker/features/registry/routes.h"
#include "coord/image/schema_mirror.h"

const char *const COMPATIBILITY_NAMES[] = {"inherited",
                                           "NONE",
                                           "BACKWARD",
                                           "FORWARD",
                                           "FULL",
                                           "BACKWARD_TRANSITIVE",
                                           "FORWARD_TRANSITIVE",
                                           "FULL_TRANSITIVE",
                                           NULL};
static const char *const MODE_NAMES[] = {"inherited", "READWRITE",         "READONLY",
                                         "IMPORT",    "READONLY_OVERRIDE", NULL};
static const char *const NORMALIZE_NAMES[] = {"inherited", "false", "true"};

/* Returns 0 for an unknown word. */
static int8_t number_of(struct slice word, const char *const *names)
{
    for (int8_t i = 1; names[i] != NULL; i++)
        if (slice_equal_any_case(word, slice_from_text(names[i])))
            return i;
    return 0;
}

struct subject_seen decision_seen(const struct decision *d)
{
    return (struct subject_seen){d->subject, schemas_subject(d->img, d->subject).revision,
                                 schemas_settings(d->img, d->subject), d->request->holder};
}

bool decision_mirror_allows(struct decision *d)
{
    const struct image_resource *holder = schemas_holder(d->img);
    if (holder == NULL || d->request->mirrors)
        return true;
    if (schemas_state_of(holder) == SCHEMAS_SEALED)
        return decision_fail(d, REGISTRY_UNAVAILABLE,
                             "The sites of mirror " SLICE_FMT " are changing sides. Try again.",
                             SLICE_ARG(holder->name));
    return decision_fail(d, REGISTRY_NOT_PERMITTED,
                         "This registry follows mirror " SLICE_FMT
                         " until all its topics are promoted. Make the change at its source.",
                         SLICE_ARG(holder->name));
}

bool decision_mode_allows(struct decision *d)
{
    if (!decision_mirror_allows(d))
        return false;
    int8_t mode = schemas_settings(d->img, d->subject).mode;
    return mode == SUBJECT_READWRITE || mode == SUBJECT_IMPORT || d->request->mirrors ||
           decision_fail(d, REGISTRY_NOT_PERMITTED,
                         "The mode %s forbids this change. Set READWRITE with PUT /mode first.",
                         MODE_NAMES[mode]);
}

bool decision_has_room(struct decision *d, size_t bytes)
{
    size_t most = (size_t)config_number(d->r->services.config, CONFIG_REGISTRY_BYTES);
    return schemas_bytes(d->img) + bytes <= most ||
           decision_fail(d, REGISTRY_NOT_PERMITTED,
                         "The registry is full at %zu bytes. Delete subjects with permanent=true, "
                         "or raise schema.registry.max.bytes.",
                         most);
}

static struct subject_settings own_of(const struct decision *d)
{
    return schemas_subject(d->img, d->subject).settings;
}

static void store(struct decision *d, struct subject_settings own)
{
    struct set_subject c = {decision_seen(d), own};
    if (d->code != 0 || !decision_mirror_allows(d) ||
        (c.subject.revision == 0 && d->subject.size > 0 && !decision_has_room(d, d->subject.size)))
        return;
    d->change = arena_printf(&d->arena, "compatibility=%s normalize=%s mode=%s",
                             COMPATIBILITY_NAMES[own.compatibility], NORMALIZE_NAMES[own.normalize],
                             MODE_NAMES[own.mode]);
    d->details = "its settings were changed";
    command_encode_set_subject(&d->command, &c);
}

/* A path without a subject always has a value. */
static bool has_value(struct decision *d, bool own, int code, const char *what)
{
    return own || d->path->first == NULL || d->subject.size == 0 ||
           decision_flag(d, d->query, "defaultToGlobal") ||
           decision_fail(
               d, code,
               "Subject '" SLICE_FMT
               "' has no %s of its own. defaultToGlobal=true shows the one that it inherits.",
               SLICE_ARG(d->subject), what);
}

/* --- Levels --- */

static void config_put(struct decision *d, const char *key, struct subject_settings s)
{
    json_open(&d->out, '{');
    if (s.compatibility != 0)
        json_key_text(&d->out, key, slice_from_text(COMPATIBILITY_NAMES[s.compatibility]));
    if (s.normalize != 0) {
        json_key(&d->out, "normalize");
        json_bool(&d->out, s.normalize == NORMALIZE_YES);
    }
    json_close(&d->out, '}');
}

static void config_show(struct decision *d, int code)
{
    struct subject_settings own = own_of(d), all = schemas_settings(d->img, d->subject);
    if (all.normalize == NORMALIZE_NO)
        all.normalize = own.normalize;
    if (has_value(d, own.compatibility != 0 || own.normalize != 0, code, "compatibility level"))
        config_put(d, "compatibilityLevel", all);
}

void registry_get_config(struct decision *d)
{
    config_show(d, REGISTRY_NO_LEVEL);
}

void registry_put_config(struct decision *d)
{
    static const char *const OTHERS[] = {"alias", "compatibilityGroup", "defaultMetadata",
                                         "overrideMetadata", "validateFields"};
    struct slice word = decision_text(d, d->body, "compatibility");
    struct subject_settings own = own_of(d),
                            given = {.compatibility = number_of(word, COMPATIBILITY_NAMES)};
    decision_unsupported(d, "defaultRuleSet", REGISTRY_BAD_RULES);
    decision_unsupported(d, "overrideRuleSet", REGISTRY_BAD_RULES);
    FOR_EACH (name, OTHERS, ARRAY_COUNT(OTHERS))
        decision_unsupported(d, *name, 422);
    if (decision_field(d->body, "normalize") != NULL)
        given.normalize = decision_flag(d, d->body, "normalize") ? NORMALIZE_YES : NORMALIZE_NO;
    if (given.compatibility == 0 && (!slice_is_null(word) || given.normalize == 0))
        decision_fail(d, REGISTRY_BAD_LEVEL,
                      "Invalid compatibility level. The field \"compatibility\" takes NONE, "
                      "BACKWARD, FORWARD or FULL, the last three also with _TRANSITIVE.");
    own.compatibility = given.compatibility ?: own.compatibility;
    own.normalize = given.normalize ?: own.normalize;
    config_put(d, "compatibility", given);
    if (decision_mode_allows(d))
        store(d, own);
}

void registry_delete_config(struct decision *d)
{
    config_show(d, REGISTRY_NO_SUBJECT);
    if (decision_mode_allows(d))
        store(d, (struct subject_settings){.mode = own_of(d).mode});
}

/* --- Modes --- */

static void mode_show(struct decision *d, int code)
{
    int8_t own = own_of(d).mode;
    if (has_value(d, own != 0, code, "mode"))
        buffer_printf(&d->out, "{\"mode\":\"%s\"}",
                      MODE_NAMES[schemas_settings(d->img, d->subject).mode]);
}

void registry_get_mode(struct decision *d)
{
    mode_show(d, REGISTRY_NO_MODE);
}

static bool is_empty(const struct image *img, struct slice name)
{
    if (subject_plain(name).size > 0)
        return schemas_latest(img, name, INT32_MAX, false) == NULL;
    for (const struct schema_subject *s = NULL; (s = schemas_subjects(img, name, s)) != NULL;)
        if (schemas_latest(img, s->name, INT32_MAX, false) != NULL)
            return false;
    return true;
}

void registry_put_mode(struct decision *d)
{
    struct subject_settings own = own_of(d);
    own.mode = number_of(decision_text(d, d->body, "mode"), MODE_NAMES);
    if (own.mode == 0)
        decision_fail(d, REGISTRY_BAD_MODE,
                      "Invalid mode. The field \"mode\" takes READWRITE, READONLY, "
                      "READONLY_OVERRIDE or IMPORT.");
    if (own.mode == SUBJECT_IMPORT && schemas_settings(d->img, d->subject).mode != SUBJECT_IMPORT &&
        !decision_flag(d, d->query, "force")) {
        d->needs_newest = true;
        if (!is_empty(d->img, d->subject))
            decision_fail(d, REGISTRY_NOT_PERMITTED,
                          "There are schemas already. To import beside them, add force=true.");
    }
    buffer_printf(&d->out, "{\"mode\":\"%s\"}", MODE_NAMES[own.mode]);
    store(d, own);
}

void registry_delete_mode(struct decision *d)
{
    struct subject_settings own = own_of(d);
    mode_show(d, REGISTRY_NO_SUBJECT);
    own.mode = 0;
    store(d, own);
}
