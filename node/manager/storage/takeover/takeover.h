/* node/manager/storage/takeover/takeover.h - Decides whether the survivor of two machines may take over, with
 * which copies, and what it requests next. Pure. node/daemon/member/recover/member_takeover.c carries it out.
 *
 *     takeover_check        may it begin? Again, while takeover_has_begun() is false
 *     takeover_add_copy     for each copy on the survivor's disk
 *     takeover_choose       one copy for each volume
 *     takeover_choose_tags  which of a worker's images get their tags
 *     takeover_next         again and again, once the survivor is the only manager */
#ifndef NODE_MANAGER_STORAGE_TAKEOVER_TAKEOVER_H
#define NODE_MANAGER_STORAGE_TAKEOVER_TAKEOVER_H

#include "node/manager/admission/admit.h"
#include "node/shared/object/takeover.h"

#define TAKEOVER_OF_TOO_MANY                                                                       \
    "--take-over is for two machines only, but this cluster has more. A takeover would split the " \
    "cluster in two if a lost manager came back. Start or recover a manager, or restore a backup " \
    "with `shoal restore`. If that is not possible, make sure that no manager returns, and start " \
    "a "                                                                                           \
    "new cluster here with `shoal leave --force` and `shoal init`. Then repeat this command to "   \
    "recover this node's copies of the volumes"

/* What the survivor knows. Borrows. */
struct survivor {
    struct id id;
    const struct store *store;          /* NULL: it is a worker */
    const struct node_volumes *volumes; /* on its disk */
    size_t others;                      /* the other members that a worker knows */
    bool has_lost_log;                  /* a manager that runs as a worker for that reason */
    bool lacks_leader;
    bool meets_refusals; /* of links, by either side */
};

/* ERR_INVALID: there are more than two machines.  ERR_CONFLICT: the other one is not lost */
NODISCARD int takeover_check(const struct survivor *s, struct errmsg *why);

/* Whether the store of a surviving manager shows a step of `t`. From then on the takeover is completed,
 * whatever the other machine does. `lost_was_manager` is as it was at the choice. */
bool takeover_has_begun(const struct takeover *t, bool lost_was_manager, const struct store *s);

/* `commands` are those of the survivor's last assignment.  -ENOMEM */
NODISCARD int takeover_add_copy(struct takeover *t, const struct survivor *s,
                                const struct copy_command_list *commands,
                                const struct disk_copy *copy);

/* Completes `t`. The cluster's own copy of a volume is chosen before any leftover, and the newest of
 * several. Between leftovers only a user can choose.  -ENOMEM */
NODISCARD int takeover_choose(struct takeover *t, const struct survivor *s);

/* What becomes of the tag in the reference of an image that a worker keeps. */
enum takeover_tag {
    TAKEOVER_TAG_STAYS, /* the image has it already, has none, or is of an earlier revision */
    TAKEOVER_TAG_GIVEN,
    TAKEOVER_TAG_AMBIGUOUS, /* the services may have run another image under that tag */
    TAKEOVER_TAG_IN_USE,    /* another image on this machine has it, and keeps it */
    TAKEOVER_TAG_NO_IMAGE,  /* the worker has not fetched the image */
};

/* Decides for each of `kept`. `images` are those on the worker's disk. */
void takeover_choose_tags(const struct kept_image_list *kept, const struct node_images *images,
                          enum takeover_tag out[static NODE_IMAGES_MAX]);

/* Appends a warning for each image that the services may have run, and that its tag will not name.  -ENOMEM */
NODISCARD int takeover_warn_of_tags(const struct kept_image_list *kept,
                                    const struct node_images *images, struct str_list *out);

enum takeover_step {
    TAKEOVER_WAITS,
    TAKEOVER_PROPOSES, /* a->out; call again when that has succeeded or failed */
    TAKEOVER_ENDS,     /* each chosen copy is done or has failed */
};

/* Returns the next step, or an error for the whole takeover. It follows from the store, so `t` may be as
 * it was chosen, also after some steps. While `is_patient`, it waits for the survivor's reports. */
NODISCARD int takeover_next(struct admit *a, const struct id *self, bool is_patient,
                            struct takeover *t);

#endif /* NODE_MANAGER_STORAGE_TAKEOVER_TAKEOVER_H */
