/* Numbers the releases of Shoal. */
#include "base/release.h"

#include <stdio.h>

#include "base/text/parse.h"
#include "base/version.h"

release_number release_of(const char *version)
{
    uint64_t major, minor;

    if (version == NULL || !take_uint(&version, 0, UINT16_MAX, &major) || *version++ != '.' ||
        !take_uint(&version, 0, UINT16_MAX, &minor))
        return 0;
    return RELEASE(major, minor);
}

release_number release_current(void)
{
    return release_of(shoal_version);
}

struct release_name release_name(release_number r)
{
    struct release_name name;

    (void)snprintf(name.text, sizeof(name.text), "%u.%u", r >> 16, r & UINT16_MAX);
    return name;
}

bool release_skips(release_number from, release_number to)
{
    return from != 0 && from >> 16 == to >> 16 && to > from + 1;
}
