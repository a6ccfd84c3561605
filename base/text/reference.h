/* base/text/reference.h - Parses the names of images in the forms that people write, and prints
 * them in full. */
#ifndef BASE_TEXT_REFERENCE_H
#define BASE_TEXT_REFERENCE_H

#include "base/errmsg.h"
#include "base/text/digest.h"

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
NODISCARD int reference_parse(const char *text, struct reference *out, struct errmsg *f);

/* The full name; with a digest the tag is left out, because the digest decides. */
void reference_format(const struct reference *r, char out[REFERENCE_TEXT_MAX]);
/* "docker.io/library/web" */
void reference_format_repository(const struct reference *r, char out[REFERENCE_TEXT_MAX]);

/* Whether its registry is on this machine, which needs no encryption: localhost, 127.x or [::1]. */
bool reference_is_local(const char *registry);

/* Parts of a name as it was written, which is not checked. They borrow from it. */
const char *reference_familiar(const char *text); /* without "docker.io/library/" or "docker.io/" */
struct slice reference_registry(const char *text); /* "docker.io" if it names none */
struct slice reference_untagged(const char *text); /* without tag and digest */

/* The registry that the server of a login names; see below. */
struct slice reference_login_registry(const char *server);

/* Whether the server of a login, "host:5000" or "https://index.docker.io/v1/", is that registry. */
bool reference_is_registry(const char *server, const char *registry);

#endif /* BASE_TEXT_REFERENCE_H */
