/* runtime/build/image_change.h - Applies the option --change of `docker commit` and `docker import`
 * to an image's config. Pure. */
#ifndef RUNTIME_BUILD_IMAGE_CHANGE_H
#define RUNTIME_BUILD_IMAGE_CHANGE_H

#include "base/errmsg.h"

struct json_t;

/* Applies Dockerfile instructions that only change settings, such as "ENV A=1", to the "config" object
 * of an image config.  ERR_INVALID, -ENOMEM: `config` may be partly changed */
NODISCARD int image_config_change(struct json_t *config, const char *text, struct errmsg *f);

#endif /* RUNTIME_BUILD_IMAGE_CHANGE_H */
