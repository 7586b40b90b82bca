/*
 * One page of a list: page_start(), page_add() for each item, page_open(), the rows, page_close().
 *
 * The cursor names the last row, not its place. So nothing is skipped if rows before it go away.
 */
#pragma once

#include "broker/console/call.h"

struct page_row {
    int64_t order;     /* rows are sorted by order, name and index */
    struct slice name; /* `filter` looks here */
    int32_t index;
    const void *item;
};

struct page {
    struct call *call;
    struct slice filter;
    int sort; /* which of the sorts; 0 is by name */
    bool descending;
    size_t limit;
    struct page_row after; /* its name is null on the first page */
    VEC(struct page_row) all;
    /* set by page_open() */
    struct page_row *rows;
    size_t count;
};

/* `sorts` is "name, -name, size, -size" or the like; NULL: the list has one order. */
struct page page_start(struct call *c, const char *sorts);
bool page_wants(const struct page *p, struct slice name);
/* Makes a name for an item that has several texts. */
struct slice page_join(const struct page *p, const struct slice *texts, size_t count);
void page_add(struct page *p, struct slice name, int32_t index, const void *item);
/* Sorts and cuts, and writes the answer up to its first item. The caller may have begun it with
 * keys of its own. */
void page_open(struct page *p);
/* Ends the answer, and frees the page. */
void page_close(struct page *p);
