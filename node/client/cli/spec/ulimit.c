/* Reads the limits of processes: NAME=SOFT[:HARD]; -1 is no limit. */
#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/client/cli/spec/list.h"

#define EXPECTED "must be NAME=SOFT or NAME=SOFT:HARD, such as nofile=1024:2048; -1 is unlimited"

/* -1 or more, followed by one of the characters in `ends`. */
static bool read_limit(const char **at, const char *ends, long long *out)
{
    int64_t limit;

    if (!take_int(at, -1, INT64_MAX, &limit))
        return false;
    *out = limit;
    return strchr(ends, **at) != NULL;
}

static bool exceeds(long long soft, long long hard)
{
    return hard != -1 && (soft == -1 || soft > hard);
}

static int read_ulimit(const struct spec_names *names, const char *option, const char *text,
                       json_t *out)
{
    size_t len = strcspn(text, "=");
    const char *at = text + len + 1;
    long long soft, hard;

    (void)names;
    if (len == 0 || text[len] == '\0' || !read_limit(&at, ":", &soft))
        return spec_refuse(option, text, EXPECTED);
    hard = soft;
    if (*at == ':') {
        at++;
        if (!read_limit(&at, "", &hard))
            return spec_refuse(option, text, EXPECTED);
    }
    if (exceeds(soft, hard))
        return spec_refuse(option, text, "the soft limit must not exceed the hard limit");
    return json_array_append_new(out,
                                 json_pack("{s:o, s:I, s:I}", "Name", json_stringn(text, len),
                                           "Soft", (json_int_t)soft, "Hard", (json_int_t)hard)) < 0
               ? spec_refuse(option, text, EXPECTED)
               : 0;
}

const struct spec_entry spec_ulimit_entry = { .read = read_ulimit, .key = "Name" };
