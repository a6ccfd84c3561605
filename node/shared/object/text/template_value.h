/* node/shared/object/text/template_value.h - These functions evaluate what stands between {{ and }} of a template.
 * Pure. */
#ifndef NODE_SHARED_OBJECT_TEXT_TEMPLATE_VALUE_H
#define NODE_SHARED_OBJECT_TEXT_TEMPLATE_VALUE_H

#include "node/shared/object/text/template.h"

struct template_action {
    const struct template_context *context; /* NULL: only checked */
    const uint8_t *text, *start;            /* of the template and of the action, for errors */
    struct slice rest;                      /* what has not been read */
    bool has_data;                          /* env, config and secret are known */
    bool is_live;                           /* false: checked, and no value is looked up */
    struct errmsg *err;
};

/* ERR_INVALID; `why` follows the action's position. The template is not quoted, because it may be secret. */
int template_refuse(const struct template_action *a, const char *why);

/* Whether the next word is this one, which is read then. */
bool template_take_word(struct template_action *a, const char *word);
NODISCARD int template_end(struct template_action *a); /* nothing may follow */

/* Evaluates the rest of the action. `out` may be NULL where it is not live. */
NODISCARD int template_append(struct template_action *a, struct buf *out);
NODISCARD int template_is_true(struct template_action *a, bool *out);

#endif /* NODE_SHARED_OBJECT_TEXT_TEMPLATE_VALUE_H */
