/* node/daemon/member/recover/member_damage.c - Starts a manager whose log or store is damaged.
 * Files are set aside only when something can replace them. */

#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/member_impl.h"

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
    if (m->file.raft_id != 0 || m->file.lost_raft_id == 0 || !member_has(m, "raft"))
        return;
    if (state_dir_set_aside(member_path(m, "store").text) == 0 &&
        state_dir_set_aside(member_path(m, "raft").text) == 0)
        log_info("member", "the previous state is kept in raft.damaged and store.damaged");
}
