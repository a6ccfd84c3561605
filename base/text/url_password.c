/* Finds the user information of URLs in running text: RFC 3986 s. 3.2.1. */
#include "base/text/url_password.h"

#include <string.h>

static bool ends_with(const char *text, const char *end, const char *word)
{
    const size_t len = strlen(word);

    return (size_t)(end - text) >= len && memcmp(end - len, word, len) == 0;
}

void url_password_hide(char *text)
{
    for (char *mark = strstr(text, "://"); mark != NULL; mark = strstr(mark + 1, "://")) {
        char *user = mark + strlen("://"), *at = user + strcspn(user, "/ \n"), *secret;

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
