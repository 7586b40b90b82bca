/*
 * Changes the members of the quorum. Only the leader does this. It adds nodes that ask, as
 * standbys, and gives and takes votes (voters.h). There is one change of Raft's configuration at a
 * time. When none is due, it may hand the lead to a nearer voter (nearness.h).
 */
#include <stdio.h>
#include <stdlib.h>

#include "coord/image/cordon.h"
#include "coord/image/demotion.h"
#include "coord/metadata/voters.h"
#include "coord/quorum/quorum_internal.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant_world.h"
#include "proto/base/troubles.h"
#include "proto/text/address.h"

constexpr int WANTED_TIMEOUT_MS = 5000;
constexpr int CATCH_UP_MS = 50000; /* for a member that is to vote; it may need a large snapshot */

struct change_request {
    struct raft_change req;
    struct quorum *q;
};

static void change_done(struct raft_change *req, int status)
{
    struct change_request *c = CONTAINER_OF(req, struct change_request, req);
    c->q->members.changing = false;
    if (status != 0)
        LOG_WARN("could not change the quorum's configuration", "error=\"%s\"",
                 raft_strerror(status));
    free(c);
}

enum member_change { MEMBER_ADD, MEMBER_REMOVE, MEMBER_STANDBY, MEMBER_VOTER };

/* Begins a change. If that fails, it is logged, and the caller tries again later. */
static void change(struct quorum *q, enum member_change what, raft_id id, const char *address,
                   const char *reason)
{
    static const char *const NAMES[] = {"add", "remove", "standby", "voter"};
    struct change_request *c = mem_zalloc(sizeof(*c));
    c->q = q;
    int rv = 0;
    raft_set_max_catch_up_round_duration(&q->raft, CATCH_UP_MS);
    raft_side_send_at_once(q, true);
    if (what == MEMBER_ADD)
        rv = raft_add(&q->raft, &c->req, id, address, change_done);
    else if (what == MEMBER_REMOVE)
        rv = raft_remove(&q->raft, &c->req, id, change_done);
    else
        rv = raft_assign(&q->raft, &c->req, id, what == MEMBER_VOTER ? RAFT_VOTER : RAFT_STANDBY,
                         change_done);
    raft_side_send_at_once(q, false);
    q->members.changing = rv == 0;
    if (rv == 0) {
        LOG_INFO("changing the quorum's configuration",
                 "change=%s node=%d raft_id=%llu reason=\"%s\"", NAMES[what], raft_id_node(id), id,
                 reason);
        return;
    }
    free(c);
    LOG_WARN("could not change the quorum's configuration", "change=%s node=%d error=\"%s\"",
             NAMES[what], raft_id_node(id), raft_strerror(rv));
}

/* --- Adding members, one step for each question --- */

static const struct raft_server *server_find(const struct quorum *q, raft_id id)
{
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n) {
        if (s->id == id)
            return s;
    }
    return nullptr;
}

/* Finds a member that must be removed first: an older Raft id of the same node, or another node at
 * the same address. */
static const struct raft_server *server_in_the_way(const struct quorum *q, raft_id id,
                                                   const char *address)
{
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n) {
        if (s->id != id &&
            (raft_id_node(s->id) == raft_id_node(id) || strcmp(places_find(q, s), address) == 0))
            return s;
    }
    return nullptr;
}

bool members_heard_lately(const struct quorum *q, raft_id id)
{
    int64_t heard_ms = raft_side_heard_ms(q, id);
    return heard_ms >= 0 &&
           clock_monotonic_ms() - heard_ms < 4 * (int64_t)q->options.election_timeout_ms;
}

/* Whether all other voters were heard, so that this member may lose its vote for a moment. */
static bool can_be_spared(const struct quorum *q, const struct raft_server *member)
{
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n) {
        if (s != member && s->role == RAFT_VOTER && s->id != q->marker.raft_id &&
            !members_heard_lately(q, s->id))
            return false;
    }
    return true;
}

/* Whether the log needs the member's new address. The member is then removed and added again. That
 * is not needed for a member that the file names or that has connected, because places.c finds
 * it. */
static bool must_note_address(const struct quorum *q, const struct raft_server *s,
                              const char *address)
{
    return strcmp(s->address, address) != 0 &&
           (s->role != RAFT_VOTER ||
            (places_in_file(q, raft_id_node(s->id)) == nullptr && can_be_spared(q, s)));
}

static enum join_status take_in(struct quorum *q, raft_id id, const char *address)
{
    if (q->members.changing)
        return STATUS_PENDING;
    const struct raft_server *s = server_find(q, id);
    const struct raft_server *other = s == nullptr ? server_in_the_way(q, id, address) : nullptr;
    if (s != nullptr && must_note_address(q, s, address))
        change(q, MEMBER_REMOVE, id, nullptr, "it has another address now");
    else if (other != nullptr &&
             (other->id == q->marker.raft_id || members_heard_lately(q, other->id)))
        return STATUS_REFUSED;
    else if (other != nullptr)
        change(q, MEMBER_REMOVE, other->id, nullptr, "another one is in its place");
    else if (s == nullptr)
        change(q, MEMBER_ADD, id, address, "it asked");
    else if (s->role == RAFT_SPARE)
        change(q, MEMBER_STANDBY, id, nullptr, "it asked");
    else
        return STATUS_JOINED;
    return STATUS_PENDING;
}

enum join_status members_asked(struct quorum *q, const struct transport_hello *hello)
{
    struct address a;
    if (!q->ready || q->stopping)
        return STATUS_NOT_LEADER;
    if (hello->from == 0 || raft_id_node(hello->from) != hello->node_id || hello->node_id < 0 ||
        !address_split(hello->address, &a) ||
        strcmp(hello->cluster_id, q->marker.cluster_id) != 0 ||
        hello->restored != q->marker.restored)
        return STATUS_REFUSED;
    enum join_status status = take_in(q, hello->from, hello->address);
    if (status == STATUS_JOINED)
        prefetch_note(q, hello->from, hello->address);
    return status;
}

/*
 * A member that was started from an old copy of its folder lacks entries that it had acknowledged.
 * libraft never sends those again. So the member is removed. It asks to be added, as every removed
 * member does, and votes again when it has caught up. Returns true if a change was begun.
 */
static bool forgetful_remove(struct quorum *q)
{
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n) {
        if (!raft_side_has_lost(q, s->id))
            continue;
        bool spared = s->role != RAFT_VOTER || can_be_spared(q, s);
        if (log_is_due(&q->members.complained_ms) || spared) {
            LOG_ERROR("a node lacks metadata that it had stored: was it started from an old copy?",
                      "node=%d next=\"%s\"", raft_id_node(s->id),
                      spared ? "it joins the quorum again"
                             : "it joins the quorum again when all other voters run");
        }
        if (spared) {
            change(q, MEMBER_REMOVE, s->id, nullptr, "it lost entries");
            return true;
        }
    }
    return false;
}

/* --- Votes --- */

static struct voters_member member_of(const struct quorum *q, const struct image *img,
                                      const struct trouble_list *troubles,
                                      const struct raft_server *s, int64_t now_ms)
{
    int32_t node_id = raft_id_node(s->id);
    const struct image_broker *b = image_find_broker(img, node_id);
    bool drained = drain_is_wanted(img, node_id);
    /* A new leader has not heard all members yet. So the silence of voters and drained members is
     * counted from the beginning of its leadership. But a standby gets a vote only if it was heard:
     * one that has stopped would delay all other changes until its own change fails. */
    int64_t heard_ms = raft_side_heard_ms(q, s->id);
    if (s->role == RAFT_VOTER || drained)
        heard_ms = MAX(heard_ms, q->members.lead_since_ms);
    raft_index stored = 0;
    (void)raft_match_index(&q->raft, s->id, &stored); /* a leader knows it of each member */
    return (struct voters_member){.raft_id = s->id,
                                  .node_id = node_id,
                                  .voter = s->role == RAFT_VOTER,
                                  .leader = s->id == q->marker.raft_id,
                                  .leaving = drained,
                                  .sick = broker_is_demoted(img, node_id),
                                  .stuck = voters_doubt(img, troubles, node_id) != nullptr,
                                  .inactive = b != nullptr && (b->fenced || b->shutting_down),
                                  .majority_us = places_majority_us(q, s->id),
                                  .gone = drained && b == nullptr,
                                  .named = places_in_file(q, node_id) != nullptr,
                                  .broker = b != nullptr,
                                  .founder = s->id == raft_id_of(node_id, 0),
                                  .silent_ms = heard_ms >= 0 ? now_ms - heard_ms : INT64_MAX,
                                  .stored_index = (int64_t)stored,
                                  .rack = b != nullptr ? b->rack : SLICE_NULL};
}

static void wanted_done(void *arg, enum error_code err, struct slice value)
{
    struct quorum *q = arg;
    (void)value;
    q->members.changing = false;
    if (err != ERR_NONE)
        LOG_WARN("could not note how many voters there are", "error=%s", error_name(err));
}

/* For a cluster that was formed without the number, as older software does it. */
static int wanted_at_first(const struct quorum *q)
{
    int voters = 0;
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n)
        voters += s->role == RAFT_VOTER;
    return MAX(voters, q->options.voters_count); /* one of them may be about to come back */
}

static void wanted_submit(struct quorum *q, int voters)
{
    char text[12];
    snprintf(text, sizeof(text), "%d", MIN(voters, VOTERS_COUNT_MAX));
    struct command_config_op op = {
        .name = VOTERS_COUNT, .operation = CONFIG_SET, .value = slice_from_text(text)};
    struct alter_configs c = {.topic = SLICE_NULL, .ops = &op, .ops_count = 1};
    struct buffer command = {0};
    command_encode_alter_configs(&command, &c);
    q->members.changing = true;
    quorum_submit(q, &command, WANTED_TIMEOUT_MS, wanted_done, q);
}

static void handed_over(struct raft_transfer *req)
{
    (void)req; /* the next leader continues */
}

static void voters_step_take(struct quorum *q, const struct voters_change *c)
{
    switch (c->step) {
    case VOTERS_SETTLED:
        break;
    case VOTERS_PROMOTE:
        /* A member that has every entry would get its vote at once, even if it has just died. */
        if (!MUTANT(MUTANT_VOTE_NEVER_RETURNS) && fsm_append_empty(q))
            change(q, MEMBER_VOTER, c->member->raft_id, nullptr, c->reason);
        break;
    case VOTERS_DEMOTE:
        change(q, MEMBER_STANDBY, c->member->raft_id, nullptr, c->reason);
        break;
    case VOTERS_FORGET:
        change(q, MEMBER_REMOVE, c->member->raft_id, nullptr, c->reason);
        break;
    case VOTERS_HAND_OVER:
        if (raft_transfer(&q->raft, &q->members.transfer, c->member->raft_id, handed_over) == 0)
            LOG_INFO("handing the quorum's leadership over", "to=%d reason=\"%s\"",
                     c->member->node_id, c->reason);
        break;
    }
}

static void nearer_hand_over(struct quorum *q, const struct voters_member *members, int count,
                             int64_t now_ms)
{
    const struct voters_member *m = nearness_look(&q->members.nearness, members, count, now_ms);
    if (m == nullptr)
        return;
    char reason[96];
    snprintf(reason, sizeof(reason), "that node reaches a majority in %d ms, and this one in %d ms",
             m->majority_us / 1000, places_majority_us(q, q->marker.raft_id) / 1000);
    voters_step_take(q, &(struct voters_change){VOTERS_HAND_OVER, m, reason});
}

/* A member catches up before it gets its vote, and no other change can begin meanwhile. libraft
 * would wait as long for a dead member as for a slow one. Without time left, it gives up at its
 * next tick. */
static void silent_promotion_end(struct quorum *q)
{
    raft_id id = raft_state(&q->raft) == RAFT_LEADER ? q->raft.leader_state.promotee_id : 0;
    if (id != 0 && !members_heard_lately(q, id))
        raft_set_max_catch_up_round_duration(&q->raft, 0);
}

void members_turn(struct quorum *q)
{
    silent_promotion_end(q);
    if (!q->ready || !q->formed || q->stopping || q->options.restore || q->members.changing ||
        q->transferring || raft_state(&q->raft) != RAFT_LEADER || forgetful_remove(q))
        return;
    struct image *img = image_cell_get(q->cell);
    int wanted = voters_wanted(img);
    VEC(struct voters_member) members = {0};
    struct trouble_list troubles = {0};
    troubles_list_all(q->options.troubles, &troubles);
    int64_t now_ms = clock_monotonic_ms();
    FOR_EACH (s, q->raft.configuration.servers, (int)q->raft.configuration.n)
        vec_push(&members, member_of(q, img, &troubles, s, now_ms));
    vec_deinit(&troubles.all);
    int grown = voters_grown(members.items, (int)members.count, wanted);
    if (wanted == 0) {
        wanted_submit(q, wanted_at_first(q));
    } else if (grown > wanted && slice_is_null(image_cluster_config(img, VOTERS_CHOSEN))) {
        LOG_INFO("more of the named voters have joined, raising the number of voters",
                 "from=%d to=%d", wanted, grown);
        wanted_submit(q, grown);
    } else {
        struct voters_change c =
            voters_next(members.items, (int)members.count, wanted, q->options.voter_replace_ms);
        voters_step_take(q, &c);
        if (c.step == VOTERS_SETTLED)
            nearer_hand_over(q, members.items, (int)members.count, now_ms);
    }
    vec_deinit(&members);
    image_unref(img);
}
