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
                                           nullptr};
static const char *const MODE_NAMES[] = {"inherited", "READWRITE",         "READONLY",
                                         "IMPORT",    "READONLY_OVERRIDE", nullptr};
static const char *const POLICY_NAMES[] = {"inherited", "STRICT", "LENIENT", nullptr};
static const char *const SWITCH_NAMES[] = {"inherited", "false", "true"};

/* Returns 0 for an unknown word. */
static int8_t number_of(struct slice word, const char *const *names)
{
    for (int8_t i = 1; names[i] != nullptr; i++)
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
    if (holder == nullptr || d->request->mirrors)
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
                             COMPATIBILITY_NAMES[own.compatibility], SWITCH_NAMES[own.normalize],
                             MODE_NAMES[own.mode]);
    if (own.policy != 0 || own.validate != 0)
        d->change =
            arena_printf(&d->arena, SLICE_FMT " policy=%s validate=%s", SLICE_ARG(d->change),
                         POLICY_NAMES[own.policy], SWITCH_NAMES[own.validate]);
    d->details = "its settings were changed";
    command_encode_set_subject(&d->command, &c);
}

/* A path without a subject always has a value. */
static bool has_value(struct decision *d, bool own, int code, const char *what)
{
    return own || d->path->first == nullptr || d->subject.size == 0 ||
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
    if (s.policy != 0)
        json_key_text(&d->out, "compatibilityPolicy", slice_from_text(POLICY_NAMES[s.policy]));
    if (s.validate != 0) {
        json_key(&d->out, "validateNewSchemas");
        json_bool(&d->out, s.validate == VALIDATE_YES);
    }
    json_close(&d->out, '}');
}

static void config_show(struct decision *d, int code)
{
    struct subject_settings own = own_of(d), all = schemas_settings(d->img, d->subject);
    if (all.normalize == NORMALIZE_NO)
        all.normalize = own.normalize;
    bool has_own = (own.compatibility | own.normalize | own.policy | own.validate) != 0;
    if (has_value(d, has_own, code, "compatibility level"))
        config_put(d, "compatibilityLevel", all);
}

void registry_get_config(struct decision *d)
{
    config_show(d, REGISTRY_NO_LEVEL);
}

/* Settings that this registry lacks may only say what it does anyway. Returns whether the body has
 * any setting but the level and `normalize`. */
static bool others_check(struct decision *d)
{
    static const char *const OTHERS[] = {"alias",           "compatibilityGroup", "validateFields",
                                         "defaultMetadata", "overrideMetadata",   "defaultRuleSet",
                                         "overrideRuleSet"};
    bool has_any = json_get(d->body, "aliasForDeks") != nullptr ||
                   json_get(d->body, "compatibilityPolicy") != nullptr ||
                   json_get(d->body, "validateNewSchemas") != nullptr ||
                   json_get(d->body, "validateRules") != nullptr; /* there are no rules */
    FOR_EACH (name, OTHERS, ARRAY_COUNT(OTHERS)) {
        decision_unsupported(d, *name, strstr(*name, "RuleSet") ? REGISTRY_BAD_RULES : 422);
        has_any |= json_get(d->body, *name) != nullptr;
    }
    return has_any;
}

/* Takes true or false, which are stored as 2 and 1. */
static int8_t switch_read(struct decision *d, const char *name, int64_t before)
{
    if (json_get(d->body, name) == nullptr)
        return (int8_t)before;
    return decision_field(d->body, name) != nullptr ? 1 + decision_flag(d, d->body, name) : 0;
}

static void leniency_read(struct decision *d, struct subject_settings *own)
{
    struct slice word = decision_text(d, d->body, "compatibilityPolicy");
    if (json_get(d->body, "compatibilityPolicy") != nullptr)
        own->policy = number_of(word, POLICY_NAMES);
    if (word.size > 0 && own->policy == 0)
        decision_fail(d, REGISTRY_BAD_LEVEL,
                      "The field \"compatibilityPolicy\" takes STRICT or LENIENT.");
    own->validate = switch_read(d, "validateNewSchemas", own->validate);
}

/* Some settings cannot be stored. Scripts send them beside a level, which they need, and the answer
 * leaves them out. So only a request that would do nothing is refused. */
static void unstored_check(struct decision *d)
{
    bool is_alone = decision_field(d->body, "compatibility") == nullptr &&
                    decision_field(d->body, "normalize") == nullptr;
    if (is_alone)
        decision_unsupported(d, "aliasForDeks", 422);
}

/* A field that is missing stays as it is, and one that is null is inherited again. */
void registry_put_config(struct decision *d)
{
    struct slice word = decision_text(d, d->body, "compatibility");
    struct subject_settings own = own_of(d);
    bool has_others = others_check(d), has_level = json_get(d->body, "compatibility") != nullptr;
    bool has_normalize = json_get(d->body, "normalize") != nullptr;
    if (has_level)
        own.compatibility = number_of(word, COMPATIBILITY_NAMES);
    own.normalize = switch_read(d, "normalize", own.normalize);
    leniency_read(d, &own);
    unstored_check(d);
    /* The answer of GET has "compatibilityLevel", which a PUT must not drop. */
    bool is_lost = !has_level && !has_normalize &&
                   (!has_others || decision_field(d->body, "compatibilityLevel") != nullptr);
    if (is_lost || (!slice_is_null(word) && own.compatibility == 0))
        decision_fail(d, REGISTRY_BAD_LEVEL,
                      "Invalid compatibility level. The field \"compatibility\" takes NONE, "
                      "BACKWARD, FORWARD or FULL, the last three also with _TRANSITIVE.");
    config_put(d, "compatibility", own);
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
        return schemas_latest(img, name, INT32_MAX, false) == nullptr;
    for (const struct schema_subject *s = nullptr; (s = schemas_subjects(img, name, s)) != nullptr;)
        if (schemas_latest(img, s->name, INT32_MAX, false) != nullptr)
            return false;
    return true;
}

void registry_put_mode(struct decision *d)
{
    struct subject_settings own = own_of(d);
    const struct json *given = json_get(d->body, "mode");
    own.mode = number_of(decision_text(d, d->body, "mode"), MODE_NAMES);
    if (own.mode == 0 && (given == nullptr || given->kind != JSON_NULL))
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
    if (own.mode != 0)
        buffer_printf(&d->out, "{\"mode\":\"%s\"}", MODE_NAMES[own.mode]);
    else
        buffer_printf(&d->out, "{}");
    store(d, own);
}

/* The first subject of the context d->subject that has a mode of its own, or NULL. */
static const struct schema_subject *subject_with_mode(const struct decision *d)
{
    const struct schema_subject *s = nullptr;
    while ((s = schemas_subjects(d->img, d->subject, s)) != nullptr)
        if (s->settings.mode != 0 && subject_plain(s->name).size > 0 &&
            slice_equal(subject_prefix(s->name), d->subject))
            break;
    return s;
}

/* Each subject takes a command of its own. The context comes last, so a request that is cut short
 * can be repeated. */
void registry_delete_mode(struct decision *d)
{
    bool recursive = decision_flag(d, d->query, "recursive");
    const struct schema_subject *inner = recursive ? subject_with_mode(d) : nullptr;
    d->needs_newest |= recursive;
    d->goes_on = inner != nullptr;
    if (inner != nullptr)
        d->subject = arena_copy(&d->arena, inner->name);
    struct subject_settings own = own_of(d);
    if (recursive && own.mode == 0)
        buffer_printf(&d->out, "{}");
    else
        mode_show(d, REGISTRY_NO_SUBJECT);
    own.mode = 0;
    store(d, own);
}
