/*
 * Closes the files that an earlier version, Apache Kafka or an operator has left open to other
 * users. New files are closed by the umask that main() sets.
 *
 * The group's rights stay, because Kubernetes and OpenShift give a volume to a pod by its group.
 * What belongs to another user stays as it is, such as the root of a volume. A closed folder is not
 * entered, so all this costs something only once.
 */
#pragma once

/* Closes a file, or a folder after what is in it, down to so many levels. */
void modes_close(const char *path, int levels);
/* Closes what a node keeps in a log folder. The folder itself stays open if anything else is in it,
 * because then others may need it. */
void modes_close_log_dir(const char *dir);
