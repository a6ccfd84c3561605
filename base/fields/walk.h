/* base/fields/walk.h - Visits all structs inside an object, by its field table. */
#ifndef BASE_FIELDS_WALK_H
#define BASE_FIELDS_WALK_H

#include "base/fields/fields.h"

typedef int (*fields_visitor)(void *ctx, const struct fields *type, const void *obj);

/* Visits `obj`, and then the structs of each member that is set. Ends at the first result other than 0,
 * and returns that. */
NODISCARD int fields_walk(const struct fields *type, const void *obj, fields_visitor visit,
                          void *ctx);

/* Whether that member of `obj` is neither absent, empty nor 0. */
bool field_is_set(const struct field *f, const void *obj);

#endif /* BASE_FIELDS_WALK_H */
