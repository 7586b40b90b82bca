/*
 * ssl.principal.mapping.rules: short names for the subjects of certificates.
 *
 * A list with commas between the rules: DEFAULT, or RULE:pattern/replacement/ with L or U after it
 * for lower or upper case. The first rule whose pattern matches the whole subject counts. `$1` in
 * the replacement is a group of the pattern.
 */
#pragma once

#include "proto/base/buffer.h"

struct principal_rules;

/* Returns NULL if a rule is not valid. `text` may be NULL: the subject is the name. */
[[nodiscard]] struct principal_rules *principal_rules_new(const char *text);
void principal_rules_free(struct principal_rules *rules); /* NULL is allowed */
/* Appends the name for this subject. Returns false if no rule matches: such a client must not be
 * let in. May run on several threads at once. */
[[nodiscard]] bool principal_rules_apply(const struct principal_rules *rules, struct slice subject,
                                         struct buffer *name);

/* The same for sasl.kerberos.principal.to.local.rules: DEFAULT, or
 * RULE:[parts:format](filter)s/pattern/replacement/g/L, where all after the brackets is
 * optional. */
[[nodiscard]] struct principal_rules *principal_rules_new_kerberos(const char *text);
/* DEFAULT is for principals of `realm`. As in Kafka, a name may not keep a slash or an @. */
[[nodiscard]] bool principal_rules_apply_kerberos(const struct principal_rules *rules,
                                                  const char *realm, struct slice principal,
                                                  struct buffer *name);
