/* runtime/dockerfile/mode.h - Computes the permissions that --chmod gives to a file. Pure. */
#ifndef RUNTIME_DOCKERFILE_MODE_H
#define RUNTIME_DOCKERFILE_MODE_H

#include <stdint.h>

/* `text` is octal, or symbolic as for chmod(1) with a umask of 0; "" changes nothing. False: it is invalid. */
bool mode_apply(const char *text, bool is_dir, uint32_t *mode);

#endif /* RUNTIME_DOCKERFILE_MODE_H */
