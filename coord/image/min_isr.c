/* See min_isr.h. */
#include "coord/image/min_isr.h"

#include "coord/image/level_history.h"
#include "coord/image/topic_config.h"

int min_isr_setting(const struct image *img, const struct image_topic *topic)
{
    return topic_config_is_set(img, topic, TOPIC_MIN_ISR)
               ? (int)topic_config_number(img, topic, TOPIC_MIN_ISR, nullptr)
               : MIN_ISR_UNSET;
}

int min_isr_of(const struct image *img, int64_t setting, int replicas_count, int adding_count)
{
    int level = level_of(img);
    int counted = replicas_count - (level >= LEVEL_RESTING_MINIMUM ? adding_count : 0);
    if (setting == MIN_ISR_UNSET)
        setting = level >= LEVEL_DERIVED_MINIMUM && counted >= 3 ? 2 : 1;
    return (int)MIN(setting, (int64_t)counted);
}

int min_isr_wanted(const struct image *img, int setting, const struct image_partition *p)
{
    return setting != MIN_ISR_UNSET ? setting
                                    : min_isr_of(img, setting, p->replicas_count, p->adding_count);
}
