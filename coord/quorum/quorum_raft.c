/*
 * Runs libraft. Opens it with our settings, and with the wrappers that make version 0.22.1 safe to
 * use. On every turn of the loop, finds out what libraft's state means for this node.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>

#include "coord/database/snapshot.h"
#include "coord/quorum/quorum_folder.h"
#include "coord/quorum/quorum_internal.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"

constexpr unsigned HURRIED_TIMEOUT_MS = 40u;
constexpr int TICK_MS_MIN = 10;
constexpr int TICK_MS_MAX = 500; /* quorum_turn() has other work to do */
constexpr int HURRY_MS_MAX = 1000;
constexpr int ELECTIONS_PER_STEP = 4; /* fewer fail by chance, when votes are split */
constexpr int PEERS_MAX = 64;
constexpr int LACKING_MS = 2000; /* a late refusal is not followed by others for so long */
constexpr int COMMANDS_ROOM_KIB =
    4096; /* of prepared files of the log, on a majority of the voters */

/* Time for sending a snapshot to a follower and loading it into the follower's database. */
constexpr int INSTALL_MS_MIN = 10000;
constexpr int INSTALL_BYTES_PER_MS = 5000;

static struct peer *peer_find(const struct quorum *q, raft_id id)
{
    FOR_EACH (peer, q->peers.items, q->peers.count) {
        if (peer->id == id)
            return peer;
    }
    return nullptr;
}

static struct peer *peer_get(struct quorum *q, raft_id id)
{
    struct peer *found = peer_find(q, id);
    if (found != nullptr)
        return found;
    if (q->peers.count >= PEERS_MAX)
        vec_remove(&q->peers, 0);
    vec_push(&q->peers, ((struct peer){.id = id, .heard_ms = -1}));
    return &q->peers.items[q->peers.count - 1];
}

int64_t raft_side_heard_ms(const struct quorum *q, raft_id id)
{
    const struct peer *peer = peer_find(q, id);
    return peer != nullptr ? peer->heard_ms : -1;
}

static void answer_note(struct quorum *q, const struct raft_message *message)
{
    struct peer *peer = peer_get(q, message->server_id);
    if (message->append_entries_result.rejected > 0 && peer->heard_ms >= peer->trusted_until_ms)
        peer->sent_index = 0;
    peer->lacks_until_ms = entries_are_lacking(q, message) ? peer->heard_ms : 0;
    if (peer->lacks_until_ms == 0 || peer->lacks_since_ms < q->members.lead_since_ms)
        peer->lacks_since_ms = peer->lacks_until_ms;
}

bool raft_side_has_lost(const struct quorum *q, raft_id id)
{
    const struct peer *peer = peer_find(q, id);
    return peer != nullptr && peer->lacks_since_ms >= q->members.lead_since_ms &&
           peer->lacks_until_ms - peer->lacks_since_ms >= LACKING_MS &&
           clock_monotonic_ms() - peer->lacks_until_ms < LACKING_MS / 2;
}

/* --- libraft's clock --- */

/*
 * libraft would check its timers at a fixed interval. That wakes an idle node for nothing, and
 * elections begin late. So we let it check when a timer is due. A leader's timer is due when a
 * follower needs a heartbeat. A follower's timer is due when its leader was silent for the election
 * timeout that this follower drew.
 */
static void on_tick(uv_timer_t *timer);

static void tick_after(struct quorum *q, int64_t least_ms)
{
    int64_t due_ms = (int64_t)raft_timeout(&q->raft) - (int64_t)q->io.time(&q->io);
    /* A leader without followers sends no heartbeats, but must check often enough to stay certain
     * (pulse.h). */
    int64_t most_ms = raft_state(&q->raft) == RAFT_LEADER ? q->options.heartbeat_ms : TICK_MS_MAX;
    q->tick_state = raft_state(&q->raft);
    uv_timer_start(&q->tick_timer, on_tick, (uint64_t)MIN(MAX(due_ms, least_ms), most_ms), 0);
}

static void tick_arm(struct quorum *q)
{
    tick_after(q, 1);
}

static void on_tick(uv_timer_t *timer)
{
    struct quorum *q = timer->data;
    thread_assert(&QUORUM);
    vote_tick(q);
    q->tick(&q->io);
    tick_after(q, TICK_MS_MIN);
}

static void leader_heard(struct quorum *q)
{
    if (raft_state(&q->raft) == RAFT_FOLLOWER && !q->stopping)
        tick_arm(q);
}

/* libraft 0.22.1 tells its successor to take over at the first answer, and only once. A successor
 * that still writes entries ignores that. So it is told again with each answer that moves on. */
static void transfer_renew(struct raft *raft, const struct raft_message *answer)
{
    if (raft->state == RAFT_LEADER && raft->leader_state.transferee == answer->server_id)
        raft->leader_state.transferring = false;
}

/* libraft 0.22.1 crashes when a leader's snapshot arrives while this node writes its own. The
 * leader sends it again. And it confirms a snapshot of an earlier term with an index that it never
 * set. If the sender leads again, it would count that. */
static bool snapshot_is_harmful(const struct quorum *q, const struct raft_install_snapshot *s)
{
    return q->snapshot.active || s->term < q->raft.current_term;
}

static void recv_wrapped(struct raft_io *io, struct raft_message *message)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    thread_assert(&QUORUM);
    peer_get(q, message->server_id)->heard_ms = clock_monotonic_ms();
    if (message->type == RAFT_APPEND_ENTRIES_RESULT) {
        answer_note(q, message);
        transfer_renew(&q->raft, message);
    }
    if (message->type == RAFT_INSTALL_SNAPSHOT &&
        snapshot_is_harmful(q, &message->install_snapshot)) {
        raft_configuration_close(&message->install_snapshot.conf);
        raft_free(message->install_snapshot.data.base);
        return;
    }
    if (message->type == RAFT_APPEND_ENTRIES) {
        entries_recv(q, io, *message);
        leader_heard(q);
    } else if (message->type == RAFT_REQUEST_VOTE) {
        vote_asked(q, io, message);
    } else if (message->type == RAFT_REQUEST_VOTE_RESULT) {
        vote_answered(q, io, message);
    } else if (!entries_refusal_is_late(q, message)) {
        q->recv(io, message);
    }
}

struct snapshot_get_wrap {
    struct raft_io_snapshot_get req;
    struct raft_io_snapshot_get *inner;
    raft_io_snapshot_get_cb cb;
    struct raft_io *io;
    int failures;
};

/* The file may have been damaged since it was written. Its receiver would stop, and would get the
 * same file again after each start. */
static bool snapshot_is_damaged(struct quorum *q, const struct raft_snapshot *snapshot)
{
    if (database_snapshot_checksum_right(slice_of(snapshot->bufs[0].base, snapshot->bufs[0].len)))
        return false;
    LOG_ERROR("the metadata snapshot is damaged, taking a new one", "dir=%s index=%llu",
              q->raft_dir, snapshot->index);
    q->snapshot_wanted = true;
    return true;
}

/*
 * When a snapshot cannot be read, libraft 0.22.1 frees memory that it never set. The file may be
 * gone because a newer snapshot replaced it; then the newer one is read. A node that no longer
 * leads does not need the snapshot.
 */
static void snapshot_got(struct raft_io_snapshot_get *req, struct raft_snapshot *snapshot,
                         int status)
{
    struct snapshot_get_wrap *wrap = req->data;
    struct raft *raft = wrap->io->data;
    struct quorum *q = raft->data;
    if (status != 0) {
        raft_free(snapshot);
        log_lend(q);
        if (raft->state == RAFT_LEADER && (++wrap->failures < 3 || folder_await(q)))
            status = q->io_snapshot_get(wrap->io, &wrap->req, snapshot_got);
        if (status == 0)
            return;
        if (raft->state == RAFT_LEADER) {
            LOG_ERROR("cannot read the metadata snapshot, stopping", "dir=%s error=\"%s\"",
                      q->raft_dir, raft_strerror(status));
            abort();
        }
    } else {
        q->snapshot_read_term = snapshot->term;
        q->snapshot_read_damaged = snapshot_is_damaged(q, snapshot);
        wrap->cb(wrap->inner, snapshot, 0); /* this sends the snapshot */
    }
    free(wrap);
}

static int snapshot_get_wrapped(struct raft_io *io, struct raft_io_snapshot_get *req,
                                raft_io_snapshot_get_cb cb)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    struct snapshot_get_wrap *wrap = mem_zalloc(sizeof(*wrap));
    *wrap = (struct snapshot_get_wrap){.inner = req, .cb = cb, .io = io};
    wrap->req.data = wrap;
    log_lend(q);
    int rv = q->io_snapshot_get(io, &wrap->req, snapshot_got);
    if (rv != 0)
        free(wrap);
    return rv;
}

/* The commit index that a follower takes from this message. */
static raft_index commit_told(const struct raft_append_entries *m)
{
    return MIN(m->leader_commit, m->prev_log_index + m->n_entries);
}

static struct peer *receiver_get(struct quorum *q, raft_id id)
{
    struct peer *peer = peer_get(q, id);
    if (peer->sent_term != q->raft.current_term)
        peer->sent_index = 0;
    peer->sent_term = q->raft.current_term;
    return peer;
}

/*
 * A follower cannot answer while a long message arrives. libraft 0.22.1 then sends the same entries
 * with every heartbeat and every proposal, and the copies fill a thin link. So the message begins
 * behind what was sent already, and may become a heartbeat. If those entries were lost, the
 * follower refuses it, and then they are sent again.
 */
static void skip_sent(struct peer *peer, struct raft_append_entries *a)
{
    while (a->n_entries > 0 && a->prev_log_index < peer->sent_index) {
        a->prev_log_index++;
        a->prev_log_term = a->entries[0].term;
        a->entries++;
        a->n_entries--;
    }
    if (a->n_entries > 0)
        peer->sent_index = a->prev_log_index + a->n_entries;
}

static int send_entries(struct quorum *q, struct raft_io_send *req, struct raft_message message,
                        raft_io_send_cb cb)
{
    struct peer *peer = receiver_get(q, message.server_id);
    entries_hold_back(q, message.server_id, &message.append_entries);
    skip_sent(peer, &message.append_entries);
    peer->told = commit_told(&message.append_entries);
    return q->io_send(&q->io, req, &message, cb);
}

/*
 * libraft 0.22.1 reads a snapshot from disk before it sends it. Meanwhile it keeps a pointer to the
 * receiver's address in its configuration, and a configuration change frees that address. Also, the
 * file may be a newer snapshot than libraft expected. Then it sends the index of the newer one with
 * the term of the older one, and the receiver would refuse all later entries for ever. This
 * function sets the right address and term.
 *
 * Like entries, a snapshot is sent again only after a refusal. The heartbeats that follow it name
 * its index. But so do those before it, whose refusals may arrive for another round trip.
 */
static int send_snapshot(struct quorum *q, struct raft_io_send *req, struct raft_message message,
                         raft_io_send_cb cb)
{
    const struct raft *raft = &q->raft;
    struct peer *peer = receiver_get(q, message.server_id);
    if (raft->state != RAFT_LEADER || message.install_snapshot.term != raft->current_term ||
        q->snapshot_read_damaged || message.install_snapshot.last_index <= peer->sent_index)
        return RAFT_CANCELED;
    message.install_snapshot.last_term = q->snapshot_read_term;
    /* Time until libraft sends the snapshot again. */
    raft_set_install_snapshot_timeout(
        &q->raft,
        (unsigned)(INSTALL_MS_MIN + message.install_snapshot.data.len / INSTALL_BYTES_PER_MS));
    FOR_EACH (server, raft->configuration.servers, raft->configuration.n) {
        if (server->id == message.server_id) {
            message.server_address = server->address;
            peer->sent_index = message.install_snapshot.last_index;
            peer->trusted_until_ms = clock_monotonic_ms() + q->options.election_timeout_ms;
            return q->io_send(&q->io, req, &message, cb);
        }
    }
    return RAFT_CANCELED;
}

/*
 * libraft 0.22.1 answers a pre-vote with the term of the request, even when its own term is higher.
 * So the candidate never learns the higher term and is refused for ever. If the others need the
 * candidate's log, there is no leader any more. This function sends the higher term.
 */
static int send_vote(struct quorum *q, struct raft_io_send *req, struct raft_message message,
                     raft_io_send_cb cb)
{
    struct raft_request_vote_result *result = &message.request_vote_result;
    if (!result->vote_granted)
        result->term = MAX(result->term, raft_current_term(&q->raft));
    return q->io_send(&q->io, req, &message, cb);
}

static int send_wrapped(struct raft_io *io, struct raft_io_send *req,
                        const struct raft_message *message, raft_io_send_cb cb)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    if (message->type == RAFT_APPEND_ENTRIES)
        return send_entries(q, req, *message, cb);
    if (message->type == RAFT_INSTALL_SNAPSHOT)
        return send_snapshot(q, req, *message, cb);
    if (message->type == RAFT_REQUEST_VOTE_RESULT)
        return send_vote(q, req, *message, cb);
    return q->io_send(io, req, message, cb);
}

static int start_wrapped(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick,
                         raft_io_recv_cb recv)
{
    (void)msecs;
    struct quorum *q = ((struct raft *)io->data)->data;
    q->recv = recv;
    q->tick = tick;
    tick_arm(q);
    return q->io_start(io, UINT_MAX, tick, recv_wrapped);
}

static int raft_failed(struct quorum *q, const char *what, int rv)
{
    LOG_ERROR("cannot start raft", "during=%s dir=%s error=\"%s\" detail=\"%s\"", what, q->raft_dir,
              raft_strerror(rv), q->raft.errmsg);
    return -EIO;
}

/* libraft 0.22.1 formats a text for every step and then discards it. This turns the texts off. */
static void say_nothing(struct quorum *q)
{
    if (getenv("LIBRAFT_TRACE") == nullptr)
        q->raft.tracer = nullptr;
}

/* libraft 0.22.1 seeds rand() with the clock's millisecond. Nodes that start together on one
 * machine would draw the same election timeouts, and split their votes again and again. */
static void timeouts_seed(const struct quorum *q)
{
    srand((unsigned)clock_monotonic_us() + 0x9e3779b9U * (unsigned)q->options.node_id);
}

int raft_side_open(struct quorum *q)
{
    int rv = raft_uv_init(&q->io, &q->loop, q->raft_dir, transport_raft(q->transport));
    if (rv != 0)
        return raft_failed(q, "init", rv);
    timeouts_seed(q);
    q->io_start = q->io.start;
    q->io_send = q->io.send;
    q->io_snapshot_get = q->io.snapshot_get;
    q->io_snapshot_put = q->io.snapshot_put;
    q->io.start = start_wrapped;
    q->io.send = send_wrapped;
    q->io.snapshot_get = snapshot_get_wrapped;
    q->io.snapshot_put = fsm_snapshot_put;
    vote_init(q);
    int err = log_init(q);
    if (err != 0) {
        raft_uv_close(&q->io);
        return err;
    }
    raft_uv_set_connect_retry_delay(&q->io, 100);
    /* Auto recovery is unsafe even for a node without a vote, because it may get one later. */
    raft_uv_set_auto_recovery(&q->io, false);
    fsm_init(q);
    rv = raft_init(&q->raft, &q->io, &q->fsm, q->marker.raft_id, q->address);
    if (rv != 0) {
        raft_uv_close(&q->io);
        return raft_failed(q, "init", rv);
    }
    q->raft_opened = true;
    q->raft.data = q;
    say_nothing(q);
    raft_set_election_timeout(&q->raft, (unsigned)q->options.election_timeout_ms);
    raft_set_heartbeat_timeout(&q->raft, (unsigned)q->options.heartbeat_ms);
    raft_set_pre_vote(&q->raft, true);
    raft_set_snapshot_threshold(&q->raft, (unsigned)q->options.snapshot_threshold);
    raft_set_snapshot_trailing(&q->raft, (unsigned)q->options.snapshot_trailing);
    raft_set_install_snapshot_timeout(&q->raft, INSTALL_MS_MIN);
    raft_set_max_catch_up_rounds(&q->raft, 100);
    raft_set_capacity_threshold(&q->raft, 0); /* see raft_side_apply() */
    return 0;
}

int raft_side_bootstrap(struct quorum *q)
{
    struct raft_configuration conf;
    raft_configuration_init(&conf);
    int rv = 0;
    for (int i = 0; i < q->options.voters_count && rv == 0; i++) {
        const struct quorum_voter *v = &q->options.voters[i];
        bool self = v->node_id == q->options.node_id;
        rv = raft_configuration_add(&conf, self ? q->marker.raft_id : raft_id_of(v->node_id, 0),
                                    v->address, RAFT_VOTER);
    }
    if (rv == 0)
        rv = raft_bootstrap(&q->raft, &conf);
    raft_configuration_close(&conf);
    return rv == 0 || rv == RAFT_CANTBOOTSTRAP ? 0 : raft_failed(q, "bootstrap", rv);
}

int raft_side_start(struct quorum *q)
{
    int rv = raft_start(&q->raft);
    if (rv != 0)
        return raft_failed(q, "start", rv);
    q->raft_running = true;
    return 0;
}

/* --- Early elections --- */

/*
 * A follower that has a leader votes for no other node until its own election timeout is over. So
 * all followers have to shorten their timeouts. Each one notices by itself that the leader's
 * process is gone. If a follower is wrong, there is one more pre-vote, and the nodes that hear the
 * leader refuse it.
 */
void raft_side_hurry(struct quorum *q)
{
    if (!q->raft_running || raft_state(&q->raft) != RAFT_FOLLOWER)
        return;
    LOG_INFO("the leader's process is gone, electing another", "leader=%d", q->status.leader_id);
    q->hurried_until_ms = clock_monotonic_ms() + HURRY_MS_MAX;
    raft_set_election_timeout(&q->raft, HURRIED_TIMEOUT_MS);
    tick_arm(q);
}

void raft_side_calm(struct quorum *q)
{
    if (q->hurried_until_ms == 0)
        return;
    q->hurried_until_ms = 0;
    raft_set_election_timeout(&q->raft, (unsigned)q->options.election_timeout_ms);
}

/*
 * A vote is synced before it is sent. If that takes longer than the election timeout, each election
 * ends too early. So the timeout grows while terms pass without a leader. A leader always has the
 * configured one, because leases count on it.
 */
static void election_timeout_adapt(struct quorum *q)
{
    raft_id leader;
    const char *address;
    raft_leader(&q->raft, &leader, &address);
    q->failed_elections += raft_current_term(&q->raft) != q->counted_term;
    q->counted_term = raft_current_term(&q->raft);
    if (leader != 0 || raft_state(&q->raft) == RAFT_LEADER || q->hurried_until_ms != 0)
        q->failed_elections = 0;
    int64_t usual_ms = q->options.election_timeout_ms;
    int64_t timeout_ms =
        backoff_ms(usual_ms, 8 * usual_ms, 1 + q->failed_elections / ELECTIONS_PER_STEP);
    if (q->hurried_until_ms == 0 && q->raft.election_timeout != timeout_ms)
        raft_set_election_timeout(&q->raft, (unsigned)timeout_ms);
}

/* --- Every turn of the loop --- */

struct barrier {
    struct raft_barrier req;
    struct quorum *q;
    raft_term term;
    uint64_t stalls; /* value of pulse.stalls when the barrier was sent */
};

static void ready_done(struct raft_barrier *req, int status)
{
    struct barrier *b = CONTAINER_OF(req, struct barrier, req);
    struct quorum *q = b->q;
    if (status == 0 && b->term == q->lead_term) {
        q->ready = true;
        q->members.lead_since_ms = clock_monotonic_ms();
        pulse_confirmed(&q->pulse, b->stalls);
        LOG_INFO("this node leads the quorum", "term=%llu applied=%lld", b->term,
                 (long long)q->applied_index);
    }
    free(b);
}

static void reassured(struct raft_barrier *req, int status)
{
    struct barrier *b = CONTAINER_OF(req, struct barrier, req);
    if (status == 0 && b->term == b->q->lead_term)
        pulse_confirmed(&b->q->pulse, b->stalls);
    b->q->reassuring = false;
    free(b);
}

static bool send_barrier(struct quorum *q, raft_term term, raft_barrier_cb cb)
{
    struct barrier *b = mem_zalloc(sizeof(*b));
    b->q = q;
    b->term = term;
    b->stalls = q->pulse.stalls;
    if (raft_barrier(&q->raft, &b->req, cb) == 0)
        return true;
    free(b);
    return false;
}

static void leadership(struct quorum *q)
{
    bool leader = raft_state(&q->raft) == RAFT_LEADER;
    raft_term term = raft_current_term(&q->raft);
    if (q->lead_term != 0 && (!leader || term != q->lead_term)) {
        LOG_INFO("this node no longer leads the quorum", "term=%llu", q->lead_term);
        q->lead_term = 0;
        q->ready = q->forming = false;
        pulse_lost(&q->pulse);
        propose_leadership_lost(q);
    }
    /* A new leader answers nothing before an entry of its own term is applied. Only then are all
     * earlier entries applied. */
    if (leader && q->lead_term == 0 && send_barrier(q, term, ready_done))
        q->lead_term = term;
}

/* An uncertain leader proposes an empty entry. When the entry is committed, the node certainly
 * leads. */
static void reassure(struct quorum *q)
{
    if (q->ready && !atomic_load(&q->pulse.sure) && !q->reassuring && list_is_empty(&q->entries))
        q->reassuring = send_barrier(q, q->lead_term, reassured);
}

static void told(struct raft_io_send *req, int status)
{
    (void)status; /* if it failed, a heartbeat follows */
    free(req);
}

/*
 * Followers learn of a commit with the leader's next message. If no entry is sent before it, that
 * is the next heartbeat, and requests that wait on other nodes would wait for it. So this function
 * sends the heartbeat at once to every follower that has the entry on disk. It is the same message
 * that libraft sends itself.
 * Everything committed since `ready` ends with an entry of this term, so the term in the message is
 * right.
 */
void raft_side_tell(struct quorum *q)
{
    raft_index commit = raft_commit_index(&q->raft), match;
    if (!q->ready || raft_state(&q->raft) != RAFT_LEADER)
        return;
    FOR_EACH (server, q->raft.configuration.servers, q->raft.configuration.n) {
        if (server->id == q->raft.id || peer_get(q, server->id)->told >= commit ||
            raft_match_index(&q->raft, server->id, &match) != 0 || match < commit)
            continue;
        struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                       .server_id = server->id,
                                       .server_address = server->address,
                                       .append_entries = {.term = q->lead_term,
                                                          .prev_log_index = commit,
                                                          .prev_log_term = q->lead_term,
                                                          .leader_commit = commit}};
        struct raft_io_send *req = mem_zalloc(sizeof(*req));
        if (send_wrapped(&q->io, req, &message, told) != 0)
            free(req);
    }
}

/*
 * After heartbeats without entries, libraft 0.22.1 goes back to probing a follower: it sends at
 * most one message in each heartbeat interval. So the first entry after a pause would wait for the
 * next heartbeat, and so would fencing, elections, offset commits and changes of the voters. With
 * an interval of 0, libraft sends the entry now.
 */
void raft_side_send_at_once(struct quorum *q, bool on)
{
    raft_set_heartbeat_timeout(&q->raft, on ? 0 : (unsigned)q->options.heartbeat_ms);
}

/* Only commands are refused for lack of room. The quorum's own entries are small, and may use the
 * rest. If libraft refused the entry that ends a promotion, it would never end that change. */
int raft_side_apply(struct quorum *q, struct raft_apply *req, const struct raft_buffer *buf,
                    raft_apply_cb cb)
{
    raft_side_send_at_once(q, true);
    raft_set_capacity_threshold(&q->raft, COMMANDS_ROOM_KIB);
    int rv = raft_apply(&q->raft, req, buf, 1, cb);
    raft_set_capacity_threshold(&q->raft, 0);
    raft_side_send_at_once(q, false);
    return rv;
}

void raft_side_turn(struct quorum *q)
{
    atomic_store(&q->lacks_room, false);
    log_turn(q);
    if (raft_state(&q->raft) == RAFT_UNAVAILABLE) {
        LOG_ERROR("raft is unavailable, stopping", "detail=\"%s\"", q->raft.errmsg);
        abort();
    }
    /* Barriers and snapshots raise it, too, without calling the state machine. */
    int64_t last_applied = (int64_t)raft_last_applied(&q->raft);
    if (last_applied > q->applied_index) {
        q->applied_index = last_applied;
        submit_progress(q);
    }
    int64_t now_ms = clock_monotonic_ms();
    election_timeout_adapt(q);
    leadership(q);
    if (q->lead_term != 0)
        pulse_turn(&q->pulse,
                   (int64_t)q->raft.election_timer_start + q->options.election_timeout_ms,
                   deadline_has_passed(&q->awake) ? INT64_MAX : now_ms);
    deadline_set(&q->awake, q->options.election_timeout_ms);
    if (q->hurried_until_ms != 0 && now_ms >= q->hurried_until_ms)
        raft_side_calm(q);
    if (q->tick_state != raft_state(&q->raft))
        tick_arm(q);
    check_note(q);
    if (q->log_bytes > SNAPSHOT_LOG_BYTES && !q->snapshot.active)
        raft_set_snapshot_threshold(&q->raft, 1);
    if (q->snapshot_wanted && q->ready && !q->snapshot.active) {
        q->snapshot_wanted = false;
        fsm_snapshot_provoke(q);
    }
    reassure(q);
}
