/* Helpers for the tests of demotions: three brokers that report their harms to a controller. */
#pragma once

#include "coord/controller/controller.h"
#include "tests/unit/coord/metadata/metadata_kit.h"

constexpr int BROKERS = 3;
constexpr int STEP_MS = 250;

/* What is wrong with a broker. Its second folder can only be full or slow, and its third is
 * well. */
struct harm {
    int64_t sync_us, sync_age_ms, second_sync_us;
    int64_t hung_ms;             /* since when; 0: it is not */
    int64_t cut_ms[BROKERS + 1]; /* likewise, by the peer that it does not reach */
    int8_t losses[BROKERS + 1];
    int64_t large_ms; /* since when one call lasts, while other syncs end */
    int64_t lacked;   /* entries of the metadata log, although it applies some */
    bool full, stale, two_folders, third_folder, second_full, silent;
    bool keeps_roles; /* it gets the metadata, but gives its replicas no new roles */
    bool is_older;    /* its software knows no recalls */
    struct health_advice advice;
};

struct world {
    struct kit k;
    struct demotions d;
    int64_t now_ms;
    struct harm of[BROKERS + 1];
    struct health_standstill stood[BROKERS + 1];
    size_t commands;
    int ends; /* of demotions */
    bool loses_commands;
};

static inline void report_once(struct world *w, int32_t id)
{
    struct harm *h = &w->of[id];
    int64_t hung_ms = h->hung_ms != 0 ? w->now_ms - h->hung_ms : 0;
    struct health_folder folders[] = {
        {SLICE("/a"), h->large_ms != 0 ? w->now_ms - h->large_ms : hung_ms, MAX(h->sync_us, 1000),
         MAX(h->sync_age_ms, hung_ms), h->full, false},
        {.path = SLICE("/b"), .sync_us = MAX(h->second_sync_us, 1000), .full = h->second_full},
        {.path = SLICE("/c"), .sync_us = 1000}};
    int count = 1 + h->two_folders + h->third_folder;
    struct health_link links[BROKERS];
    struct buffer list = {0};
    for (int32_t to = 1; to <= BROKERS; to++)
        links[to - 1] = (struct health_link){to, h->cut_ms[to] != 0 ? w->now_ms - h->cut_ms[to] : 0,
                                             h->losses[to]};
    demotion_partitions_add(&list, kit_uuid('T', 1), 0);
    FOR_EACH (f, folders, count)
        health_standstill_note(&w->stood[id], f, 2000, w->now_ms);
    int64_t index = h->stale ? 1 : w->k.index - h->lacked;
    struct health_report r = {folders,
                              count,
                              links,
                              BROKERS,
                              index,
                              h->keeps_roles ? 1 : index,
                              w->k.index,
                              h->advice.folders,
                              buffer_slice(&list),
                              w->stood[id].longest,
                              h->is_older ? 0 : h->advice.recall};
    const struct image *img = kit_image(&w->k);
    h->advice = demotions_hear(&w->d, img, image_find_broker(img, id), &r, w->now_ms);
    buffer_deinit(&list);
}

/* A broker answers a recall at once. */
static inline void report(struct world *w, int32_t id)
{
    int64_t recall = w->of[id].advice.recall;
    report_once(w, id);
    if (w->of[id].advice.recall != recall)
        report_once(w, id);
}

static inline void pass(struct world *w, int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        struct controller_effects fx = {0};
        w->now_ms += STEP_MS;
        for (int32_t id = 1; id <= BROKERS; id++)
            if (!w->of[id].silent)
                report(w, id);
        w->ends += demotions_tick(&w->d, kit_image(&w->k), w->now_ms, &fx);
        FOR_EACH (stale, w->d.to_fence.items, w->d.to_fence.count)
            command_encode_fence_broker(controller_effects_add(&fx), stale);
        w->commands += fx.commands.count;
        FOR_EACH (command, fx.commands.items, w->loses_commands ? 0 : fx.commands.count)
            assert_int_equal(kit_run(&w->k, command), ERR_NONE);
        controller_effects_deinit(&fx);
    }
}

static inline int begin(void **state)
{
    struct world *w = *state = calloc(1, sizeof(*w));
    w->d = (struct demotions){.session_timeout_ms = 1500, .lease_ms = 750, .judges_slowness = true};
    kit_init(&w->k);
    kit_level(&w->k, LEVEL_NOW);
    kit_brokers(&w->k, BROKERS);
    pass(w, 10000);
    return 0;
}

static inline int end(void **state)
{
    struct world *w = *state;
    demotions_deinit(&w->d);
    kit_deinit(&w->k);
    free(w);
    return 0;
}

static inline const struct image_broker *broker(struct world *w, int32_t id)
{
    return image_find_broker(kit_image(&w->k), id);
}

/* The demotions of all brokers after this time, with commas between them. */
static inline const char *after(struct world *w, int64_t ms)
{
    static char text[64];
    pass(w, ms);
    snprintf(text, sizeof(text), "%s,%s,%s", demotion_name(broker(w, 1)->demotion.kind),
             demotion_name(broker(w, 2)->demotion.kind),
             demotion_name(broker(w, 3)->demotion.kind));
    return text;
}

#define KIT_TEST(name) TEST_WITH(name, begin, end)
