/*
 * Checksums of the pages of metadata.db. SQLite has none, so a bit that flips on the disk would
 * reach clients as an offset, and other nodes in a snapshot.
 *
 * The database is built anew at every start, and only this process writes it. So the checksums stay
 * in memory, 4 bytes for each page, and the file is an ordinary one for other programs. A page that
 * is read with another checksum than it was written with stops the process.
 */
#pragma once

struct page_checks;

/* For one database. Free it after the last connection that uses it was closed. */
struct page_checks *page_checks_new(void);
void page_checks_free(struct page_checks *checks);
/* The name of the VFS, for sqlite3_open_v2(). Its connections may be on any thread. */
const char *page_checks_vfs(const struct page_checks *checks);
