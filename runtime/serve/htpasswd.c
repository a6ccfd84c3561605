#include "runtime/serve/htpasswd.h"

#include <crypt.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

bool htpasswd_find(const char *text, const char *user, char hash[HTPASSWD_HASH_MAX])
{
    size_t user_len = strlen(user);

    for (size_t len; *text != '\0'; text += len + strspn(text + len, "\r\n")) {
        len = strcspn(text, "\r\n");
        if (text[0] != '#' && len > user_len && memcmp(text, user, user_len) == 0 &&
            strncmp(text + user_len, ":$", 2) == 0)
            return snprintf(hash, HTPASSWD_HASH_MAX, "%.*s", (int)(len - user_len - 1),
                            text + user_len + 1) < HTPASSWD_HASH_MAX;
    }
    return false;
}

/* Of the first user; false if there is none. */
static bool find_any(const char *text, char hash[HTPASSWD_HASH_MAX])
{
    for (size_t len; *text != '\0'; text += len + strspn(text + len, "\r\n")) {
        size_t user_len = strcspn(text, ":\r\n");

        len = strcspn(text, "\r\n");
        if (text[0] != '#' && strncmp(text + user_len, ":$", 2) == 0)
            return snprintf(hash, HTPASSWD_HASH_MAX, "%.*s", (int)(len - user_len - 1),
                            text + user_len + 1) < HTPASSWD_HASH_MAX;
    }
    return false;
}

/* An unknown user takes as long as a known one, or the time would tell who exists. */
bool htpasswd_accepts(const char *text, const char *user, const char *password)
{
    struct crypt_data data = { .initialized = 0 };
    char hash[HTPASSWD_HASH_MAX];
    bool is_known = htpasswd_find(text, user, hash);
    const char *actual;

    if (!is_known && !find_any(text, hash))
        return false;
    actual = crypt_rn(password, hash, &data, sizeof(data));
    return is_known && actual != NULL && strlen(actual) == strlen(hash) &&
           sodium_memcmp(actual, hash, strlen(hash)) == 0;
}
