/* Finds a tool by the program's name, and runs it. */
#include "cli/kafka_tools/kafka_names.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "cli/kafka_tools/tool.h"

#define KAFKA_VERSION "4.4.0" /* of the tools that these follow */

static const struct tool *const TOOLS[] = {
    &KAFKA_TOPICS,          &KAFKA_CONFIGS,          &KAFKA_ACLS,
    &KAFKA_CONSUMER_GROUPS, &KAFKA_CONSOLE_PRODUCER, &KAFKA_CONSOLE_CONSUMER,
    &KAFKA_GET_OFFSETS,     &KAFKA_CLUSTER,          &KAFKA_BROKER_API_VERSIONS};

/* Tools that probes call, and that are not here. The image has links for them. */
static const char *const MISSING[][2] = {
    {"kafka-metadata-quorum", "Use: millrace cluster status -b HOST:PORT. In a container's health "
                              "check, use: docker-healthcheck"},
    {"kafka-run-class", "Java does not run here. Call the tool by its name, such as "
                        "kafka-get-offsets for GetOffsetShell. In a container's health check, use: "
                        "docker-healthcheck"}};

static int missing_refuse(struct slice name)
{
    const char *instead = "See millrace help, or use Apache Kafka's own";
    FOR_EACH (row, MISSING, ARRAY_COUNT(MISSING))
        if (slice_equals_text(name, (*row)[0]))
            instead = (*row)[1];
    return say(STATUS_REFUSED, "there is no " SLICE_FMT " here. %s", SLICE_ARG(name), instead);
}

/* "/opt/kafka/bin/kafka-topics.sh" is "kafka-topics". */
static struct slice name_of(const char *program)
{
    const char *slash = strrchr(program, '/'), *name = slash != nullptr ? slash + 1 : program;
    size_t size = strlen(name);
    return slice_of(name, size > 3 && strcmp(name + size - 3, ".sh") == 0 ? size - 3 : size);
}

bool kafka_names_know(const char *program)
{
    return strncmp((const char *)name_of(program).data, "kafka-", 6) == 0;
}

static int run(struct tool_call *t, int count, char **words)
{
    int status = call_parse(t, count, words);
    if (status == STATUS_DONE && call_has(t, "help")) {
        call_usage(t->tool);
        return t->tool->by_word ? STATUS_DONE : STATUS_USAGE; /* as in Kafka */
    }
    if (status == STATUS_DONE && call_has(t, "version")) {
        puts(KAFKA_VERSION);
        return STATUS_DONE;
    }
    if (status == STATUS_DONE)
        status = call_settings(t);
    return status == STATUS_DONE ? t->action->run(t) : status;
}

int kafka_names_run(int argc, char **argv)
{
    static struct tool_call
        call; /* static, so that LeakSanitizer accepts what is kept until the end */
    struct slice name = name_of(argv[0]);
    FOR_EACH (tool, TOOLS, ARRAY_COUNT(TOOLS))
        if (slice_equals_text(name, (*tool)->name))
            call.tool = *tool;
    if (call.tool == nullptr)
        return missing_refuse(name);
    signal(SIGPIPE, SIG_IGN);
    arena_init(&call.arena, 0);
    arena_init(&call.cluster.arena, 0);
    int status = run(&call, argc - 1, argv + 1);
    if (fflush(stdout) != 0 && errno != EPIPE && status == STATUS_DONE)
        status = say(STATUS_REFUSED, "cannot write the output: %s", strerror(errno));
    cluster_stop(&call.cluster);
    /* Kafka's tools have one status for all failures. */
    return status == STATUS_DONE || status >= STATUS_INTERRUPTED ? status : STATUS_REFUSED;
}
