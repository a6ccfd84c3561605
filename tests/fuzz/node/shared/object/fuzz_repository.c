/* A repository: the server of one that is taken is a single word of ssh's command line. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/object/volume_backup.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len);
    enum repository_kind kind;
    struct slice server;

    CHECK(text != NULL);
    if (repository_parse(text, &kind, &server, &(struct errmsg){ "" }) == 0) {
        CHECK((kind == REPOSITORY_SFTP) == (server.len > 0));
        for (size_t i = 0; i < server.len; i++)
            CHECK(server.ptr[i] > ' ' && strchr("\"'\\,/", server.ptr[i]) == NULL);
    }
    free(text);
    return 0;
}
