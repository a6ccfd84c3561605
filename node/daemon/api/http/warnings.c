/* This file puts warnings into the answer to a change, each of them once. */
#include "node/daemon/api/http/warnings.h"

#include <errno.h>

#include "base/fields/json_each.h"

/* Each warning is compared with all earlier ones, and a stack may have thousands of services. */
#define WARNINGS_MAX 128

int warnings_add(struct request *r, json_t *text)
{
    json_auto_t *taken = text;

    if (r->warnings == NULL) /* a route that is not Docker's */
        r->warnings = json_array();
    EACH_ITEM (earlier, r->warnings)
        if (json_equal(earlier.value, taken))
            return 0;
    return json_array_append(r->warnings, taken) < 0 ? -ENOMEM : 0;
}

int warnings_add_all(struct request *r, int rc, struct str_list *texts, const char *subject)
{
    for (size_t i = 0; i < texts->count && rc == 0; i++)
        rc = warnings_add(r, subject == NULL ? json_string(texts->items[i])
                                             : json_sprintf("%s: %s", subject, texts->items[i]));
    str_list_clear(texts);
    return rc;
}

int warnings_of_labels(struct request *r, const struct str_map *labels, enum label_place place)
{
    struct str_list texts = { 0 };

    return warnings_add_all(r, labels_warn(labels, place, &texts), &texts, NULL);
}

int warnings_of_service(struct request *r, const struct service_spec *spec, const char *subject)
{
    struct str_list texts = { 0 };

    if (json_array_size(r->warnings) >= WARNINGS_MAX)
        return 0;
    return warnings_add_all(r, labels_warn_of_service(spec, &texts), &texts, subject);
}
