/* Gives each HTTP request to the part that serves its path. */
#include "broker/web_port.h"

#include "broker/http/http.h"
#include "broker/metrics/probes.h"
#include "broker/metrics/scrape.h"
#include "broker/node.h"

struct web_port {
    struct http *http;
    struct scrapes *scrapes;
    struct probes *probes;
};

static void serve(void *arg, struct answer *a)
{
    thread_assert(&NET);
    const struct web_port *w = arg;
    if (scrapes_serve(w->scrapes, a) || probes_serve(w->probes, a))
        return;
    answer_text(a, HTTP_NOTFOUND, "There is no such page.\n");
}

int web_port_start(struct node *n, struct web_port **out)
{
    if (n->config.http.name[0] == '\0')
        return 0;
    struct web_port *w = *out = mem_zalloc(sizeof(*w));
    int rc = http_new(&n->config, &w->http);
    if (rc < 0)
        return rc;
    struct metrics_parts parts = {.counters = n->metrics,
                                  .server = n->server,
                                  .self = &n->self,
                                  .quorum = n->quorum,
                                  .replicas = n->replicas,
                                  .groups = n->groups,
                                  .telemetry = n->telemetry,
                                  .peers = n->peers,
                                  .wiring = n->wiring,
                                  .net = &n->net,
                                  .scans = n->scans,
                                  .partitions =
                                      config_number(&n->config, CONFIG_METRICS_PARTITIONS) != 0};
    w->scrapes = scrapes_new(&parts, http_thread(w->http));
    w->probes = probes_new(&parts, n->config.is_broker);
    http_start(w->http, 0, serve, w);
    return 0;
}

void web_port_started(struct web_port *w)
{
    if (w != NULL)
        probes_started(w->probes);
}

void web_port_stop(struct web_port *w)
{
    if (w == NULL)
        return;
    http_stop(w->http);
    scrapes_free(w->scrapes);
}

void web_port_free(struct web_port *w)
{
    if (w == NULL)
        return;
    http_free(w->http);
    probes_free(w->probes);
    free(w);
}
