/* A list of sessions. */
#include "broker/console/sessions.h"

#include <openssl/crypto.h>

void sessions_deinit(struct sessions *s)
{
    FOR_EACH (one, s->all.items, s->all.count) {
        free(one->user);
        free(one->groups);
    }
    vec_deinit(&s->all);
}

void sessions_remove(struct sessions *s, const struct session *session)
{
    free(session->user);
    free(session->groups);
    vec_remove(&s->all, (size_t)(session - s->all.items));
}

void sessions_add(struct sessions *s, struct session session)
{
    const struct session *oldest = nullptr;
    int count = 0;
    FOR_EACH (one, s->all.items, s->all.count)
        if (strcmp(one->user, session.user) == 0 && count++ == 0)
            oldest = one;
    if (count >= SESSIONS_USER_MAX)
        sessions_remove(s, oldest);
    else if (s->all.count >= SESSIONS_MAX)
        sessions_remove(s, s->all.items);
    vec_push(&s->all, session);
}

const struct session *sessions_find(const struct sessions *s, struct uuid id, int64_t now_ms)
{
    FOR_EACH (one, s->all.items, s->all.count)
        if (CRYPTO_memcmp(&one->id, &id, sizeof(id)) == 0 && now_ms < one->end_ms)
            return one;
    return nullptr;
}
