/* Reads and applies conditions on JSON. */
#include "broker/observe/inspect/json_filter.h"

#include <ctype.h>
#include <float.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "proto/base/vec.h"

constexpr int TERMS_MAX = 64; /* this bounds the recursion, and the work for each record */
#define SIGNS " \t\r\n()=!<>&|"

enum test { AND, OR, NOT, EXISTS, EQUAL, UNEQUAL, BELOW, AT_MOST, ABOVE, AT_LEAST, CONTAINS };

struct step {
    struct slice name; /* null: an element of a list */
    int index;         /* -1: any */
    struct step *next;
};

struct json_filter {
    enum test test;
    const struct json_filter *left, *right;
    struct step *path;
    struct slice wanted;
    bool quoted; /* without quotes, 42 finds the number and the string */
};

struct reader {
    struct arena *arena;
    const uint8_t *at, *end;
    int terms;
    const char *missing; /* what should have come; NULL: all is well */
    const uint8_t *missing_at;
};

/* --- Reading --- */

static void miss(struct reader *r, const char *what)
{
    if (r->missing == nullptr) {
        r->missing = what;
        r->missing_at = r->at;
    }
    r->at = r->end;
}

static bool next_is(const struct reader *r, const char *any)
{
    return r->at < r->end && memchr(any, *r->at, strlen(any)) != nullptr;
}

static void blanks_skip(struct reader *r)
{
    while (next_is(r, " \t\r\n"))
        r->at++;
}

static bool take(struct reader *r, const char *word)
{
    blanks_skip(r);
    size_t size = strlen(word), left = (size_t)(r->end - r->at);
    if (left < size || strncasecmp((const char *)r->at, word, size) != 0)
        return false;
    if (isalpha(word[0]) && left > size && (isalnum(r->at[size]) || r->at[size] == '_'))
        return false;
    r->at += size;
    return true;
}

/* Reads text in quotes, or a word up to one of `ends`. Returns a null slice if there is none. */
static struct slice text_read(struct reader *r, const char *ends)
{
    const uint8_t *from = r->at;
    if (!next_is(r, "\"'")) {
        while (r->at < r->end && !next_is(r, ends))
            r->at++;
        return r->at > from ? slice_of(from, (size_t)(r->at - from)) : SLICE_NULL;
    }
    for (r->at++; r->at < r->end && *r->at != *from; r->at++)
        r->at += *from == '"' && *r->at == '\\' && r->at + 1 < r->end;
    if (r->at == r->end) {
        miss(r, "a closing quote");
        return SLICE_NULL;
    }
    size_t size = (size_t)(++r->at - from);
    const struct json *text = json_read(r->arena, slice_of(from, size));
    return text != nullptr ? text->text : slice_of(from + 1, size - 2);
}

/* Reads what follows a [. */
static void element_read(struct reader *r, struct step *step)
{
    if (next_is(r, "\"'"))
        step->name = text_read(r, "");
    else if (!take(r, "*"))
        while (next_is(r, "0123456789") && step->index < 100000000)
            step->index = MAX(step->index, 0) * 10 + (*r->at++ - '0');
    if (!take(r, "]"))
        miss(r, "a ]");
}

static struct step *path_read(struct reader *r)
{
    struct step *path = nullptr, **to = &path;
    (void)take(r, "$");
    if (r->at == r->end || next_is(r, SIGNS))
        miss(r, "a path such as .order.id");
    do {
        struct step step = {.index = -1};
        bool element = next_is(r, "[");
        r->at += next_is(r, ".[");
        if (element)
            element_read(r, &step);
        else
            step.name = text_read(r, SIGNS ".[");
        if (element || !slice_is_null(step.name)) {
            *to = arena_need(r->arena, sizeof(step));
            **to = step;
            to = &(*to)->next;
        }
    } while (next_is(r, ".["));
    return path;
}

static void comparison_read(struct reader *r, struct json_filter *f)
{
    static const struct {
        const char *sign;
        enum test test;
    } TESTS[] = {{"==", EQUAL}, {"=", EQUAL},     {"!=", UNEQUAL}, {"<=", AT_MOST},
                 {"<", BELOW},  {">=", AT_LEAST}, {">", ABOVE},    {"contains", CONTAINS}};
    f->path = path_read(r);
    f->test = EXISTS;
    FOR_EACH (t, TESTS, ARRAY_COUNT(TESTS))
        if (f->test == EXISTS && take(r, t->sign))
            f->test = t->test;
    if (f->test == EXISTS)
        return;
    blanks_skip(r);
    f->quoted = next_is(r, "\"'");
    f->wanted = text_read(r, SIGNS);
    if (slice_is_null(f->wanted))
        miss(r, "a value");
}

static const struct json_filter *chain_read(struct reader *r, enum test test);

static const struct json_filter *term_read(struct reader *r)
{
    if (++r->terms > TERMS_MAX)
        miss(r, "its end, after 64 terms,");
    if (take(r, "(")) {
        const struct json_filter *inner = chain_read(r, OR);
        if (!take(r, ")"))
            miss(r, "a )");
        return inner;
    }
    struct json_filter *f = arena_need(r->arena, sizeof(*f));
    if (take(r, "not") || take(r, "!"))
        *f = (struct json_filter){.test = NOT, .left = term_read(r)};
    else
        comparison_read(r, f);
    return f;
}

/* Reads terms with `and` between them, or such chains with `or` between them. */
static const struct json_filter *chain_read(struct reader *r, enum test test)
{
    const struct json_filter *left = test == OR ? chain_read(r, AND) : term_read(r);
    if (!take(r, test == OR ? "or" : "and") && !take(r, test == OR ? "||" : "&&"))
        return left;
    struct json_filter *f = arena_need(r->arena, sizeof(*f));
    *f = (struct json_filter){.test = test, .left = left, .right = chain_read(r, test)};
    return f;
}

const struct json_filter *json_filter_read(struct arena *arena, struct slice text,
                                           struct slice *why)
{
    struct reader r = {.arena = arena, .at = text.data, .end = text.data + text.size};
    const struct json_filter *f = chain_read(&r, OR);
    if (r.at < r.end)
        miss(&r, "a comparison, \"and\" or \"or\"");
    if (r.missing == nullptr)
        return f;
    *why =
        arena_printf(arena, "The JSON filter needs %s at position %d. An example: .order.id == 42",
                     r.missing, (int)(r.missing_at - text.data) + 1);
    return nullptr;
}

/* --- Applying --- */

/* A long double holds every 64-bit integer, so large ids are compared exactly. */
static bool number_of(struct slice text, long double *out)
{
    char copy[64], *end;
    if (text.size == 0 || text.size >= sizeof(copy))
        return false;
    snprintf(copy, sizeof(copy), SLICE_FMT, SLICE_ARG(text));
    *out = strtold(copy, &end);
    return end == copy + text.size && strspn(copy, "+-.0123456789eE") == text.size;
}

/* The digit of a decimal for this power of ten. */
static int digit_at(struct slice text, int power)
{
    const uint8_t *point = memchr(text.data, '.', text.size);
    int at = (point != nullptr ? (int)(point - text.data) : (int)text.size) - power - (power >= 0);
    return at >= 0 && at < (int)text.size && isdigit(text.data[at]) ? text.data[at] : '0';
}

static bool has_exponent(struct slice text)
{
    return memchr(text.data, 'e', text.size) != nullptr ||
           memchr(text.data, 'E', text.size) != nullptr;
}

/* For two numbers that are equal as long doubles. Decimals may have more digits. */
static int digits_compare(struct slice a, struct slice b)
{
    int most = (int)MAX(a.size, b.size), order = 0;
    if (most <= LDBL_DIG || has_exponent(a) || has_exponent(b))
        return 0;
    for (int power = most; power > -most && order == 0; power--)
        order = digit_at(a, power) - digit_at(b, power);
    return a.data[0] == '-' ? -order : order;
}

/* Returns false if the two cannot be compared. */
static bool order_of(const struct json_filter *f, const struct json *value, int *order)
{
    static const char *const WORDS[] = {
        [JSON_NULL] = "null", [JSON_FALSE] = "false", [JSON_TRUE] = "true"};
    long double has, wanted;
    *order = 0;
    if (!f->quoted && number_of(f->wanted, &wanted) && number_of(value->text, &has)) {
        *order = has == wanted ? digits_compare(value->text, f->wanted) : has > wanted ? 1 : -1;
        return true;
    }
    if (value->kind == JSON_STRING) {
        *order = slice_compare(value->text, f->wanted);
        return f->quoted || !number_of(f->wanted, &wanted);
    }
    return !f->quoted && value->kind <= JSON_TRUE &&
           slice_equals_text(f->wanted, WORDS[value->kind]);
}

static bool contains(const struct json_filter *f, const struct json *value)
{
    int order;
    for (const struct json *item = value->first; item != nullptr; item = item->next)
        if (order_of(f, item, &order) && order == 0)
            return true;
    return value->text.size > 0 &&
           memmem(value->text.data, value->text.size, f->wanted.data, f->wanted.size) != nullptr;
}

static bool compare(const struct json_filter *f, const struct json *value)
{
    int order;
    if (f->test == EXISTS || f->test == CONTAINS)
        return f->test == EXISTS || contains(f, value);
    if (!order_of(f, value, &order))
        return f->test == UNEQUAL;
    if (order == 0)
        return f->test == EQUAL || f->test == AT_MOST || f->test == AT_LEAST;
    return f->test == UNEQUAL || f->test == (order < 0 ? BELOW : ABOVE) ||
           f->test == (order < 0 ? AT_MOST : AT_LEAST);
}

static bool follow(const struct json_filter *f, const struct step *step, const struct json *value)
{
    if (step == nullptr)
        return compare(f, value);
    bool named = !slice_is_null(step->name);
    int index = 0;
    if (value->kind != (named ? JSON_MAP : JSON_LIST))
        return false;
    for (const struct json *item = value->first; item != nullptr; item = item->next, index++)
        if ((named ? slice_equal(item->key, step->name)
                   : step->index < 0 || step->index == index) &&
            follow(f, step->next, item))
            return true;
    return false;
}

bool json_filter_matches(const struct json_filter *f, const struct json *value)
{
    switch (f->test) {
    case AND:
        return json_filter_matches(f->left, value) && json_filter_matches(f->right, value);
    case OR:
        return json_filter_matches(f->left, value) || json_filter_matches(f->right, value);
    case NOT:
        return !json_filter_matches(f->left, value);
    default:
        return follow(f, f->path, value);
    }
}
