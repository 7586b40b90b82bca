/* Words and quoted texts, separated as Java's StreamTokenizer does it. */
#include "broker/core/access/sasl/jaas.h"

#include <openssl/crypto.h>
#include <stdlib.h>
#include <strings.h>

#include "proto/base/buffer.h"

struct reader {
    const char *at;
    struct buffer word; /* of the last token */
    bool in_file;       /* there * is a letter, too */
};

enum token { TOKEN_END, TOKEN_WORD, TOKEN_EQUALS, TOKEN_SEMICOLON, TOKEN_OTHER };

static bool begins_word(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '$' ||
           (unsigned char)c >= 0x80;
}

static bool continues_word(char c)
{
    return begins_word(c) || (c >= '0' && c <= '9') || c == '.' || c == '-';
}

static void blanks_skip(struct reader *r)
{
    for (;;) {
        r->at += strspn(r->at, " \t\r\n\f");
        if (strncmp(r->at, "//", 2) == 0) {
            r->at += strcspn(r->at, "\r\n");
        } else if (strncmp(r->at, "/*", 2) == 0) {
            const char *end = strstr(r->at + 2, "*/");
            r->at = end != nullptr ? end + 2 : r->at + strlen(r->at);
        } else {
            return;
        }
    }
}

/* Reads what stands behind a backslash: an octal number of up to three digits, or a letter. */
static char escape_read(struct reader *r)
{
    static const char LETTERS[] = "abfnrtv", MEANINGS[] = "\a\b\f\n\r\t\v";
    if (*r->at >= '0' && *r->at <= '7') {
        int value = 0, digits = *r->at <= '3' ? 3 : 2;
        for (; digits > 0 && *r->at >= '0' && *r->at <= '7'; digits--)
            value = value * 8 + (*r->at++ - '0');
        return (char)value;
    }
    char c = *r->at++;
    const char *letter = strchr(LETTERS, c);
    return letter != nullptr ? MEANINGS[letter - LETTERS] : c;
}

static enum token quoted_read(struct reader *r)
{
    char quote = *r->at++;
    while (*r->at != quote) {
        char c = *r->at;
        if (c == '\0' || c == '\n' || c == '\r')
            return TOKEN_OTHER;
        r->at++;
        if (c == '\\') {
            if (*r->at == '\0')
                return TOKEN_OTHER;
            c = escape_read(r);
            if (c == '\0')
                return TOKEN_OTHER;
        }
        buffer_append(&r->word, &c, 1);
    }
    r->at++;
    return TOKEN_WORD;
}

static enum token next(struct reader *r)
{
    buffer_clear(&r->word);
    blanks_skip(r);
    char c = *r->at;
    if (c == '\0')
        return TOKEN_END;
    if (c == '"' || c == '\'')
        return quoted_read(r);
    if (!begins_word(c)) {
        r->at++;
        return c == '=' ? TOKEN_EQUALS : c == ';' ? TOKEN_SEMICOLON : TOKEN_OTHER;
    }
    while (continues_word(*r->at) || (r->in_file && *r->at == '*'))
        buffer_append(&r->word, r->at++, 1);
    return TOKEN_WORD;
}

static char *word(const struct reader *r)
{
    return slice_to_text(buffer_slice(&r->word));
}

static bool is_flag(const struct reader *r)
{
    static const char *const FLAGS[] = {"required", "requisite", "sufficient", "optional"};
    FOR_EACH (flag, FLAGS, ARRAY_COUNT(FLAGS))
        if (r->word.size == strlen(*flag) &&
            strncasecmp((const char *)r->word.data, *flag, r->word.size) == 0)
            return true;
    return false;
}

static const char *entry_read(struct jaas *j, struct reader *r)
{
    enum token token = next(r);
    if (token != TOKEN_WORD)
        return "it does not begin with a login module";
    j->module = word(r);
    if (next(r) != TOKEN_WORD || !is_flag(r))
        return "\"required\" is missing after the login module";
    while ((token = next(r)) == TOKEN_WORD) {
        struct jaas_option option = {.key = word(r)};
        bool valued = next(r) == TOKEN_EQUALS && next(r) == TOKEN_WORD;
        option.value = valued ? word(r) : mem_strdup("");
        vec_push(&j->options, option);
        if (!valued)
            return "an option has no value, or one that needs quotes";
    }
    if (token != TOKEN_SEMICOLON)
        return token == TOKEN_END ? "the semicolon at its end is missing"
                                  : "something in it needs quotes";
    return nullptr;
}

const char *jaas_read(struct jaas *j, const char *text)
{
    struct reader r = {.at = text};
    *j = (struct jaas){0};
    const char *error = entry_read(j, &r);
    if (error == nullptr && next(&r) != TOKEN_END)
        error = "there is something after the semicolon";
    OPENSSL_cleanse(r.word.data, r.word.capacity);
    buffer_deinit(&r.word);
    return error;
}

static bool sign_take(struct reader *r, char sign)
{
    blanks_skip(r);
    bool there = *r->at == sign;
    r->at += there;
    return there;
}

/* Reads `{ entries };`. `module` is NULL if the section is not the wanted one. */
static const char *section_read(struct jaas *j, struct reader *r, const char *module)
{
    const char *error = sign_take(r, '{') ? nullptr : "a { is missing after the name of a section";
    while (error == nullptr && !sign_take(r, '}')) {
        struct jaas entry = {0};
        error = *r->at != '\0' ? entry_read(&entry, r) : "a section has no } at its end";
        if (error == nullptr && module != nullptr && j->module == nullptr &&
            strcmp(entry.module, module) == 0)
            *j = entry;
        else
            jaas_deinit(&entry);
    }
    return error != nullptr || sign_take(r, ';') ? error : "the semicolon after a } is missing";
}

const char *jaas_read_section(struct jaas *j, const char *text, const char *section,
                              const char *module)
{
    struct reader r = {.at = text, .in_file = true};
    const char *error = nullptr;
    enum token token;
    *j = (struct jaas){0};
    while (error == nullptr && (token = next(&r)) != TOKEN_END) {
        bool wanted = slice_equals_text(buffer_slice(&r.word), section);
        error = token == TOKEN_WORD ? section_read(j, &r, wanted ? module : nullptr)
                                    : "a section does not begin with its name";
    }
    OPENSSL_cleanse(r.word.data, r.word.capacity);
    buffer_deinit(&r.word);
    return error;
}

void jaas_deinit(struct jaas *j)
{
    free(j->module);
    FOR_EACH (option, j->options.items, j->options.count) {
        OPENSSL_cleanse(option->value, strlen(option->value));
        free(option->key);
        free(option->value);
    }
    vec_deinit(&j->options);
}
