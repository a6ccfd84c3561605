/* node/manager/images/image_keepers.h - Keeps each needed image on two nodes, unless a
 * registry has it. See docs/reference/images.md. Pure. */
#ifndef NODE_MANAGER_IMAGES_IMAGE_KEEPERS_H
#define NODE_MANAGER_IMAGES_IMAGE_KEEPERS_H

#include "node/manager/images/image_needs.h"
#include "node/manager/plan/plan.h"

#define IMAGE_KEEPERS 2

/* Writes into the plan which images each node must keep. The result depends only on the store,
 * so call this function again when image_keepers_may_change() is true for a change to the store.
 * Returns the minimum pause before the next call. The more work this call did, the longer the
 * pause. */
mono_ns image_keepers_reconcile(struct plan *p);

bool image_keepers_may_change(const struct store_change *c);

/* Whether the two versions of a node's record differ only in their images. Accepts NULL. */
bool node_changed_only_images(const struct node *before, const struct node *after);

/* Whether the node is eligible to keep a copy of an image: it is up, is not drained, and reports
 * its images to the managers. */
bool node_may_keep_images(const struct node *n);

/* Whether node `n` is up and has the image under its tag, and the tag is missing on every other node
 * that passes node_may_keep_images(). */
bool image_tag_is_only_on(const struct store *s, const struct needed_image *need,
                          const struct node *n);

/* Tells the image's other keepers to take its tag, if that is only on `from`, which is about to leave. */
void image_tag_pass_on(struct plan *p, const struct needed_image *need, const struct node *from);

/* Whether the image's tag is only on `n`, which is drained, and not just for a reboot. */
bool image_tag_is_leaving(const struct store *s, const struct needed_image *need,
                          const struct node *n);

/* Returns a node other than `source` that keeps a copy of the image or is about to. If there is
 * none, returns NULL with the reason in `why`. */
const struct node *image_next_keeper(const struct store *s, const struct needed_image *need,
                                     const struct node *source, struct errmsg *why);

/* Chooses the nodes that copy an image which a deploy has just built on node `source`, before any
 * service needs it. They are other managers, so that a deploy through one of them finds the image.
 * Returns how many it has stored in `out`; 0 if every other manager is drained. */
size_t image_first_keepers(const struct store *s, const char *reference, const struct id *source,
                           struct id out[IMAGE_KEEPERS]);

#endif /* NODE_MANAGER_IMAGES_IMAGE_KEEPERS_H */
