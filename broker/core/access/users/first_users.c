/* Reads the list in create.users. */
#include "broker/core/access/users/first_users.h"

#include <openssl/crypto.h>
#include <stdlib.h>

#include "broker/core/access/users/scram_keys.h"
#include "proto/base/base64.h"
#include "proto/base/rng.h"
#include "proto/base/vec.h"

struct fields {
    struct slice name, password, salt, salted, iterations; /* null: not given */
};

static struct slice skip_blanks(struct slice s)
{
    while (s.size > 0 && strchr(" \t\r\n", s.data[0]) != nullptr)
        s = slice_of(s.data + 1, s.size - 1);
    return s;
}

static struct slice behind(struct slice s, size_t count)
{
    return slice_of(s.data + count, s.size - count);
}

static bool begins(struct slice s, struct slice with)
{
    return s.size >= with.size && memcmp(s.data, with.data, with.size) == 0;
}

/* Takes a value off the text, and the comma behind it. In quotes it may have commas. */
static struct slice value_take(struct slice *rest)
{
    size_t end = 0;
    for (size_t i = 1; i < rest->size && rest->data[0] == '"'; i++) {
        if (rest->data[i] != '"' || (i + 1 < rest->size && rest->data[i + 1] != ','))
            continue;
        struct slice value = slice_of(rest->data + 1, i - 1);
        *rest = behind(*rest, MIN(i + 2, rest->size));
        return value;
    }
    while (end < rest->size && rest->data[end] != ',')
        end++;
    struct slice value = slice_of(rest->data, end);
    *rest = behind(*rest, MIN(end + 1, rest->size));
    return value;
}

static const char *fields_read(struct slice text, struct fields *f)
{
    const struct {
        struct slice key;
        struct slice *value;
    } known[] = {{SLICE("name="), &f->name},
                 {SLICE("password="), &f->password},
                 {SLICE("salt="), &f->salt},
                 {SLICE("saltedpassword="), &f->salted},
                 {SLICE("iterations="), &f->iterations}};
    for (text = skip_blanks(text); text.size > 0; text = skip_blanks(text)) {
        struct slice *value = nullptr;
        FOR_EACH (field, known, ARRAY_COUNT(known)) {
            if (begins(text, field->key)) {
                value = field->value;
                text = behind(text, field->key.size);
                break;
            }
        }
        if (value == nullptr || !slice_is_null(*value))
            return "name=, password=, salt=, saltedpassword= and iterations= at most once each";
        *value = value_take(&text);
    }
    return nullptr;
}

static struct slice decoded(struct arena *arena, struct slice text)
{
    struct buffer bytes = {0};
    struct slice copy = SLICE_NULL;
    if (base64_decode(text, &bytes) && bytes.size > 0)
        copy = arena_copy(arena, buffer_slice(&bytes));
    buffer_deinit(&bytes);
    return copy;
}

static struct image_user make(struct arena *arena, struct slice name, int mechanism,
                              struct slice salt, const uint8_t *salted, int32_t iterations)
{
    struct scram_keys keys = scram_keys_of(mechanism, salted);
    return (struct image_user){
        .name = name,
        .mechanism = (int8_t)mechanism,
        .credential = {.salt = salt,
                       .stored_key = arena_copy(arena, slice_of(keys.stored_key, keys.size)),
                       .server_key = arena_copy(arena, slice_of(keys.server_key, keys.size)),
                       .iterations = iterations}};
}

static struct slice random_salt(struct arena *arena)
{
    uint8_t bytes[SCRAM_SALT_RANDOM], *salt = arena_need(arena, SCRAM_SALT_MAX);
    rng_system_bytes(bytes, sizeof(bytes));
    return slice_of(salt, scram_salt_make(bytes, salt));
}

static const char *user_read(struct slice text, int mechanism, struct arena *arena,
                             struct image_user *out)
{
    struct fields f = {0};
    const char *wrong = fields_read(text, &f);
    if (wrong != nullptr)
        return wrong;
    long iterations = SCRAM_ITERATIONS;
    if (!slice_is_null(f.iterations)) {
        char *number = slice_to_text(f.iterations), *end;
        iterations = strtol(number, &end, 10);
        if (*number == '\0' || *end != '\0')
            iterations = 0;
        free(number);
    }
    if (iterations < SCRAM_ITERATIONS || iterations > SCRAM_ITERATIONS_MAX)
        return "4096 to 16384 iterations";
    struct slice salt = slice_is_null(f.salt) ? random_salt(arena) : decoded(arena, f.salt);
    if (slice_is_null(salt))
        return "a salt in base64";
    if (f.name.size == 0)
        return "a name= for each user";
    if (f.password.size > 0) {
        uint8_t made[SCRAM_HASH_MAX];
        bool taken = scram_salt(mechanism, f.password, salt, (int32_t)iterations, made);
        *out = make(arena, f.name, mechanism, salt, made, (int32_t)iterations);
        OPENSSL_cleanse(made, sizeof(made));
        return taken ? nullptr
                     : "a password and a salt that are long enough for OpenSSL's FIPS mode";
    }
    struct slice salted = decoded(arena, f.salted);
    if (slice_is_null(f.salt) || salted.size != scram_hash_size(mechanism))
        return "a password=, or salt= and saltedpassword= in base64, for each user";
    *out = make(arena, f.name, mechanism, salt, salted.data, (int32_t)iterations);
    return nullptr;
}

/* Returns the size of the part up to the closing bracket. A password may have brackets, so only the
 * end of the list, or another mechanism, may follow it. 0: there is none. */
static size_t brackets_end(struct slice text)
{
    for (size_t i = 1; i < text.size; i++) {
        if (text.data[i] != ']')
            continue;
        struct slice rest = slice_trim(behind(text, i + 1));
        if (rest.size == 0 ||
            (rest.data[0] == ',' && begins(slice_trim(behind(rest, 1)), SLICE("SCRAM-SHA-"))))
            return i;
    }
    return 0;
}

const char *first_users_read(struct slice text, struct arena *arena, struct image_user **users,
                             int32_t *count)
{
    VEC(struct image_user) list = {0};
    const char *wrong = nullptr;
    for (text = slice_trim(text); wrong == nullptr && text.size > 0;) {
        int mechanism = begins(text, SLICE("SCRAM-SHA-256=["))   ? SCRAM_SHA_256
                        : begins(text, SLICE("SCRAM-SHA-512=[")) ? SCRAM_SHA_512
                                                                 : 0;
        struct slice brackets = behind(text, MIN(text.size, sizeof("SCRAM-SHA-256=") - 1));
        size_t end = mechanism != 0 ? brackets_end(brackets) : 0;
        struct image_user user = {0};
        if (end == 0) {
            wrong = "SCRAM-SHA-512=[name=...,password=...]";
            break;
        }
        wrong = user_read(slice_of(brackets.data + 1, end - 1), mechanism, arena, &user);
        vec_push(&list, user);
        text = slice_trim(behind(brackets, end + 1));
        text = text.size > 0 ? slice_trim(behind(text, 1)) : text; /* the comma */
    }
    *count = (int32_t)list.count;
    *users = arena_need(arena, (list.count + 1) * sizeof(**users));
    if (list.count > 0)
        memcpy(*users, list.items, list.count * sizeof(**users));
    vec_deinit(&list);
    return wrong;
}
