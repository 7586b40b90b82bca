/* Looks for the former cluster at the addresses that its brokers advertised. */
#include "broker/features/backup/former.h"

#include <errno.h>
#include <stdio.h>

#include "coord/database/point_file.h"

constexpr int BROKERS_ASKED = 5; /* each lost machine costs a timeout */

int former_find(const struct restore_options *options, const char *path, const char *cluster_id,
                char address[FORMER_ADDRESS_SIZE])
{
    struct point_listeners all = {0};
    address[0] = '\0';
    if (options->read_only || options->takes_store)
        return 0;
    int err = point_file_listeners(path, BROKERS_ASKED, &all);
    if (err != 0)
        fprintf(stderr, "millrace: %s\n", all.reason);
    FOR_EACH (l, all.list.items, all.list.count)
        if (address[0] == '\0' && options->answers(l, cluster_id))
            snprintf(address, FORMER_ADDRESS_SIZE, "%.255s:%d", l->host, l->port);
    vec_deinit(&all.list);
    return err;
}

int former_check_gone(const struct restore_options *options, const char *path,
                      const char *cluster_id)
{
    char address[FORMER_ADDRESS_SIZE];
    int err = former_find(options, path, cluster_id, address);
    if (err != 0 || options->read_only)
        return err;
    if (address[0] == '\0') {
        printf("At its start, the restored cluster takes the store over, and deletes there. If you "
               "still need the former cluster, restore with --read-only instead.\n");
        return 0;
    }
    fprintf(stderr,
            "millrace: the former cluster still runs: a broker answers at %s. The restored one "
            "would delete its records in the store. Add --read-only to run beside it. To replace "
            "it, stop it first, or add --accept running-cluster\n",
            address);
    return -EBUSY;
}
