/* How a feature attaches to a node: it fills a struct subsystem, and has a row in subsystems.def. */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/net/net.h"
#include "broker/self.h"
#include "coord/quorum/quorum.h"
#include "replication/replicas.h"

/* The parts of the core that features and observers use. It is constant, and may be copied. */
struct services {
    const struct config *config;
    struct self *self;
    struct net *net;
    struct server *server;
    struct quorum *quorum;
    struct replicas *replicas;
    struct wiring *wiring;
    struct peers *peers;
    struct groups *groups;
    struct work_queue *scans; /* reads of whole tables */
    struct budget *memory;    /* client.memory.max.bytes */
    struct subsystems *subsystems;
};

/* The steps of a node's stop, on the main thread. All subsystems take one before the next. */
enum stop_step {
    STOP_DRAIN,  /* the node still leads and serves; the handover comes next */
    STOP_CANCEL, /* clients are gone: end the waits that may hold up the console or `why` */
    STOP_WORK,   /* those have stopped, but the core still runs: end threads and timers */
    STOP_DETACH, /* no other hook is called any more; the replicas are closed next */
    STOP_FREE,   /* the network threads have run their last messages */
    STOP_STEPS
};

/* Each hook may be NULL. */
struct subsystem {
    /* The core runs, but has no logs or clients yet. Returns 0, or -errno after logging it. If
     * *state stays NULL, the feature is off, and no hook that takes the state is called. */
    int (*start)(const struct services *services, void **state);
    /* A new image, before the replicas get it. Mostly on the QUORUM thread: it must not wait. */
    void (*published)(void *state, const struct image *img);
    /* The replicas have the roles of this image. On one BACKGROUND thread, until STOP_WORK. */
    void (*applied)(void *state, const struct image *img);
    /* See quorum_callbacks.groups_changed. */
    void (*groups_changed)(void *state, const struct slice *ids, size_t count);
    void (*stop[STOP_STEPS])(void *state);
};

#define SUBSYSTEM(name, hooks, ...) extern const struct subsystem hooks;
#include "broker/subsystems.def"
#undef SUBSYSTEM

enum {
#define SUBSYSTEM(name, ...) SUBSYSTEM_##name,
#include "broker/subsystems.def"
#undef SUBSYSTEM
    SUBSYSTEMS_COUNT
};

extern const struct subsystem *const SUBSYSTEMS[SUBSYSTEMS_COUNT];

/* The states on one node, by name and by row. They are constant after the start. */
struct subsystems {
    union {
        struct {
#define SUBSYSTEM(name, hooks, type, ...) type *name;
#include "broker/subsystems.def"
#undef SUBSYSTEM
        };
        void *states[SUBSYSTEMS_COUNT];
    };
    struct mutex lock; /* held during applied() */
    bool stopped;      /* guarded by lock */
};

/* Runs the next statement for each row `i` that has this hook. */
#define FOR_EACH_HOOK(i, hook)                                                                     \
    for (int i = 0; i < SUBSYSTEMS_COUNT; i++)                                                     \
        if (SUBSYSTEMS[i]->hook != NULL)

/* Calls a hook that takes the state, for each subsystem that is on. */
#define SUBSYSTEMS_CALL(all, hook, ...)                                                            \
    FOR_EACH_HOOK (row_, hook)                                                                     \
        if ((all)->states[row_] != NULL)                                                           \
    SUBSYSTEMS[row_]->hook((all)->states[row_], __VA_ARGS__)

int subsystems_start(const struct services *services) MUST_CHECK;
void subsystems_applied(struct subsystems *all, const struct image *img);
void subsystems_stop(struct subsystems *all, enum stop_step step);
