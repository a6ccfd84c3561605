/* base/release.h - Numbers the releases of Shoal, so that they can be compared. Pure.
 *
 * A release is the first two numbers of a version: 0.17.3 belongs to the release 0.17. All versions of
 * a release store and send the same forms. The second number rises by one with each release. */
#ifndef BASE_RELEASE_H
#define BASE_RELEASE_H

#include <stdint.h>

typedef uint32_t release_number; /* 0: not known */

#define RELEASE(major, minor) ((release_number)(major) << 16 | (release_number)(minor))

struct release_name {
    char text[12]; /* "0.17" */
};

/* Accepts a version, or the name of a release. Returns 0 for any other text, and for NULL. */
release_number release_of(const char *version);
release_number release_current(void);
struct release_name release_name(release_number r);

/* Whether there is certainly a release between the two. That cannot be told if their first numbers differ. */
bool release_skips(release_number from, release_number to);

#endif /* BASE_RELEASE_H */
