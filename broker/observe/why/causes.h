/*
 * What is wrong with the nodes, as sentences: the demotions of the metadata, and the troubles that
 * the nodes report. `cluster status`, `why`, `doctor` and the console all show these rows. They
 * have paths and addresses, so a client needs DESCRIBE on the cluster.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/troubles.h"
#include "proto/messages.h"
#include "proto/verdict.h"

struct causes {
    struct cause_row *rows; /* a text begins in lower case, and has no full stop */
    int32_t count;
};

/* Demotions come first, then the troubles of nodes themselves, then those with peers. `img` may be
 * NULL. Any thread. */
struct causes causes_read(const struct image *img, struct troubles *t, struct arena *arena);
/* Adds the nodes that were silent in a roll call and are no brokers, since no fence shows them. */
void causes_add_voters(struct causes *c, const struct image *img, const struct verdict_facts *facts,
                       struct arena *arena);

static inline bool cause_is_demotion(const struct cause_row *row)
{
    return slice_equals_text(row->kind, "demoted");
}
