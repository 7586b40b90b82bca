/*
 * Lets libraft keep its folder on any file system that can sync and rename a file.
 *
 * libraft 0.22.1 writes a snapshot to a file without a name (O_TMPFILE), and then makes a hard link
 * to it through /proc. NFS, FUSE and older overlayfs have no such files. It also refuses most file
 * systems that lack O_DIRECT. So the linker sends those three functions here (--wrap), as it does
 * for aio.c. A shared libraft, which only a build with AddressSanitizer may use, keeps its own.
 */
#pragma once

/* Returns -errno of the last attempt to write a snapshot in this process, or 0. libraft keeps the
 * reason to itself. Any thread. */
int raft_files_snapshot_error(void);
