/* Chooses versions. */
#include "proto/client/versions.h"

#include "proto/api.h"
#include "proto/comparison.h"

int versions_feature(const struct api_versions_response *v, const char *feature)
{
    FOR_EACH (f, v->supported_features, v->supported_features_count)
        if (slice_equals_text(f->name, feature))
            return f->max_version;
    return 0;
}

int versions_level(const struct api_versions_response *v)
{
    return versions_feature(v, "millrace.version");
}

int16_t versions_choose(const struct api_versions_response *v, int16_t api_key, int16_t version_max)
{
    const struct api_info *api = api_find(api_key);
    /* ApiVersions does not list Millrace's own requests. Each came with a level. */
    if (api_key == API_LIST_EVENTS || api_key == API_EXPLAIN)
        return versions_level(v) >= 3 ? 0 : -1;
    if (api_key == API_DISCONNECT_USER || api_key == API_ALTER_MIRROR ||
        api_key == API_DESCRIBE_MIRRORS || api_key == API_MIRROR_FACTS ||
        api_key == API_REDRIVE_SHARES || api_key == API_DESCRIBE_QUEUES)
        return versions_level(v) >= 4 ? 0 : -1;
    if (api_key == API_CLUSTER_STATUS) /* before, its answer had only a text */
        return versions_level(v) >= 5 ? 0 : -1;
    if (api_key == API_LIST_DELETED_TOPICS || api_key == API_ALTER_DELETED_TOPIC ||
        api_key == API_COPY_METADATA || api_key == API_RESTORE_RECORDS)
        return versions_level(v) >= 5 ? 0 : -1;
    if (api_key == API_CHECKSUM_REPLICA)
        return versions_level(v) >= COMPARISON_LEVEL ? 0 : -1;
    FOR_EACH (it, v->api_keys, v->api_keys_count) {
        int16_t version = MIN(MIN(it->max_version, api->version_max), version_max);
        if (it->api_key == api_key)
            return version >= MAX(it->min_version, api->version_min) ? version : -1;
    }
    return -1;
}
