/* tests/unit/node/manager/support_mirrors.h - The service of support_moves.h with mirrored volumes, on nodes
 * that do at once what they are told. Node 0 is the only manager. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_MIRRORS_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_MIRRORS_H

#include "node/shared/object/volume_mirror.h"
#include "tests/unit/node/manager/support_moves.h"

#define LABELLED                                                                                   \
    "{'Type':'volume','Source':'c','Target':'/c','VolumeOptions':{'Labels':{'" LABEL_VOLUME_MIRROR \
    "':'1G'}}}"

extern struct mirror_lab {
    struct lab l;
    size_t holder, mirror, third; /* at first */
    bool is_silent[NODES], is_cut[2], is_unmounted[2];
    struct mirror_set left_in[2]; /* if set, the mirror of this list has left, and kept the list */
    bool never_installs, never_unmounts;
    enum fsck_outcome finds; /* a check that is asked for; FSCK_NONE: it does not end */
    const char *errors[NODES];
    struct copy_pace paces[NODES];
    struct mirror_status
        says[NODES]; /* a wish, room or a newer set here takes the place of the usual one */
} t;

void begin_plain(void);
void mirror_volumes(size_t count); /* so many of the two */
void begin(size_t mirrored);       /* does both */
int end(void **state);

void answer_all(void);
void answer_for(const struct volume *v); /* of any name; the switches of the first volume apply */
void run(int seconds);
int ask(const char *name, struct mirror_request r);

struct node_description description_of(size_t node); /* borrows */
void describe_as(size_t node, struct node_description *d);
void store_as(unsigned kind, const struct object *o);
void set_role(size_t node, enum node_role role);
void make_all_managers(void);
void remove_node(size_t node);

const struct volume_mirror *mirror_of(const char *name);
size_t mirror_node(const char *name);
bool is_protected(void);
bool doctor_says(const char *text);
struct id db_task(void);
bool db_still_runs(struct id task);
void assert_held_by(size_t node); /* after a while */

/* Otherwise the nodes report the processes of 0.13.1. */
static inline void run_current_processes(void)
{
    for (size_t i = 0; i < NODES; i++)
        t.says[i].protocol = 4;
}

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_MIRRORS_H */
