/* Values that Kafka takes, but that may not mean what they seem to. Each causes a warning that says
 * what it means. */
#include "broker/core/config/config_internal.h"
#include "proto/base/logging.h"

struct surprise {
    const char *value;   /* what counts instead */
    const char *meaning; /* NULL: the value is no surprise */
};

static struct surprise of_retention(const struct config *c, const struct config_given *g)
{
    int64_t unit, number;
    bool counts = config_given_for(c, CONFIG_RETENTION_MS, &unit) == g;
    if (!slice_to_number(slice_from_text(g->value), INT32_MIN, 0, &number) || number == -1)
        return (struct surprise){};
    if (number < 0)
        return (struct surprise){"-1", "records are kept forever; write -1"};
    if (counts) /* 0 is refused, as in Kafka */
        return (struct surprise){};
    return (struct surprise){
        "0", "it has no effect, because the retention is also given in a smaller unit"};
}

static struct surprise surprise_of(const struct config *c, const struct config_given *g,
                                   enum config_key key)
{
    if (key == CONFIG_RETENTION_MS)
        return of_retention(c, g);
    if (key == CONFIG_CLEANUP_POLICY && *g->value == '\0')
        return (struct surprise){"", "records are neither deleted nor compacted, until the disk is "
                                     "full; write delete or compact"};
    if (key == CONFIG_SSL_PROTOCOLS && *g->value == '\0')
        return (struct surprise){"TLSv1.2,TLSv1.3", "TLS 1.2 and 1.3 are used"};
    return (struct surprise){};
}

char *config_surprising_value(const struct config *c, const struct config_given *g,
                              const struct config_name *name)
{
    struct surprise s = surprise_of(c, g, name->key);
    if (s.meaning == nullptr)
        return nullptr;
    LOG_WARN(CONFIG_UNEXPECTED, "key=%s value=\"%s\" meaning=\"%s\" where=%s", g->name,
             g->unfilled != nullptr ? "[hidden]" : g->value, s.meaning, g->where);
    return mem_strdup(s.value);
}
