/* No part of an accepted URL is an option to ssh or more than a word to a shell. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/remote/api_url.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_word(const char *text)
{
    CHECK(text[0] != '-');
    CHECK(strpbrk(text, " \t\n\"'`$&|;<>()\\*?~#") == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len);
    struct api_url url;
    struct errmsg why;

    CHECK(text != NULL);
    if (api_url_parse(text, &url, &why) == 0 && url.scheme != API_UNIX) {
        CHECK(strlen(text) < API_URL_MAX);
        CHECK(url.at.host[0] != '\0');
        CHECK(strtoul(url.at.port, NULL, 10) <= UINT16_MAX);
        check_word(url.user);
        check_word(url.at.host);
        check_word(url.socket);
    }
    free(text);
    return 0;
}
