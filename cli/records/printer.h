/* Prints records on standard output, as the options of `consume` say. */
#pragma once

#include "cli/args.h"
#include "cli/client/cluster.h"
#include "cli/records/decoding.h"

struct printer {
    struct records_format format;
    bool json, envelope, unbuffered;
    char *end;                      /* behind each envelope */
    int64_t left;                   /* records that are still wanted */
    int64_t timeout_ms, printed_ms; /* the longest time without a record; 0: any */
    struct buffer out;
    struct decoding decoding;
    int error; /* of writing, or ECANCELED; a record may be missing, so nothing is committed */
};

/* These two return an exit status. printer_end() passes `status` on, unless writing has failed. */
[[nodiscard]] int printer_read(struct cluster *c, const struct args *a, struct printer *p);
[[nodiscard]] int printer_end(struct printer *p, int status);

/* `arg` is the printer. Returns false if no further record is wanted. */
bool printer_print(void *arg, const struct shown *record);
void printer_flush(struct printer *p);
/* How long to wait for records, at most wait_ms. 0: --timeout has passed. */
int printer_patience_ms(const struct printer *p, int wait_ms);
