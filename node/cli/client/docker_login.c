#include "node/cli/client/docker_login.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/slice.h"
#include "base/text/reference.h"
#include "node/cli/client/calls.h"

#define LOGIN_LEN_MAX 8192

json_t *docker_login_read(struct fault *why)
{
    const char *dir = getenv("DOCKER_CONFIG"), *home = getenv("HOME");
    char path[PATH_MAX_LEN];
    json_t *config;

    if (dir != NULL && *dir != '\0')
        (void)snprintf(path, sizeof(path), "%s/config.json", dir);
    else
        (void)snprintf(path, sizeof(path), "%s/.docker/config.json", str_or_empty(home));
    config = json_load_file(path, 0, NULL); /* its message could quote a password */
    if (config == NULL)
        (void)fault_set(why, 0, "cannot read %s as JSON; run `docker login` as this user", path);
    return config;
}

static const json_t *entry_of(const json_t *by_server, const char *registry)
{
    EACH_MEMBER (m, by_server) {
        if (reference_is_registry(m.key, registry))
            return m.value;
    }
    return NULL;
}

/* "auth" is USER:PASSWORD in base64. */
static json_t *header_of(const json_t *entry)
{
    const char *auth = text_at(entry, "auth");
    char login[LOGIN_LEN_MAX + 1] = "", *password = login, *text;
    json_t *json = NULL, *header;

    if (sodium_base642bin((uint8_t *)login, LOGIN_LEN_MAX, auth, strlen(auth), NULL, NULL, NULL,
                          sodium_base64_VARIANT_ORIGINAL) == 0 &&
        strsep(&password, ":") != NULL)
        json = json_pack("{s:s, s:s, s:s}", "username", login, "password", password,
                         "identitytoken", text_at(entry, "identitytoken"));
    text = json_dumps(json, JSON_COMPACT);
    header = text == NULL ? NULL : base64_of(slice_of_str(text));
    json_decref(json);
    free(text);
    return header;
}

int docker_login_header(const json_t *config, const char *image, json_t **out, struct fault *why)
{
    const json_t *entry;
    struct reference ref;
    int rc = reference_parse(image, &ref, why);

    *out = NULL;
    if (rc < 0)
        return rc;
    entry = entry_of(at(config, "auths"), ref.registry);
    if (entry_of(at(config, "credHelpers"), ref.registry) != NULL ||
        (entry != NULL && *text_at(entry, "auth") == '\0'))
        return fault_set(why, ERR_UNSUPPORTED,
                         "the login for %s is in a credential helper, which is not supported; set "
                         "DOCKER_CONFIG to a directory whose config.json has it under `auths`",
                         ref.registry);
    if (entry != NULL && (*out = header_of(entry)) == NULL)
        return fault_set(why, ERR_INVALID, "the saved login for %s is damaged; run `docker login`",
                         ref.registry);
    return 0;
}
