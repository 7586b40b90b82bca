/* librdkafka and Java name some settings of a client differently. */
#pragma once

/* Returns Java's name for one of librdkafka, and any other key as it is. */
const char *aliases_java_name(const char *key);
