/* A client's settings on the command line: where they come from, and what is said about them. */
#pragma once

#include "broker/core/access/client_settings.h"

/* Reads "key=value". Returns an exit status. */
[[nodiscard]] int settings_put_pair(struct settings *s, const char *pair);
/* Whether this program looks at a setting. The others are for Java or librdkafka. */
bool setting_is_used(const char *key);
/* Reads a properties file. Returns an exit status. */
[[nodiscard]] int settings_read(struct settings *s, const char *path);
/* A profile is ~/.config/millrace/NAME.properties. */
void settings_profile_path(const char *name, char *path, size_t size);
/* Returns an exit status. */
[[nodiscard]] int settings_read_profile(struct settings *s, const char *name);
/* Fills in the values of config.providers, and warns of values that are not understood. One file
 * serves many commands, so only a wrong security.protocol is refused. Returns an exit status. */
[[nodiscard]] int settings_check(struct settings *s);
/* Refuses a word that is not understood, for a command that depends on it. */
[[nodiscard]] int setting_require_known(const struct settings *s, const char *key);
/* Prints and frees the `why` of a function of client_settings.h. Returns an exit status. */
[[nodiscard]] int settings_say(int rc, struct buffer *why);
