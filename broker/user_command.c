/* Reads a password, and sends what SCRAM makes of it. */
#include "broker/user_command.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <termios.h>
#include <unistd.h>

#include "broker/access/users/scram_keys.h"
#include "broker/ask.h"
#include "coord/metadata/image_access.h"
#include "proto/base/rng.h"
#include "proto/errors.h"
#include "proto/messages.h"

#define PASSWORD_MAX 1024

/* Reads a line without its end. */
static bool read_line(char line[PASSWORD_MAX])
{
    if (fgets(line, PASSWORD_MAX, stdin) == NULL)
        return false;
    bool whole = strchr(line, '\n') != NULL || feof(stdin);
    line[strcspn(line, "\r\n")] = '\0';
    return whole;
}

/* The terminal does not show what is typed. Signals wait, so that it never stays like that. */
static bool read_hidden(const char *prompt, char line[PASSWORD_MAX])
{
    struct termios before, hidden;
    sigset_t signals, others;
    if (tcgetattr(STDIN_FILENO, &before) != 0)
        return read_line(line);
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGTSTP);
    sigprocmask(SIG_BLOCK, &signals, &others);
    hidden = before;
    hidden.c_lflag &= ~(tcflag_t)ECHO;
    fputs(prompt, stderr);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
    bool whole = read_line(line);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
    fputc('\n', stderr);
    sigprocmask(SIG_SETMASK, &others, NULL);
    return whole;
}

static int read_password(const char *user, char password[PASSWORD_MAX])
{
    char prompt[300], again[PASSWORD_MAX];
    snprintf(prompt, sizeof(prompt), "New password of %.200s: ", user);
    bool whole = read_hidden(prompt, password);
    if (!whole || *password == '\0') {
        fprintf(stderr, "millrace: a password has 1 to %d bytes\n", PASSWORD_MAX - 2);
        return -EINVAL;
    }
    if (!isatty(STDIN_FILENO))
        return 0;
    bool same = read_hidden("The same again: ", again) && strcmp(password, again) == 0;
    OPENSSL_cleanse(again, sizeof(again));
    if (!same)
        fprintf(stderr, "millrace: the two passwords differ\n");
    return same ? 0 : -EINVAL;
}

static int set_password(const struct config *c, const char *user, const char *password)
{
    struct alter_user_scram_credentials_upsertion items[2] = {0};
    uint8_t salted[2][SCRAM_HASH_MAX], salt[2][SCRAM_SALT_MAX], random[SCRAM_SALT_RANDOM];
    struct alter_user_scram_credentials_request in;
    struct alter_user_scram_credentials_response out;
    struct arena arena;
    for (int i = 0; i < 2; i++) {
        int mechanism = i == 0 ? SCRAM_SHA_256 : SCRAM_SHA_512;
        rng_system_bytes(random, sizeof(random));
        items[i].name = slice_from_text(user);
        items[i].mechanism = (int8_t)mechanism;
        items[i].iterations = SCRAM_ITERATIONS;
        items[i].salt = slice_of(salt[i], scram_salt_make(random, salt[i]));
        items[i].salted_password = slice_of(salted[i], scram_hash_size(mechanism));
        scram_salt(mechanism, slice_from_text(password), items[i].salt, SCRAM_ITERATIONS,
                   salted[i]);
    }
    alter_user_scram_credentials_request_init(&in);
    in.upsertions = items;
    in.upsertions_count = 2;
    int fd = ask_connect(c);
    arena_init(&arena, 0);
    int rc = fd < 0 ? fd : ask(fd, API_ALTER_USER_SCRAM_CREDENTIALS, &in, &arena, &out);
    if (rc == 0 && (out.results_count != 1 || out.results[0].error_code != ERR_NONE)) {
        fprintf(stderr, "millrace: the cluster refused the password: %s " SLICE_FMT "\n",
                out.results_count == 1 ? error_name((enum error_code)out.results[0].error_code)
                                       : "no answer",
                SLICE_ARG(out.results_count == 1 ? out.results[0].error_message : SLICE("")));
        rc = -EINVAL;
    }
    arena_deinit(&arena);
    OPENSSL_cleanse(salted, sizeof(salted));
    if (fd >= 0)
        close(fd);
    return rc;
}

int user_command(struct config *c, int count, char **words)
{
    char password[PASSWORD_MAX];
    (void)count;
    int rc = read_password(words[0], password);
    if (rc == 0)
        rc = set_password(c, words[0], password);
    OPENSSL_cleanse(password, sizeof(password));
    if (rc == 0)
        printf("%s can log in with SCRAM-SHA-256 and SCRAM-SHA-512\n", words[0]);
    return rc;
}
