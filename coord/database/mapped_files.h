/*
 * SQLite maps the index of its write-ahead log into memory, and gives that file room by writing one
 * byte in each 4 KiB. That is too little if the file system has smaller blocks. On a full disk, the
 * first write to the memory would then end the process with SIGBUS.
 */
#pragma once

/* From now on, SQLite allocates all blocks that it maps for writing, or its call fails. This holds
 * for the whole process. Call it before a database is opened. */
void mapped_files_allocate(void);
