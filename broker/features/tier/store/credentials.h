/*
 * The keys for S3. The first source that is set counts, in the order of AWS's SDKs: the node's
 * settings, the environment, a web identity, the profile, the container's role, the instance's
 * role. The last one counts only with remote.storage.instance.role=true.
 */
#pragma once

#include "broker/core/config/config.h"
#include "broker/core/net/web.h"
#include "broker/features/tier/store/sigv4.h"
#include "replication/tier/store.h"

struct credentials;

/* Chooses the source, and asks no service. Returns NULL and the reason if there is none. */
[[nodiscard]] struct credentials *credentials_new(const struct config *c, const char *region,
                                                  struct web *web, char reason[STORE_REASON_SIZE]);
void credentials_free(struct credentials *k);
const char *credentials_source(const struct credentials *k); /* for people */

/* May ask a service, and blocks then. It renews keys before they expire, and keeps the old ones
 * while that fails. `wall_ms` is the store's time. A reason has no secret. Any thread. */
[[nodiscard]] bool credentials_get(struct credentials *k, int64_t wall_ms, struct aws_keys *out,
                                   char reason[STORE_REASON_SIZE]);
/* The store has refused these keys. Returns true if the source has others now. */
bool credentials_refused(struct credentials *k, int64_t wall_ms, const struct aws_keys *keys);
/* Whether the last question for keys has failed in a way that may pass. */
bool credentials_source_is_busy(const struct credentials *k);
