/* See decoding.h. */
#include "cli/records/decoding.h"

constexpr int NAMED_MAX = 10;

int decoding_start(struct decoding *d, struct cluster *c, const struct args *a)
{
    int status = schemas_open(&d->registry, c, a);
    if (status == STATUS_DONE)
        d->decoder = sr_decoder_new(d->registry.session.client);
    return status;
}

static void part_decode(struct decoding *d, struct shown *r, enum sr_part part)
{
    bool key = part == SR_KEY;
    struct slice *bytes = key ? &r->key : &r->value;
    struct sr_decoded got = sr_decode(d->decoder, r->topic, part, *bytes, r->headers);
    if (got.json.size > 0) {
        *bytes = got.json;
        *(key ? &r->key_schema : &r->value_schema) = got.schema;
        *(key ? &r->key_message : &r->value_message) = got.message;
    }
    if (got.may_be_foreign && got.json.size > 0 && !d->told_of_contexts) {
        d->told_of_contexts = true;
        say(STATUS_DONE,
            "no subject " SLICE_FMT "-%s has the id " SLICE_FMT ", so it is taken from the default "
            "context. If the producer uses another one, add --registry URL/contexts/.NAME",
            SLICE_ARG(r->topic), key ? "key" : "value", SLICE_ARG(got.schema));
    }
    bool stops = sr_is_passing(got.status) || got.status == SR_NO_LOGIN;
    /* Keys are often numbers or UUIDs, which may look like an id. */
    if (got.problem.size == 0 || (!stops && (key || ++d->left > NAMED_MAX)))
        return;
    int status =
        schemas_say(&(struct sr_session){.status = got.status, .why = got.problem},
                    SLICE_FMT "-%d, offset %lld: cannot decode the %s by schema " SLICE_FMT,
                    SLICE_ARG(r->topic), r->partition, (long long)r->offset, key ? "key" : "value",
                    SLICE_ARG(got.schema));
    d->status = stops ? status : STATUS_DONE;
}

int decoding_apply(struct decoding *d, struct shown *record)
{
    for (enum sr_part part = SR_KEY; part < SR_PARTS && d->status == STATUS_DONE; part++)
        part_decode(d, record, part);
    return d->status;
}

int decoding_end(struct decoding *d)
{
    sr_decoder_free(d->decoder);
    schemas_close(&d->registry);
    if (d->status == STATUS_DONE && d->left > 0)
        return say(STATUS_REFUSED, "values that were printed without decoding: %lld",
                   (long long)d->left);
    return d->status;
}
