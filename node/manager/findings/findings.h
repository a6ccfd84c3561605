/* node/manager/findings/findings.h - The table of everything that `shoal doctor` can report. Pure.
 *
 * A row has a constant, the code that programs see, a severity, a sentence for the manual and the
 * way out. Rows share a code if they are cases of one problem. The code that detects a problem
 * names the row, and supplies the subject and a message with the particulars.
 *
 * In a way out, each {WORD} stands for the next text of the detector's PARTICULARS(). The manual
 * shows it as WORD, and leaves out {}. Codes and severities are API: scripts and alerts rely on
 * them. After a change, `REWRITE=1 unit_node_manager_findings_findings` writes docs/reference/findings.md. */
#ifndef NODE_MANAGER_FINDINGS_FINDINGS_H
#define NODE_MANAGER_FINDINGS_FINDINGS_H

#include "node/manager/allocator/host_networks.h"
#include "node/shared/object/labels.h"

/* Ways out that several rows share. */
#define TO_REACH_NODE "start its daemon, or check the network to it; if it is lost for good, run "
#define TO_RENEW_NODE "check its clock and its connection to the managers; its log has the cause"
#define TO_RENEW_HTTPS                                                                            \
    "renew your own certificate with `shoal secret update`; for a certificate from ACME, `shoal " \
    "service logs shoal-https` has the cause"
#define TO_LEAVE_SUBNET \
    "if its containers must reach that subnet, move its services to a new network"
#define TO_MEND_CHANGE \
    "fix the cause and update the service; `shoal service history` lists its changes"
#define TO_TELL_NAMES_APART \
    "use the full name of the service, or take one of the two services off the shared network"
#define TO_UNBIND ", or start without the data: `shoal volume unbind {VOLUME}`{}"
#define TO_GET_EARLIER_DATA                                                                       \
    "if you need that data, `shoal stack restore --at TIME --as NAME {STACK}` makes a copy with " \
    "it"
#define TO_MIRROR                                                                               \
    "set `survive: true` in `x-shoal` at the top of the Compose file, or give the service the " \
    "label " LABEL_SURVIVE "=true"
#define TO_JOIN_HOLDER                                                                          \
    "move its files into the holder's volume; then scale the service to 0, delete the emptied " \
    "volume on "                                                                                \
    "that node, and scale the service back"
#define TO_SPREAD_MEMBERS                                                                     \
    "add a node that suits the service, or make one active again; Shoal then moves a member " \
    "there, unless rebalancing is off"
#define TO_BACK_UP    "`shoal volume backup {VOLUME}` makes a backup now"
#define TO_RESTORE    "`shoal volume restore {}{VOLUME}` brings the data back"
#define TO_AWAIT_DATA "no backup can be made until the volume's data is back"

/* clang-format off */
#define FINDING_TABLE(F) \
    /* Managers */ \
    F(FINDING_LOCKED, "not_active", SEVERITY_ERROR, "This manager is locked.", \
      "run `shoal unlock`") \
    F(FINDING_NOT_ACTIVE, "not_active", SEVERITY_ERROR, \
      "This node cannot take part in its cluster.", "correct that, and restart the daemon") \
    F(FINDING_NO_LEADER, "no_leader", SEVERITY_ERROR, "This manager has no leader.", \
      "bring more than half of the managers back. If they are lost for good, run `shoal " \
      "recover` on a surviving manager. In a two-machine cluster, run " \
      "`shoal recover --take-over` on the surviving node") \
    F(FINDING_EXCLUDED, "no_leader", SEVERITY_ERROR, "The other managers refuse this one.", \
      "if `shoal node ls` on another manager does not list this node, it was removed: run " \
      "`shoal leave --force` here, and join again") \
    F(FINDING_NOT_DELIVERED, "notify_failed", SEVERITY_WARNING, \
      "Notifications or heartbeats are not delivered.", \
      "try `shoal notify test`; `shoal notify ls` counts the messages that wait, and `shoal history` has them all") \
    F(FINDING_MANY_PROBLEMS, "many_problems", SEVERITY_WARNING, \
      "So many problems have one code that the history records only their number. Only the history shows this finding.", \
      "fix the problems that `shoal doctor` lists; the remaining ones are then recorded") \
    F(FINDING_MANAGER_UNREACHABLE, "manager_unreachable", SEVERITY_WARNING, \
      "A manager is unreachable.", TO_REACH_NODE "`shoal node demote` and `shoal node rm`") \
    F(FINDING_NO_MAJORITY, "no_spare_manager", SEVERITY_ERROR, "Too few managers are reachable.", \
      "bring the unreachable managers back") \
    F(FINDING_NO_SPARE_MANAGER, "no_spare_manager", SEVERITY_ERROR, \
      "If one more manager fails, the cluster loses its quorum.", \
      "bring the unreachable managers back, or replace them") \
    F(FINDING_EVEN_MANAGERS, "even_managers", SEVERITY_NOTE, "The number of managers is even.", \
      "promote a worker or demote a manager. Or use `shoal node add --voter` to add a machine " \
      "whose only job is to vote in the quorum") \
    F(FINDING_LOG_LAGS, "log_lags", SEVERITY_WARNING, \
      "A manager's log is over 100 entries behind.", \
      "if this lasts, check its disk and its connection to the leader") \
    F(FINDING_GRANTS_LOST, "grants_lost", SEVERITY_WARNING, \
      "A manager lacks grants that another manager has.", \
      "that manager refuses the clients of those grants; run `shoal node demote {NODE}`, and then `shoal node promote {NODE}`") \
    F(FINDING_OVER_LIMIT, "grant_limit", SEVERITY_WARNING, \
      "The volumes of a grant's stacks have outgrown its `--max-disk`.", \
      "delete data of those stacks, or make a new grant with a higher limit") \
    F(FINDING_MANAGER_RELAYED, "manager_relayed", SEVERITY_WARNING, \
      "Two managers reach each other only through a third.", \
      "allow TCP to port 2377 between all managers") \
    /* Nodes */ \
    F(FINDING_NODE_DOWN, "node_down", SEVERITY_WARNING, "A node is down.", \
      TO_REACH_NODE "`shoal node rm`") \
    F(FINDING_NEVER_READY, "node_down", SEVERITY_WARNING, "A new node is not ready after 20 s.", \
      "it must reach the leader's advertised address (default port 2377/tcp); `shoal node " \
      "inspect` shows that address") \
    F(FINDING_TAKEN_OVER, "node_down", SEVERITY_ERROR, "In a two-machine cluster, the other node has taken over.", \
      "run `shoal leave --force` on this node, then join the cluster of the node that took over") \
    F(FINDING_NO_MANAGER, "no_manager", SEVERITY_ERROR, "A node has no connection to a leader.", \
      "run `shoal doctor` on a manager, and allow TCP to the managers' port (default 2377). " \
      "In a two-machine cluster whose manager is lost for good, run `shoal recover --take-over` " \
      "on the worker") \
    F(FINDING_NODE_UNFIT, "node_condition", SEVERITY_ERROR, \
      "A node is up, but its link, disk or runtime fails. It gets no new tasks.", \
      "{the way out for that condition}") \
    F(FINDING_NODE_IMPAIRED, "node_condition", SEVERITY_WARNING, \
      "A node's network, memory or clock is in a bad condition, or tasks do not start there.", \
      "{the way out for that condition}") \
    F(FINDING_NODE_RECOVERS, "node_condition", SEVERITY_NOTE, "A node's condition has just ended.", \
      "this note disappears when the node has stayed healthy; if it keeps returning, see the " \
      "node's log") \
    F(FINDING_MODULE_MISSING, "kernel_support", SEVERITY_NOTE, "A node's kernel lacks a module.", \
      "install the package with that kernel's further modules, or another kernel") \
    F(FINDING_PROGRAM_MISSING, "program_missing", SEVERITY_NOTE, "A node lacks a program that some features need.", \
      "install the package on that node") \
    F(FINDING_BACKUP_PROGRAM_MISSING, "program_missing", SEVERITY_WARNING, \
      "A node lacks a program that the cluster's backups need when it holds their volume, or leads.", \
      "install the package on that node; on RHEL, restic is in the repository EPEL") \
    F(FINDING_CANNOT_MOUNT_MIRRORS, "kernel_support", SEVERITY_NOTE, \
      "A node has failed its test of mounting a mirrored volume, and is given no mirrored volumes.", \
      "install what it lacks; the node repeats the test each minute") \
    F(FINDING_RESERVES_NOTHING, "kernel_support", SEVERITY_NOTE, \
      "The file system of a node's state directory, such as ZFS, cannot preallocate space. Mirrored volumes stop working if that disk fills up.", \
      "put the state directory on ext4 or XFS, for example on a zvol; or keep the disk or ZFS pool from filling up") \
    F(FINDING_SHUT_OUT, "no_manager", SEVERITY_ERROR, \
      "A worker reaches a manager, but one refuses the other.", "{set the clocks, or join again}") \
    F(FINDING_LINK_REFUSED, "link_refused", SEVERITY_WARNING, \
      "This manager reaches a node, but one refuses the other.", "{set the clocks, or join again}") \
    F(FINDING_NO_REPORT, "no_report", SEVERITY_WARNING, "A node does not answer this manager.", \
      "check that its daemon runs, and allow TCP to its port (default 2377) from all nodes") \
    F(FINDING_VERSIONS_DIFFER, "versions_differ", SEVERITY_NOTE, "Nodes run different versions.", \
      "finish the upgrade; `shoal node ls` shows the version of each node") \
    F(FINDING_VERSION_NOT_RAISED, "versions_differ", SEVERITY_NOTE, \
      "A node runs the last release, so the cluster's version has not risen.", \
      "upgrade {NODE}; if it is lost for good, run `shoal node rm --force {NODE}`") \
    F(FINDING_VERSION_TOO_OLD, "versions_differ", SEVERITY_ERROR, \
      "A node runs a release that cannot share the cluster.", \
      "install the cluster's version on {NODE}; if that skips a release, first run " \
      "`systemctl stop shoal-containers shoal` there; if the node is " \
      "lost for good, run `shoal node rm --force {NODE}`") \
    F(FINDING_DUPLICATE_IDENTITY, "duplicate_identity", SEVERITY_ERROR, \
      "Two machines have used the same identity in the last 150 s.", \
      "on the cloned machine, stop the daemon and move its state directory away, then join it " \
      "as a new node") \
    F(FINDING_EQUAL_KEYS, "duplicate_identity", SEVERITY_ERROR, \
      "Two nodes have the same keys, because their machines were made from one image.", \
      "give {NODE} new keys: demote it if it is a manager, run `shoal leave --force` there, remove " \
      "it with `shoal node rm --force`, and join it again. After the last such node, restart the " \
      "daemon of each node") \
    F(FINDING_CLOCK_DIFFERS, "clock_differs", SEVERITY_WARNING, "A clock is more than 2 s off.", \
      "synchronize the clocks of all hosts: `timedatectl set-ntp true`") \
    F(FINDING_DISK_FULL, "disk_full", SEVERITY_ERROR, \
      "A node has too little space for new tasks, or less than 256 MiB or 256 inodes.", \
      "free space there, for example with `shoal image prune --all`") \
    F(FINDING_CERTIFICATE_EXPIRES, "certificate_expires", SEVERITY_WARNING, \
      "A node's certificate is in the last eighth of its lifetime.", TO_RENEW_NODE) \
    F(FINDING_CERTIFICATE_EXPIRED, "certificate_expires", SEVERITY_ERROR, \
      "A node's certificate has expired.", TO_RENEW_NODE) \
    /* Networks and ports */ \
    F(FINDING_FOREIGN_ADDRESS, "foreign_address", SEVERITY_NOTE, \
      "A node advertises an address that none of its interfaces has, and no node has reached it " \
      "there.", \
      "unless it is behind NAT, set advertise in its /etc/shoal/daemon.conf to its current " \
      "address, and restart its daemon") \
    F(FINDING_FIREWALL, "firewall", SEVERITY_ERROR, "A node cannot set its firewall rules.", \
      "correct the host's firewall; the daemon keeps retrying") \
    F(FINDING_NOT_ROUTED, "not_routed", SEVERITY_NOTE, \
      "In the last 10 minutes, a node has dropped packets that other machines tried to route through it.", \
      "if it is meant to be a router, run `sysctl -w {SETTING}=1` there, and put that setting " \
      "into /etc/sysctl.d") \
    F(FINDING_GOSSIP_BLOCKED, "gossip_blocked", SEVERITY_WARNING, "A node receives no probes.", \
      "allow that UDP port between all nodes, and check that no other program uses it") \
    F(FINDING_NO_PATH, "traffic_blocked", SEVERITY_ERROR, "The containers of two running nodes cannot reach each other.", \
      "allow UDP to the data port (default 7947) between them; `shoal node paths` shows what was " \
      "tried") \
    F(FINDING_TRAFFIC_OVER_TCP, "traffic_over_tcp", SEVERITY_NOTE, "The containers of two nodes reach each other only over TCP.", \
      "allow UDP to port 2377 or to the data port; `shoal node paths` lists all pairs") \
    F(FINDING_INGRESS_CLOSED, "subnet_overlap", SEVERITY_ERROR, \
      "A node has an address in the ingress network, so its ports are closed.", \
      HOST_OVERLAP_REMEDY) \
    F(FINDING_INGRESS_OVERLAP, "subnet_overlap", SEVERITY_WARNING, \
      "The ingress network overlaps a host's network.", HOST_OVERLAP_REMEDY) \
    F(FINDING_INGRESS_IN_ROUTE, "subnet_overlap", SEVERITY_NOTE, \
      "The ingress network lies within a wider route of a host.", HOST_OVERLAP_REMEDY) \
    F(FINDING_SUBNET_OVERLAP, "subnet_overlap", SEVERITY_WARNING, \
      "Another network overlaps a host's network.", TO_LEAVE_SUBNET) \
    F(FINDING_NAME_HIDDEN, "subnet_overlap", SEVERITY_WARNING, \
      "A container cannot reach an external host, because the host's address is in the " \
      "container's subnet.", \
      "create a network whose `--subnet` is not used elsewhere, and move the services from the " \
      "container's network to the new one") \
    F(FINDING_SUBNET_IN_ROUTE, "subnet_overlap", SEVERITY_NOTE, \
      "Another network lies within a wider route of a host.", TO_LEAVE_SUBNET) \
    F(FINDING_NAME_COLLISION, "name_collision", SEVERITY_NOTE, \
      "A name means different services to different tasks. At most 16 are listed.", \
      TO_TELL_NAMES_APART) \
    F(FINDING_PORT_CONFLICT, "port_conflict", SEVERITY_WARNING, \
      "A node does not open a published port, because a program of its host uses that port.", \
      "{the ways out for that kind of conflict}") \
    F(FINDING_PORT_SHARED, "port_conflict", SEVERITY_NOTE, \
      "A node serves a published port that a program of its host also uses.", \
      "{the ways out for that kind of conflict}") \
    F(FINDING_PORT_ON_LOOPBACK, "port_misdirected", SEVERITY_NOTE, \
      "A program listens only on loopback, where its published port does not arrive.", \
      "make the program listen on 0.0.0.0") \
    F(FINDING_PORT_ELSEWHERE, "port_misdirected", SEVERITY_NOTE, \
      "A program listens on another port than the published one.", \
      "publish port {PORT} instead, or change the port of the program") \
    /* Without the slash, a stack would put its name before the source's full name. */ \
    F(FINDING_REFUSED_BY_RULES, "refused_by_rules", SEVERITY_NOTE, \
      "Network rules refuse a service.", \
      "if it needs the port: `shoal service update --allow-add /{SOURCE}:{PORT}/{PROTOCOL} " \
      "{SERVICE}`; the network of the HTTPS proxy stays closed, so give the two a network of their own") \
    F(FINDING_REFUSED_ADDRESS, "refused_by_rules", SEVERITY_NOTE, \
      "Network rules refuse another client.", \
      "rules can name only services: if that client needs the port, run it as a service on the " \
      "same network") \
    F(FINDING_MANY_REFUSED, "refused_by_rules", SEVERITY_NOTE, \
      "A node has more refusals by network rules than it can list.", \
      "add the rules that are needed, and run `shoal doctor` again") \
    F(FINDING_HTTPS_MISSING, "https_certificate_missing", SEVERITY_WARNING, \
      "A proxy lacks a certificate.", \
      "`shoal https ls` lists all names, and `shoal service logs shoal-https` has the cause") \
    F(FINDING_HTTPS_EXPIRES, "https_certificate_expires", SEVERITY_WARNING, \
      "A proxy's certificate is in the last eighth of its lifetime.", TO_RENEW_HTTPS) \
    F(FINDING_HTTPS_EXPIRED, "https_certificate_expires", SEVERITY_ERROR, \
      "A proxy's certificate has expired.", TO_RENEW_HTTPS) \
    /* Services and stacks */ \
    F(FINDING_SERVICE_NOT_CONVERGED, "service_not_converged", SEVERITY_WARNING, \
      "A service has not converged.", "`shoal service why` lists all reasons") \
    F(FINDING_NONE_READY, "service_not_ready", SEVERITY_ERROR, \
      "Tasks run, none is ready, and no change is in progress.", \
      "`shoal service why` has the output of the readiness check") \
    F(FINDING_NONE_RUNS, "service_not_ready", SEVERITY_ERROR, \
      "No task runs or is being started, and no change is in progress.", \
      "`shoal service why` has the cause") \
    F(FINDING_NONE_SERVES, "service_not_ready", SEVERITY_ERROR, \
      "A service that was serving has had no ready task for 5 s, even if a change is in progress.", \
      "`shoal service why` has the cause") \
    F(FINDING_KEEPS_FAILING, "keeps_failing", SEVERITY_WARNING, \
      "A service or a standalone container has failed three times within an hour. Tasks that were lost with their node do not count. This ends after 15 to 60 quiet minutes.", \
      "`shoal {service logs NAME}` shows its output") \
    F(FINDING_OUT_OF_MEMORY, "keeps_failing", SEVERITY_WARNING, \
      "A task or a standalone container was killed for lack of memory. This ends after 15 to 60 quiet minutes.", \
      "raise its memory limit, or find what uses the memory") \
    F(FINDING_NO_PRIMARY, "no_primary", SEVERITY_ERROR, \
      "No ready task passes the primary check, and no change is in progress.", \
      "see how the database elects its primary in `shoal service logs`, and try the check with " \
      "`shoal exec`") \
    F(FINDING_SEVERAL_PRIMARIES, "several_primaries", SEVERITY_ERROR, \
      "More than one ready task passes the primary check.", \
      "demote all but one with the database's own tools, or correct the check") \
    F(FINDING_QUARANTINED, "service_set_aside", SEVERITY_ERROR, \
      "A service has crashed a daemon twice.", \
      "update the service to have it tried again; report the crash, with that node's log") \
    F(FINDING_TOKEN_NOT_RENEWED, "token_not_renewed", SEVERITY_WARNING, \
      "A node cannot renew the OIDC token of a task.", \
      "fix the cause before the token expires; the node keeps retrying") \
    F(FINDING_MAJORITY_TOGETHER, "members_together", SEVERITY_WARNING, \
      "Members of a service share a machine, whose loss would cost their majority.", TO_SPREAD_MEMBERS) \
    F(FINDING_MEMBERS_TOGETHER, "members_together", SEVERITY_NOTE, \
      "Members of a service share a machine, and a majority is on others.", TO_SPREAD_MEMBERS) \
    F(FINDING_MOVE_BLOCKED, "move_blocked", SEVERITY_WARNING, "A task cannot leave its node.", \
      "`shoal service why` has the details; remove the cause that it names, make room on another " \
      "node, or undo the change of the node") \
    F(FINDING_CHANGE_FAILED, "service_change", SEVERITY_WARNING, \
      "The last change has failed or is paused.", TO_MEND_CHANGE) \
    F(FINDING_CHANGE_UNDONE, "service_change", SEVERITY_NOTE, "The last change was rolled back.", \
      TO_MEND_CHANGE) \
    F(FINDING_CHANGE_AWAITS_PROMOTION, "service_change", SEVERITY_NOTE, "Canaries await promotion.", \
      "run `shoal service promote` or `shoal service rollback`") \
    F(FINDING_REPLACED_DATA, "replaced_data", SEVERITY_WARNING, \
      "A service uses a replaced secret or config.", \
      "run `shoal {KIND} update` again, with the right data") \
    F(FINDING_JOB_HANGS, "job_run", SEVERITY_WARNING, \
      "A scheduled run has not ended, so later runs are skipped.", \
      "see `shoal service logs`; if it hangs, `shoal service update --force` starts a new run") \
    F(FINDING_JOB_FAILED, "job_run", SEVERITY_WARNING, "The last scheduled run has failed.", \
      "see `shoal service ps` and `shoal service logs`; `shoal service update --force` runs it " \
      "now") \
    F(FINDING_TAG_NOT_FOLLOWED, "tag_not_followed", SEVERITY_WARNING, \
      "A service does not get the image of the tag that it follows.", \
      "fix the registry or the login, or push a working image; to try the same image again, " \
      "deploy the stack, or for a service outside a stack use `shoal service update --image`") \
    F(FINDING_FULL_SOCKET, "full_socket", SEVERITY_NOTE, "A service mounts the daemon's socket.", \
      "if it only looks for services, as a proxy does, replace the mount with `--api-access " \
      "discover`") \
    F(FINDING_STACK_DEPLOY, "stack_deploy", SEVERITY_WARNING, \
      "A deploy has failed midway, awaits promotion, or has not moved for 15 minutes.", \
      "deploy again, or run `shoal stack rollback`; see `shoal stack history {STACK}`") \
    F(FINDING_STACK_ROLLED_BACK, "stack_deploy", SEVERITY_NOTE, \
      "The last deploy was rolled back.", \
      "the earlier revision runs; fix the cause and deploy again; see `shoal stack history " \
      "{STACK}`") \
    F(FINDING_LABEL, "label_without_effect", SEVERITY_WARNING, \
      "A `shoal.` label in the cluster is unknown or misplaced. At most 16 are listed.", \
      "correct the label or remove it; docs/reference/labels.md lists all") \
    /* Long operations */ \
    F(FINDING_RUN_STOPPED, "operation_failed", SEVERITY_WARNING, \
      "An upgrade or reboot has stopped or skipped nodes. This is shown for 7 days, until the " \
      "next run, or until all nodes have that version.", \
      "`shoal operation wait {ID}` shows an admin why; fix the cause, and repeat the command " \
      "for the other nodes") \
    F(FINDING_OPERATION_FAILED, "operation_failed", SEVERITY_WARNING, \
      "Another operation cannot finish, such as a drain that leaves a volume behind.", \
      "fix the cause; `shoal operation wait {ID}` has the details") \
    F(FINDING_OPERATION_STUCK, "operation_stuck", SEVERITY_WARNING, \
      "A node keeps failing at an operation on a volume, or the operation makes no progress.", \
      "{}`shoal operation wait {ID}` shows its progress") \
    /* Volumes */ \
    F(FINDING_VOLUME_DOWN, "volume_lost", SEVERITY_WARNING, \
      "A volume's node is down, and a copy or backup exists.", "{}bring the node back" TO_UNBIND) \
    F(FINDING_VOLUME_LOST, "volume_lost", SEVERITY_WARNING, \
      "A volume is missing, or its node was removed.", \
      "{}put its data back as docs/guides/volumes.md describes" TO_UNBIND) \
    F(FINDING_VOLUME_COPY, "volume_copy", SEVERITY_NOTE, \
      "A node keeps a copy that no service uses.", \
      "compare the two; `shoal volume adopt --node {NODE} {VOLUME}` continues with the copy, " \
      "which lacks what was written on the holder; `shoal volume rm {VOLUME}` on {NODE} deletes " \
      "the copy") \
    F(FINDING_OWN_DIRECTORY, "volume_copy", SEVERITY_NOTE, \
      "A task uses a directory on its own node in place of the holder's volume.", \
      "keep that directory, since a task uses it; to get a single directory, {REMEDY}") \
    F(FINDING_TIED, "service_tied", SEVERITY_NOTE, \
      "Within the last week, a host's folder or a volume without a name has begun to tie a task " \
      "to its node.", \
      "if that data may be lost, or is the same on every node, give the service the label " \
      LABEL_MOUNTS "=PATH=cache or =share") \
    F(FINDING_LEFT_BEHIND, "data_left_behind", SEVERITY_WARNING, \
      "Within the last day, a replica has started on another node without its data.", \
      "its former node keeps the files; copy what you need when that node is back") \
    F(FINDING_SINGLE_COPY, "survival", SEVERITY_NOTE, \
      "A volume has only one copy, although other parts of its stack are protected.", TO_MIRROR) \
    F(FINDING_WOULD_NOT_SURVIVE, "survival", SEVERITY_ERROR, \
      "A stack is set to survive the loss of any machine, but would not survive it.", \
      "{REMEDY}; `shoal survival` shows the cost for each machine") \
    F(FINDING_CANNOT_SURVIVE, "survival", SEVERITY_WARNING, \
      "A stack is set to survive the loss of any machine, but the cluster has fewer than three managers.", \
      "{REMEDY}; `shoal survival` shows the cost for each machine") \
    F(FINDING_SURVIVAL_UNKNOWN, "survival", SEVERITY_NOTE, \
      "A stack has `survive: true`, but Shoal cannot tell whether it would keep serving.", \
      "`shoal survival` has the details") \
    F(FINDING_PENDING_COPY, "volume_copy", SEVERITY_WARNING, \
      "A node has a volume copy that the cluster does not know, such as one from a former " \
      "cluster. The copy is unusable until the node has converted it to a local volume.", \
      "wait until `shoal volume ls` on that node lists the volume, then recover the data with `shoal volume adopt {VOLUME}`") \
    F(FINDING_KEPT_COPY, "volume_copy", SEVERITY_NOTE, \
      "A node keeps a copy that may be the last of a volume's data.", \
      "use that data with `shoal volume adopt {VOLUME}`, or delete it with `shoal volume rm " \
      "{VOLUME}` on {NODE}") \
    F(FINDING_FORMER_DATA, "volume_copy", SEVERITY_NOTE, \
      "A node keeps the former data of a volume whose data has since been replaced.", \
      "compare the two; `shoal volume adopt {VOLUME}` goes back to the former data, which lacks " \
      "what was written since, so never do that for a member of a replicated database; " \
      "`shoal volume rm {VOLUME}` on {NODE} deletes it") \
    F(FINDING_REMOVED_DATA, "volume_copy", SEVERITY_NOTE, \
      "A node still keeps the data of a removed volume.", \
      "`shoal volume adopt {VOLUME}` brings it back; `shoal volume rm {VOLUME}` deletes it now") \
    F(FINDING_EMPTY_COPY, "volume_copy", SEVERITY_NOTE, \
      "Another node has an empty volume with the name of a lost volume.", \
      "do not use that volume in place of the lost one: it is empty, or has not been measured " \
      "yet") \
    F(FINDING_ONLY_COPY, "volume_copy", SEVERITY_NOTE, \
      "Another node has a volume with data and with the name of a lost volume.", \
      "keep that volume, as it may be the only copy, although it lacks what was written on the " \
      "holder; to use it, scale the service to 0, run " \
      "`shoal volume unbind {VOLUME}`, and start the service with the constraint " \
      "node.hostname=={NODE}") \
    F(FINDING_VOLUME_STANDBY, "volume_standby", SEVERITY_WARNING, \
      "A standby copy is not refreshed.", \
      "`shoal volume status {VOLUME}` shows the age of the copy") \
    F(FINDING_STANDBY_LOST, "volume_standby", SEVERITY_WARNING, \
      "A standby node was removed, and no other has taken its place.", \
      "add a node that can run its tasks, name one with `shoal volume standby {VOLUME} NODE`, or " \
      "use --off") \
    F(FINDING_ADDRESS_FAILS, "floating_address", SEVERITY_ERROR, \
      "No node holds a floating address, or another machine has it too.", \
      "fix the cause, or choose another address after `shoal address rm {ADDRESS}`") \
    F(FINDING_ADDRESS_STUCK, "floating_address", SEVERITY_WARNING, \
      "A floating address would be lost with its holder.", \
      "add a second node on the address's subnet, or repair the --address-hook") \
    F(FINDING_MIRROR_BEHIND, "volume_mirror", SEVERITY_WARNING, \
      "A mirrored volume has only one current copy, or cannot fail over.", \
      "fix the cause, or name another node with `shoal volume mirror {VOLUME} NODE`") \
    F(FINDING_MIRROR_STOPPED, "volume_mirror", SEVERITY_ERROR, \
      "A mirrored volume cannot take writes.", "`shoal volume status {VOLUME}` shows both copies") \
    F(FINDING_MIRROR_FAILED, "volume_mirror", SEVERITY_WARNING, \
      "A volume could not be mirrored, grown or made plain.", \
      "repeat `shoal volume mirror {VOLUME}` with the options that you want, or with --off") \
    F(FINDING_MIRROR_FULL, "volume_mirror", SEVERITY_WARNING, "A mirrored volume is nearly full.", \
      "raise the size in its label, or use `shoal volume mirror --size SIZE {VOLUME}`") \
    F(FINDING_MIRROR_CRAMPED, "volume_mirror", SEVERITY_WARNING, \
      "A mirrored volume cannot grow, because the disk of one of its nodes is too small.", \
      "free some space on {NODE}, or add a node with a larger disk") \
    F(FINDING_MIRROR_UNRESERVED, "volume_mirror", SEVERITY_WARNING, \
      "A node has reserved only a part of the size that was set for a thin volume.", \
      "free some space on {NODE}; it then reserves the rest") \
    F(FINDING_MIRROR_UNLIMITED, "volume_mirror", SEVERITY_WARNING, \
      "A node cannot limit the free space that a thin volume shows, so a full disk makes its writes wait instead of refusing them.", \
      "let the daemon on {NODE} write to /sys/fs/ext4") \
    F(FINDING_MIRROR_UNBALANCED, "volume_balance", SEVERITY_NOTE, \
      "Swapping the holder and mirror of some volumes would improve their placement. " \
      "This is common after a failover.", \
      "run `shoal volume rebalance` now, or schedule it with `shoal update --rebalance-window`. " \
      "Rebalancing restarts the tasks that use those volumes") \
    F(FINDING_MAYBE_TAKEN_OVER, "volume_mirror", SEVERITY_ERROR, \
      "In a two-machine cluster, a volume cannot be used until the other node answers, because " \
      "that node may have newer data.", \
      "start the other node. If it has taken over, run `shoal leave --force` here and join its " \
      "cluster. If that node is lost for good, run `shoal recover --take-over` here") \
    F(FINDING_MIRROR_ON_QUORUM, "volume_mirror", SEVERITY_WARNING, \
      "A volume takes no writes while the node of its mirror is down, because the quorum needs that node.", \
      "use three managers, or put the mirror on a worker with `shoal volume mirror {VOLUME} NODE`") \
    F(FINDING_MIRROR_OLD_MOUNT, "volume_mirror", SEVERITY_WARNING, \
      "A mirrored volume has stayed mounted since an earlier release, so the cluster's version cannot rise.", \
      "run {COMMANDS}, which stops its tasks once, and mounts it again") \
    F(FINDING_MIRROR_FS_REPAIRED, "volume_mirror", SEVERITY_WARNING, \
      "The file system of a mirrored volume had errors, so its tasks were restarted after a repair.", \
      "check the memory of its holder and the application's data; `shoal volume verify {VOLUME}` ends this warning") \
    F(FINDING_POINTS_SHORT, "volume_points", SEVERITY_WARNING, \
      "A volume cannot be rewound as far as configured. Its oldest points were deleted, or the copy that stored them was lost.", \
      "raise the label " LABEL_VOLUME_REWIND_SPACE ", or free space on its holder; `shoal volume points {VOLUME}` lists what is left") \
    F(FINDING_POINTS_KEEP_MIRROR, "volume_points", SEVERITY_WARNING, \
      "A drained node keeps a mirror, because its holder has no room for its points, and no other node could take them.", \
      "free space on {NODE}. Or `shoal volume mirror --drop-points {VOLUME} OTHER` moves the mirror to the node OTHER, and deletes the points that it cannot take") \
    F(FINDING_POINTS_AWAY, "volume_points", SEVERITY_WARNING, \
      "Only a former mirror has the older points of a volume, and it is down or has a fault. The mirror is not replaced while they are awaited.", \
      "start or repair {NODE}, or raise the label " LABEL_MIRROR_REPLACE_DELAY ". Or `shoal volume mirror --drop-points {VOLUME} OTHER` moves the mirror to the node OTHER, and deletes those points") \
    F(FINDING_POINTS_LACK_SPACE, "volume_points", SEVERITY_WARNING, \
      "At its present rate of writes, a volume cannot keep points for the configured time, because a label limits their disk space.", \
      "raise the label " LABEL_VOLUME_REWIND_SPACE " to {SIZE} or remove it. " \
      "Or shorten the time in the label " LABEL_VOLUME_REWIND) \
    F(FINDING_POINTS_LACK_DISK, "volume_points", SEVERITY_WARNING, \
      "At its present rate of writes, a volume cannot keep points for the configured time, because its share of free disk space is too small.", \
      "set the label " LABEL_VOLUME_REWIND_SPACE " to {SIZE}, and ensure that {NODE} has that " \
      "much space. Or shorten the time in the label " LABEL_VOLUME_REWIND) \
    F(FINDING_POINTS_ASIDE, "volume_points", SEVERITY_NOTE, \
      "A volume's points are due to be deleted, because its services' settings now keep less " \
      "history, or none.", \
      "to keep the points, deploy again with `survive: true` or the previous labels. " \
      "To delete the points now, run `shoal volume points --free {VOLUME}`") \
    F(FINDING_MIRROR_MENDED, "volume_mirror", SEVERITY_WARNING, \
      "Blocks of one copy were damaged or differed, and were replaced from the other copy.", \
      "check the disks and the memory of both nodes; `shoal volume verify {VOLUME}` reads both copies") \
    F(FINDING_MIRROR_UNREPAIRED, "volume_mirror", SEVERITY_ERROR, \
      "Damaged blocks in one copy of a volume were rewritten from the other copy, but the disk failed to store them.", \
      "move the damaged copy to another node with `shoal volume move` or " \
      "`shoal volume mirror {VOLUME} NODE`, and replace the disk") \
    F(FINDING_MIRROR_UNDECIDED, "volume_mirror", SEVERITY_ERROR, \
      "Blocks of the two copies differed, and no checksum showed which was right.", \
      "check the data with the application's own tools; `shoal volume verify {VOLUME}` ends this finding") \
    F(FINDING_MIRROR_DAMAGED, "volume_mirror", SEVERITY_ERROR, \
      "Blocks of a mirrored volume are damaged, and no other copy can supply them.", \
      "replace those files, or restore a backup with `shoal volume restore {VOLUME}`") \
    F(FINDING_MIRROR_WENT_BACK, "volume_mirror", SEVERITY_WARNING, \
      "The disk of one copy has gone back in time, as after a return to a snapshot.", \
      "nothing was overwritten with old data; `shoal volume verify {VOLUME}` ends this warning") \
    F(FINDING_MIRROR_NOT_FLUSHED, "volume_mirror", SEVERITY_ERROR, \
      "A machine has shut down before the last writes to a mirrored volume were flushed.", \
      "check the files that were written last; `shoal volume verify {VOLUME}` ends this finding") \
    F(FINDING_STANDBY_APART, "volume_standby", SEVERITY_WARNING, \
      "A standby node lacks one of a task's volumes.", "run `shoal volume standby {ARGUMENTS}`") \
    F(FINDING_PROTECTION_LABELS, "volume_protection", SEVERITY_WARNING, \
      "A service's labels for backups, standby copies or mirrors cannot be applied.", \
      "fix the cause, or change the labels and deploy again") \
    F(FINDING_PROTECTION_OVERRIDDEN, "volume_override", SEVERITY_WARNING, \
      "A command has overridden the labels that protect a volume.", \
      "`shoal volume protect {VOLUME}` applies the labels again; or change the labels to match " \
      "the command") \
    F(FINDING_AWAITS_RESTORE, "volume_awaits_restore", SEVERITY_WARNING, \
      "The repository of a volume has backups of earlier data.", \
      "`shoal volume restore --replace {VOLUME}` brings that data back; `shoal volume backup " \
      "{VOLUME}` continues with the present data") \
    F(FINDING_STACK_NO_BACKUP, "stack_backup", SEVERITY_NOTE, \
      "A stack with `survive: true` has no stack backup.", \
      "add `backup` to `x-shoal` at the top of the stack's Compose file") \
    F(FINDING_STACK_BACKUP_FAILS, "stack_backup", SEVERITY_ERROR, \
      "The backups of a stack fail or are overdue.", \
      "`shoal stack backup {STACK}` tries again, and shows the whole error") \
    F(FINDING_STACK_BACKUP_REMARK, "stack_backup", SEVERITY_NOTE, \
      "The last backup of a stack has succeeded, with a remark about its repository or a volume.", \
      "`shoal stack trial {STACK}` tests that backup") \
    F(FINDING_STACK_BACKUP_MISSES, "stack_backup", SEVERITY_WARNING, \
      "Within the last day, a stack's backups have begun to lack a volume without a claim.", \
      TO_GET_EARLIER_DATA) \
    F(FINDING_STACK_BACKUP_MISSED, "stack_backup", SEVERITY_NOTE, \
      "Only an earlier backup of a stack has the data of a volume without a claim.", \
      TO_GET_EARLIER_DATA) \
    F(FINDING_STACK_BACKUP_HELD, "stack_backup", SEVERITY_ERROR, \
      "A restored stack shares a volume that was restored from another stack's older backup.", \
      "choose the newer or the present data, with one of the two commands") \
    F(FINDING_STACK_BACKUP_RIVAL, "stack_backup", SEVERITY_WARNING, \
      "Two clusters back up one stack to the same repository.", \
      "in the cluster that is a rehearsal or was replaced, remove the stack or change its `repository`") \
    F(FINDING_STACK_BACKUPS_END, "stack_backup", SEVERITY_WARNING, \
      "A stack has lost its backup settings within the last day.", \
      "put `backup` back into `x-shoal` at the top of the stack's Compose file, and deploy it; if you meant to end the backups, this becomes a note after a day") \
    F(FINDING_STACK_BACKUPS_ENDED, "stack_backup", SEVERITY_NOTE, \
      "A stack that was backed up has had no backup settings for more than a day.", \
      "put `backup` back into `x-shoal` at the top of the stack's Compose file, and deploy it") \
    F(FINDING_STACK_BACKUPS_REMOVED, "stack_backup", SEVERITY_NOTE, \
      "A stack that was backed up has been removed, and its volumes remain.", \
      "deploy the stack again, or remove its volumes") \
    F(FINDING_STACK_KEYS, "stack_backup_keys", SEVERITY_ERROR, \
      "A stack's new backup settings (repository, password or credentials) do not work.", \
      "correct the backup settings and deploy the stack again; the deploy shows the whole error") \
    F(FINDING_STACK_TRIAL_FAILED, "stack_trial", SEVERITY_ERROR, \
      "The backup of a stack has failed its trial restore.", \
      "`shoal stack restore --as NAME {STACK}` restores the backup as a second stack, whose logs you can " \
      "read") \
    F(FINDING_STACK_TRIAL_PARTIAL, "stack_trial", SEVERITY_NOTE, \
      "A stack has a volume that was not in the backup of its last trial restore.", \
      "run `shoal stack backup {STACK}`, and then `shoal stack trial {STACK}`") \
    F(FINDING_BACKUP_AGE, "volume_backup", SEVERITY_NOTE, "Gives the age of a backup.", \
      TO_BACK_UP) \
    F(FINDING_BACKUP_FAILS, "volume_backup", SEVERITY_ERROR, "Backups fail or are overdue.", \
      TO_BACK_UP) \
    F(FINDING_BACKUP_ERROR, "volume_backup", SEVERITY_ERROR, \
      "Backups fail with an error that only an admin may see.", \
      "`shoal volume status {VOLUME}` shows an admin the whole error; `shoal volume backup " \
      "{VOLUME}` tries again") \
    F(FINDING_RESTORABLE, "volume_backup", SEVERITY_NOTE, "A lost volume has a backup.", \
      TO_RESTORE) \
    F(FINDING_RESTORABLE_LATE, "volume_backup", SEVERITY_ERROR, \
      "A lost volume has a backup, and later ones fail.", TO_RESTORE) \
    F(FINDING_NO_BACKUP, "volume_backup", SEVERITY_NOTE, "A lost volume has no backup.", \
      TO_AWAIT_DATA) \
    F(FINDING_NO_BACKUP_LATE, "volume_backup", SEVERITY_ERROR, \
      "A lost volume has no backup, and the attempts fail.", TO_AWAIT_DATA)                    \
    F(FINDING_TRIAL_PASSED, "volume_trial", SEVERITY_NOTE,                                       \
      "Gives the age of the last trial restore.", \
      "`shoal volume backups {VOLUME}` shows the backup that passed")    \
    F(FINDING_TRIAL_LATE, "volume_trial", SEVERITY_WARNING, "A trial restore is a day overdue.", \
      "`shoal operation ls` shows the trial or backup that it waits for")                        \
    F(FINDING_TRIAL_FAILED, "volume_trial", SEVERITY_ERROR,                                    \
      "A backup has failed its trial restore.",                                                  \
      "`shoal volume backups {VOLUME}` shows the whole error, and the last backup that passed; " \
      "fix the cause, and `shoal volume backup {VOLUME}` makes and tests a new backup")
/* clang-format on */

#define FINDING_CONSTANT(constant, code, severity, sentence, remedy) constant,
enum finding_kind { FINDING_TABLE(FINDING_CONSTANT) };
extern const struct enum_names finding_kind_names; /* the text of a row is its code */

/* Only an error makes the cluster unhealthy, and `shoal doctor` exit with 1. */
#define FINDING_SEVERITY_LIST(E)                           \
    E(SEVERITY_NOTE, 0, "note") /* nothing is wrong yet */ \
    E(SEVERITY_WARNING, 1, "warning")                      \
    E(SEVERITY_ERROR, 2, "error")
FIELDS_ENUM(finding_severity, FINDING_SEVERITY_LIST);

#endif /* NODE_MANAGER_FINDINGS_FINDINGS_H */
