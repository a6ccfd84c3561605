/* node/shared/object/asked_paths.h - Limits one question to the nodes about paths that no service has yet. */
#ifndef NODE_SHARED_OBJECT_ASKED_PATHS_H
#define NODE_SHARED_OBJECT_ASKED_PATHS_H

enum { ASKED_PATHS_MAX = 32, ASKED_PATH_LEN_MAX = 255 };

#endif /* NODE_SHARED_OBJECT_ASKED_PATHS_H */
