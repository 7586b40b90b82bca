/* Errors, rights and the answer of a call. */
#include "broker/console/call.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/console/login.h"
#include "broker/core/access/acl/permits.h"
#include "broker/core/access/principal.h"
#include "coord/image/image_access.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "proto/base/utf8.h"
#include "proto/codec.h"

constexpr int UNCHARGED_BYTES = 65536;
constexpr int KEPT_BYTES_MAX = 256 << 10; /* of a stream's buffer, between two pieces */
constexpr int SILENCE_MS =
    2000; /* then a blank line keeps proxies open, and detects lost clients */
constexpr int PAUSE_MS_MAX = 100;
constexpr int REFUSAL_EVERY_MS = 600000;
constexpr int GZIP_BYTES_MIN = 1024;
constexpr int GZIP_LEVEL = 1;

/* --- Errors --- */

static const struct known_error {
    enum error_code err;
    int status;
    const char *message; /* if the broker sends none */
} KNOWN[] = {
    {ERR_SASL_AUTHENTICATION_FAILED, 401, "Please log in."},
    {ERR_TOPIC_AUTHORIZATION_FAILED, 403, "The ACLs do not allow you to do this with the topic."},
    {ERR_GROUP_AUTHORIZATION_FAILED, 403, "The ACLs do not allow you to do this with the group."},
    {ERR_CLUSTER_AUTHORIZATION_FAILED, 403, "The ACLs do not allow you to do this in the cluster."},
    {ERR_TOPIC_DELETION_DISABLED, 403, "Topics cannot be deleted: delete.topic.enable is false."},
    {ERR_UNKNOWN_TOPIC_OR_PARTITION, 404, "There is no such topic or partition."},
    {ERR_UNKNOWN_TOPIC_ID, 404, "The topic was deleted."},
    {ERR_GROUP_ID_NOT_FOUND, 404, "There is no such group."},
    {ERR_BROKER_ID_NOT_REGISTERED, 404, "There is no such broker."},
    {ERR_RESOURCE_NOT_FOUND, 404, "It does not exist."},
    {ERR_TOPIC_ALREADY_EXISTS, 409, "The topic already exists."},
    {ERR_NON_EMPTY_GROUP, 409, "The group has members. Stop its consumers first."},
    {ERR_UNKNOWN_MEMBER_ID, 409, "The group has members. Stop its consumers first."},
    {ERR_OPERATION_NOT_ATTEMPTED, 409, "Another operation is under way."},
    {ERR_NO_REASSIGNMENT_IN_PROGRESS, 409, "The partition is not being moved."},
    {ERR_MESSAGE_TOO_LARGE, 413, "The message is larger than the topic's max.message.bytes."},
    {ERR_THROTTLING_QUOTA_EXCEEDED, 429, "You have exceeded a quota. Try again later."},
    {ERR_UNKNOWN_SERVER_ERROR, 500, "The broker had an internal error. See its log."},
    {ERR_UNSUPPORTED_VERSION, 503, "A broker runs an older version. Finish the upgrade first."},
    {ERR_BROKER_NOT_AVAILABLE, 503, "The responsible broker does not answer."},
    {ERR_LEADER_NOT_AVAILABLE, 503, "A partition has no leader now."},
    {ERR_NOT_ENOUGH_REPLICAS, 503, "Fewer replicas are in sync than min.insync.replicas."},
    {ERR_REQUEST_TIMED_OUT, 504, "The request timed out. A change may still take effect."},
};

static struct known_error known(enum error_code err)
{
    FOR_EACH (k, KNOWN, ARRAY_COUNT(KNOWN))
        if (k->err == err)
            return *k;
    if (error_is_retriable((int16_t)err))
        return (struct known_error){err, 503, "The cluster cannot do this now. Try again."};
    return (struct known_error){err, 400, "The cluster refused this."};
}

bool call_refuse(struct call *c, int status, enum error_code err, const char *message)
{
    if (!call_ok(c))
        return false;
    c->status = status;
    c->error = err;
    buffer_printf(&c->message, "%s", message);
    return false;
}

bool call_fail(struct call *c, enum error_code err, const char *fmt, ...)
{
    char message[1024];
    va_list args;
    va_start(args, fmt);
    vsnprintf(message, sizeof(message), fmt, args);
    va_end(args);
    return call_refuse(c, known(err).status, err, message);
}

bool call_check(struct call *c, int16_t error_code, struct slice message)
{
    if (error_code == ERR_NONE)
        return call_ok(c);
    if (message.size == 0)
        message = slice_from_text(known(error_code).message);
    return call_fail(c, error_code, SLICE_FMT, SLICE_ARG(message));
}

/* --- Rights --- */

bool call_may_all(struct call *c)
{
    if (c->parts->access == nullptr)
        return true;
    if (c->permits == nullptr) {
        struct principal *who = principal_new(c->user, -1);
        c->permits = permits_new(c->parts->access, who, c->address, false);
        permits_add_groups(c->permits, c->parts->access, c->groups);
        free(who);
    }
    return permits_are_all(c->permits);
}

bool call_may(struct call *c, enum acl_resource resource, struct slice name,
              enum acl_operation operation)
{
    if (call_may_all(c))
        return true;
    struct access_rules rules = {.open = c->parts->access->open};
    rules.acls = image_acls(c->img, &rules.count);
    return access_decide(&rules, permits_client(c->permits), resource, name) & ACCESS(operation);
}

/* Logs the same line as the handlers, so that the refusal gets into the audit. Pages repeat their
 * calls, so the same refusal is logged about once in REFUSAL_EVERY_MS. */
static void refusal_log(struct call *c, enum acl_resource resource, struct slice name,
                        enum acl_operation operation)
{
    uint32_t hash = hash_bytes(buffer_slice(&c->message)) ^ hash_bytes(c->address);
    uint32_t mark = hash + (uint32_t)(clock_monotonic_ms() / REFUSAL_EVERY_MS);
    if (atomic_exchange(&c->console->refusals[hash % ARRAY_COUNT(c->console->refusals)], mark) !=
        mark)
        LOG_INFO("access denied",
                 "principal=" SLICE_FMT " address=" SLICE_FMT " api=%s operation=%s resource=%s "
                 "name=" SLICE_FMT,
                 SLICE_ARG(permits_client(c->permits)->principal), SLICE_ARG(c->address), "Console",
                 acl_operation_name(operation), acl_resource_name(resource), SLICE_ARG(name));
}

bool call_needs(struct call *c, enum acl_resource resource, struct slice name,
                enum acl_operation operation)
{
    enum error_code err = resource == ACL_TOPIC   ? ERR_TOPIC_AUTHORIZATION_FAILED
                          : resource == ACL_GROUP ? ERR_GROUP_AUTHORIZATION_FAILED
                                                  : ERR_CLUSTER_AUTHORIZATION_FAILED;
    if (!call_ok(c) || call_may(c, resource, name, operation))
        return call_ok(c);
    call_fail(c, err, "User:" SLICE_FMT " needs an ACL that allows %s on %s " SLICE_FMT ".",
              SLICE_ARG(c->user), acl_operation_name(operation), acl_resource_name(resource),
              SLICE_ARG(name));
    refusal_log(c, resource, name, operation);
    return false;
}

bool call_needs_cluster(struct call *c, enum acl_operation operation)
{
    return call_needs(c, ACL_CLUSTER, ACL_CLUSTER_NAME, operation);
}

bool call_sees_cluster(struct call *c)
{
    return call_may(c, ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_DESCRIBE);
}

/* --- Memory --- */

bool call_has_memory(struct call *c, size_t bytes)
{
    return bytes <= UNCHARGED_BYTES ||
           charge_add(&c->memory, principal_payer(c->parts->memory, c->user, c->address), bytes);
}

bool call_refuse_memory(struct call *c)
{
    return call_fail(c, ERR_THROTTLING_QUOTA_EXCEEDED,
                     "This needs more memory than is left of your share of "
                     "client.memory.max.bytes. Ask for less at a time.");
}

bool call_charge(struct call *c, size_t bytes)
{
    return call_ok(c) && (call_has_memory(c, bytes) || call_refuse_memory(c));
}

/* --- Long calls --- */

struct arena call_scratch(struct call *c)
{
    struct arena kept = c->arena;
    arena_init(&c->arena, 0);
    return kept;
}

void call_scratch_end(struct call *c, struct arena kept)
{
    arena_deinit(&c->arena);
    c->arena = kept;
}

bool call_pause(struct call *c, int64_t ms)
{
    for (; ms > 0 && !c->console->stopping; ms -= PAUSE_MS_MAX)
        usleep((useconds_t)MIN(ms, PAUSE_MS_MAX) * 1000);
    if (c->console->stopping)
        call_fail(c, ERR_BROKER_NOT_AVAILABLE, "This node is stopping.");
    return call_ok(c);
}

/* JSON has to be UTF-8. Names of headers, and what a message repeats, may have any bytes. */
static void text_mend(struct buffer *b)
{
    for (size_t i = 0, size; i < b->size; i += MAX(size, 1)) {
        size = b->data[i] < 0x80 ? 1 : utf8_size(b->data + i, b->size - i);
        if (size == 0)
            b->data[i] = '?';
    }
}

static void headers_add(struct call *c) ON(NET)
{
    answer_header(c->answer, "Cache-Control", "no-store");
    if (c->header != nullptr && (call_ok(c) || !c->download))
        answer_header(c->answer, c->header, c->header_value);
}

static void piece_taken(void *arg)
{
    thread_assert(&NET);
    struct call *c = arg;
    c->gone = answer_is_pointless(c->answer);
    sem_post(&c->woken);
}

static void piece_send(void *arg)
{
    thread_assert(&NET);
    struct call *c = arg;
    if (!c->streams) {
        headers_add(c);
        answer_header(c->answer, "X-Accel-Buffering", "no"); /* nginx would hold the lines back */
        answer_start(c->answer, "application/x-ndjson", false);
    }
    c->streams = true;
    answer_send(c->answer, &c->out, piece_taken, c);
}

bool call_flush(struct call *c)
{
    if (!call_ok(c) || !login_lasts(c))
        return false;
    if (!c->streams &&
        !charge_set(&c->seat, principal_payer(c->console->seats, c->user, c->address), 1))
        return call_fail(c, ERR_THROTTLING_QUOTA_EXCEEDED,
                         "You have too many tails and downloads open on this node.");
    c->console->streams += !c->streams;
    charge_end(&c->turn);
    bool silent = c->streams ? clock_monotonic_ms() - c->sent_ms >= SILENCE_MS : !c->download;
    if (c->out.size == 0 && silent)
        buffer_append(&c->out, "\n", 1);
    if (c->out.size > 0 || !c->streams) {
        text_mend(&c->out);
        net_call(c->parts->thread, piece_send, c);
        semaphore_wait(&c->woken, 1);
        c->sent_ms = clock_monotonic_ms();
    }
    if (c->out.capacity > KEPT_BYTES_MAX)
        buffer_deinit(&c->out);
    charge_end(&c->memory);
    return !c->gone;
}

/* --- The end --- */

void call_seal(struct call *c)
{
    struct buffer packed = {0};
    if (c->out.size > c->memory.amount)
        call_charge(c, c->out.size - c->memory.amount); /* a slow client would keep it */
    if (!call_ok(c)) {
        buffer_deinit(&c->out);
        json_open(&c->out, '{');
        json_key_text(&c->out, "error", slice_from_text(error_name((int16_t)c->error)));
        json_key_text(&c->out, "message", buffer_slice(&c->message));
        json_close(&c->out, '}');
    } else if (c->streams) {
        return;
    }
    buffer_printf(&c->out, "%s\n", c->out.size == 0 ? "{}" : "");
    text_mend(&c->out);
    c->packed = c->wants_gzip && !c->streams && c->out.size >= GZIP_BYTES_MIN &&
                gzip_compress(GZIP_LEVEL, buffer_slice(&c->out), &packed) == 0;
    buffer_deinit(c->packed ? &c->out : &packed);
    if (c->packed)
        c->out = packed;
}

void call_finish(struct call *c)
{
    if (!c->streams) {
        headers_add(c);
        if (c->packed)
            answer_header(c->answer, "Content-Encoding", "gzip");
        answer_charged(c->answer, c->status, "application/json", &c->out, &c->memory);
    } else if (c->download && !call_ok(c)) {
        answer_abort(c->answer); /* half a file must not look like a whole one */
    } else {
        answer_end(c->answer, &c->out);
    }
    c->console->streams -= c->streams;
    call_free(c);
}

void call_free(struct call *c)
{
    sem_destroy(&c->woken);
    permits_free(c->permits);
    image_unref(c->img);
    buffer_deinit(&c->out);
    buffer_deinit(&c->message);
    arena_deinit(&c->arena);
    charge_end(&c->memory);
    charge_end(&c->turn);
    charge_end(&c->seat);
    free(c);
}
