/* node/shared/object/text/pace_words.h - Puts the pace of a long copy into words. Pure. */
#ifndef NODE_SHARED_OBJECT_TEXT_PACE_WORDS_H
#define NODE_SHARED_OBJECT_TEXT_PACE_WORDS_H

#include "base/errmsg.h"
#include "node/shared/object/volume_copy.h"

/* Both need a rate above 0. */
struct errmsg pace_words(const struct copy_pace *pace); /* "120 of 500 MB, 20.0 MB/s, 19s left" */
struct errmsg pace_rate_words(const struct copy_pace *pace); /* the same without the bytes */

#endif /* NODE_SHARED_OBJECT_TEXT_PACE_WORDS_H */
