/*
 * Finds the version of a subject that has a client's schema. The text counts first: as printed,
 * then normalized, then by its meaning. Among equal texts the metadata counts, and then the newest
 * wins.
 */
#include "broker/features/registry/draft.h"
#include "broker/features/registry/properties.h"

enum fit { FIT_NONE, FIT_INHERITED, FIT_BUT_FOR_STAMP, FIT_EXACT };

struct finder {
    struct decision *d;
    const struct draft *draft;
    struct draft_search search;
    const struct schema_version *best;
    enum fit fit; /* of the metadata of `best` */
};

static enum fit fit_of(const struct finder *f, const struct image_schema *s,
                       const struct schema_version *v)
{
    struct slice wanted = f->draft->put.schema.metadata;
    const struct draft_search *search = &f->search;
    if ((v->deleted && !search->deleted) || (search->id > 0 && search->id != v->id) ||
        (search->version > 0 && search->version != v->version))
        return FIT_NONE;
    if (wanted.size + s->metadata.size == 0 || slice_equal(wanted, s->metadata))
        return FIT_EXACT;
    if (schema_metadata_fits(wanted.size > 0 ? wanted : SLICE(""), s->metadata, v->version))
        return FIT_BUT_FOR_STAMP;
    bool is_open = slice_is_null(wanted) || (wanted.size == 0 && search->is_generous);
    return is_open ? FIT_INHERITED : FIT_NONE;
}

static void find_by_key(struct finder *f, enum schema_key_kind kind)
{
    const struct decision *d = f->d;
    struct uuid key = f->draft->put.schema.keys[kind];
    const struct image_schema *s = nullptr;
    while ((s = schemas_with_key(d->img, kind, key, subject_context(d->subject), s)) != nullptr) {
        for (const struct schema_version *v = nullptr;
             (v = schemas_uses(d->img, s, d->subject, v)) != nullptr;) {
            enum fit fit = fit_of(f, s, v);
            if (fit > f->fit ||
                (fit == f->fit && fit != FIT_NONE && v->version > f->best->version)) {
                f->best = v;
                f->fit = fit;
            }
        }
    }
}

/* --- By meaning, for Avro --- */

static bool has_same_references(const struct image *img, const struct image_schema *s,
                                const struct put_schema *c)
{
    int32_t count = 0;
    for (const struct schema_reference *r = nullptr;
         (r = schemas_references(img, s, r)) != nullptr;) {
        bool has = false;
        FOR_EACH (own, c->references, c->references_count)
            has = has || (own->version == r->version && slice_equal(own->name, r->name) &&
                          slice_equal(own->subject, r->subject));
        if (!has)
            return false;
        count++;
    }
    return count == c->references_count;
}

static size_t quotes_count(struct slice text)
{
    size_t count = 0;
    FOR_EACH (c, text.data, text.size)
        count += *c == '"';
    return count;
}

/* A generated class has its references written out. But a client that names other references wants
 * a version with those. No spelling changes the quotes of a printed text, so most versions need not
 * be parsed. */
static bool is_worth_parsing(const struct finder *f, const struct image_schema *s, size_t quotes)
{
    const struct put_schema *c = &f->draft->put;
    if (s->type != SCHEMA_AVRO)
        return false;
    if (c->references_count == 0 && schemas_references(f->d->img, s, nullptr) != nullptr)
        return true;
    return quotes_count(s->text) == quotes && has_same_references(f->d->img, s, c);
}

static bool has_meaning(struct decision *d, const struct image_schema *s, struct slice meaning)
{
    const struct parsed_schema *old = registry_parse(d->r, d->img, s);
    struct buffer text = {0};
    if (old->schema != nullptr) {
        schema_print(old->schema, SCHEMA_MEANING, &text);
        d->searched_bytes += schema_memory_bytes(old->schema);
    }
    bool has = text.size > 0 && slice_equal(buffer_slice(&text), meaning);
    buffer_deinit(&text);
    registry_release(old);
    return has;
}

static void find_by_meaning(struct finder *f)
{
    struct decision *d = f->d;
    struct buffer meaning = {0};
    size_t quotes = quotes_count(f->draft->put.schema.text);
    schema_print(f->draft->parsed, SCHEMA_MEANING, &meaning);
    for (const struct schema_version *v = schemas_latest(d->img, d->subject, INT32_MAX, true);
         v != nullptr && f->fit < FIT_EXACT && d->searched_bytes <= SCHEMA_REQUEST_MEMORY_MAX;
         v = schemas_latest(d->img, d->subject, v->version - 1, true)) {
        const struct image_schema *s = schemas_find(d->img, v->context, v->id);
        enum fit fit = fit_of(f, s, v);
        if (fit > f->fit && is_worth_parsing(f, s, quotes) &&
            has_meaning(d, s, buffer_slice(&meaning))) {
            f->best = v;
            f->fit = fit;
        }
    }
    buffer_deinit(&meaning);
}

const struct schema_version *draft_find(struct decision *d, const struct draft *draft,
                                        struct draft_search search)
{
    struct finder f = {d, draft, search, .fit = FIT_NONE};
    bool is_avro = draft->parsed != nullptr && draft->put.schema.type == SCHEMA_AVRO;
    find_by_key(&f, SCHEMA_KEY_PRINTED);
    if (f.best == nullptr && (search.is_generous || draft->normalize))
        find_by_key(&f, SCHEMA_KEY_NORMALIZED);
    if (f.best == nullptr && is_avro)
        find_by_meaning(&f);
    return f.best;
}
