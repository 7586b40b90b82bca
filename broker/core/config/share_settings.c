/* Collects a share group's settings from the group, the cluster and this node. */
#include "broker/core/config/share_settings.h"

#include "broker/core/config/config_groups.h"
#include "broker/core/config/features.h"
#include "broker/core/config/node_settings.h"
#include "coord/image/resource_config.h"

constexpr int VERSION_LETTERS = 2;

static int version_of(const struct image *img)
{
    return img != nullptr ? feature_level(img, feature_find(SLICE("share.version"))) : 0;
}

bool shares_enabled(const struct image *img)
{
    return version_of(img) > 0;
}

static struct slice text_of(const struct image *img, struct slice group, const char *name)
{
    struct slice value = image_resource_config(img, RESOURCE_GROUP, group, slice_from_text(name));
    return slice_is_null(value) ? SLICE("") : value;
}

struct share_settings share_settings_of(const struct config *c, const struct image *img,
                                        struct slice group)
{
#define NUMBER(name) config_group_number(c, img, group, name)
#define TEXT(name)   text_of(img, group, name)
    struct share_settings s = {
        .session_ms = (int32_t)NUMBER("share.session.timeout.ms"),
        .heartbeat_ms = (int32_t)NUMBER("share.heartbeat.interval.ms"),
        .assignment_interval_ms = (int32_t)NUMBER("share.assignment.interval.ms"),
        .lock_ms = (int32_t)NUMBER("share.record.lock.duration.ms"),
        .handover_ms = (int32_t)NUMBER("share.handover.wait.ms"),
        .delivery_limit = (int32_t)NUMBER("share.delivery.count.limit"),
        .locks_max = (int32_t)NUMBER("share.partition.max.record.locks"),
        .reset_duration_ms = share_reset_duration_ms(TEXT("share.auto.offset.reset")),
        .read_committed = slice_equals_text(TEXT("share.isolation.level"), "read_committed"),
        .renew = NUMBER("share.renew.acknowledge.enable") != 0,
        .backoff_ms = (int32_t)NUMBER("share.retry.backoff.ms"),
        .backoff_max_ms = (int32_t)NUMBER("share.retry.backoff.max.ms"),
        .delay_ms = NUMBER("share.delivery.delay.ms"),
        .delay_header = TEXT("share.delay.header"),
        .by_key = slice_equals_text(TEXT("share.ordering"), "key"),
        .paused = NUMBER("share.paused") != 0,
        .offset_fetch = NUMBER("share.offset.fetch.enable") != 0,
        .letters_topic = TEXT("errors.deadletterqueue.topic.name"),
        .letters_copy = NUMBER("errors.deadletterqueue.copy.record.enable") != 0,
        .letters_prefix = node_setting_text(c, img, CONFIG_LETTERS_PREFIX),
        .letters_create = node_setting_number(c, img, CONFIG_LETTERS_CREATE) != 0,
    };
    if (slice_equals_text(TEXT("share.auto.offset.reset"), "earliest"))
        s.reset = SHARE_RESET_EARLIEST;
    else if (s.reset_duration_ms >= 0)
        s.reset = SHARE_RESET_BY_DURATION;
#undef NUMBER
#undef TEXT
    s.backoff_max_ms = MAX(s.backoff_max_ms, s.backoff_ms);
    if (version_of(img) < VERSION_LETTERS)
        s.letters_topic = SLICE("");
    return s;
}
