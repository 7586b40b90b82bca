/* IncrementalAlterConfigs changes single settings (KIP-339). */
#include "broker/core/requests/access.h"
#include "broker/core/requests/config_change.h"

HANDLER(incremental_alter_configs)
{
    thread_assert(&NET);
    int32_t count = MAX(in->resources_count, 0);
    struct config_change *changes = arena_need(&req->arena, sizeof(*changes) * (size_t)count);
    out->responses = incremental_alter_configs_result_array(&req->arena, count);
    out->responses_count = count;
    int32_t allowed = 0;
    for (int32_t i = 0; i < count; i++) {
        const struct incremental_alter_configs_resource *r = &in->resources[i];
        struct incremental_alter_configs_result *o = &out->responses[i];
        struct config_change *c = &changes[allowed];
        o->resource_type = r->resource_type;
        o->resource_name = r->resource_name;
        o->error_code = (int16_t)access_check_config(req, r->resource_type, r->resource_name,
                                                     ACL_ALTER_CONFIGS);
        if (o->error_code != ERR_NONE)
            continue;
        *c = config_change_new(req, r->resource_type, r->resource_name, r->configs_count);
        for (int32_t k = 0; k < c->ops_count; k++) {
            const struct incremental_alter_configs_config *s = &r->configs[k];
            c->ops[k] = (struct command_config_op){s->name, s->config_operation, s->value};
        }
        c->error_code = &o->error_code;
        c->message = &o->error_message;
        allowed++;
    }
    config_changes_submit(req, changes, allowed, in->validate_only);
}
