/* Files of a log folder, for the tests of a start. */
#pragma once

#include <errno.h>
#include <sys/stat.h>

#include "replicas_fixture.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/strays.h"

static inline const char *in_folder(const char *name)
{
    static char path[600];
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    return path;
}

static inline bool exists(const char *name)
{
    return access(in_folder(name), F_OK) == 0;
}

static inline void write_file(const char *name, const char *text)
{
    assert_int_equal(fs_write_text(&fs_real, in_folder(name), text), 0);
}

#define FIRST_SEGMENT "t-0/00000000000000000000.log"

static inline enum folder_fate keep_none(void *arg, struct uuid topic_id, int32_t index)
{
    (void)arg;
    (void)topic_id;
    (void)index;
    return FOLDER_UNKNOWN;
}

/* Writes `batches` batches and stops cleanly. */
static inline void whole_log(int batches)
{
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 2);
    for (int i = 0; i < batches; i++)
        produce(rs, r);
    replica_unref(r);
    replicas_close(rs);
}

static inline char *text_of(const char *name)
{
    char *text;
    assert_int_equal(fs_read_text(&fs_real, in_folder(name), &text, 4096), 0);
    return text;
}
