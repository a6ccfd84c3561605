/* node/worker/agent/assignment_rekey.h - Copies the file with this node's assignment (all that the
 * managers told it to run and know), and encrypts the copy with another key. */
#ifndef NODE_WORKER_AGENT_ASSIGNMENT_REKEY_H
#define NODE_WORKER_AGENT_ASSIGNMENT_REKEY_H

#include <stdint.h>

#include "base/attr.h"

#define ASSIGNMENT_FILE "assignment"

/* Keys as agent_driver_config.file_key. Copies nothing if the file is missing or damaged. Blocks.
 *   Negative errno */
NODISCARD int assignment_rekey(const char *from_dir, const uint8_t *from_key, const char *to_dir,
                               const uint8_t *to_key);

#endif /* NODE_WORKER_AGENT_ASSIGNMENT_REKEY_H */
