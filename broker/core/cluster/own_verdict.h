/* Collects what proto/verdict.h needs to know about this node. Any thread. */
#pragma once

#include "broker/core/config/config.h"
#include "broker/self.h"
#include "coord/controller/reach.h"
#include "coord/quorum/quorum.h"
#include "proto/verdict.h"

/* Without asking anybody. For a moment after a failure this still says that all is well. */
struct verdict own_verdict(const struct config *config, const struct self *self, struct quorum *q);
/* Adds the result of reach_roll_call(). `img` is the metadata that the report will show. */
struct verdict own_verdict_after(struct verdict v, const struct reach *reach, struct quorum *q,
                                 const struct image *img, struct arena *arena);
