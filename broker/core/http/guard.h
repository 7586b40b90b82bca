/* Keeps foreign web pages and foreign machines away. Pure. A header that was not sent is NULL. */
#pragma once

/* A foreign page can make its own name resolve to this machine (DNS rebinding). It cannot choose
 * the Host header. So that has to be an IP address, localhost, or in `names`, which has commas
 * between them. "*.example.com" stands for all names with that ending. */
bool guard_host_is_ours(const char *host, const char *names);
/* Returns true if a page of another origin made the browser send the request. */
bool guard_is_cross_site(const char *sec_fetch_site, const char *origin, const char *host);
bool guard_is_loopback(const char *address);
/* A foreign page cannot send this Content-Type without the server's consent. */
bool guard_is_json(const char *content_type);
