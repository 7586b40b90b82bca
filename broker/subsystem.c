/* Walks the table of subsystems. */
#include "broker/subsystem.h"

#include "coord/image/topic_config_set.h"
#include "coord/metadata/metadata.h"

const struct subsystem *const SUBSYSTEMS[SUBSYSTEMS_COUNT] = {
#define SUBSYSTEM(name, hooks, ...) &hooks,
#include "broker/subsystems.def"
};

int subsystems_start(const struct services *services)
{
    int rc = 0;
    mutex_init(&services->subsystems->lock);
    FOR_EACH_HOOK (i, start)
        if (rc == 0)
            rc = SUBSYSTEMS[i]->start(services, &services->subsystems->states[i]);
    return rc;
}

void subsystems_applied(struct subsystems *all, const struct image *img)
{
    mutex_lock(&all->lock);
    if (!all->stopped)
        SUBSYSTEMS_CALL(all, applied, img);
    mutex_unlock(&all->lock);
}

void subsystems_put_off(struct subsystems *all, const struct image *img, struct map *handovers)
{
    mutex_lock(&all->lock);
    if (!all->stopped)
        SUBSYSTEMS_CALL(all, put_off, img, handovers);
    mutex_unlock(&all->lock);
}

void subsystems_stop(struct subsystems *all, enum stop_step step)
{
    mutex_lock(&all->lock);
    all->stopped = step >= STOP_WORK;
    mutex_unlock(&all->lock);
    for (int i = SUBSYSTEMS_COUNT; i-- > 0;)
        if (all->states[i] != nullptr && SUBSYSTEMS[i]->stop[step] != nullptr)
            SUBSYSTEMS[i]->stop[step](all->states[i]);
    if (step == STOP_FREE)
        mutex_deinit(&all->lock);
}

bool subsystems_are_awaited(const struct subsystems *all, const struct image *img)
{
    FOR_EACH_HOOK (i, is_awaited)
        if (all->states[i] != nullptr && SUBSYSTEMS[i]->is_awaited(all->states[i], img))
            return true;
    return false;
}

/* Frees the settings of `topic`. */
static enum error_code topic_check(const struct services *s, const struct image *img,
                                   const struct image_topic *before, struct image_topic *topic,
                                   struct reason *reason)
{
    enum error_code err = ERR_NONE;
    FOR_EACH_HOOK (i, check_topic)
        if (err == ERR_NONE)
            err = SUBSYSTEMS[i]->check_topic(s, img, before, topic, reason);
    topic_config_set_free(topic->configs, topic->configs_count);
    return err;
}

enum error_code subsystems_check_create(const struct services *s, const struct image *img,
                                        const struct create_topic *c, struct reason *reason)
{
    struct image_topic topic = {.name = c->name, .configs_count = c->configs_count};
    topic.configs = topic_config_set_new(c->configs, &topic.configs_count);
    return topic_check(s, img, nullptr, &topic, reason);
}

enum error_code subsystems_check_alter(const struct services *s, const struct image *img,
                                       const struct alter_configs *c, struct reason *reason)
{
    struct image_topic topic = {.name = c->topic};
    if (slice_is_null(c->topic))
        return ERR_NONE;
    topic.configs = metadata_altered_configs(img, c, &topic.configs_count);
    return topic_check(s, img, image_find_topic(img, c->topic), &topic, reason);
}
