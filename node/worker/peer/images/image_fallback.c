/* node/worker/peer/images/image_fallback.c - Decides whether nodes may resolve a tag that its registry did
 * not. */
#include "node/worker/peer/images/image_fallback.h"

#include "base/err.h"

bool image_fallback_is_allowed(const struct image_fallback *f)
{
    if (f->has_digest || f->err == ERR_NOT_FOUND || f->err == ERR_INVALID)
        return true;
    if (f->is_trusted && (f->err == ERR_UNAVAILABLE || f->err == ERR_TIMEOUT))
        return true;
    if (f->is_present_pulled && !f->is_trusted)
        return false;
    if (f->err == ERR_UNAUTHENTICATED && f->is_hub)
        return !(f->has_login && f->is_pulled);
    if (f->err == ERR_UNAUTHENTICATED)
        return !f->has_login && !f->is_pulled; /* nodes need no password for a built-in registry */
    if (f->err == ERR_FORBIDDEN || f->err == ERR_UNAVAILABLE || f->err == ERR_TIMEOUT)
        return !f->is_pulled;
    return false;
}

bool image_fallback_is_usual(const struct image_fallback *f)
{
    if (f->err == ERR_NOT_FOUND)
        return true;
    return f->is_hub && !f->is_pulled && image_fallback_is_allowed(f) &&
           !(f->err == ERR_UNAUTHENTICATED && f->has_login);
}
