/*
 * The groups that want to join here while they may still be at the source. Pure.
 *
 *   first join -> WAITING -> the copy finds the group empty there, and has its last offsets -> OPEN
 *
 * Nothing is copied into an open group. Entries expire, because by then the group has stored its
 * members, or has stopped asking.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/map.h"

struct gate {
    struct map groups;
    size_t bytes;
};

struct gate_group {
    struct slice id;
    bool open;
    int64_t waited_ms;
    const char *held; /* why its queues are not ready; NULL: they are */
};

enum gate_answer { GATE_OPEN, GATE_WAIT, GATE_FIRST_WAIT };

void gate_deinit(struct gate *g);
enum gate_answer gate_knock(struct gate *g, struct slice id, int64_t now_ms);
void gate_open(struct gate *g, struct slice id, int64_t now_ms);
void gate_forget(struct gate *g, struct slice id); /* it must have an entry */
/* Drops expired entries, and copies the others to the arena. */
struct gate_group *gate_list(struct gate *g, int64_t now_ms, struct arena *arena, size_t *count);
