/* The settings of a share group that are in force on this broker. */
#pragma once

#include "broker/core/config/config.h"
#include "coord/image/image.h"

enum share_reset { SHARE_RESET_LATEST, SHARE_RESET_EARLIEST, SHARE_RESET_BY_DURATION };

/* Slices belong to the image or the configuration. */
struct share_settings {
    int32_t session_ms;
    int32_t heartbeat_ms;
    int32_t assignment_interval_ms;

    int32_t lock_ms;
    int32_t handover_ms;
    int32_t delivery_limit;
    int32_t locks_max;
    enum share_reset reset;
    int64_t reset_duration_ms; /* with SHARE_RESET_BY_DURATION */
    bool read_committed;
    bool renew;

    int32_t backoff_ms;        /* 0: a record comes again at once */
    int32_t backoff_max_ms;    /* at least backoff_ms */
    int64_t delay_ms;          /* after a record's timestamp */
    struct slice delay_header; /* empty: none */
    bool by_key;               /* share.ordering=key */
    bool paused;
    bool offset_fetch; /* OffsetFetch answers the end minus the lag */

    struct slice letters_topic; /* empty: no dead letters */
    bool letters_copy;
    struct slice letters_prefix; /* of the cluster, like the next one */
    bool letters_create;
};

/* This takes about twenty look-ups. The result is the same for the same image. */
struct share_settings share_settings_of(const struct config *c, const struct image *img,
                                        struct slice group);

/* True if share.version allows share groups. `img` may be NULL. */
bool shares_enabled(const struct image *img);
