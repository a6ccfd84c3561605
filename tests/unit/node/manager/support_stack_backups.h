/* tests/unit/node/manager/support_stack_backups.h - The stack `s` with backups: s_a and s_b each have a volume of
 * their name, on h1 and h2. The nodes and the leader do their jobs at once. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_STACK_BACKUPS_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_STACK_BACKUPS_H

#include "node/manager/stacks/backup/stack_backup.h"
#include "tests/unit/node/manager/support_volume.h"

#define A_SNAPSHOT "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

extern struct backup_lab {
    struct world w;
    enum barrier stops_before[2]; /* of each node; BARRIER_NONE: it finishes its jobs */
    const char *node_error[2], *leader_error[CATALOG_WORK_COUNT];
    const char *local_error;    /* of each job that saves a volume without a claim */
    const char *failing_volume; /* the only one that gets that error, or NULL */
    bool is_leader_idle;
    bool fetches_plain_files;     /* where a command asks for an image */
    unsigned recorded, fetched;   /* backups, and volumes */
    struct errmsg gap;            /* of the last backup */
    struct buf manifest;          /* of the last backup */
    struct catalog_answer answer; /* of the last restore */
} site;

int site_set_up(void **state); /* the first backup is made */
int site_tear_down(void **state);
void site_replace_cluster(size_t nodes);

void site_run(int seconds);
void site_add_secret(const char *name, const char *data, const char *stack);
int site_remove_secret(const char *name);
/* Begins a deploy that gives both services this label. A key of NULL removes those for backups. */
void site_deploy(const char *key, const char *value);
int site_ask(enum stack_work work);
/* Restores the last backup as far as its deploy, and returns admit's result. */
int site_restore(struct catalog_request r);

const struct stack *site_stack(void);
const struct stack_backups *site_backups(void);

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_STACK_BACKUPS_H */
