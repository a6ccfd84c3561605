/* Reads the entries of a spec's lists that are texts: as they are, addresses, lines of /etc/hosts, and preferences. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "node/client/cli/spec/list.h"
#include "node/shared/object/task_spec.h"

static int append_text(const char *option, const char *text, json_t *out)
{
    return json_array_append_new(out, json_string(text)) < 0
               ? spec_refuse(option, NULL, "must be text in UTF-8")
               : 0;
}

static int read_text(const struct spec_names *names, const char *option, const char *text,
                     json_t *out)
{
    (void)names;
    return append_text(option, text, out);
}

const struct spec_entry spec_text_entry = { .read = read_text };

/* --- Addresses */

static bool is_address(const char *text)
{
    struct in6_addr addr;

    return inet_pton(AF_INET, text, &addr) == 1 || inet_pton(AF_INET6, text, &addr) == 1;
}

static int read_address(const struct spec_names *names, const char *option, const char *text,
                        json_t *out)
{
    (void)names;
    return is_address(text) ? append_text(option, text, out)
                            : spec_refuse(option, text, "must be an IP address, such as 10.1.2.3");
}

const struct spec_entry spec_address_entry = { .read = read_address };

/* --- Hosts: NAME:ADDRESS on the command line, "ADDRESS NAME" in a spec. A name may have several
 * addresses, so an added entry replaces none. */

static int read_host(const struct spec_names *names, const char *option, const char *text,
                     json_t *out)
{
    size_t len = strcspn(text, ":=");
    const char *given = text + len + (text[len] != '\0');
    size_t given_len = strlen(given);
    bool has_brackets = given[0] == '[' && given[given_len - 1] == ']';
    char line[512], address[64];

    (void)names;
    (void)snprintf(address, sizeof(address), "%.*s", (int)given_len - 2 * has_brackets,
                   given + has_brackets);
    if (len == 0 || len > 253 || (!is_address(address) && strcmp(address, HOST_GATEWAY) != 0))
        return spec_refuse(option, text, "must be NAME:ADDRESS or NAME:" HOST_GATEWAY);
    (void)snprintf(line, sizeof(line), "%s %.*s", address, (int)len, text);
    return append_text(option, line, out);
}

/* `wanted` is NAME or NAME:ADDRESS. */
static bool is_host(const json_t *entry, const json_t *wanted)
{
    const char *line = json_string_value(entry), *text = json_string_value(wanted);
    const char *blank = line == NULL ? NULL : strchr(line, ' ');
    size_t len = strcspn(text, ":=");

    if (blank == NULL || strlen(blank + 1) != len || strncmp(blank + 1, text, len) != 0)
        return false;
    return text[len] == '\0' || (strlen(text + len + 1) == (size_t)(blank - line) &&
                                 strncmp(text + len + 1, line, (size_t)(blank - line)) == 0);
}

const struct spec_entry spec_host_entry = { .read = read_host, .is = is_host };

/* --- Preferences of placement: {"Spread":{"SpreadDescriptor":KEY}} */

static int read_preference(const struct spec_names *names, const char *option, const char *text,
                           json_t *out)
{
    json_t *preference;

    (void)names;
    if (strncmp(text, "spread=", 7) != 0 || text[7] == '\0')
        return spec_refuse(option, text, "must be spread=KEY, such as spread=node.labels.zone");
    preference = json_pack("{s:{s:s}}", "Spread", "SpreadDescriptor", text + 7);
    return json_array_append_new(out, preference) < 0
               ? spec_refuse(option, text, "must be text in UTF-8")
               : 0;
}

const struct spec_entry spec_preference_entry = { .read = read_preference,
                                                  .name = read_preference };
