/*
 * The metadata commands of one request. They are submitted together. One answer goes out for all of
 * them, once every live broker has the changes (barrier.h).
 *
 *   s = submissions_new(req, timeout_ms, request_reply);
 *   submissions_add(req, s, &command, &o->error_code, &o->error_message);   for each
 *   submissions_end(req, s);                                                answers at once if none
 */
#pragma once

#include "broker/core/requests/request.h"
#include "proto/base/buffer.h"

struct submissions;

/* Allocated in the request's arena. `ready` answers the request. */
struct submissions *submissions_new(struct request *req, int64_t timeout_ms,
                                    void (*ready)(struct request *req));
/* Submits a command and frees its bytes. The outcome is written to *error_code and *message, which
 * must not move. The message is null on success. With NULL the outcome is not needed. */
void submissions_add(struct request *req, struct submissions *s, struct buffer *command,
                     int16_t *error_code, struct slice *message) ON(NET);
/* Does the same, but calls done() with the outcome. Its value is in the request's arena. */
void submissions_add_custom(struct request *req, struct submissions *s, struct buffer *command,
                            request_submitted *done, void *arg) ON(NET);
/* Tells that the metadata has changed, whatever the outcomes are. `ready` then runs once all
 * brokers have the change, as it does after a command that succeeded. */
void submissions_changed(struct submissions *s);
/* A command may begin a handover of this partition. `ready` then runs when that has ended, or the
 * time is up. `topic` must live as long as the request. It uses req->state. */
void submissions_await_handover(struct request *req, struct submissions *s, struct slice topic,
                                int32_t partition);
/* Call it after the last command. */
void submissions_end(struct request *req, struct submissions *s) ON(NET);
