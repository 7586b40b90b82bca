/*
 * sasl.jaas.config: `CLASS FLAG key=value … ;` as Kafka reads it. Java has this text for any class;
 * here it only names a login module of Kafka, and has its options.
 */
#pragma once

#include "proto/base/check.h"
#include "proto/base/vec.h"

struct jaas_option {
    char *key, *value; /* owned; the value may be a password */
};

struct jaas {
    char *module; /* owned; the class's name */
    VEC(struct jaas_option) options;
};

/* Returns NULL, or what is wrong, without any part of the text. */
[[nodiscard]] const char *jaas_read(struct jaas *j, const char *text);
/* Reads a JAAS file, `SECTION { CLASS FLAG key=value … ; … }; …`, and takes the first entry of this
 * section with this class. If there is none, j->module is NULL. Returns as jaas_read(). */
[[nodiscard]] const char *jaas_read_section(struct jaas *j, const char *text, const char *section,
                                            const char *module);
void jaas_deinit(struct jaas *j); /* also after an error */
