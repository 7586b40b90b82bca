/*
 * Prints the records of a partition's folder, in the form that `produce --json` reads.
 *
 * The folder is read twice. The first pass learns which transactions were committed, the second one
 * prints. Both count the transactions in the order in which they begin.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/records/folder.h"
#include "cli/records/format.h"
#include "proto/base/map.h"

constexpr int BODY_BYTES_MAX = 1 << 30;

enum outcome { UNKNOWN, COMMITTED, ABORTED };

struct dump {
    struct slice topic;
    int32_t partition;
    int64_t from, to;
    bool prints, terminal;
    VEC(enum outcome) outcomes; /* of each transaction */
    size_t begun;               /* transactions in this pass */
    struct map open;            /* producer id -> number of its transaction + 1 */
    int64_t printed, first, last, unknown, damages;
    struct buffer scratch, line;
};

/* The folder's name is TOPIC-N, TOPIC-N.ID-stray or TOPIC-N.ID-deleted. The id has no dot. */
static void name_read(struct dump *d, const char *path)
{
    size_t size = strlen(path);
    while (size > 1 && path[size - 1] == '/')
        size--;
    const char *slash = memrchr(path, '/', size), *name = slash != nullptr ? slash + 1 : path;
    size -= (size_t)(name - path);
    const char *dot = memrchr(name, '.', size);
    if (dot != nullptr && size > 8 &&
        (memcmp(name + size - 6, "-stray", 6) == 0 || memcmp(name + size - 8, "-deleted", 8) == 0))
        size = (size_t)(dot - name);
    const char *dash = memrchr(name, '-', size);
    d->topic = slice_of(name, dash != nullptr ? (size_t)(dash - name) : size);
    d->partition = dash != nullptr ? (int32_t)strtol(dash + 1, nullptr, 10) : -1;
}

static enum outcome outcome_of(struct dump *d, struct slice batch, const struct batch_header *h)
{
    struct control_record marker;
    size_t number = (uintptr_t)map_find(&d->open, MAP_KEY(h->producer_id));
    if (number == 0) {
        number = ++d->begun;
        map_put(&d->open, MAP_KEY(h->producer_id), (void *)(uintptr_t)number);
    }
    if (number > d->outcomes.count)
        vec_push(&d->outcomes, UNKNOWN);
    enum outcome *outcome = &d->outcomes.items[number - 1];
    if (batch_is_control(h)) {
        map_remove(&d->open, MAP_KEY(h->producer_id));
        if (batch_control_decode(batch, &marker) == 0)
            *outcome = marker.type == CONTROL_COMMIT ? COMMITTED : ABORTED;
    }
    return *outcome;
}

static void record_print(struct dump *d, const struct shown *record)
{
    struct buffer safe = {0};
    buffer_clear(&d->line);
    format_write_json(record, &d->line);
    if (d->terminal)
        text_show(&safe, buffer_slice(&d->line), true);
    struct slice text = buffer_slice(d->terminal ? &safe : &d->line);
    fwrite(text.data, 1, text.size, stdout);
    putchar('\n');
    buffer_deinit(&safe);
    d->first = d->printed++ == 0 ? record->offset : d->first;
    d->last = record->offset;
}

static int on_batch(void *arg, struct slice batch, const struct batch_header *h)
{
    struct dump *d = arg;
    enum outcome outcome = batch_is_transactional(h) ? outcome_of(d, batch, h) : COMMITTED;
    if (!d->prints || batch_is_control(h) || outcome == ABORTED)
        return STATUS_DONE;
    struct slice body = SLICE("");
    struct record r;
    int rc = batch_body(batch, h, BODY_BYTES_MAX, &d->scratch, &body);
    struct record_iter it = record_iter(body);
    while (rc >= 0 && (rc = record_next(&it, &r)) > 0) {
        struct shown record = {.topic = d->topic,
                               .partition = d->partition,
                               .offset = h->base_offset + r.offset_delta,
                               .timestamp = record_timestamp(h, &r),
                               .key = r.key,
                               .value = r.value,
                               .headers = r.headers};
        if (record.offset < d->from || record.offset >= d->to)
            continue;
        if (outcome == COMMITTED)
            record_print(d, &record);
        d->unknown += outcome == UNKNOWN;
    }
    if (rc < 0) {
        d->damages++;
        (void)say(STATUS_REFUSED, "cannot read the batch at offset %" PRId64, h->base_offset);
    }
    return ferror(stdout) ? say(STATUS_REFUSED, "cannot write: %s", strerror(errno)) : STATUS_DONE;
}

static void on_damage(void *arg, const char *file, int64_t position, int64_t end)
{
    struct dump *d = arg;
    map_deinit(&d->open); /* their markers may have been here */
    d->open = (struct map){0};
    d->damages += d->prints;
    if (d->prints)
        (void)say(STATUS_REFUSED, "bytes %" PRId64 " to %" PRId64 " of %s are damaged", position,
                  end - 1, file);
}

static int pass(struct dump *d, const struct folder *f, bool prints)
{
    d->prints = prints;
    d->begun = 0;
    int status = folder_read(f, &(struct folder_visitor){d, on_batch, on_damage});
    map_deinit(&d->open);
    d->open = (struct map){0};
    return status;
}

static int summary_tell(const struct dump *d)
{
    if (fflush(stdout) != 0)
        return say(STATUS_REFUSED, "cannot write: %s", strerror(errno));
    if (d->unknown > 0)
        (void)say(STATUS_DONE,
                  "left out %" PRId64 " records whose transactions do not end in this folder",
                  d->unknown);
    enum status status = d->damages > 0 ? STATUS_REFUSED : STATUS_DONE;
    if (d->printed == 0)
        return say(status, "printed no records");
    return say(status, "printed %" PRId64 " records, from offset %" PRId64 " to %" PRId64,
               d->printed, d->first, d->last);
}

int run_dump(struct cluster *c, const struct args *a)
{
    (void)c;
    struct dump d = {.to = INT64_MAX, .terminal = isatty(STDOUT_FILENO)};
    struct folder f = {0};
    int status = arg_number(a, "from", 0, INT64_MAX, &d.from);
    if (status == STATUS_DONE)
        status = arg_number(a, "to", 0, INT64_MAX, &d.to);
    if (status == STATUS_DONE)
        status = folder_open(&f, a->words.items[0]);
    name_read(&d, a->words.items[0]);
    d.from = MAX(d.from, f.start_offset);
    if (status == STATUS_DONE)
        status = pass(&d, &f, false);
    if (status == STATUS_DONE)
        status = pass(&d, &f, true);
    if (status == STATUS_DONE)
        status = summary_tell(&d);
    folder_close(&f);
    vec_deinit(&d.outcomes);
    buffer_deinit(&d.scratch);
    buffer_deinit(&d.line);
    return status;
}
