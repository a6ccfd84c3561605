/* "DRIVER", then lines of "OPTION=VALUE": whatever is taken has an address and a tag. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "node/shared/object/text/log_collector.h"
#include "node/shared/object/text/log_options.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = malloc(len + 1), *save = NULL, *driver;
    struct str_map options = { 0 };
    struct log_collector to;
    struct log_options o;
    struct errmsg err = { "" };

    CHECK(text != NULL);
    memcpy(text, data, len);
    text[len] = '\0';
    driver = strtok_r(text, "\n", &save);
    for (char *line; driver != NULL && (line = strtok_r(NULL, "\n", &save)) != NULL;) {
        char *value = strchr(line, '=');

        if (value == NULL)
            continue;
        *value = '\0';
        CHECK(str_map_set(&options, line, value + 1) == 0);
    }
    CHECK((log_options_read(driver, &options, &o, &err) < 0) == (err.text[0] != '\0'));
    if (driver != NULL && log_collector_read(driver, &options, &to, &err) == 0)
        CHECK(to.host[0] != '\0' && to.tag[0] != '\0' && to.buffer_max > 0);
    str_map_clear(&options);
    free(text);
    return 0;
}
