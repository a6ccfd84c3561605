/* Reads the credentials that `docker login` has saved for a registry. */
#include "node/client/cli/client/docker_login.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/slice.h"
#include "base/text/reference.h"
#include "node/client/cli/client/calls.h"
#include "node/client/cli/client/credential_helper.h"

#define LOGIN_LEN_MAX (20 * KIB)
#define HUB_SERVER    "https://index.docker.io/v1/"

struct path docker_config_dir(void)
{
    const char *dir = getenv("DOCKER_CONFIG");

    return str_is_empty(dir) ? path_of("%.*s/.docker", PATH_MAX_LEN, str_or_empty(getenv("HOME")))
                             : path_of("%.*s", PATH_MAX_LEN, dir);
}

static struct path config_file(void)
{
    return path_of("%s/config.json", docker_config_dir().text);
}

json_t *docker_login_read(struct errmsg *why)
{
    json_t *config =
        json_load_file(config_file().text, 0, NULL); /* its message could quote a password */

    if (config == NULL)
        (void)errmsg_set(why, 0, "cannot read %s as JSON; run `docker login` as this user",
                         config_file().text);
    return config;
}

/* Its key in the object; NULL: none. */
static const char *server_of(const json_t *by_server, const char *registry)
{
    EACH_FIELD (m, by_server) {
        if (reference_is_registry(m.key, registry))
            return m.key;
    }
    return NULL;
}

/* "auth" is USER:PASSWORD in base64. */
static json_t *login_of(const json_t *entry)
{
    const char *auth = text_at(entry, "auth");
    char login[LOGIN_LEN_MAX + 1] = "", *password = login;

    if (sodium_base642bin((uint8_t *)login, LOGIN_LEN_MAX, auth, strlen(auth), NULL, NULL, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0 ||
        strsep(&password, ":") == NULL)
        return NULL;
    return json_pack("{s:s, s:s, s:s}", "username", login, "password", password, "identitytoken",
                     text_at(entry, "identitytoken"));
}

/* *out is owned; NULL: there is none. A registry's own helper counts first, then the file. */
static int find_login(const json_t *config, const char *registry, json_t **out, struct errmsg *why)
{
    const json_t *helpers = at(config, "credHelpers"), *auths = at(config, "auths");
    const char *helped = server_of(helpers, registry), *saved = server_of(auths, registry);
    const json_t *entry = saved == NULL ? NULL : json_object_get(auths, saved);
    const char *helper = helped != NULL ? text_at(json_object_get(helpers, helped), "")
                         : *text_at(entry, "auth") == '\0' ? text_at(config, "credsStore")
                                                           : "";

    *out = NULL;
    if (helper[0] != '\0')
        return credential_helper_get(
            helper, strcmp(registry, "docker.io") == 0 ? HUB_SERVER : registry, out, why);
    if (*text_at(entry, "auth") != '\0' && (*out = login_of(entry)) == NULL)
        return errmsg_set(why, ERR_INVALID, "the saved login for %s is damaged; run `docker login`",
                          registry);
    return 0;
}

static json_t *encode(const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    json_t *value = text == NULL ? NULL : base64_of(slice_of_str(text));

    free(text);
    return value;
}

int docker_login_header(const json_t *config, const char *image, json_t **out, struct errmsg *why)
{
    json_auto_t *login = NULL;
    struct reference ref;
    int rc = reference_parse(image, &ref, why);

    *out = NULL;
    if (rc == 0)
        rc = find_login(config, ref.registry, &login, why);
    if (login != NULL && (*out = encode(login)) == NULL)
        return errmsg_system(why, -ENOMEM, "cannot encode the login for %s", ref.registry);
    return rc;
}

/* --- Header lines */

static json_t *line_of(const char *name, const json_t *value)
{
    return value == NULL ? NULL : json_sprintf("%s: %s", name, json_string_value(value));
}

bool docker_login_for_service(const struct args *a, const char *image, json_t **out)
{
    json_auto_t *config = NULL, *value = NULL;
    struct errmsg why;

    *out = NULL;
    if (!args_flag(a, "with-registry-auth"))
        return true;
    config = docker_login_read(&why);
    if (config == NULL || docker_login_header(config, image, &value, &why) < 0) {
        (void)fprintf(stderr, "shoal: --with-registry-auth: %s\n", why.text);
        return false;
    }
    *out = line_of("X-Registry-Auth", value);
    return true;
}

static void warn(const struct errmsg *why)
{
    (void)fprintf(stderr, "shoal: warning: %s\n", why->text);
}

static json_t *read_if_present(void)
{
    struct errmsg why;
    json_t *config = docker_login_read(&why);

    if (config == NULL && access(config_file().text, F_OK) == 0)
        warn(&why);
    return config;
}

json_t *docker_login_for_pull(const char *image)
{
    json_auto_t *config = read_if_present(), *value = NULL;
    struct reference ref;
    struct errmsg why;

    if (reference_parse(image, &ref, &why) == 0 && /* else the daemon complains */
        docker_login_header(config, image, &value, &why) < 0)
        warn(&why);
    return line_of("X-Registry-Auth", value);
}

static void add_logins(const json_t *config, const char *list, json_t *logins)
{
    EACH_FIELD (m, at(config, list)) {
        struct slice host = reference_login_registry(m.key);
        char registry[256];
        struct errmsg why;
        json_t *login;

        (void)snprintf(registry, sizeof(registry), "%.*s", (int)host.len, (const char *)host.ptr);
        if (json_object_get(logins, registry) != NULL)
            continue;
        if (find_login(config, registry, &login, &why) < 0)
            warn(&why);
        else if (login != NULL)
            (void)json_object_set_new(logins, registry, login); /* else the registry refuses */
    }
}

json_t *docker_login_for_build(void)
{
    json_auto_t *config = read_if_present(), *logins = json_object(), *value = NULL;

    add_logins(config, "credHelpers", logins);
    add_logins(config, "auths", logins);
    if (json_object_size(logins) > 0)
        value = encode(logins);
    return line_of("X-Registry-Config", value);
}
