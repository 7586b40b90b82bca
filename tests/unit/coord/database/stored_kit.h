/* A state machine whose database must give the same state back after each command. */
#pragma once

#include <unistd.h>

#include "../metadata/metadata_kit.h"
#include "coord/database/database.h"

struct node {
    char dir[64];
    struct database *database;
    struct kit k;
};

static inline enum error_code stored(struct node *n, enum error_code err)
{
    database_apply(n->database, n->k.index, &n->k.changes, kit_image(&n->k));
    struct metadata *loaded = database_load(n->database);
    assert_int_equal(metadata_digest(loaded), metadata_digest(n->k.m));
    metadata_free(loaded);
    return err;
}

#define RUN(n, name, ...) stored(n, KIT_RUN(&(n)->k, name, &(struct name){__VA_ARGS__}))

/* Returns a cluster of one broker. tear_down() frees it. */
static inline struct node *node_new(void)
{
    struct node *n = calloc(1, sizeof(*n));
    char path[128];
    strcpy(n->dir, "stored-test-XXXXXX");
    assert_non_null(mkdtemp(n->dir));
    snprintf(path, sizeof(path), "%s/metadata.db", n->dir);
    assert_int_equal(database_open(path, nullptr, nullptr, &n->database), 0);
    kit_init(&n->k);
    assert_int_equal(RUN(n, form_cluster, .cluster_id = SLICE("c"), .level = LEVEL_NOW), ERR_NONE);
    assert_int_equal(stored(n, kit_register(&n->k, 1, 1, -1, nullptr)), ERR_NONE);
    assert_int_equal(stored(n, KIT_UNFENCE(&n->k, 1)), ERR_NONE);
    return n;
}

static inline int tear_down(void **state)
{
    struct node *n = *state;
    char command[128];
    database_close(n->database);
    kit_deinit(&n->k);
    snprintf(command, sizeof(command), "rm -r %s", n->dir);
    free(n);
    return system(command);
}
