/* node/daemon/member/recover/member_damage.c - Starts a manager whose log or store is damaged, or was taken for
 * damaged by an earlier version. Files are set aside only when something can replace them. */
#include <stdio.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/member_impl.h"

static struct path in_state(const struct member *m, const char *name)
{
    return path_of("%s/%s", m->cfg.options->state_dir, name);
}

static bool exists(const struct member *m, const char *name)
{
    return access(in_state(m, name).text, F_OK) == 0;
}

/* --- Versions up to 0.6 set a sound store aside if its file ended early, and made an empty one. If there
 * were two other managers, they then set the log aside too, even if the others did the same. */

/* A store belongs to a log only if it names the same member of Raft. */
static bool is_aside_newer(const struct member *m, uint64_t raft_id)
{
    struct store *aside = NULL, *present = NULL;
    bool is_newer =
        manager_read_store(in_state(m, "store.damaged").text, m->data_key, &aside) == 0 &&
        member_raft_id_in(m, aside) == raft_id &&
        manager_read_store(in_state(m, "store").text, m->data_key, &present) == 0 &&
        store_applied(aside) > store_applied(present);

    store_free(aside);
    store_free(present);
    return is_newer;
}

static int move_back(const struct member *m, const char *name)
{
    const struct path dir = in_state(m, name);
    int rc = file_rename(path_of("%s.damaged", dir.text).text, dir.text);

    return rc < 0 ? rc : dir_sync(m->cfg.options->state_dir);
}

/* With its log, the member has all its votes: to the others it was only away. */
static int take_back_log(struct member *m)
{
    int rc = exists(m, "raft") ? 0 : move_back(m, "raft");

    if (rc < 0)
        return rc;
    m->file.raft_id = m->file.lost_raft_id;
    m->file.lost_raft_id = 0;
    return member_save_file(m);
}

int damage_take_back(struct member *m)
{
    /* A demotion since then would have removed the empty store. */
    bool has_given_up = m->file.raft_id == 0 && m->file.lost_raft_id != 0 && exists(m, "store") &&
                        (exists(m, "raft") || exists(m, "raft.damaged"));
    uint64_t raft_id = has_given_up ? m->file.lost_raft_id : m->file.raft_id;
    int rc;

    if (raft_id == 0 || !exists(m, "store.damaged") || !is_aside_newer(m, raft_id))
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

/* --- Real damage */

/* The node starts as a worker until the leader makes it a new member of Raft; its old one may have voted,
 * and must not vote again. */
static int give_up_log(struct member *m)
{
    int rc;

    log_error("member", "%s; waiting for the other managers to send the cluster's state", m->error);
    m->file.lost_raft_id = m->description.lost_raft_id = m->file.raft_id;
    m->file.raft_id = 0;
    finder_remove(&m->finder, &m->identity.cert.node);
    rc = member_save_file(m); /* before anything could start with that id again */
    if (rc == 0)
        m->error[0] = '\0';
    return rc;
}

/* With one other manager there would be no majority to add a new member. */
int damage_start_manager(struct member *m)
{
    int rc = member_start_manager(m, /*bootstrap=*/false);

    return rc == ERR_CORRUPT && m->file.managers.count >= 2 ? give_up_log(m) : rc;
}

void damage_set_aside(const struct member *m)
{
    if (m->file.raft_id != 0 || m->file.lost_raft_id == 0 || !exists(m, "raft"))
        return;
    if (state_dir_set_aside(in_state(m, "store").text) == 0 &&
        state_dir_set_aside(in_state(m, "raft").text) == 0)
        log_info("member", "the previous state is kept in raft.damaged and store.damaged");
}
