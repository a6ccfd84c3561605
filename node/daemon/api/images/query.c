/* node/daemon/api/images/query.c - Reads the query parameters that requests about images share. */
#include "node/daemon/api/images/query.h"

#include <stdio.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/text/parse.h"
#include "runtime/dockerfile/settings.h"

static const char *text_of(const struct request *r, const char *parameter)
{
    const char *text = request_query(r, parameter);

    return str_or_empty(text);
}

bool query_image_name(struct request *r, const char *parameter, char out[IMAGE_NAME_MAX])
{
    const char *repo = text_of(r, parameter), *tag = repo[0] != '\0' ? text_of(r, "tag") : "";
    const char *mark = tag[0] == '\0' ? "" : strncmp(tag, "sha256:", 7) == 0 ? "@" : ":";

    if (snprintf(out, IMAGE_NAME_MAX, "%s%s%s", repo, mark, tag) < IMAGE_NAME_MAX)
        return true;
    reply_status(r, MHD_HTTP_BAD_REQUEST, "image name is longer than %d bytes", IMAGE_NAME_MAX);
    return false;
}

struct collection {
    const char *parameter;
    struct str_list *values;
    int err;
};

static enum MHD_Result collect(void *cls, UNUSED enum MHD_ValueKind kind, const char *key,
                               const char *value)
{
    struct collection *c = cls;

    if (strcmp(key, c->parameter) == 0 && value != NULL && value[0] != '\0')
        c->err = str_list_append(c->values, value);
    return c->err == 0 ? MHD_YES : MHD_NO;
}

bool query_values(struct request *r, const char *parameter, struct str_list *out)
{
    struct collection c = { .parameter = parameter, .values = out };

    (void)MHD_get_connection_values(r->conn, MHD_GET_ARGUMENT_KIND, collect, &c);
    if (c.err < 0)
        reply_error(r, c.err, NULL);
    return c.err == 0;
}

bool query_number(struct request *r, const char *parameter, uint64_t *out)
{
    const char *text = text_of(r, parameter);

    *out = leading_uint(text);
    if (text[strspn(text, "0123456789")] == '\0' && *out <= INT64_MAX)
        return true;
    reply_status(r, MHD_HTTP_BAD_REQUEST, "%s=%.64s: must be a number, 0 or greater", parameter,
                 text);
    return false;
}

static int check_filters(const struct filters *f, wall_ns *until, struct errmsg *err)
{
    *until = INT64_MAX;
    for (size_t i = 0; i < filters_count(f, "until"); i++) {
        const char *text = filters_value(f, "until", i);
        wall_ns at;

        if (!moment_parse(text, &at))
            return errmsg_set(err, ERR_INVALID,
                              "invalid filter until=%.64s: must be a time, or an age such as 24h",
                              text);
        *until = MIN(*until, at);
    }
    if (!filters_flag(f, "dangling") && !filters_exact(f, "dangling", "false") &&
        !filters_exact(f, "dangling", "0"))
        return errmsg_set(err, ERR_INVALID,
                          "invalid filter 'dangling=%.64s': must be true or false",
                          str_or_empty(filters_value(f, "dangling", 0)));
    return 0;
}

bool query_image_filters(struct request *r, const char *const *known, struct filters *out,
                         wall_ns *until)
{
    if (!request_filters(r, out, known))
        return false;
    if (check_filters(out, until, &r->err) == 0)
        return true;
    filters_deinit(out);
    reply_error(r, ERR_INVALID, r->err.text);
    return false;
}

char *query_changed_config(struct request *r, json_t *config)
{
    struct str_list changes = { 0 };
    char *text = NULL;
    int rc = 0;

    if (query_values(r, "changes", &changes)) {
        for (size_t i = 0; rc == 0 && i < changes.count; i++)
            rc = image_config_change(config, changes.items[i], &r->err);
        if (rc == 0)
            text = json_dumps(config, JSON_COMPACT);
        if (text == NULL)
            reply_error(r, rc < 0 ? rc : -ENOMEM, r->err.text);
    }
    str_list_clear(&changes);
    json_decref(config);
    return text;
}
