/* Brings this node up to date by a command that changes nothing, as request_catch_up() does. One is
 * under way at a time, however many clients ask for unknown ids. */
#include "broker/features/registry/registry_internal.h"

constexpr int TIMEOUT_MS = 5000;

struct catch_up {
    struct list link;
    void (*done)(void *arg, bool current);
    void *arg;
};

static void submit(struct registry *r);

static void submitted(void *arg, enum error_code err, struct slice value)
{
    (void)value;
    struct registry *r = arg;
    struct catch_ups *all = &r->catch_ups;
    struct list ended;
    list_init(&ended);
    mutex_lock(&all->lock);
    list_splice(&ended, &all->covered);
    list_splice(&all->covered, &all->later);
    bool more = !list_is_empty(&all->covered);
    mutex_unlock(&all->lock);
    if (more)
        submit(r);
    for (struct list *link; (link = list_pop_front(&ended)) != nullptr;) {
        struct catch_up *one = CONTAINER_OF(link, struct catch_up, link);
        one->done(one->arg, err == ERR_UNKNOWN_TOPIC_ID); /* the command's expected result */
        free(one);
    }
}

static void submit(struct registry *r)
{
    struct delete_topic nothing = {.topic_id = UUID_ZERO};
    if (r->stopping)
        submitted(r, ERR_REQUEST_TIMED_OUT, SLICE_NULL);
    else
        quorum_submit(r->services.quorum, COMMAND(delete_topic, &nothing), TIMEOUT_MS, submitted,
                      r);
}

void registry_catch_up(struct registry *r, void (*done)(void *arg, bool current), void *arg)
{
    struct catch_ups *all = &r->catch_ups;
    struct catch_up *one = mem_alloc(sizeof(*one));
    *one = (struct catch_up){.done = done, .arg = arg};
    mutex_lock(&all->lock);
    bool first = list_is_empty(&all->covered);
    list_push_back(first ? &all->covered : &all->later, &one->link);
    mutex_unlock(&all->lock);
    if (first)
        submit(r);
}

struct waiting {
    sem_t ended;
    bool current;
};

static void wake(void *arg, bool current)
{
    struct waiting *w = arg;
    w->current = current;
    sem_post(&w->ended);
}

bool registry_catch_up_wait(struct registry *r)
{
    struct waiting w = {0};
    CHECK(sem_init(&w.ended, 0, 0) == 0);
    registry_catch_up(r, wake, &w);
    semaphore_wait(&w.ended, 1);
    sem_destroy(&w.ended);
    return w.current;
}
