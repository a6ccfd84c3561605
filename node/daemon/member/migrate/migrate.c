/* Brings the files that earlier releases have left on this node to today's form.
 *
 * Each step can be repeated, and the format is recorded after the last one. So a loss of power only makes
 * the next start do them again. */
#include "node/daemon/member/migrate/migrate.h"

#include <stdio.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/member_impl.h"

/* --- A member's file that has only the resolved address, and not what the user wrote */

int migrate_member_file(struct member *m)
{
    return m->file.is_chosen || !str_is_empty(m->file.advertise_as)
               ? 0
               : str_set(&m->file.advertise_as, m->file.advertise);
}

/* --- A sound store that was set aside because its file ended early, beside an empty one. If there were
 * two other managers, the log was set aside too, even if the others did the same. */

/* A store belongs to a log only if it names the same member of Raft. */
static bool is_aside_newer(const struct member *m, uint64_t raft_id)
{
    struct store *aside = NULL, *present = NULL;
    bool is_newer =
        manager_read_store(member_path(m, "store.damaged").text, m->data_key, &aside) == 0 &&
        member_raft_id_in(m, aside) == raft_id &&
        manager_read_store(member_path(m, "store").text, m->data_key, &present) == 0 &&
        store_applied(aside) > store_applied(present);

    store_free(aside);
    store_free(present);
    return is_newer;
}

static int move_back(const struct member *m, const char *name)
{
    const struct path dir = member_path(m, name);
    int rc = file_rename(path_of("%s.damaged", dir.text).text, dir.text);

    return rc < 0 ? rc : dir_sync(m->cfg.options->state_dir);
}

/* With its log, the member has all its votes: to the others it was only away. */
static int take_back_log(struct member *m)
{
    int rc = member_has(m, "raft") ? 0 : move_back(m, "raft");

    if (rc < 0)
        return rc;
    m->file.raft_id = m->file.lost_raft_id;
    m->file.lost_raft_id = 0;
    return member_save_file(m);
}

int migrate_store(struct member *m)
{
    /* A demotion since then would have removed the empty store. */
    bool has_given_up = m->file.raft_id == 0 && m->file.lost_raft_id != 0 &&
                        member_has(m, "store") &&
                        (member_has(m, "raft") || member_has(m, "raft.damaged"));
    uint64_t raft_id = has_given_up ? m->file.lost_raft_id : m->file.raft_id;
    int rc;

    if (raft_id == 0 || !member_has(m, "store.damaged") || !is_aside_newer(m, raft_id))
        return 0;
    rc = has_given_up ? take_back_log(m) : 0;
    if (rc == 0) {
        member_remove_dir(m, "store");
        rc = move_back(m, "store");
    }
    if (rc < 0)
        (void)snprintf(m->error, sizeof(m->error),
                       "%.300s/store.damaged is intact, but moving it back failed: %s",
                       m->cfg.options->state_dir, err_text(rc));
    else
        log_warn("member",
                 "store.damaged is intact and newer than the store, so it has replaced the store");
    return rc;
}
