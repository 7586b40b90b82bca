/* The console: its pages, and the API below /api/v1. */
#pragma once

#include "broker/core/http/http.h"

struct access_settings;
struct console;
struct peers;
struct quorum;
struct self;
struct server;
struct services;
struct wiring;

struct console_parts {
    const struct config *config;
    const struct self *self;
    const struct services *services;
    const struct access_settings *access; /* NULL: there is no authorizer */
    struct server *server;
    struct quorum *quorum;
    const char *quorum_dir;
    struct peers *peers;
    const struct wiring *wiring;
    struct budget *memory;     /* client.memory.max.bytes */
    struct net_thread *thread; /* of the HTTP port */
};

struct console *console_start(const struct console_parts *parts);
/* Answers every path, unknown ones with 404. */
void console_serve(struct console *console, struct answer *a) ON(NET);
/* Ends the user's sessions, tails and downloads. Any thread. */
void console_disconnect(struct console *console, struct slice user);
/* Waits for the calls, and frees the console. Call it after server_stop() and http_stop(). NULL is
 * allowed. */
void console_stop(struct console *console);
