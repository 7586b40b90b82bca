/*
 * A thread of each log folder deletes the folders of its removed replicas.
 *
 * The folders' names end with -delete. If the process stops before a folder is deleted, the next
 * start deletes it.
 */
#pragma once

struct replicas;

/* Deletes `folder`, which is in a log folder, later. While the logs are not loaded, it is deleted
 * at once. Takes ownership of the string, which is on the heap. Any thread. */
void remover_add(struct replicas *rs, char *folder);
/* The node stops: no deletion begins later than two seconds from now. */
void remover_stop(struct replicas *rs);
bool remover_has_time(const struct replicas *rs);
