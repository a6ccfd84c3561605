/* "HOST PATH": only with the token does a browser get anything, and only a few paths of the API. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/client/ui/access.h"

#define TOKEN "0123456789abcdef0123456789abcdef"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check(const char *host, const char *path)
{
    struct ui_decision d = ui_decide(&(struct ui_request){ "GET", path, host }, TOKEN);
    const char *id = d.api_path + strlen("/services/");

    if (d.refusal != NULL)
        return;
    CHECK(strstr(path, "/" TOKEN "/") == path);
    CHECK((d.file != NULL) == (d.api_path[0] == '\0'));
    if (d.file != NULL || strcmp(d.api_path, "/overview") == 0 ||
        strcmp(d.api_path, "/history") == 0 || strcmp(d.api_path, "/survival") == 0)
        return;
    if (strstr(d.api_path, "/usage?") == d.api_path) {
        CHECK(strpbrk(strstr(d.api_path, "&name=") + 1, "/?#%&. ") == NULL);
        return;
    }
    if (strstr(d.api_path, "/overview/usage/") == d.api_path) {
        CHECK(strpbrk(d.api_path + strlen("/overview/usage/"), "/?#%. ") == NULL);
        return;
    }
    if (strstr(d.api_path, "/cluster/volumes/") == d.api_path) {
        const char *name = d.api_path + strlen("/cluster/volumes/"),
                   *rest = name + strcspn(name, "/?#% ");

        CHECK(name[0] != '.' &&
              (strcmp(rest, "/points") == 0 || strcmp(rest, "/points/marks") == 0));
        return;
    }
    CHECK(strstr(d.api_path, "/services/") == d.api_path);
    CHECK(strstr(id, "/logs?") == id + strcspn(id, "/?#%. "));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len), *space;

    CHECK(text != NULL);
    space = strchr(text, ' ');
    if (space != NULL) {
        *space = '\0';
        check(text, space + 1);
    }
    free(text);
    return 0;
}
