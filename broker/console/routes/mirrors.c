/* The mirrors, and how far they are. */
#include "broker/console/routes/routes.h"
#include "proto/text/mirror_json.h"

void route_mirrors(struct call *c)
{
    const struct describe_mirrors_response *out =
        ask_here(c, API_DESCRIBE_MIRRORS, &(struct describe_mirrors_request){0});
    if (out == nullptr || !call_check(c, out->error_code, out->error_message))
        return;
    json_open(&c->out, '{');
    put_open(&c->out, "items", '[');
    FOR_EACH (mirror, out->mirrors, out->mirrors_count)
        mirror_json(&c->out, mirror);
    json_close(&c->out, ']');
    json_close(&c->out, '}');
}
