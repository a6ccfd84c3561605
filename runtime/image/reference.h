/* runtime/image/reference.h - Names of images, in the forms that people write and in full. */
#ifndef RUNTIME_IMAGE_REFERENCE_H
#define RUNTIME_IMAGE_REFERENCE_H

#include <stdbool.h>

#include "base/fault.h"
#include "runtime/host/digest.h"

#define REFERENCE_TEXT_MAX 720 /* 255 each for registry and repository, 128 for the tag */

/* "docker.io/library/web:1@sha256:.." taken apart. */
struct reference {
    char registry[256];   /* "docker.io", "host:5000" */
    char repository[256]; /* "library/web" */
    char tag[129];        /* "latest" when neither tag nor digest were given; "" with a digest
                             alone */
    struct digest digest; /* "" = none */
};

/* Fills in "docker.io", "library/" and ":latest" as Docker does.  ERR_INVALID */
NODISCARD int reference_parse(const char *text, struct reference *out, struct fault *f);

/* The full name; with a digest the tag is left out, because the digest decides. */
void reference_format(const struct reference *r, char out[REFERENCE_TEXT_MAX]);
/* "docker.io/library/web" */
void reference_format_repository(const struct reference *r, char out[REFERENCE_TEXT_MAX]);

/* Whether its registry is on this machine, which needs no encryption: localhost, 127.x or [::1]. */
bool reference_is_local(const char *registry);

/* Whether the server of a login, "host:5000" or "https://index.docker.io/v1/", is that registry. */
bool reference_is_registry(const char *server, const char *registry);

#endif /* RUNTIME_IMAGE_REFERENCE_H */
