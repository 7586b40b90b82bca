/* The registry of a command. Functions that return an int return an exit status. */
#pragma once

#include "broker/features/schema_client/remote.h"
#include "cli/args.h"
#include "cli/client/cluster.h"

/* It must not move while it is open. It is closed also after it failed to open. */
struct schemas {
    struct sr_session session;
    struct sr_remote *remote;
    struct arena arena;
};

/* By --registry or by the settings. Otherwise it asks the cluster for its own. */
[[nodiscard]] int schemas_open(struct schemas *r, struct cluster *c, const struct args *a);
/* By these settings alone. */
[[nodiscard]] int schemas_open_by(struct schemas *r, struct settings *s);
void schemas_close(struct schemas *r);

/* Says why the last request failed. */
int schemas_say(const struct sr_session *s, const char *fmt, ...) PRINTF(2, 3);
/* Reads SUBJECT or SUBJECT:VERSION. The version may be `latest`. */
void subject_split(const char *text, struct slice *subject, int32_t *version);
