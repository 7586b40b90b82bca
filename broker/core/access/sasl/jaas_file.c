/* Finds and reads the JAAS file of a JVM. */
#include "broker/core/access/sasl/jaas_file.h"

#include <stdlib.h>

#include "proto/text/text_file.h"

char *jaas_file_path(void)
{
    /* In the order in which Kafka's scripts give them to Java. The last option counts. */
    static const char *const VARIABLES[] = {"JAVA_TOOL_OPTIONS", "KAFKA_OPTS", "EXTRA_ARGS"};
    static const char OPTION[] = "-Djava.security.auth.login.config=";
    struct slice path = SLICE_NULL;
    FOR_EACH (variable, VARIABLES, ARRAY_COUNT(VARIABLES)) {
        const char *at = getenv(*variable);
        while (at != nullptr && (at = strstr(at, OPTION)) != nullptr) {
            at += sizeof(OPTION) - 1;
            at += strspn(at, "=\"'"); /* a second = tells Java to read no other file */
            at += strncmp(at, "file:", 5) == 0 ? 5 : 0;
            path = slice_of(at, strcspn(at, " \t\r\n\"'"));
        }
    }
    return slice_to_text(path);
}

const char *jaas_file_read(struct jaas *j, const char *path, const char *section,
                           const char *module)
{
    struct buffer text;
    *j = (struct jaas){0};
    const char *error = text_file_read(path, &text);
    if (error == nullptr)
        error = jaas_read_section(j, (const char *)text.data, section, module);
    text_wipe(&text);
    return error;
}
