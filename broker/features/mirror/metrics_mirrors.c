/* Mirrors: the lag of the partitions that this node leads, and the state of its other work. */
#include "broker/features/mirror/control.h"
#include "broker/features/mirror/task/pair.h"
#include "broker/observe/metrics/exposition.h"

enum family { LAG, LAG_SECONDS, TOPICS, OFFSETS_AGE, PROBLEMS, FORGOTTEN, FAMILIES_COUNT };

static const char *const FAMILIES[FAMILIES_COUNT][2] = {
    {"millrace_mirror_lag_records", "Records of the source that are not committed here yet, in the "
                                    "partitions that this broker leads."},
    {"millrace_mirror_lag_seconds",
     "How far the slowest of these partitions is behind the source."},
    {"millrace_mirror_topics", "Topics of a mirror, by their state."},
    {"millrace_mirror_offsets_age_seconds",
     "Age of the group offsets that this broker has copied."},
    {"millrace_mirror_problems",
     "Reasons why this node cannot copy something. See millrace why mirror."},
    {"millrace_mirror_forgotten_records", "Records that the source has taken after a promotion. "
                                          "Only the active controller counts them."}};

struct seen {
    const struct image_resource *mirror;
    struct mirror_progress_response progress;
    int topics[MIRROR_STATES];
};

static void row(struct exposition *e, enum family family, const struct seen *s)
{
    metric_row(e, FAMILIES[family][0]);
    metric_label(e, "mirror", s->mirror->name);
}

/* The partitions of a topic stand together. */
static void lags_print(struct exposition *e, enum family family, const struct seen *s,
                       const struct image *img)
{
    const struct mirror_progress_partition *all = s->progress.partitions;
    int32_t count = s->progress.partitions_count;
    for (int32_t from = 0, to = 0; from < count; from = to) {
        double records = 0, seconds = 0;
        for (; to < count && uuid_equal(all[to].topic_id, all[from].topic_id); to++) {
            records += (double)MAX(all[to].lag, 0);
            seconds = MAX(seconds, (double)all[to].lag_ms / 1000);
        }
        row(e, family, s);
        metric_label(e, "topic", image_find_topic_by_id(img, all[from].topic_id)->name);
        metric_real(e, family == LAG ? records : seconds);
    }
}

static void mirror_print(struct exposition *e, enum family family, const struct seen *s,
                         const struct image *img)
{
    const struct mirror_progress_response *p = &s->progress;
    double value = family == OFFSETS_AGE ? (double)p->offsets_age_ms / 1000 : 0;
    bool stuck = false;
    if (family == LAG || family == LAG_SECONDS)
        lags_print(e, family, s, img);
    for (int state = MIRROR_FOLLOWING; family == TOPICS && state < MIRROR_STATES; state++) {
        row(e, family, s);
        metric_label(e, "state", slice_from_text(mirror_state_name(state)));
        metric_value(e, s->topics[state]);
    }
    if (family == PROBLEMS) {
        FOR_EACH (it, p->findings, p->findings_count)
            value += it->problem;
        FOR_EACH (it, p->partitions, p->partitions_count)
            stuck = stuck || it->why.size > 0;
    }
    if (family == FORGOTTEN) {
        FOR_EACH (it, p->forgotten, p->forgotten_count)
            value += (double)it->records;
    }
    if (family >= OFFSETS_AGE && value >= 0) {
        row(e, family, s);
        metric_real(e, value + stuck);
    }
}

static void look(const struct services *from, const struct image *img, struct arena *arena,
                 struct seen *s)
{
    struct mirror_progress_request in = {
        s->mirror->name,
        .topics = arena_need(arena, sizeof(struct uuid) * ((size_t)img->topics_count + 1))};
    bool paused = slice_equals_text(mirror_setting(s->mirror, MIRROR_IS_PAUSED), "true");
    FOR_EACH (topic, img->topics, img->topics_count) {
        const struct topic_mirror *m = (*topic)->mirror;
        if (m == nullptr || !slice_equal(m->name, s->mirror->name))
            continue;
        s->topics[paused && m->state == MIRROR_FOLLOWING ? MIRROR_PAUSED : m->state]++;
        if (!paused && (MIRROR_BIT(m->state) & MIRROR_COPYING) != 0)
            in.topics[in.topics_count++] = (*topic)->id;
    }
    mirror_control_progress(from->subsystems->mirror, &in, arena, &s->progress);
    if (paused || !mirror_copies(s->mirror, "groups") ||
        !pair_uses_source(pair_role(img, s->mirror)))
        s->progress.offsets_age_ms = -1;
}

void metrics_mirrors_print(const struct services *from, struct exposition *e)
{
    struct image *img = quorum_image(from->quorum);
    struct arena arena = {0};
    int count = 0;
    const struct image_resource *mirrors = img != nullptr ? image_mirrors(img, &count) : nullptr;
    count = exposition_wants(e, "millrace_mirror_") ? count : 0;
    struct seen *all = count > 0 ? arena_need(&arena, sizeof(*all) * (size_t)count) : nullptr;
    for (int i = 0; i < count; i++) {
        all[i].mirror = &mirrors[i];
        look(from, img, &arena, &all[i]);
    }
    for (enum family family = 0; family < FAMILIES_COUNT && count > 0; family++)
        if (metric_begin(e, FAMILIES[family][0], "gauge", FAMILIES[family][1]))
            FOR_EACH (s, all, count)
                mirror_print(e, family, s, img);
    arena_deinit(&arena);
    image_unref(img);
}
