/* A configuration file: a line gives one setting or one error at most, and both are safe to print. */
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/utf8.h"
#include "node/shared/options/config.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static const struct option_def defs[] = {
    { .name = "listen", .placeholder = "ADDR" },
    { .name = "allow-device", .kind = OPTION_LIST, .placeholder = "PATH" },
    { .name = "allow-privileged", .kind = OPTION_FLAG },
    OPTIONS_END,
};

static void check_text(const char *text)
{
    CHECK(text[0] != '\0');
    CHECK(utf8_is_valid(slice_of_str(text)));
    CHECK(strpbrk(text, "\r\n\x1b") == NULL);
}

static void on_refused(void *ctx, unsigned line, const char *why)
{
    unsigned *last = ctx;

    CHECK(line > *last);
    *last = line;
    check_text(why);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct config c;
    static struct args a;
    unsigned refused = 0;
    int rc = config_parse(slice_of(data, len), defs, on_refused, &refused, &c);

    CHECK(rc == (refused > 0 ? ERR_INVALID : 0));
    for (size_t i = 0; i < c.count; i++) {
        check_text(c.settings[i].value);
        CHECK(c.settings[i].line != refused);
        CHECK(i == 0 || c.settings[i].line > c.settings[i - 1].line);
    }
    CHECK(args_parse(&a, defs, 0, NULL, /*stop_at_first=*/false, &(struct errmsg){ "" }) == 0);
    CHECK(config_apply(&c, &a) == 0);
    CHECK(args_list(&a, "listen")->count <= 1);
    args_deinit(&a);
    config_deinit(&c);
    return 0;
}
