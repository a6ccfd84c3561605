/* node/worker/agent/login.c - Converts a registry's credentials between the cluster's form and the
 * runtime's. */
#include "node/worker/agent/login.h"

#include <string.h>

#include "base/text/reference.h"

bool login_applies(const char *main_image, const char *image)
{
    struct reference own, other;
    struct errmsg ignored;

    return reference_parse(main_image, &own, &ignored) == 0 &&
           reference_parse(image, &other, &ignored) == 0 &&
           strcmp(own.registry, other.registry) == 0;
}

int login_set(struct image_login *out, const struct registry_auth *auth)
{
    int rc = str_set(&out->username, auth->username);

    if (rc == 0)
        rc = str_set(&out->password, auth->password);
    if (rc == 0)
        rc = str_set(&out->identity_token, auth->identity_token);
    if (rc == 0)
        rc = str_set(&out->registry_token, auth->registry_token);
    return rc;
}
