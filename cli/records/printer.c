/* Collects the text of records, and writes it. */
#include "cli/records/printer.h"

#include <errno.h>
#include <unistd.h>

#include "proto/base/clock.h"

constexpr int FLUSH_BYTES = 256 << 10;

void printer_flush(struct printer *p)
{
    size_t done = 0;
    while (done < p->out.size && p->error == 0) {
        ssize_t n = write(STDOUT_FILENO, p->out.data + done, p->out.size - done);
        if (n < 0 && errno != EINTR)
            p->error = errno;
        done += n > 0 ? (size_t)n : 0;
    }
    buffer_clear(&p->out);
    /* The reader of the output, such as `head`, may exit while no records come. */
    struct pollfd reader = {.fd = STDOUT_FILENO};
    if (p->error == 0 && poll(&reader, 1, 0) > 0 && (reader.revents & POLLERR) != 0)
        p->error = EPIPE;
}

static void envelope_print(struct printer *p, const struct shown *record)
{
    struct buffer line = {0};
    (p->envelope ? format_write_envelope : format_write_json)(record, &line);
    if (p->format.show)
        text_show(&p->out, buffer_slice(&line), true);
    else
        buffer_append_slice(&p->out, buffer_slice(&line));
    buffer_append(&p->out, p->end, strlen(p->end));
    buffer_deinit(&line);
}

bool printer_print(void *arg, const struct shown *record)
{
    struct printer *p = arg;
    struct shown decoded;
    if (p->decoding.decoder != nullptr) {
        decoded = *record;
        record = &decoded;
        if (decoding_apply(&p->decoding, &decoded) != STATUS_DONE) {
            printer_flush(p);
            p->error = ECANCELED;
            return false;
        }
    }
    if (p->envelope || p->json)
        envelope_print(p, record);
    else
        format_write(&p->format, record, &p->out);
    if (p->unbuffered || p->out.size > FLUSH_BYTES)
        printer_flush(p);
    p->printed_ms = clock_monotonic_ms();
    return --p->left != 0 && p->error == 0;
}

/* Appends a delimiter to a form. A % in it is text. */
static void delimiter_add(struct buffer *form, const char *token, const char *delimiter)
{
    buffer_printf(form, "%s", token);
    for (; *delimiter != '\0'; delimiter++)
        buffer_printf(form, "%s%c", *delimiter == '%' ? "%" : "", *delimiter);
}

/* Makes the form that -K, -O and -D stand for. */
static char *usual_form(const struct args *a)
{
    const char *key = arg(a, "key-delimiter"), *end = arg(a, "delimiter");
    struct buffer form = {0};
    if (key != nullptr)
        delimiter_add(&form, "%k", key);
    if (arg(a, "offsets") != nullptr)
        delimiter_add(&form, "%o", key != nullptr ? key : " ");
    delimiter_add(&form, "%s", end != nullptr ? end : "\\n");
    char *text = slice_to_text(buffer_slice(&form));
    buffer_deinit(&form);
    return text;
}

int printer_read(struct cluster *c, const struct args *a, struct printer *p)
{
    char *form = arg(a, "format") != nullptr ? mem_strdup(arg(a, "format")) : usual_form(a);
    const char *end = c->json ? nullptr : arg(a, "delimiter");
    char wrong;
    *p = (struct printer){.json = c->json,
                          .envelope = arg(a, "envelope") != nullptr,
                          .unbuffered = arg(a, "unbuffered") != nullptr,
                          .end = mem_strdup(end != nullptr ? end : "\n")};
    escapes_replace(p->end);
    p->format.null = arg(a, "null") != nullptr ? "NULL" : nullptr;
    p->format.show = isatty(STDOUT_FILENO);
    p->printed_ms = clock_monotonic_ms();
    int status = arg_number(a, "count", 1, INT64_MAX, &p->left);
    if (status == STATUS_DONE)
        status = arg_number(a, "timeout", 1, INT32_MAX, &p->timeout_ms);
    if (status == STATUS_DONE && format_read(&p->format, form, &wrong) < 0)
        status = wrong == '\0' ? say(STATUS_USAGE, "a %% ends the format: write %%%%")
                               : say(STATUS_USAGE, "%%%c in the format is not known", wrong);
    free(form);
    if (status == STATUS_DONE && arg(a, "decode") != nullptr)
        status = decoding_start(&p->decoding, c, a);
    return status;
}

int printer_patience_ms(const struct printer *p, int wait_ms)
{
    if (p->timeout_ms == 0)
        return wait_ms;
    int64_t left_ms = p->printed_ms + p->timeout_ms - clock_monotonic_ms();
    return (int)MIN(MAX(left_ms, 0), wait_ms);
}

int printer_end(struct printer *p, int status)
{
    printer_flush(p);
    format_deinit(&p->format);
    buffer_deinit(&p->out);
    free(p->end);
    int decoded = decoding_end(&p->decoding);
    /* EPIPE, as with `head`, is no error. */
    if (p->error != 0 && p->error != EPIPE && p->error != ECANCELED)
        return say(STATUS_REFUSED, "cannot write the output: %s", strerror(p->error));
    return status != STATUS_DONE ? status : decoded;
}
