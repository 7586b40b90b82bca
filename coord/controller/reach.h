/*
 * Which nodes reached each other when they last tried (broker/core/cluster/reach_survey.h), and
 * what follows from that. Pure.
 */
#pragma once

#include <stdint.h>

#include "proto/base/slice.h"
#include "proto/base/vec.h"

constexpr int REACH_ERROR_SIZE = 120;

enum reach_answer {
    REACH_SILENT, /* the node could not be asked */
    REACH_TRIED,
};

struct reach_node {
    int32_t node_id;
    enum reach_answer answer;
    char error[REACH_ERROR_SIZE]; /* why it is silent */
};

/* A new connection got no answer. */
struct reach_cut {
    int32_t from, to;
    bool controller_port; /* else the listener between brokers */
    char error[REACH_ERROR_SIZE];
};

/* What a slow replica outside the ISR lacks, as its leader sees it. */
struct reach_backlog {
    struct uuid topic_id;
    int32_t partition, node_id;
    int64_t bytes;
    int64_t behind_ms; /* since it last showed that it had all records; huge if that is not known */
};

struct reach {
    VEC(struct reach_node) nodes; /* those that were asked */
    VEC(struct reach_cut) cuts;
    VEC(struct reach_backlog) backlogs; /* only for a restart */
};

void reach_deinit(struct reach *r);
/* Returns NULL if the node was not asked. */
const struct reach_node *reach_find(const struct reach *r, int32_t node_id);
/* A node that was not asked is silent, too. */
bool reach_is_silent(const struct reach *r, int32_t node_id);
/* Returns the first cut that keeps this node from being ready, or NULL. A peer that has a cut with
 * a third node is the sick one, so its cuts do not count. */
const struct reach_cut *reach_own_cut(const struct reach *r, int32_t node_id);
/* reach_find_backlog() needs them sorted. It returns NULL if no leader has told. */
void reach_sort_backlogs(struct reach *r);
const struct reach_backlog *reach_find_backlog(const struct reach *r, struct uuid topic_id,
                                               int32_t partition, int32_t node_id);
const char *reach_port_name(const struct reach_cut *cut);
