/* runtime/serve/logins.h - Remembers the accepted and the wrong logins at the built-in registry.
 * Pure; the caller locks.
 *
 * Hashing a password is slow on purpose. So a login that was accepted is not hashed again, and an address
 * that sends wrong ones has to pause. */
#ifndef RUNTIME_SERVE_LOGINS_H
#define RUNTIME_SERVE_LOGINS_H

#include <stddef.h>
#include <stdint.h>

#include "base/units.h"

#define LOGINS_WRONG_MAX 20 /* of one address, in .. */
#define LOGINS_WINDOW_NS (60 * NS_PER_S)

/* A keyed hash of user, password and the whole file of passwords, so that it ends with any change. */
struct login_mark {
    uint8_t bytes[32];
};

struct login_address {
    uint8_t bytes[16];
};

struct logins { /* zeroed at first; when a table is full, its oldest row makes room */
    struct login_mark accepted[64];
    size_t accepted_count;
    struct login_failures {
        struct login_address address;
        unsigned count;
        mono_ns until;
    } wrong[256];
};

bool logins_is_accepted(const struct logins *l, const struct login_mark *mark);
void logins_accept(struct logins *l, const struct login_mark *mark);
bool logins_may_try(const struct logins *l, const struct login_address *from, mono_ns now);
void logins_fail(struct logins *l, const struct login_address *from, mono_ns now);

#endif /* RUNTIME_SERVE_LOGINS_H */
