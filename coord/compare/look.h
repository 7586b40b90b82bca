/* One round of the comparison of one kind of state. */
#pragma once

#include "coord/compare/compare.h"
#include "proto/base/map.h"
#include "proto/base/vec.h"
#include "proto/text/regex.h"

enum weight {
    IS_NOTE,
    MAY_PASS, /* a difference that the mirror may be about to remove */
    IS_LASTING,
};

struct remark {
    enum weight weight;
    struct slice name, sentence;
};

/* What the mirror is meant to copy, as DescribeMirrors tells it. */
struct scope {
    const struct describe_mirrors_mirror *mirror;
    struct map topics; /* name -> struct describe_mirrors_topic; those that are compared */
    struct regex *chosen, *excepted, *groups; /* NULL: the mirror has no such pattern */
    bool is_over;                             /* topics were promoted, and none follows */
};

struct look {
    const struct compare_order *order;
    const struct scope *scope;
    const char *kind;
    struct arena answers; /* a kind may empty it */
    struct arena texts;   /* of the remarks */
    VEC(struct remark) remarks;
    bool failed;        /* an error that may pass has left the round incomplete */
    struct map *firsts; /* for a kind's own use; it lasts for all rounds */
    int64_t compared;
};

#define LOOK_TEXT(l, ...) arena_printf(&(l)->answers, __VA_ARGS__)
#define LOOK_ARRAY(l, type, count)                                                                 \
    ((type *)arena_need(&(l)->answers, sizeof(type) * ((size_t)MAX(count, 0) + 1)))

void look_deinit(struct look *l);
/* Returns the answer, or NULL with *err. */
const void *look_try(struct look *l, struct compare_question q, int16_t *err);
/* Returns the answer, or NULL after look_sees(). */
const void *look_ask(struct look *l, struct compare_question q, const char *what);
/* Returns true for ERR_NONE. Otherwise it remarks that `what` could not be compared. */
bool look_sees(struct look *l, enum compare_side side, int16_t err, const char *what);
/* The live brokers. There are none after an error. */
const int32_t *look_brokers(struct look *l, enum compare_side side, int32_t *count);
/* `name` is without the kind. It must be the same in each round. */
void look_differs(struct look *l, enum weight weight, struct slice name, const char *fmt, ...)
    PRINTF(4, 5);
#define look_note(l, ...) look_differs(l, IS_NOTE, SLICE(""), __VA_ARGS__)

struct slice scope_setting(const struct scope *s, const char *key); /* null: it is not set */
bool scope_has_topic(const struct scope *s, struct slice name);
bool scope_has_group(const struct scope *s, struct slice id);
bool is_promoted(const struct describe_mirrors_topic *topic);
/* Whether the name begins with an entry of a list with commas. */
bool begins_with_one_of(struct slice name, const char *list);

/* The kinds. */
void topics_look(struct look *l);
void lost_look(struct look *l);
void settings_look(struct look *l);
void brokers_look(struct look *l);
void offsets_look(struct look *l);
void queues_look(struct look *l);
void acls_look(struct look *l);
void quotas_look(struct look *l);
void users_look(struct look *l);
void schemas_look(struct look *l);

/* Compares the settings of the groups that have some, or of these if the source does not tell. */
void group_settings_look(struct look *l, struct map *groups);
