/* Changes of settings, features and quotas. */
#include "broker/core/config/config.h"
#include "broker/core/config/config_foreign.h"
#include "broker/core/requests/config_change.h"
#include "broker/observe/audit/entry.h"
#include "coord/image/image_resources.h"

struct target {
    int8_t type;
    struct slice name;
    int16_t err;
};

/* The request's image is the one before the change. */
static struct slice value_before(const struct image *img, const struct target *t, struct slice key)
{
    if (t->type == CONFIG_RESOURCE_TOPIC) {
        const struct image_topic *topic = image_find_topic(img, t->name);
        return topic != nullptr ? image_topic_config(topic, key) : SLICE_NULL;
    }
    if (t->type == CONFIG_RESOURCE_BROKER && t->name.size == 0)
        return image_cluster_config(img, key);
    return image_resource_config(img, t->type, t->name, key);
}

static void setting_add(struct audit *a, const struct target *t, struct command_config_op op)
{
    bool hidden =
        t->err != ERR_NONE || (t->type == CONFIG_RESOURCE_BROKER && config_may_be_secret(op.name));
    struct slice before = hidden ? SLICE_NULL : value_before(a->req->image, t, op.name);
    const char *sign = op.operation == CONFIG_APPEND     ? "+"
                       : op.operation == CONFIG_SUBTRACT ? "-"
                                                         : "";
    if (op.operation == CONFIG_DELETE)
        op.value = SLICE("[default]");
    else if (hidden)
        op.value = SLICE("[hidden]");
    op.value = config_value_trim(op.value);
    audit_add(&a->change, SLICE_FMT "%s=" SLICE_FMT, SLICE_ARG(op.name), sign, SLICE_ARG(op.value));
    if (!slice_is_null(before))
        audit_add(&a->before, SLICE_FMT "=" SLICE_FMT, SLICE_ARG(op.name), SLICE_ARG(before));
}

static const char *resource_of(const struct target *t)
{
    switch (t->type) {
    case CONFIG_RESOURCE_TOPIC:
        return "topic";
    case RESOURCE_GROUP:
        return "group";
    case RESOURCE_CLIENT_METRICS:
        return "client";
    default:
        return t->name.size > 0 ? "broker" : "cluster";
    }
}

AUDIT(alter_configs)
{
    for (int i = 0; i < out->responses_count && !in->validate_only; i++) {
        const struct alter_configs_resource *r = &in->resources[i];
        struct target t = {r->resource_type, r->resource_name, out->responses[i].error_code};
        FOR_EACH (c, r->configs, r->configs_count)
            setting_add(a, &t, (struct command_config_op){c->name, CONFIG_SET, c->value});
        audit_entry(a, t.err, resource_of(&t), t.name, "all settings were replaced");
    }
}

AUDIT(incremental_alter_configs)
{
    for (int i = 0; i < out->responses_count && !in->validate_only; i++) {
        const struct incremental_alter_configs_resource *r = &in->resources[i];
        struct target t = {r->resource_type, r->resource_name, out->responses[i].error_code};
        FOR_EACH (c, r->configs, r->configs_count)
            setting_add(a, &t, (struct command_config_op){c->name, c->config_operation, c->value});
        a->always = t.type == CONFIG_RESOURCE_BROKER_LOGGER; /* it may have silenced the audit */
        audit_entry(a, t.err, resource_of(&t), t.name,
                    t.type == CONFIG_RESOURCE_BROKER_LOGGER ? "log levels were changed"
                                                            : "settings were changed");
    }
}

AUDIT(update_features)
{
    if (in->validate_only || in->feature_updates_count == 0)
        return;
    FOR_EACH (f, in->feature_updates, in->feature_updates_count)
        audit_add(&a->change, SLICE_FMT "=%d", SLICE_ARG(f->feature), f->max_version_level);
    audit_entry(a, out->error_code, "cluster", SLICE(""), "features were changed");
}

AUDIT(alter_client_quotas)
{
    for (int i = 0; i < out->entries_count && !in->validate_only; i++) {
        const struct alter_client_quotas_entry *entry = &in->entries[i];
        struct buffer who = {0};
        FOR_EACH (e, entry->entity, entry->entity_count) {
            struct slice name = slice_is_null(e->entity_name) ? SLICE("[default]") : e->entity_name;
            audit_add(&who, SLICE_FMT "=" SLICE_FMT, SLICE_ARG(e->entity_type), SLICE_ARG(name));
        }
        FOR_EACH (op, entry->ops, entry->ops_count) {
            if (op->remove)
                audit_add(&a->change, SLICE_FMT "=[default]", SLICE_ARG(op->key));
            else
                audit_add(&a->change, SLICE_FMT "=%.15g", SLICE_ARG(op->key), op->value);
        }
        audit_entry(a, out->entries[i].error_code, "client", buffer_slice(&who),
                    "quotas were changed");
        buffer_deinit(&who);
    }
}
