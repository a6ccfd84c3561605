/* node/worker/peer/docker_volumes.h - Looks whether Docker has data in volumes of given names on this machine,
 * and which of given paths are absent.
 *
 * It reads the directories, so Docker need not run. It opens no file of a volume, and changes nothing, not even
 * a time of access. */
#ifndef NODE_WORKER_PEER_DOCKER_VOLUMES_H
#define NODE_WORKER_PEER_DOCKER_VOLUMES_H

#include "node/shared/report/report.h"

/* Blocks. `root` is the machine's root directory: "", except in tests. After `deadline` (clock_mono), it counts
 * only one more entry of each volume. The caller owns *out, also after an error.  -ENOMEM */
NODISCARD int docker_volumes_read(const char *root, const char *state_dir,
                                  const struct docker_question *q, mono_ns deadline,
                                  struct docker_volumes *out);

/* Does that on a thread, for about a second at most. Copies `q`. `done` is called once from the loop, and may
 * take the contents of `found` and zero them.  -ENOMEM: it is not called */
struct uv_loop_s;
typedef void (*docker_volumes_done)(void *owner, int err, struct docker_volumes *found);
NODISCARD int docker_volumes_list(struct uv_loop_s *loop, const char *state_dir,
                                  const struct docker_question *q, docker_volumes_done done,
                                  void *owner);

#endif /* NODE_WORKER_PEER_DOCKER_VOLUMES_H */
