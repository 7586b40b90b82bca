/*
 * Access ends with the right, also on a connection that is open.
 *
 * A connection is closed when the password, the delegation token or the certificate with which its
 * client came in is no longer valid. Each request is checked against its image. A review of all
 * connections ends the requests that wait.
 *
 * Users and ACLs are metadata. A broker without a controller cannot know whether they have changed,
 * so it trusts them for RIGHTS_TRUSTED_MS after its lease. Then it only describes the cluster, and
 * only to super users, who need that to find the fault. Other clients lose their connections, so
 * that they try another broker. An error would make them give up.
 */
#pragma once

#include "broker/core/net/net.h"

struct request;
struct self;
struct server_parts;

constexpr int RIGHTS_TRUSTED_MS = 10000;
#define RIGHTS_OLD "This broker has lost the quorum, so it cannot tell who has access."

/* Whether this node no longer trusts its users and ACLs. Any thread. */
bool rights_are_old(const struct self *self);
/* Whether super users may still send this request then. Any thread. */
bool rights_outlast(int16_t api_key);

/* Returns false after it has ended the request and its connection. */
[[nodiscard]] bool rights_admit(struct request *req) ON(NET);
/* Returns false if the request has waited for records that its client may not get any more. */
bool rights_allow_answer(struct request *req) ON(NET);
/* Closes the connections of this thread whose clients have lost their access. */
void rights_review(const struct server_parts *parts, struct net_thread *thread) ON(NET);
