/* What restores leave in the metadata. All are ordinary settings, so older nodes carry them
 * along. */
#pragma once

/* A setting of RESOURCE_TIER: the time of the backup or restore point that the cluster came
 * from. */
#define RESTORED_FROM_MS "restored.from.ms"
/* Another one: a checksum of which node got which records. */
#define RESTORED_PLAN "restored.plan"

/* When a topic came back; for its retention, no record is older than that. A restore of the
 * cluster sets it on RESOURCE_TIER instead, for all topics that have no value of their own. */
#define RETENTION_FROM_MS "retention.from.ms"

/* A topic has this value, and max.message.bytes=0, until `millrace topic restore` has filled it.
 * The setting has no effect meanwhile, because the topic is not compacted. */
#define UNFINISHED_SETTING "delete.retention.ms"
#define UNFINISHED_VALUE   "9223372036854775806"
