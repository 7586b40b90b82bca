/*
 * What elections do below LEVEL_LOGS_COMPARED, when a replica may have lost records. Released
 * versions decide this way, so nothing here may change (../image/level.h). Pure.
 *
 * Such a replica leaves ISR and ELR. When the last member of both restarts uncleanly, every other
 * member has done so before. Then the last known leader replaces it in the ISR, because it has what
 * the others have, and also what it acknowledged alone. Apache Kafka elects the same replica. But a
 * leader that came back with a new disk is not used.
 *
 * The last known leader may turn out to be unable to lead. So the last member stays eligible beside
 * it, and waits until that leader has started. With a min.insync.replicas of 1 no replica can be
 * eligible. In that case the last member stays in the ISR and leads.
 */
#pragma once

#include "coord/metadata/elect.h"

/* The replica leaves ISR and ELR. But if it is the last member of both, it stays unless the last
 * known leader can take its place. `all`: it is no longer the last known leader. */
void by_order_drop(struct election *e, int32_t node_id, bool all);
/* True when the eligible replicas have to wait for the last known leader. */
bool by_order_awaits_leader(const struct election *e);
/* Makes another able replica the leader, if the topic allows unclean elections. */
void by_order_without(struct election *e, int32_t node_id);
