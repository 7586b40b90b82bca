/* Reads which certificates and credentials to use, and logs in by SASL. */
#include "cli/client/login.h"

#include <errno.h>
#include <stdio.h>
#include <termios.h>
#include <unistd.h>

#include "broker/core/access/oauth/client_token.h"
#include "broker/core/access/sasl/jaas_file.h"
#include "broker/core/net/tls_revoked.h"
#include "cli/output/say.h"
#include "proto/base/rng.h"
#include "proto/client/sasl_client.h"
#include "proto/text/text_file.h"

constexpr int LOGIN_TIMEOUT_MS = 10000;
constexpr int CONNECT_TIMEOUT_MS = 10000;

/* A file may name versions or suites that only its other clients know. */
static int tls_read(struct login_rules *r, struct settings *s)
{
    struct buffer why = {0};
    const char *wrong;
    while (
        (wrong = settings_tls(s, &r->tls, &why)) != nullptr &&
        (strcmp(wrong, "ssl.cipher.suites") == 0 || strcmp(wrong, "ssl.enabled.protocols") == 0)) {
        say(STATUS_DONE, SLICE_FMT ". It is ignored", SLICE_ARG(buffer_slice(&why)));
        buffer_clear(&why);
        settings_put(s, wrong, "");
    }
    if (wrong == nullptr && setting(s, "ssl.crl.location") != nullptr)
        tls_revoked_require_list(r->tls);
    return settings_say(wrong != nullptr ? -EINVAL : 0, &why);
}

/* --- credentials --- */

/* Reads a line without showing it. Returns NULL if there is no terminal. */
static char *password_ask(const char *user)
{
    struct termios shown, hidden;
    char line[512];
    FILE *terminal = fopen("/dev/tty", "r+e");
    if (terminal == nullptr || tcgetattr(fileno(terminal), &shown) < 0)
        return nullptr;
    hidden = shown;
    hidden.c_lflag &= ~(tcflag_t)ECHO;
    fprintf(terminal, "Password of %s: ", user);
    fflush(terminal);
    tcsetattr(fileno(terminal), TCSAFLUSH, &hidden);
    bool given = fgets(line, sizeof(line), terminal) != nullptr;
    tcsetattr(fileno(terminal), TCSAFLUSH, &shown);
    fputc('\n', terminal);
    fclose(terminal);
    line[given ? strcspn(line, "\r\n") : 0] = '\0';
    char *password = given ? mem_strdup(line) : nullptr;
    OPENSSL_cleanse(line, sizeof(line));
    return password;
}

/* Gets the first token now, so that the provider's failure is not told as a broker's. */
static int token_read(struct login_rules *r, struct settings *s)
{
    struct buffer why = {0}, message = {0};
    const char *variable = getenv("MILLRACE_PASSWORD");
    if (variable != nullptr && setting(s, "sasl.oauthbearer.client.secret") == nullptr)
        settings_put(s, "sasl.oauthbearer.client.secret", variable);
    r->token = client_token_new(s, &why);
    int rc = r->token != nullptr ? client_token_message(r->token, &message, &why) : -EINVAL;
    int status = settings_say(rc, &why);
    text_wipe(&message);
    return rc == -EACCES ? STATUS_DENIED : rc == -EIO ? STATUS_UNREACHED : status;
}

static int credentials_read(struct login_rules *r, struct settings *s)
{
    struct buffer why = {0};
    char *path = jaas_file_path();
    int rc = settings_mechanism(s, &r->sasl, &why);
    if (rc == 0 && (setting(s, "sasl.username") == nullptr || settings_want_token(s)))
        rc = settings_jaas(s, path, s, &why);
    free(path);
    if (settings_say(rc, &why) != STATUS_DONE)
        return STATUS_USAGE;
    if (settings_want_token(s))
        return token_read(r, s);
    r->user = setting(s, "sasl.username");
    r->password = setting(s, "sasl.password");
    if (r->user == nullptr)
        return say(STATUS_USAGE,
                   "the user is missing. Add --user NAME, or sasl.username to the profile");
    char *variable = getenv("MILLRACE_PASSWORD");
    if (r->password == nullptr && variable != nullptr) {
        variable[strcspn(variable, "\r\n")] = '\0'; /* from a file that was saved on Windows */
        r->password = variable;
    }
    if (r->password == nullptr)
        r->password = password_ask(r->user);
    if (r->password == nullptr)
        return say(STATUS_USAGE,
                   "%s has no password: set MILLRACE_PASSWORD, or sasl.password in the profile",
                   r->user);
    return STATUS_DONE;
}

int login_rules_read(struct login_rules *r, struct settings *s)
{
    *r = (struct login_rules){
        .connect_ms = setting_number(s, "socket.connection.setup.timeout.ms", CONNECT_TIMEOUT_MS)};
    if (settings_want_tls(s) &&
        (setting_require_known(s, "ssl.endpoint.identification.algorithm") || tls_read(r, s)))
        return STATUS_USAGE;
    return settings_want_sasl(s) ? credentials_read(r, s) : STATUS_DONE;
}

/* --- login --- */

static int exchange(const struct login_rules *r, const char *secret, struct channel *c,
                    struct buffer *why)
{
    uint8_t random[SASL_CLIENT_RANDOM];
    struct sasl_client s;
    struct arena arena;
    int rc = 1;
    rng_system_bytes(random, sizeof(random));
    sasl_client_init(&s, r->sasl, r->user, secret, random);
    arena_init(&arena, 0);
    while (rc > 0) {
        union sasl_answer answer;
        int16_t version = channel_version(c, s.api_key, INT16_MAX);
        rc = version < 0 ? -EPROTO
                         : channel_ask(c, s.api_key, version, &s.request, &arena, &answer,
                                       LOGIN_TIMEOUT_MS);
        if (rc < 0)
            buffer_printf(why, "no answer to the login: %s", strerror(-rc));
        else
            rc = sasl_client_take(&s, &answer, why);
    }
    sasl_client_deinit(&s);
    arena_deinit(&arena);
    return rc;
}

int login(const struct login_rules *r, struct channel *c, struct buffer *why)
{
    if (r->token == nullptr)
        return exchange(r, r->password, c, why);
    struct buffer message = {0};
    int rc = client_token_message(r->token, &message, why);
    if (rc == 0)
        rc = exchange(r, (const char *)message.data, c, why);
    text_wipe(&message);
    return rc;
}
