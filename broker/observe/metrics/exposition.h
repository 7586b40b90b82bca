/*
 * Writes metrics in the text format of Prometheus, or in OpenMetrics 1.0, which differs in few
 * places.
 *
 *   if (metric_begin(e, "name", "gauge", "help")) {
 *       metric_row(e, "name");
 *       metric_label(e, "topic", topic);
 *       metric_value(e, 5);
 *   }
 */
#pragma once

#include "proto/base/buffer.h"

struct exposition {
    struct buffer text; /* the owner may remove what was written */
    bool openmetrics;
    const char *collect; /* beginnings of names, separated by commas; NULL: every family */
    int64_t series;      /* number of rows written */
    bool labeled;        /* the current row has a label */
};

/* Returns true if a family with this prefix may have been asked for. */
bool exposition_wants(const struct exposition *e, const char *beginning);
/* Begins a family. Returns false if it was not asked for: then it must have no rows. The name of a
 * counter ends with _total. */
bool metric_begin(struct exposition *e, const char *name, const char *type, const char *help);
/* Begins a row. Its labels follow, then its value. */
void metric_row(struct exposition *e, const char *name);
/* Special characters in the value are escaped. */
void metric_label(struct exposition *e, const char *name, struct slice value);
void metric_label_number(struct exposition *e, const char *name, int64_t value);
void metric_value(struct exposition *e, int64_t value);
void metric_real(struct exposition *e, double value);

/* Writes a family with one row and no labels. */
void metric_one(struct exposition *e, const char *name, const char *type, const char *help,
                double value);

/* Writes name="value" and nothing else. */
void label_write(struct buffer *out, const char *name, struct slice value);

struct metric_family {
    const char *name, *type, *help;
};

/* Families that have the same rows, for example one for each partition. row() writes one row, or
 * nothing. Tables may be long, so they are written in pieces. */
struct metric_table {
    const struct metric_family *families;
    int families_count;
    size_t rows;
    void (*row)(const void *arg, int family, size_t row, struct exposition *e);
    const void *arg;
    bool by_partition; /* the rows have a label `partition` */
};

struct metric_place {
    int family;
    size_t row;
    bool begun;
};

/* Goes on at *at, until e->text has `bytes` or the table ends. Returns true at the end. */
bool metric_table(struct exposition *e, const struct metric_table *t, struct metric_place *at,
                  size_t bytes);
