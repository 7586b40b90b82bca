/*
 * millrace secrets: writes the certificates of a cluster's nodes, and its first administrator.
 *
 *   authority.key, admin.password        made once; all others are made of them in each run
 *   authority.pem, admin.properties      for clients
 *   node-ID/                             node.pem, authority.pem and first-users, for that node
 *
 * Each file is replaced in one step, so a run that was cut off can be repeated.
 */
#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/core/access/users/scram_keys.h"
#include "cli/commands.h"
#include "cli/node/certificate.h"
#include "coord/image/image_access.h"
#include "proto/base/base64.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "proto/text/address.h"
#include "proto/text/names.h"
#include "proto/text/properties.h"
#include "replication/log/files/fs.h"

constexpr int PASSWORD_BYTES_MAX = 1024;

struct named_node {
    int32_t id;
    struct buffer hosts;
};

struct secrets {
    const char *folder;
    VEC(struct named_node) nodes;
    struct tls_pack authority;
    struct buffer trusted; /* the authority's certificate, as PEM */
    char *password;        /* owned */
};

static int PRINTF(1, 2) refuse(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fputs("millrace: ", stderr);
    vfprintf(stderr, format, args);
    fputc('\n', stderr);
    va_end(args);
    return -EINVAL;
}

/* --- Arguments --- */

/* Reads ID@HOST, or a further host of the node before it. A port is ignored, so that the value of
 * controller.quorum.voters can be given as it is. */
static bool entry_read(struct secrets *s, char *entry)
{
    char *at = strchr(entry, '@'), *end;
    if (at != nullptr) {
        long long id = strtoll(entry, &end, 10);
        if (!isdigit((unsigned char)entry[0]) || end != at || id > INT32_MAX)
            return false;
        FOR_EACH (other, s->nodes.items, s->nodes.count)
            if (other->id == id)
                return false;
        struct named_node node = {.id = (int32_t)id};
        CHECK(certificate_add_host(&node.hosts, "localhost") &&
              certificate_add_host(&node.hosts, "127.0.0.1"));
        vec_push(&s->nodes, node);
    }
    struct address a;
    char *colon = strchr(entry, ':');
    if (colon != nullptr && colon[1] == '\0')
        *colon = '\0';
    return s->nodes.count > 0 &&
           address_parse(slice_from_text(at != nullptr ? at + 1 : entry), 0, &a) &&
           certificate_add_host(&s->nodes.items[s->nodes.count - 1].hosts, a.host);
}

static int nodes_read(struct secrets *s, const char *word)
{
    struct slice rest = slice_from_text(word), entry;
    bool good = word[strcspn(word, ",@")] == '@';
    while (good && names_next(&rest, &entry)) {
        char *text = slice_to_text(entry);
        good = entry_read(s, text);
        free(text);
    }
    return good
               ? 0
               : refuse("cannot use \"%s\". Name each node once, as ID@HOST or ID@HOST,HOST", word);
}

/* --- Files --- */

static const char *path_of(const char *folder, const char *name, char path[FS_PATH_MAX])
{
    CHECK(snprintf(path, FS_PATH_MAX, "%s/%s", folder, name) < FS_PATH_MAX);
    return path;
}

static bool is_missing(const char *folder, const char *name)
{
    char path[FS_PATH_MAX];
    return access(path_of(folder, name, path), F_OK) != 0 && errno == ENOENT;
}

static int folder_make(const char *path)
{
    int rc = fs_make_path(path, 0700);
    return rc == 0 ? 0 : refuse("cannot make the folder %s: %s", path, strerror(-rc));
}

static int file_write(const char *folder, const char *name, const struct buffer *content)
{
    char path[FS_PATH_MAX], *text = slice_to_text(buffer_slice(content));
    int rc = fs_write_text(&fs_real, path_of(folder, name, path), text);
    free(text);
    return rc == 0 ? 0 : refuse("cannot write %s: %s", path, strerror(-rc));
}

/* --- What is made once --- */

static int authority_make(const struct secrets *s)
{
    struct buffer pem = {0};
    if (!is_missing(s->folder, "authority.pem"))
        return refuse("%s has authority.pem, but no authority.key. Put it back, or take an empty "
                      "folder for a new authority",
                      s->folder);
    certificate_make_authority(&pem);
    int rc = file_write(s->folder, "authority.key", &pem);
    buffer_deinit(&pem);
    return rc;
}

static int authority_open(struct secrets *s)
{
    char path[FS_PATH_MAX];
    if (is_missing(s->folder, "authority.key") && authority_make(s) < 0)
        return -EINVAL;
    const char *error = tls_pack_from_file(&s->authority, path_of(s->folder, "authority.key", path),
                                           nullptr, nullptr);
    if (error == nullptr && (s->authority.key == nullptr || s->authority.count == 0))
        error = "it needs the authority's certificate and its key";
    if (error != nullptr)
        return refuse("cannot use %s: %s", path, error);
    certificate_append(&s->trusted, s->authority.certificates[0], nullptr);
    return file_write(s->folder, "authority.pem", &s->trusted);
}

static int password_make(const struct secrets *s)
{
    uint8_t random[16];
    struct buffer text = {0};
    rng_system_bytes(random, sizeof(random));
    FOR_EACH (byte, random, sizeof(random))
        buffer_printf(&text, "%02x", *byte);
    buffer_printf(&text, "\n");
    int rc = file_write(s->folder, "admin.password", &text);
    buffer_deinit(&text);
    return rc;
}

/* Other characters would need escapes in admin.properties, which clients read differently. */
static bool is_plain(const char *password)
{
    for (const char *c = password; *c != '\0'; c++)
        if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\')
            return false;
    return *password > ' ' && password[strlen(password) - 1] != ' ';
}

static int password_open(struct secrets *s)
{
    char path[FS_PATH_MAX];
    if (is_missing(s->folder, "admin.password") && password_make(s) < 0)
        return -EINVAL;
    int rc = fs_read_text(&fs_real, path_of(s->folder, "admin.password", path), &s->password,
                          PASSWORD_BYTES_MAX);
    if (rc < 0)
        return refuse("cannot read %s: %s", path, strerror(-rc));
    s->password[strcspn(s->password, "\r\n")] = '\0';
    if (!is_plain(s->password))
        return refuse("%s needs a password in ASCII, without \", \\ and blanks at its ends", path);
    return 0;
}

/* --- What is made in each run --- */

static int admin_write(const struct secrets *s)
{
    struct buffer text = {0};
    char *trusted = slice_to_text(buffer_slice(&s->trusted));
    buffer_printf(&text,
                  "security.protocol=SASL_SSL\n"
                  "sasl.mechanism=SCRAM-SHA-512\n"
                  "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
                  "required username=\"admin\" password=\"%s\";\n"
                  "ssl.truststore.type=PEM\n"
                  "ssl.truststore.certificates=",
                  s->password);
    properties_escape(&text, trusted);
    buffer_printf(&text, "\n");
    int rc = file_write(s->folder, "admin.properties", &text);
    buffer_deinit(&text);
    free(trusted);
    return rc;
}

/* Appends the value for create.users. Returns false if OpenSSL refuses the password. */
static bool first_users_append(struct buffer *out, const char *password)
{
    uint8_t random[SCRAM_SALT_RANDOM], digits[SCRAM_SALT_MAX], salted[SCRAM_HASH_MAX];
    rng_system_bytes(random, sizeof(random));
    struct slice salt = slice_of(digits, scram_salt_make(random, digits));
    if (!scram_salt(SCRAM_SHA_512, slice_from_text(password), salt, SCRAM_ITERATIONS, salted))
        return false;
    buffer_printf(out, "SCRAM-SHA-512=[name=admin,salt=\"");
    base64_append(out, salt);
    buffer_printf(out, "\",saltedpassword=\"");
    base64_append(out, slice_of(salted, scram_hash_size(SCRAM_SHA_512)));
    buffer_printf(out, "\"]\n");
    return true;
}

static int node_write(const struct secrets *s, const struct named_node *node)
{
    char name[32], folder[FS_PATH_MAX];
    struct buffer pem = {0}, users = {0};
    if (!certificate_make_node(&s->authority, node->id, buffer_slice(&node->hosts), &pem))
        return refuse("cannot sign with %s/authority.key", s->folder);
    snprintf(name, sizeof(name), "node-%d", node->id);
    if (!first_users_append(&users, s->password)) {
        buffer_deinit(&pem);
        return refuse("%s/admin.password: " SCRAM_REFUSED, s->folder);
    }
    bool done = folder_make(path_of(s->folder, name, folder)) == 0 &&
                file_write(folder, "node.pem", &pem) == 0 &&
                file_write(folder, "authority.pem", &s->trusted) == 0 &&
                file_write(folder, "first-users", &users) == 0;
    if (done)
        printf("%s/*: for /etc/millrace/secrets/ of node %d\n", folder, node->id);
    buffer_deinit(&pem);
    buffer_deinit(&users);
    return done ? 0 : -EIO;
}

static int run(struct secrets *s, int count, char **words)
{
    if (count < 2 || (isdigit((unsigned char)words[0][0]) && strchr(words[0], '@') != nullptr))
        return refuse("a folder and the nodes are needed: millrace secrets FOLDER 1@host1 2@host2");
    s->folder = words[0];
    if (strlen(s->folder) > FS_PATH_MAX - 64)
        return refuse("the folder's name is too long");
    for (int i = 1; i < count; i++)
        if (nodes_read(s, words[i]) < 0)
            return -EINVAL;
    umask(077);
    if (folder_make(s->folder) < 0 || authority_open(s) < 0 || password_open(s) < 0 ||
        admin_write(s) < 0)
        return -EIO;
    umask(027); /* on its machine, a node reads these files through its group */
    FOR_EACH (node, s->nodes.items, s->nodes.count)
        if (node_write(s, node) < 0)
            return -EIO;
    printf("%s/admin.properties: the settings of the user admin, for clients\n"
           "Keep the folder, and keep it secret. It makes new and renewed certificates.\n",
           s->folder);
    return 0;
}

int run_secrets(struct cluster *c, const struct args *a)
{
    struct secrets s = {0};
    (void)c;
    int rc = run(&s, (int)a->words.count, a->words.items);
    FOR_EACH (node, s.nodes.items, s.nodes.count)
        buffer_deinit(&node->hosts);
    vec_deinit(&s.nodes);
    tls_pack_deinit(&s.authority);
    buffer_deinit(&s.trusted);
    free(s.password);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
