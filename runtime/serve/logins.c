#include "runtime/serve/logins.h"

#include <string.h>

#include "base/attr.h"

bool logins_is_accepted(const struct logins *l, const struct login_mark *mark)
{
    for (size_t i = 0; i < MIN(l->accepted_count, ARRAY_LEN(l->accepted)); i++)
        if (memcmp(&l->accepted[i], mark, sizeof(*mark)) == 0)
            return true;
    return false;
}

void logins_accept(struct logins *l, const struct login_mark *mark)
{
    l->accepted[l->accepted_count++ % ARRAY_LEN(l->accepted)] = *mark;
}

static bool counts_for(const struct login_failures *row, const struct login_address *from,
                       mono_ns now)
{
    return now < row->until && memcmp(&row->address, from, sizeof(*from)) == 0;
}

bool logins_may_try(const struct logins *l, const struct login_address *from, mono_ns now)
{
    for (size_t i = 0; i < ARRAY_LEN(l->wrong); i++)
        if (counts_for(&l->wrong[i], from, now))
            return l->wrong[i].count < LOGINS_WRONG_MAX;
    return true;
}

void logins_fail(struct logins *l, const struct login_address *from, mono_ns now)
{
    struct login_failures *oldest = &l->wrong[0];

    for (size_t i = 0; i < ARRAY_LEN(l->wrong); i++) {
        if (counts_for(&l->wrong[i], from, now)) {
            l->wrong[i].count++;
            return;
        }
        if (l->wrong[i].until < oldest->until)
            oldest = &l->wrong[i];
    }
    *oldest = (struct login_failures){ *from, 1, mono_after(now, LOGINS_WINDOW_NS) };
}
