/* node/shared/object/fixed_texts.h - Names the parts of error messages that programs search for.
 *
 * These errors have no code of their own: Docker's API gives them none, or released nodes send
 * none. Each text is therefore a part of the protocol, and never changes. The code that writes a
 * text and the code that searches for it both use the name. A new error gets a code instead. */
#ifndef NODE_SHARED_OBJECT_FIXED_TEXTS_H
#define NODE_SHARED_OBJECT_FIXED_TEXTS_H

/* In `status.err` of a task that could not start. The runtime writes them, in Docker's words, and cannot use
 * these names; tests/e2e/stack/deploy.sh checks that both agree. */
#define FIXED_TEXT_NO_BIND_SOURCE "bind source path does not exist: "
#define FIXED_TEXT_NOT_IN_PATH    "executable file not found in $PATH: \""
#define FIXED_TEXT_NO_PROGRAM     "no such file or directory: \""
#define FIXED_TEXT_NOT_EXECUTABLE "permission denied: cannot execute \""
#define FIXED_TEXT_NO_ACCOUNT     ": no matching entries in "

/* In the API's answer with status 503, from a node that is not a manager or that is locked. */
#define FIXED_TEXT_NOT_A_MANAGER "not a swarm manager"
#define FIXED_TEXT_LOCKED        "needs to be unlocked"

#endif /* NODE_SHARED_OBJECT_FIXED_TEXTS_H */
