/* `millrace cluster … FILE`: commands that work on a node's folder, or connect with its rights. */
#include <errno.h>
#include <openssl/crypto.h>
#include <signal.h>
#include <stdio.h>

#include "broker/node.h"
#include "cli/admin/operate.h"
#include "cli/commands.h"
#include "cli/node/folder_owner.h"
#include "cli/node/new_password.h"
#include "cli/node/node_channel.h"
#include "cli/node/node_file.h"
#include "coord/quorum/sql.h"

constexpr int CONNECT_MS = 40000;
/* A node that is merely starting accepts clients by then, and has a better report to give. */
constexpr int STARTING_MS = 5000;

/* --- connecting --- */

static int listener_connect(struct operating *o, const struct listener_address *a)
{
    const char *host = node_channel_host(a);
    struct buffer why = {0};
    int rc = node_channel_open(o->arg, a, CONNECT_MS, &o->cluster->first, &why);
    if (rc == -ENOKEY)
        return STATUS_DENIED;
    /* A second sentence has advice on a client's options. */
    const uint8_t *end = rc < 0 ? memmem(why.data, why.size, ". ", 2) : nullptr;
    if (rc < 0)
        say(STATUS_UNREACHED, "cannot reach a node at %s:%d: %.*s", host, a->port,
            (int)(end != nullptr ? (size_t)(end - why.data) : why.size), (const char *)why.data);
    buffer_deinit(&why);
    return rc < 0 ? STATUS_UNREACHED : STATUS_DONE;
}

static int node_connect(struct operating *o)
{
    return listener_connect(o, node_channel_listener(o->arg));
}

/* A node accepts no clients while it waits for its quorum, but its CONTROLLER listener answers. */
static int status_connect(struct operating *o)
{
    const struct config *config = o->arg;
    const struct listener_address *a = node_channel_listener(config);
    if (a == &config->controller || config->controller.port == 0)
        return node_connect(o);
    signal(SIGPIPE, SIG_IGN);
    struct buffer why = {0};
    int rc = channel_open(&(struct login_rules){.connect_ms = STARTING_MS}, node_channel_host(a),
                          a->port, &o->cluster->first, &why);
    buffer_deinit(&why);
    return rc == 0 ? STATUS_DONE : listener_connect(o, rc == -ETIMEDOUT ? &config->controller : a);
}

/* --- commands that ask the node --- */

static int on_status(struct operating *o, const struct args *a)
{
    (void)a;
    o->connect = status_connect;
    return operate_status(o);
}

/* Without an id, it checks this node. */
static int on_restart_check(struct operating *o, const struct args *a)
{
    int32_t node_id = (int32_t)config_number(o->arg, CONFIG_NODE_ID);
    int status = a->words.count > 1
                     ? word_number(a->words.items[1], INT32_MAX - 1, "node id", &node_id)
                     : STATUS_DONE;
    return status == STATUS_DONE ? operate_restart_check(o, node_id, arg(a, "wait") != nullptr)
                                 : status;
}

static int on_drain(struct operating *o, const struct args *a)
{
    return operate_drain(o, a->words.items[1], arg(a, "cancel") != nullptr);
}

/* It must work while the node accepts no clients. */
static int on_unregister(struct operating *o, const struct args *a)
{
    o->connect = status_connect;
    return operate_unregister(o, a, a->words.items[1]);
}

static int on_voters(struct operating *o, const struct args *a)
{
    return operate_voters(o, a->words.items[1]);
}

/* It works when nobody can log in: anyone who can read the node's file and key may do this. */
static int on_user(struct operating *o, const struct args *a)
{
    struct new_password password;
    struct alter_user_scram_credentials_request in = {.upsertions = password.items,
                                                      .upsertions_count = 2};
    struct alter_user_scram_credentials_response out;
    int status = new_password_read(a->words.items[1], &password) == 0
                     ? operate_ask(o, API_ALTER_USER_SCRAM_CREDENTIALS, &in, &out)
                     : STATUS_USAGE;
    OPENSSL_cleanse(&password, sizeof(password));
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (it, out.results, out.results_count)
        if (it->error_code != ERR_NONE)
            return say_refused(it->error_code, it->error_message,
                               "the cluster refused the password");
    operate_tell(o->cluster, true, "%s can log in with SCRAM-SHA-256 and SCRAM-SHA-512\n",
                 a->words.items[1]);
    return STATUS_DONE;
}

/* --- commands on the node's folder --- */

static int on_sql(struct operating *o, const struct args *a)
{
    char path[4096];
    int rc = config_quorum_dir(o->arg, path, sizeof(path));
    return rc == 0 ? sql_run(path, a->words.items[1], o->cluster->json, stdout) : rc;
}

static int on_snapshot(struct operating *o, const struct args *a)
{
    char path[4096];
    int rc = config_quorum_dir(o->arg, path, sizeof(path));
    if (rc == 0)
        rc = quorum_backup(path, a->words.items[1]);
    if (rc == 0)
        operate_tell(o->cluster, true, "the cluster's metadata was written to %s\n",
                     a->words.items[1]);
    return rc;
}

static int on_restore(struct operating *o, const struct args *a)
{
    struct node *n = mem_zalloc(sizeof(*n));
    n->config = *(const struct config *)o->arg;
    int rc = folder_owner_enter(&n->config);
    if (rc == 0)
        rc = node_restore(n, a->words.count > 1 ? a->words.items[1] : nullptr);
    folder_owner_leave();
    free(n);
    if (rc == 0)
        operate_tell(
            o->cluster, true,
            "This node has the cluster's metadata now and is its only voter. Start it "
            "first.\nBefore you start the others, empty their folder quorum/raft. It is in "
            "one of the log.dirs, or in metadata.log.dir.\n");
    return rc;
}

/* --- all of them --- */

int run_on_node(struct cluster *c, const struct args *a)
{
    static const struct {
        const char *verb;
        int (*run)(struct operating *o, const struct args *a); /* returns 0 for success */
    } VERBS[] = {{"status", on_status},
                 {"restart-check", on_restart_check},
                 {"drain", on_drain},
                 {"voters", on_voters},
                 {"user", on_user},
                 {"sql", on_sql},
                 {"snapshot", on_snapshot},
                 {"restore", on_restore},
                 {"unregister", on_unregister}};
    struct config config;
    struct operating o = {.cluster = c, .connect = node_connect, .arg = &config};
    size_t at = 0;
    while (strcmp(VERBS[at].verb, a->command->verb) != 0)
        CHECK(++at < ARRAY_COUNT(VERBS));
    arena_init(&c->arena, 0);
    bool done = node_file_read(&config, a) == 0 && VERBS[at].run(&o, a) == 0;
    cluster_stop(c);
    config_deinit(&config);
    return done ? EXIT_SUCCESS : EXIT_FAILURE;
}
