/* GET /v2/NAME/tags/list?n=COUNT&last=TAG. The store's names are sorted. */
#include <errno.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "runtime/serve/call.h"

/* Appends those after "last". */
static int list_tags(struct call *c, json_t *tags)
{
    const char *last = call_parameter(c, "last");
    char repository[REFERENCE_TEXT_MAX];
    struct image_references refs = { 0 };
    struct reference ref;
    size_t len;
    int rc = reference_parse(c->resource.name, &ref, &c->errmsg);

    if (rc == 0)
        rc = image_references_copy(c->store, &refs);
    if (rc < 0)
        return rc;
    reference_format_repository(&ref, repository);
    len = strlen(repository);
    rc = ERR_NOT_FOUND;
    for (size_t i = 0; rc != -ENOMEM && i < refs.names.count; i++) {
        const char *name = refs.names.items[i].key;

        if (strncmp(name, repository, len) != 0 || name[len] != ':')
            continue;
        rc = 0;
        if (strcmp(name + len + 1, last) > 0 &&
            json_array_append_new(tags, json_string(name + len + 1)) < 0)
            rc = -ENOMEM;
    }
    fields_deinit(&image_references_type, &refs);
    return rc;
}

void serve_tags(struct call *c)
{
    const char *n = call_parameter(c, "n");
    size_t count = n[0] == '\0' ? SIZE_MAX : leading_uint(n);
    json_t *tags = json_array();
    int rc = list_tags(c, tags);
    bool has_more = count > 0 && json_array_size(tags) > count;

    while (json_array_size(tags) > count)
        (void)json_array_remove(tags, json_array_size(tags) - 1); /* it exists */
    if (rc < 0)
        answer_errmsg(c, errmsg_system(&c->errmsg, rc, "repository %s", c->resource.name),
                      "NAME_UNKNOWN");
    else
        answer_json(c, MHD_HTTP_OK, json_pack("{s:s,s:O}", "name", c->resource.name, "tags", tags));
    if (rc == 0 && has_more)
        answer_header(c, "Link", "</v2/%s/tags/list?n=%zu&last=%s>; rel=\"next\"", c->resource.name,
                      count, json_string_value(json_array_get(tags, count - 1)));
    json_decref(tags);
}
