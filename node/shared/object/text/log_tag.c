/* Expands the template in the option "tag" of log drivers, such as "{{.Name}}/{{.ID}}". */
#include "node/shared/object/text/log_tag.h"

#include <string.h>

#include "base/err.h"

#define SHORT_ID_LEN 12
#define DIGEST       "sha256:"

static struct slice short_id(const char *id)
{
    if (strncmp(id, DIGEST, strlen(DIGEST)) == 0)
        id += strlen(DIGEST);
    return slice_of(id, MIN(strlen(id), (size_t)SHORT_ID_LEN));
}

/* False: there is no such placeholder. */
static bool find_value(struct slice name, const struct log_tag_values *v, struct slice *out)
{
    const struct {
        const char *name;
        struct slice value;
    } known[] = {
        { ".ID", short_id(v->id) },
        { ".FullID", slice_of_str(v->id) },
        { ".Name", slice_of_str(v->name) },
        { ".ImageID", short_id(v->image_id) },
        { ".ImageFullID", slice_of_str(v->image_id) },
        { ".ImageName", slice_of_str(v->image_name) },
        { ".DaemonName", slice_of_str("shoal") },
    };

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (slice_equal(name, slice_of_str(known[i].name))) {
            *out = known[i].value;
            return true;
        }
    }
    return false;
}

int log_tag_expand(const char *tag, const struct log_tag_values *values, struct buf *out,
                   struct errmsg *err)
{
    const char *open;
    int rc = 0;

    while (rc == 0 && (open = strstr(tag, "{{")) != NULL) {
        const char *name = open + 2 + strspn(open + 2, " "), *close = strstr(name, "}}");
        size_t len = close == NULL ? strlen(name) : (size_t)(close - name);
        struct slice value;

        while (len > 0 && name[len - 1] == ' ')
            len--;
        if (close == NULL || !find_value(slice_of(name, len), values, &value))
            return errmsg_set(err, ERR_INVALID,
                              "log option tag: {{%.*s}} is unknown: must be {{.ID}}, {{.FullID}}, "
                              "{{.Name}}, {{.ImageID}}, {{.ImageFullID}}, {{.ImageName}} or "
                              "{{.DaemonName}}",
                              (int)MIN(len, (size_t)64), name);
        rc = buf_append(out, tag, (size_t)(open - tag));
        if (rc == 0)
            rc = buf_append_slice(out, value);
        tag = close + 2;
    }
    if (rc == 0)
        rc = buf_append_str(out, tag);
    return rc == 0 ? 0 : errmsg_set(err, rc, "log option tag: too long");
}
