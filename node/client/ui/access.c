/* Decides which requests of a browser `shoal ui` serves. */
#include "node/client/ui/access.h"

#include <microhttpd.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "base/text/parse.h"
#include "node/shared/remote/api_url.h"

static bool is_own_host(const char *header)
{
    struct host_port at;

    if (header == NULL || host_port_parse(slice_of_str(header), &at) < 0)
        return false;
    return header[0] == '[' || at.host[strspn(at.host, "0123456789.")] == '\0' ||
           strcmp(at.host, "localhost") == 0;
}

static bool has_token(const char *path, const char *token)
{
    return strlen(path) >= UI_TOKEN_LEN + 2 && path[0] == '/' && path[UI_TOKEN_LEN + 1] == '/' &&
           sodium_memcmp(path + 1, token, UI_TOKEN_LEN) == 0;
}

static struct ui_decision refuse(unsigned status, const char *why)
{
    return (struct ui_decision){ .status = status, .refusal = why };
}

/* "ID" or "ID/LINES" */
static bool parse_logs(const char *text, struct id *service, int64_t *lines)
{
    size_t len = strcspn(text, "/");

    *lines = 100;
    return id_parse(slice_of(text, len), service) == 0 &&
           (text[len] == '\0' || parse_int(text + len + 1, 1, UI_LINES_MAX, lines));
}

/* "HOURS" or "HOURS/ID" */
static bool parse_timeline(const char *text, int64_t *hours, struct id *subject)
{
    *subject = (struct id){ "" };
    return take_int(&text, 1, UI_HOURS_MAX, hours) &&
           (text[0] == '\0' || (text[0] == '/' && id_parse(slice_of_str(text + 1), subject) == 0));
}

static bool is_volume_name(const char *text)
{
    const size_t len =
        strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");

    return len > 0 && len <= UI_VOLUME_LEN_MAX && text[len] == '\0' && text[0] != '.';
}

struct ui_decision ui_decide(const struct ui_request *r, const char *token)
{
    struct ui_decision d = { 0 };
    const char *name;
    struct id id;
    int64_t lines, hours;

    if (!is_own_host(r->host))
        return refuse(MHD_HTTP_FORBIDDEN,
                      "The host in the URL must be localhost or an IP address.");
    if (!has_token(r->path, token))
        return refuse(MHD_HTTP_FORBIDDEN,
                      "Open the whole URL that shoal ui printed. It changes at each start.");
    if (strcmp(r->method, "GET") != 0)
        return refuse(MHD_HTTP_METHOD_NOT_ALLOWED, "This page is read-only.");
    name = r->path + UI_TOKEN_LEN + 2;
    d.file = ui_file_named(name);
    if (strcmp(name, "overview") == 0)
        (void)snprintf(d.api_path, sizeof(d.api_path), "/overview");
    else if (strcmp(name, "history") == 0 || strcmp(name, "survival") == 0)
        (void)snprintf(d.api_path, sizeof(d.api_path), "/%s", name);
    else if (strncmp(name, "usage/", 6) == 0 && id_parse(slice_of_str(name + 6), &id) == 0)
        (void)snprintf(d.api_path, sizeof(d.api_path), "/overview/usage/%s", id.text);
    else if (strncmp(name, "timeline/", 9) == 0 && parse_timeline(name + 9, &hours, &id))
        (void)snprintf(d.api_path, sizeof(d.api_path), "/usage?steps=8&since=%dh&name=%s",
                       (int)hours, id.text);
    else if (strncmp(name, "logs/", 5) == 0 && parse_logs(name + 5, &id, &lines))
        (void)snprintf(d.api_path, sizeof(d.api_path),
                       "/services/%s/logs?stdout=1&stderr=1&timestamps=1&details=1&tail=%d",
                       id.text, (int)lines);
    else if (strncmp(name, "points/", 7) == 0 && is_volume_name(name + 7))
        (void)snprintf(d.api_path, sizeof(d.api_path), "/cluster/volumes/%.253s/points", name + 7);
    else if (strncmp(name, "marks/", 6) == 0 && is_volume_name(name + 6))
        (void)snprintf(d.api_path, sizeof(d.api_path), "/cluster/volumes/%.253s/points/marks",
                       name + 6);
    else if (d.file == NULL)
        return refuse(MHD_HTTP_NOT_FOUND, "Page not found.");
    return d;
}
