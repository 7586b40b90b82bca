/*
 * The process of a query. Its standard input is a socket. It reads the query to the
 * end, and writes the error code, followed by the answer or the reason.
 */
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coord/database/query.h"
#include "proto/base/vec.h"

constexpr int PIECE_BYTES = 65536;

extern char **environ;

static void receive_all(int fd, struct buffer *out)
{
    for (;;) {
        ssize_t got = read(fd, buffer_reserve(out, PIECE_BYTES), PIECE_BYTES);
        if (got > 0)
            out->size += (size_t)got;
        else if (got == 0 || errno != EINTR)
            return;
    }
}

static bool send_all(int fd, struct slice bytes)
{
    for (size_t done = 0; done < bytes.size;) {
        ssize_t sent = send(fd, bytes.data + done, bytes.size - done, MSG_NOSIGNAL);
        if (sent < 0 && errno != EINTR)
            return false;
        done += sent > 0 ? (size_t)sent : 0;
    }
    return true;
}

/* An answer is whole if it has the size that stands before it. */
struct head {
    int64_t err;
    uint64_t size;
};

void query_serve(const char *path, bool (*is_secret)(struct slice name))
{
    struct buffer sql = {0}, out = {0}, why = {0};
    alarm(QUERY_MS_MAX / 1000);
    receive_all(STDIN_FILENO, &sql);
    buffer_append(&sql, "", 1);
    enum error_code err = query_answer(path, (const char *)sql.data, is_secret, &out, &why);
    struct slice text = buffer_slice(err == ERR_NONE ? &out : &why);
    struct head head = {err, text.size};
    _exit(!send_all(STDIN_FILENO, slice_of(&head, sizeof(head))) || !send_all(STDIN_FILENO, text));
}

/* The node's other variables may have passwords. These say how to load and run the program. */
static bool is_passed_on(const char *variable)
{
    static const char *const PREFIXES[] = {"LD_",   "TZ=",   "TMPDIR=", "SQLITE_TMPDIR=", "QEMU_",
                                           "ASAN_", "LSAN_", "TSAN_",   "UBSAN_"};
    FOR_EACH (prefix, PREFIXES, ARRAY_COUNT(PREFIXES))
        if (strncmp(variable, *prefix, strlen(*prefix)) == 0)
            return true;
    return false;
}

/* Returns 0 or an errno. /proc/self/exe is this program even after an upgrade has replaced its
 * file. */
static int start(const char *path, int fd, pid_t *pid)
{
    char *args[] = {QUERY_PROGRAM, (char *)path, nullptr};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t how;
    sigset_t none, alarms;
    sigemptyset(&none);
    sigemptyset(&alarms);
    sigaddset(&alarms, SIGALRM);
    CHECK(posix_spawn_file_actions_init(&files) == 0 && posix_spawnattr_init(&how) == 0);
    CHECK(posix_spawn_file_actions_adddup2(&files, fd, STDIN_FILENO) == 0);
    CHECK(posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1) == 0);
    posix_spawnattr_setsigmask(&how, &none);
    posix_spawnattr_setsigdefault(&how, &alarms);
    posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    VEC(char *) variables = {0};
    for (char **variable = environ; *variable != nullptr; variable++)
        if (is_passed_on(*variable))
            vec_push(&variables, *variable);
    vec_push(&variables, nullptr);
    int rc = posix_spawn(pid, "/proc/self/exe", &files, &how, args, variables.items);
    vec_deinit(&variables);
    posix_spawnattr_destroy(&how);
    posix_spawn_file_actions_destroy(&files);
    return rc;
}

/* `status` is that of waitpid(). */
static enum error_code answer_take(struct slice answer, int status, struct buffer *out,
                                   struct buffer *why)
{
    struct head head = {0};
    if (answer.size >= sizeof(head))
        memcpy(&head, answer.data, sizeof(head));
    if (answer.size == sizeof(head) + head.size) {
        buffer_append(head.err == ERR_NONE ? out : why, answer.data + sizeof(head), head.size);
        return (enum error_code)head.err;
    }
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM) {
        buffer_printf(why, "The query was stopped after %d s.", QUERY_MS_MAX / 1000);
        return ERR_INVALID_REQUEST;
    }
    buffer_printf(why, "The query's process ended without an answer.");
    return ERR_UNKNOWN_SERVER_ERROR;
}

enum error_code query_run(const char *path, const char *sql, struct buffer *out, struct buffer *why)
{
    int ends[2] = {-1, -1}, status = 0;
    pid_t pid = -1;
    struct buffer answer = {0};
    int rc = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0 ? 0 : errno;
    if (rc == 0) {
        rc = start(path, ends[1], &pid);
        close(ends[1]);
        if (rc == 0 && send_all(ends[0], slice_from_text(sql)) && shutdown(ends[0], SHUT_WR) == 0)
            receive_all(ends[0], &answer);
        close(ends[0]);
    }
    if (rc != 0) {
        buffer_printf(why, "This node cannot start a process for the query: %s.", strerror(rc));
        return ERR_UNKNOWN_SERVER_ERROR;
    }
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    enum error_code err = answer_take(buffer_slice(&answer), status, out, why);
    buffer_deinit(&answer);
    return err;
}
