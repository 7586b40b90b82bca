/* Messages to people, and the exit status that goes with them. */
#include "cli/output/say.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/json.h"
#include "proto/base/utf8.h"
#include "proto/errors.h"
#include "proto/text/progress.h"

static void print(const char *fmt, va_list args, int16_t error_code, struct slice message)
{
    char text[2048];
    struct buffer line = {0};
    vsnprintf(text, sizeof(text), fmt, args);
    text_show(&line, slice_from_text(text), true);
    if (error_code != ERR_NONE)
        buffer_printf(&line, ": %s", error_name(error_code));
    if (message.size > 0) {
        buffer_printf(&line, ": ");
        text_show(&line, message, true);
    }
    progress_clear();
    fflush(stdout);
    fprintf(stderr, "millrace: " SLICE_FMT "\n", SLICE_ARG(buffer_slice(&line)));
    buffer_deinit(&line);
}

int say(enum status status, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    print(fmt, args, ERR_NONE, SLICE_NULL);
    va_end(args);
    return (int)status;
}

void say_given_again(struct slice what)
{
    say(STATUS_DONE, SLICE_FMT " is given again, so its earlier value has no effect",
        SLICE_ARG(what));
}

int say_unread(const char *path, const char *error)
{
    return error == nullptr ? STATUS_DONE : say(STATUS_USAGE, "cannot read %s: %s", path, error);
}

static enum status status_of(int16_t error_code)
{
    switch (error_code) {
    case ERR_TOPIC_AUTHORIZATION_FAILED:
    case ERR_GROUP_AUTHORIZATION_FAILED:
    case ERR_CLUSTER_AUTHORIZATION_FAILED:
    case ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
    case ERR_SASL_AUTHENTICATION_FAILED:
        return STATUS_DENIED;
    default:
        return STATUS_REFUSED;
    }
}

/* Returns a hint for an error that the broker sent without a message. */
static struct slice way_out(int16_t error_code)
{
    switch (error_code) {
    case ERR_UNKNOWN_TOPIC_OR_PARTITION:
        return SLICE("it does not exist. See millrace topic list");
    case ERR_GROUP_ID_NOT_FOUND:
        return SLICE("it does not exist. See millrace group list");
    case ERR_TRANSACTIONAL_ID_NOT_FOUND:
        return SLICE("it does not exist. See millrace transaction list");
    case ERR_NON_EMPTY_GROUP:
        return SLICE("it has members. Stop them first");
    case ERR_TOPIC_AUTHORIZATION_FAILED:
    case ERR_GROUP_AUTHORIZATION_FAILED:
    case ERR_CLUSTER_AUTHORIZATION_FAILED:
    case ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
        return SLICE("this user needs an ACL for it. millrace acl allow adds one");
    default:
        return SLICE_NULL;
    }
}

int say_refused(int16_t error_code, struct slice message, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    print(fmt, args, error_code, message.size > 0 ? message : way_out(error_code));
    va_end(args);
    return (int)status_of(error_code);
}

bool say_confirmed(const char *fmt, ...)
{
    char answer[16] = "";
    va_list args;
    if (!isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return false;
    fflush(stdout);
    va_start(args, fmt);
    vfprintf(stderr, fmt, args);
    va_end(args);
    fputs(" [y/N] ", stderr);
    return fgets(answer, sizeof(answer), stdin) != nullptr &&
           (answer[0] == 'y' || answer[0] == 'Y');
}

void json_print(struct buffer *b)
{
    struct buffer shown = {0};
    buffer_append(b, "\n", 1);
    if (isatty(STDOUT_FILENO))
        text_show(&shown, buffer_slice(b), true);
    else
        buffer_append_slice(&shown, buffer_slice(b));
    fwrite(shown.data, 1, shown.size, stdout);
    buffer_deinit(&shown);
    buffer_deinit(b);
}

void json_end(struct buffer *b)
{
    json_close(b, '}');
    json_print(b);
}

void json_key_bool(struct buffer *b, const char *key, bool value)
{
    json_key(b, key);
    json_bool(b, value);
}

void json_key_known(struct buffer *b, const char *key, int64_t value)
{
    if (value >= 0)
        json_key_number(b, key, value);
    else
        json_key_text(b, key, SLICE_NULL);
}

void line_print(struct slice text)
{
    struct buffer b = {0};
    text_show(&b, text, false);
    printf(SLICE_FMT "\n", SLICE_ARG(buffer_slice(&b)));
    buffer_deinit(&b);
}
