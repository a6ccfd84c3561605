/* Reads published ports: "8080:80/udp", "80", "8000-8002:80-82", "127.0.0.1:8080:80", "eth1:8080:80", or
 * "published=8080,target=80,protocol=udp,mode=host".
 *
 * An added entry replaces the one with the same published port and protocol; without a published
 * port, the one with the same target port. */
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/client/cli/spec/list.h"
#include "node/client/cli/spec/parts.h"

#define EXPECTED "must be 8080:80, 80 or published=8080,target=80"

static const struct spec_row parts[] = {
    { "published", OPTION_COUNT, "PublishedPort" }, { "target", OPTION_COUNT, "TargetPort" },
    { "protocol", OPTION_TEXT, "Protocol" },        { "address", OPTION_TEXT, "HostIP" },
    { "mode", OPTION_TEXT, "PublishMode" },         { NULL, OPTION_TEXT, NULL },
};

struct range {
    unsigned first, last;
};

/* "80" or "80-82", followed by one of the characters in `ends`. */
static bool read_range(const char **at, const char *ends, struct range *out)
{
    uint64_t first, last;

    if (!take_range(at, UINT16_MAX, &first, &last))
        return false;
    *out = (struct range){ (unsigned)first, (unsigned)last };
    return strchr(ends, **at) != NULL;
}

/* The managers refuse other protocols. */
static void lower_protocol(json_t *port)
{
    const char *given = str_or_empty(json_string_value(json_object_get(port, "Protocol")));

    if (strcasecmp(given, "tcp") == 0)
        spec_put(port, "Protocol", json_string("tcp"));
    else if (strcasecmp(given, "udp") == 0)
        spec_put(port, "Protocol", json_string("udp"));
}

const char *spec_port_settle(json_t *port)
{
    const char *address = str_or_empty(json_string_value(json_object_get(port, "HostIP")));
    size_t len = strlen(address);

    lower_protocol(port);
    if (len == 0) {
        spec_put(port, "HostIP", NULL);
        return NULL;
    }
    if (address[0] >= '0' && address[0] <= '9' && strpbrk(address, ".:") == NULL)
        return EXPECTED;
    if (address[0] == '[' && address[len - 1] == ']')
        spec_put(port, "HostIP", json_stringn(address + 1, len - 2));
    return json_integer_value(json_object_get(port, "PublishedPort")) == 0
               ? "an address needs a published port, as in 127.0.0.1:8080:80"
               : NULL;
}

static const char *colon_before(const char *text, const char *end)
{
    while (end > text)
        if (*--end == ':')
            return end;
    return NULL;
}

static int read_short(const char *option, const char *text, json_t *out)
{
    struct range published = { 0, 0 }, target;
    const char *last = strrchr(text, ':');
    const char *colon = last == NULL ? NULL : colon_before(text, last);
    const char *at = colon == NULL ? text : colon + 1;
    bool pair = last != NULL && (colon == NULL || at != last);

    at += colon != NULL && !pair;
    if (pair && (!read_range(&at, ":", &published) || *at++ != ':'))
        return spec_refuse(option, text, EXPECTED);
    if (!read_range(&at, "/", &target) || (*at == '/' && at[1] == '\0'))
        return spec_refuse(option, text, EXPECTED);
    if (pair && published.last - published.first != target.last - target.first)
        return spec_refuse(option, text, "published and target ranges must have the same length");
    for (unsigned i = 0; i <= target.last - target.first; i++) {
        json_t *port = json_pack("{s:i}", "TargetPort", (int)(target.first + i));

        if (colon != NULL)
            spec_put(port, "HostIP", json_stringn(text, (size_t)(colon - text)));
        if (*at == '/')
            (void)json_object_set_new(port, "Protocol", json_string(at + 1));
        if (pair)
            (void)json_object_set_new(port, "PublishedPort", json_integer(published.first + i));
        (void)json_array_append_new(out, port);
    }
    return 0;
}

static json_int_t number_of(const json_t *port, const char *key)
{
    return json_integer_value(json_object_get(port, key));
}

static bool is_possible(const json_t *port)
{
    json_int_t target = number_of(port, "TargetPort");

    return target >= 1 && target <= 65535 && number_of(port, "PublishedPort") <= 65535;
}

/* Without defaults for what is missing. */
static int name_ports(const struct spec_names *names, const char *option, const char *text,
                      json_t *out)
{
    json_t *port;
    int rc;

    (void)names;
    if (strchr(text, '=') == NULL) {
        rc = read_short(option, text, out);
    } else {
        port = json_object();
        rc = spec_parts_read(option, text, parts, port);
        (void)json_array_append_new(out, port);
    }
    for (size_t i = 0; i < json_array_size(out) && rc == 0; i++) {
        const char *problem = spec_port_settle(json_array_get(out, i));

        if (problem != NULL || !is_possible(json_array_get(out, i)))
            rc = spec_refuse(option, text, str_or(problem, EXPECTED));
    }
    return rc;
}

static int read_ports(const struct spec_names *names, const char *option, const char *text,
                      json_t *out)
{
    int rc = name_ports(names, option, text, out);
    json_t *defaults;

    if (rc < 0)
        return rc;
    defaults = json_pack("{s:s, s:i, s:s}", "Protocol", "tcp", "PublishedPort", 0, "PublishMode",
                         "ingress");
    for (size_t i = 0; i < json_array_size(out); i++)
        (void)json_object_update_missing(json_array_get(out, i), defaults);
    json_decref(defaults);
    return 0;
}

static bool has_same(const json_t *a, const json_t *b, const char *key)
{
    return json_equal(json_object_get(a, key), json_object_get(b, key)) != 0;
}

static bool is_at(const json_t *port, const char *address)
{
    return strcmp(str_or_empty(json_string_value(json_object_get(port, "HostIP"))), address) == 0;
}

bool spec_ports_are_twins(const json_t *a, const json_t *b)
{
    return ((is_at(a, "0.0.0.0") && is_at(b, "::")) || (is_at(a, "::") && is_at(b, "0.0.0.0"))) &&
           has_same(a, b, "Protocol") && has_same(a, b, "PublishedPort") &&
           has_same(a, b, "TargetPort") && has_same(a, b, "PublishMode");
}

static bool is_same(const json_t *entry, const json_t *added)
{
    return !spec_ports_are_twins(entry, added) && has_same(entry, added, "Protocol") &&
           number_of(entry, "PublishedPort") == number_of(added, "PublishedPort") &&
           (number_of(added, "PublishedPort") != 0 || has_same(entry, added, "TargetPort"));
}

/* All given fields are equal; the default protocol is TCP. */
static bool is_named(const json_t *entry, const json_t *name)
{
    const json_t *protocol = json_object_get(name, "Protocol");
    const char *wanted = protocol == NULL ? "tcp" : json_string_value(protocol);
    const char *held = json_string_value(json_object_get(entry, "Protocol"));

    return has_same(entry, name, "TargetPort") && held != NULL && strcmp(held, wanted) == 0 &&
           number_of(entry, "PublishedPort") ==
               number_of(json_object_get(name, "PublishedPort") == NULL ? entry : name,
                         "PublishedPort") &&
           (json_object_get(name, "PublishMode") == NULL || has_same(entry, name, "PublishMode"));
}

const struct spec_entry spec_port_entry = {
    .read = read_ports, .same = is_same, .name = name_ports, .is = is_named
};
