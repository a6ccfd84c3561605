/* node/daemon/api/images/auth.c - Parses the credentials for a registry in a request's headers. */
#include "node/daemon/api/images/auth.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/reference.h"

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL && text[0] != '\0' ? text : NULL;
}

static json_t *decode(const char *header)
{
    size_t len = header != NULL ? strlen(header) : 0, text_len = 0;
    char *plain, *text;
    json_t *json = NULL;

    if (len == 0 || len > AUTH_HEADER_LEN_MAX)
        return NULL;
    plain = malloc(len + 1);
    text = malloc(len + 1);
    if (plain != NULL && text != NULL) {
        /* One alphabet and no padding, so that one decoder reads all forms. */
        for (size_t i = 0; i < len; i++)
            plain[i] = header[i] == '+' ? '-' : header[i] == '/' ? '_' : header[i];
        while (len > 0 && plain[len - 1] == '=')
            len--;
        if (sodium_base642bin((unsigned char *)text, len + 1, plain, len, NULL, &text_len, NULL,
                              sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0)
            json = json_loadb(text, text_len, 0, NULL);
        sodium_memzero(text, len + 1);
        sodium_memzero(plain, len + 1);
    }
    free(plain);
    free(text);
    return json;
}

static struct registry_auth auth_of(const json_t *json)
{
    return (struct registry_auth){ .username = text_of(json, "username"),
                                   .password = text_of(json, "password"),
                                   .identity_token = text_of(json, "identitytoken"),
                                   .registry_token = text_of(json, "registrytoken") };
}

json_t *auth_parse(const char *header, struct registry_auth *out)
{
    json_t *json = decode(header);

    *out = auth_of(json);
    return json;
}

json_t *auth_parse_config(const char *header, const char *name, struct registry_auth *out)
{
    json_t *json = decode(header), *entry;
    struct reference ref;
    struct errmsg ignored;
    const char *server;

    *out = auth_of(NULL);
    if (reference_parse(name, &ref, &ignored) < 0)
        return json;
    json_object_foreach (json, server, entry) {
        if (reference_is_registry(server, ref.registry))
            *out = auth_of(entry);
    }
    return json;
}
