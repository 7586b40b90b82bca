/* Reports each problem that millrace mirror status has. */
#include "cli/admin/doctor.h"

void doctor_mirrors(struct doctor *d)
{
    struct describe_mirrors_request in = {.mirror = SLICE_NULL};
    struct describe_mirrors_response out = {0};
    struct cluster_node *asked = nullptr;
    FOR_EACH (node, d->cluster->nodes.items, d->cluster->nodes.count)
        asked = asked == nullptr && node->channel != nullptr ? node : asked;
    if (asked == nullptr || !doctor_ask(d, asked, API_DESCRIBE_MIRRORS, &in, &out))
        return;
    /* The check of the disks has said that this user may not describe the cluster. */
    if (out.error_code != ERR_NONE && out.error_code != ERR_CLUSTER_AUTHORIZATION_FAILED)
        doctor_tell(d, d->bad > 0 ? FINDING_NOTE : FINDING_BAD, "mirror", nullptr,
                    "the mirrors were not checked: %s", error_name(out.error_code));
    FOR_EACH (m, out.mirrors, out.mirrors_count) {
        int before = d->bad;
        FOR_EACH (it, m->findings, m->findings_count)
            if (it->problem)
                doctor_tell(d, FINDING_BAD, "mirror", nullptr, "mirror " SLICE_FMT ": " SLICE_FMT,
                            SLICE_ARG(m->name), SLICE_ARG(it->sentence));
        if (d->bad == before)
            doctor_tell(d, FINDING_GOOD, "mirror", nullptr, "mirror " SLICE_FMT " has no problem",
                        SLICE_ARG(m->name));
    }
}
