/* node/shared/object/text/log_tag.h - The option "tag" of log drivers is a template, such as "{{.Name}}/{{.ID}}".
 * Pure. */
#ifndef NODE_SHARED_OBJECT_TEXT_LOG_TAG_H
#define NODE_SHARED_OBJECT_TEXT_LOG_TAG_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/errmsg.h"

#define LOG_TAG_DEFAULT "{{.ID}}"

struct log_tag_values {
    const char *id, *name; /* of the container */
    const char *image_id;  /* "sha256:..." */
    const char *image_name;
};

/* Appends `tag` with its placeholders replaced.
 *   ERR_INVALID (`err` names the placeholder and those that there are), ERR_TOO_LARGE, -ENOMEM */
NODISCARD int log_tag_expand(const char *tag, const struct log_tag_values *values, struct buf *out,
                             struct errmsg *err);

#endif /* NODE_SHARED_OBJECT_TEXT_LOG_TAG_H */
