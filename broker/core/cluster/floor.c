/* The turns of a node whose cluster is below the floor. */
#include "broker/core/cluster/floor.h"

#include <stdio.h>

#include "coord/image/image_resources.h"
#include "coord/image/level.h"
#include "proto/base/clock.h"
#include "proto/base/crc32c.h"
#include "proto/base/logging.h"

constexpr int TURN_MS = 250; /* a longer time delays the start; a shorter one repeats the command */
constexpr int RAISE_MS = 5000;
/* A node that replays an old log is below the floor for a moment, and so are nodes that start
 * together. That needs no warning. */
constexpr int PATIENCE_MS = 5000;
constexpr int REMIND_MS = 60000;

/* `voters` says what nodes that only vote lack, or is "". */
static void wait_tell(struct floor *f, const struct image *img, const char *voters)
{
    int64_t now_ms = clock_monotonic_ms();
    if (now_ms - f->quiet_since_ms < PATIENCE_MS)
        return;
    struct buffer text = {0};
    level_floor_explain(img, &text);
    if (voters[0] != '\0')
        buffer_printf(&text, " %s", voters);
    uint32_t reason = crc32c(0, text.data, text.size);
    if (reason != f->told_reason || now_ms - f->quiet_since_ms >= REMIND_MS) {
        LOG_WARN("not serving until all nodes have this version", "reason=\"" SLICE_FMT "\"",
                 SLICE_ARG(buffer_slice(&text)));
        f->quiet_since_ms = now_ms;
        f->told_reason = reason;
    }
    buffer_deinit(&text);
}

static void raised(void *arg, enum error_code err, struct slice value)
{
    (void)arg, (void)value;
    if (err == ERR_NONE)
        LOG_INFO("the metadata's level is raised, so older releases cannot run any more",
                 "level=%d oldest_release=" LEVEL_FLOOR_RELEASE, LEVEL_FLOOR);
}

/* If this node's image had old levels of brokers, the command is refused or changes nothing. */
static void raise_submit(struct quorum *quorum)
{
    char level[16];
    snprintf(level, sizeof(level), "%d", LEVEL_FLOOR);
    struct command_config_op op = {SLICE(LEVEL_FEATURE), CONFIG_SET, slice_from_text(level)};
    struct alter_resource c = {
        .kind = RESOURCE_FEATURE, .name = FEATURES_RESOURCE, .ops = &op, .ops_count = 1};
    quorum_submit(quorum, COMMAND(alter_resource, &c), RAISE_MS, raised, nullptr);
}

static void voters_answered(void *arg)
{
    struct floor *f = arg;
    if (f->survey.reason.text[0] != '\0')
        wait_tell(f, f->img, f->survey.reason.text);
    else if (!atomic_load(&f->parts->self->stopping))
        raise_submit(f->parts->quorum);
    image_unref(f->img);
    f->img = nullptr;
}

static bool brokers_know_floor(const struct image *img)
{
    FOR_EACH (b, img->brokers, img->brokers_count)
        if ((*b)->level < LEVEL_FLOOR)
            return false;
    return true;
}

void floor_turn(struct floor *f, const struct link_parts *parts)
{
    int64_t now_ms = clock_monotonic_ms();
    if (f->img != nullptr || now_ms < f->next_ms)
        return;
    struct image *img = quorum_image(parts->quorum);
    if (img != nullptr && level_is_below_floor(img)) {
        f->parts = parts;
        f->next_ms = now_ms + TURN_MS;
        if (f->quiet_since_ms == 0)
            f->quiet_since_ms = now_ms;
        if (brokers_know_floor(img)) {
            f->img = image_ref(img);
            f->survey = (struct level_survey){
                .level = LEVEL_FLOOR, .img = img, .done = voters_answered, .arg = f};
            level_survey_begin(&f->survey, parts->quorum, parts->peers, parts->thread,
                               parts->self->id);
        } else {
            wait_tell(f, img, "");
        }
    }
    image_unref(img);
}
