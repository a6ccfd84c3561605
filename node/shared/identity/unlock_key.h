/* node/shared/identity/unlock_key.h - Prints and parses the key that managers need after a start while
 * autolock is on. Its text is as Docker writes it: "SWMKEY-1-" and 32 bytes in base 64. Pure. */
#ifndef NODE_SHARED_IDENTITY_UNLOCK_KEY_H
#define NODE_SHARED_IDENTITY_UNLOCK_KEY_H

#include <stdint.h>

#include "base/attr.h"

#define UNLOCK_KEY_LEN      32
#define UNLOCK_KEY_TEXT_LEN 53 /* with the NUL */

void unlock_key_format(const uint8_t key[UNLOCK_KEY_LEN], char out[UNLOCK_KEY_TEXT_LEN]);

/* Spaces around it are ignored.  ERR_MALFORMED */
NODISCARD int unlock_key_parse(const char *text, uint8_t out[UNLOCK_KEY_LEN]);

#endif /* NODE_SHARED_IDENTITY_UNLOCK_KEY_H */
