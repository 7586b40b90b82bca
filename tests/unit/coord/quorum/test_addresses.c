/* The order in which the addresses of a name are tried, and listeners without a host. */
#include <arpa/inet.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "coord/quorum/addresses.h"
#include "tests/unit/unit.h"

/* Three IPv4 addresses that end with 1, 2, 3. */
static struct addresses three(void)
{
    struct sockaddr_in in[3] = {{0}};
    struct addrinfo found[3] = {{0}};
    struct addresses a;
    for (int i = 0; i < 3; i++) {
        in[i] = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(i + 1)}};
        found[i] = (struct addrinfo){.ai_addr = (struct sockaddr *)&in[i],
                                     .ai_addrlen = sizeof(in[i]),
                                     .ai_next = i < 2 ? &found[i + 1] : nullptr};
    }
    addresses_collect(&a, found);
    return a;
}

static int number(const struct addresses *a, int i)
{
    return (int)ntohl(((const struct sockaddr_in *)&a->items[i])->sin_addr.s_addr);
}

static void expect(const struct addresses *a, int first, int second, int third)
{
    assert_int_equal(a->count, 3);
    assert_int_equal(number(a, 0), first);
    assert_int_equal(number(a, 1), second);
    assert_int_equal(number(a, 2), third);
}

TEST(the_next_attempt_begins_where_the_last_one_was_told)
{
    struct addresses a = three();
    const struct addresses known = a;
    struct sockaddr_storage gone = {.ss_family = AF_INET6};
    expect(&a, 1, 2, 3);
    addresses_begin_at(&a, &known.items[1]);
    expect(&a, 2, 3, 1);
    addresses_begin_at(&a, &known.items[0]);
    expect(&a, 1, 2, 3);
    addresses_begin_at(&a, &gone); /* the name no longer has this address */
    expect(&a, 1, 2, 3);
}

TEST(an_ipv4_address_in_an_ipv6_one_is_an_ipv4_address)
{
    struct sockaddr_storage address = {0}, kept;
    struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)&address;
    const struct sockaddr_in *in = (const struct sockaddr_in *)&address;
    in6->sin6_family = AF_INET6;
    in6->sin6_port = htons(9092);
    assert_int_equal(inet_pton(AF_INET6, "::ffff:10.1.2.3", &in6->sin6_addr), 1);
    addresses_unmap(&address);
    assert_int_equal(in->sin_family, AF_INET);
    assert_int_equal(ntohs(in->sin_port), 9092);
    assert_int_equal(ntohl(in->sin_addr.s_addr), 0x0a010203);
    kept = address = (struct sockaddr_storage){.ss_family = AF_INET6};
    addresses_unmap(&address);
    assert_memory_equal(&address, &kept, sizeof(kept));
}

static int port_of(int fd)
{
    struct sockaddr_storage own;
    socklen_t size = sizeof(own);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&own, &size), 0);
    return ntohs(((struct sockaddr_in6 *)&own)->sin6_port); /* same offset as in sockaddr_in */
}

/* Returns 0 or -1, like connect(). */
static int reach(const char *host, int port)
{
    char text[8];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST}, *found;
    snprintf(text, sizeof(text), "%d", port);
    assert_int_equal(getaddrinfo(host, text, &hints, &found), 0);
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int rc = fd >= 0 ? connect(fd, found->ai_addr, found->ai_addrlen) : -1;
    freeaddrinfo(found);
    if (fd >= 0)
        close(fd);
    return rc;
}

TEST(a_listener_without_a_host_is_reached_over_both_kinds)
{
    struct listening all, own;
    assert_int_equal(addresses_listen("", 0, 8, &all), 0);
    assert_int_equal(reach("127.0.0.1", port_of(all.fds[0])), 0);
    if (addresses_listen("::1", 0, 8, &own) == 0) /* else this machine has no IPv6 */
        assert_int_equal(reach("::1", port_of(all.fds[0])), 0);
    addresses_listen_close(&own);
    addresses_listen_close(&all);
}

TEST(only_this_machine_is_its_own)
{
    char name[HOST_NAME_MAX + 1] = "", elsewhere[HOST_NAME_MAX + 32];
    static const char *const OWN[] = {"localhost", "127.0.0.1", "127.1.2.3", "::ffff:127.0.0.1"};
    static const char *const OTHERS[] = {"192.0.2.1", "2001:db8::1", "other.invalid", ""};
    assert_int_equal(gethostname(name, sizeof(name) - 1), 0);
    assert_true(addresses_is_own(name));
    for (size_t i = 0; i < sizeof(OWN) / sizeof(OWN[0]); i++)
        assert_true(addresses_is_own(OWN[i]));
    for (size_t i = 0; i < sizeof(OTHERS) / sizeof(OTHERS[0]); i++)
        assert_false(addresses_is_own(OTHERS[i]));
    /* a machine of the same name in another domain */
    snprintf(elsewhere, sizeof(elsewhere), "%.*s.dc1.invalid", (int)strcspn(name, "."), name);
    assert_false(addresses_is_own(elsewhere));
}
