/* Changes of mirrors. */
#include "broker/observe/audit/entry.h"

/* `check` changes nothing, but lets a node connect to an address. The keys of users stay secret. */
AUDIT(alter_mirror)
{
    static const char *const DETAILS[][2] = {{"check", "its source was checked"},
                                             {"create", "it was created"},
                                             {"set", "its settings were changed"},
                                             {"pause", "it was paused"},
                                             {"resume", "it was resumed"},
                                             {"promote", "a promotion was requested"},
                                             {"back", "the way back was begun"},
                                             {"back-seal", "topics were sealed for the way back"},
                                             {"back-undo", "topics take writes again"},
                                             {"back-follow", "topics went back to the source"},
                                             {"delete", "it was deleted"},
                                             {"failover", "it failed over"},
                                             {"failover-consistent", "it failed over"},
                                             {"failback", "topics follow again"},
                                             {"reverse", "the sides were changed"},
                                             {"source-users", "users were imported"},
                                             {"users", "users were imported"}};
    const char *details = "it was changed";
    if (memmem(in->action.data, in->action.size, "-dry-run", 8) != nullptr)
        details = "a change was tried with --dry-run";
    if (slice_equals_text(in->action, "compare"))
        return;
    for (size_t i = 0; i < ARRAY_COUNT(DETAILS); i++)
        details = slice_equals_text(in->action, DETAILS[i][0]) ? DETAILS[i][1] : details;
    audit_add(&a->change, "action=" SLICE_FMT, SLICE_ARG(in->action));
    if (in->source.size > 0)
        audit_add(&a->change, "source=" SLICE_FMT, SLICE_ARG(in->source));
    if (in->fence || in->force)
        audit_add(&a->change, in->fence ? "fence=true" : "force=true");
    FOR_EACH (it, in->settings, in->settings_count)
        audit_add(&a->change, SLICE_FMT "=" SLICE_FMT, SLICE_ARG(it->name), SLICE_ARG(it->value));
    FOR_EACH (it, in->topics, in->topics_count)
        audit_add(&a->change, "topic=" SLICE_FMT, SLICE_ARG(*it));
    FOR_EACH (it, in->users, in->users_count)
        audit_add(&a->change, "user=" SLICE_FMT, SLICE_ARG(it->name));
    audit_entry(a, out->error_code, "mirror", in->mirror, details);
}

/* It changes nothing, but the keys of users leave the cluster. */
AUDIT(mirror_facts)
{
    if (!in->wants_users)
        return;
    audit_add(&a->change, "users=%d", MAX(out->users_count, 0));
    audit_entry(a, out->error_code, "cluster", SLICE(""), "another cluster read the keys of users");
}
