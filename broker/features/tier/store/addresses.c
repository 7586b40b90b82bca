/* Builds the URLs of S3 and of AWS's services for credentials. */
#include "broker/features/tier/store/addresses.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/vec.h"

#define LOWER     "abcdefghijklmnopqrstuvwxyz0123456789-"
#define LETTERS   LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ_."
#define CONTAINER "169.254.170.2"

static const char *after(const char *text, const char *beginning)
{
    return strncmp(text, beginning, strlen(beginning)) == 0 ? text + strlen(beginning) : nullptr;
}

static bool has_only(const char *text, const char *letters)
{
    return text[strspn(text, letters)] == '\0';
}

bool address_of_bucket(const char *url, struct bucket *out)
{
    *out = (struct bucket){0};
    const char *name = after(url, "s3://");
    if (name == nullptr || !has_only(name, LETTERS "/") || strstr(name, "//") != nullptr ||
        strstr(name, "/.") != nullptr || name[0] == '.')
        return false;
    size_t size = strcspn(name, "/");
    const char *prefix = name + size + (name[size] == '/');
    if (size == 0 || size >= sizeof(out->name) || strlen(prefix) + 2 > sizeof(out->prefix))
        return false;
    memcpy(out->name, name, size);
    snprintf(out->prefix, sizeof(out->prefix), "%.510s%s", prefix,
             *prefix != '\0' && prefix[strlen(prefix) - 1] != '/' ? "/" : "");
    return true;
}

bool address_is_region(const char *region)
{
    return *region != '\0' && strlen(region) <= ADDRESS_REGION_MAX && has_only(region, LETTERS);
}

static const char *domain_of(const char *region)
{
    static const char *const DOMAINS[][2] = {
        {"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},
        {"us-iso-", "c2s.ic.gov"},      {"us-isob-", "sc2s.sgov.gov"},
        {"eu-isoe-", "cloud.adc-e.uk"}, {"us-isof-", "csp.hci.ic.gov"}};
    FOR_EACH (it, DOMAINS, ARRAY_COUNT(DOMAINS))
        if (after(region, (*it)[0]) != nullptr)
            return (*it)[1];
    return "amazonaws.com";
}

static bool set_endpoint(struct bucket *b, const char *endpoint)
{
    bool tls = after(endpoint, "https://") != nullptr;
    const char *host = after(endpoint, tls ? "https://" : "http://"), *usual = tls ? ":443" : ":80";
    size_t size = host != nullptr ? strspn(host, LETTERS ":[]") : 0;
    if (size == 0 || size >= sizeof(b->host) || host[0] == ':' ||
        (host[size] != '\0' && strcmp(host + size, "/") != 0))
        return false;
    b->scheme = tls ? "https" : "http";
    snprintf(b->host, sizeof(b->host), "%.*s", (int)size, host);
    char *port = strrchr(b->host, ':');
    if (port == nullptr || strchr(port, ']') != nullptr)
        return true;
    if (strcmp(port, usual) == 0) {
        *port = '\0';
        return true;
    }
    long number = has_only(port + 1, "0123456789") ? strtol(port + 1, nullptr, 10) : 0;
    return number > 0 && number <= 65535;
}

bool address_set_host(struct bucket *b, const char *endpoint, const char *region)
{
    /* AWS's certificates do not cover a name with dots. */
    bool in_host = endpoint == nullptr && has_only(b->name, LOWER);
    snprintf(b->path, sizeof(b->path), "%s%s", in_host ? "" : "/", in_host ? "" : b->name);
    if (endpoint != nullptr)
        return set_endpoint(b, endpoint);
    b->scheme = "https";
    snprintf(b->host, sizeof(b->host), "%s%ss3.%.64s.%s", in_host ? b->name : "",
             in_host ? "." : "", region, domain_of(region));
    return true;
}

bool address_move_bucket_to_host(struct bucket *b)
{
    char host[sizeof(b->host) + sizeof(b->name)];
    if (b->host[0] == '[' || has_only(b->host, "0123456789.:") || !has_only(b->name, LOWER ".") ||
        snprintf(host, sizeof(host), "%s.%s", b->name, b->host) >= (int)sizeof(b->host))
        return false;
    memcpy(b->host, host, strlen(host) + 1);
    b->path[0] = '\0';
    return true;
}

void address_of_sts(const char *endpoint, const char *region, char out[ADDRESS_SIZE])
{
    if (endpoint != nullptr)
        snprintf(out, ADDRESS_SIZE, "%s", endpoint);
    else
        snprintf(out, ADDRESS_SIZE, "https://sts.%s.%s/", region, domain_of(region));
}

void address_of_instance(const char *endpoint, const char *mode, char out[ADDRESS_SIZE])
{
    if (endpoint == nullptr)
        endpoint = mode != nullptr && strcasecmp(mode, "IPv6") == 0 ? "http://[fd00:ec2::254]"
                                                                    : "http://169.254.169.254";
    size_t size = strlen(endpoint);
    snprintf(out, ADDRESS_SIZE, "%.*s/latest", (int)size - (size > 0 && endpoint[size - 1] == '/'),
             endpoint);
}

static bool is_on_this_machine(const char *url)
{
    static const char *const HOSTS[] = {"localhost", "[::1]", CONTAINER, "169.254.170.23",
                                        "[fd00:ec2::23]"};
    char host[64];
    struct in_addr address;
    const char *rest = after(url, "http://");
    if (rest == nullptr || rest[strcspn(rest, "@/")] == '@')
        return false;
    size_t size = rest[0] == '[' ? strcspn(rest, "]") + 1 : strcspn(rest, ":/");
    snprintf(host, sizeof(host), "%.*s", (int)size, rest);
    FOR_EACH (known, HOSTS, ARRAY_COUNT(HOSTS))
        if (strcmp(*known, host) == 0)
            return true;
    return inet_pton(AF_INET, host, &address) == 1 && ntohl(address.s_addr) >> 24 == 127;
}

bool address_of_container(const char *relative, const char *full, char out[ADDRESS_SIZE])
{
    snprintf(out, ADDRESS_SIZE, "%s%s", relative != nullptr ? "http://" CONTAINER : "",
             relative != nullptr ? relative : full);
    return after(out, "https://") != nullptr || is_on_this_machine(out);
}
