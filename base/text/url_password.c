/* Finds the user information of URLs in running text: RFC 3986 s. 3.2.1. */
#include "base/text/url_password.h"

#include <string.h>

static bool ends_with(const char *text, const char *end, const char *word)
{
    const size_t len = strlen(word);

    return (size_t)(end - text) >= len && memcmp(end - len, word, len) == 0;
}

/* A password may contain a slash, as base64 does. So a slash ends the user and the host only if there is
 * no colon before it, or if a port follows that colon. */
static size_t authority_len(const char *user)
{
    const size_t len = strcspn(user, "/ \n");
    const char *colon = memchr(user, ':', len);

    if (colon == NULL || user[0] == '[' || memchr(user, '@', len) != NULL ||
        (colon + 1 < user + len && colon + 1 + strspn(colon + 1, "0123456789") == user + len))
        return len;
    return strcspn(user, " \n");
}

void url_password_hide(char *text)
{
    for (char *mark = strstr(text, "://"); mark != NULL; mark = strstr(mark + 1, "://")) {
        char *user = mark + strlen("://"), *at = user + authority_len(user), *secret;

        while (at > user && *at != '@') /* the last one, because a password may contain others */
            at--;
        secret = memchr(user, ':', (size_t)(at - user));
        if (secret != NULL)
            secret++;
        else if (ends_with(text, mark, "http") || ends_with(text, mark, "https"))
            secret = user;
        if (secret == NULL || secret == at)
            continue;
        *secret = '*';
        memmove(secret + 1, at, strlen(at) + 1);
    }
}
