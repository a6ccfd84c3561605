/* node/client/stack/import/files.h - Copies the files of a running project into volumes of this machine.
 *
 * `copies` is that member of a plan (plan.h), in which the caller has added "To", the volume's directory. `owners` is that
 * member of the project (docker.h), or NULL; each copy gets the owners that the containers have seen.
 * False: the error has been printed. */
#ifndef NODE_CLIENT_STACK_IMPORT_FILES_H
#define NODE_CLIENT_STACK_IMPORT_FILES_H

#include <time.h>

#include "node/client/stack/file/stack.h"

/* Implements `seems_written` of plan.h. */
bool import_files_seem_written(const char *path, const char *since, const char *compose_file);

/* Adds "Bytes" and "Identity" to each copy, and checks that rsync is there and that the disk of `dir` has room for all. */
bool import_files_measure(json_t *copies, const char *dir);

/* Checks that the stack can use the plan's "Uncopied" files, although it will not see them through the map `owners`. */
bool import_files_check_owners(const json_t *uncopied, const json_t *owners);

/* Makes each volume equal to its source, apart from what changes meanwhile. *began is the time at which the
 * previous round began, or 0, and is set to that of this round. `is_stopped`: nothing writes to the sources.
 * It fails if a source is no longer the directory that was measured. */
bool import_files_copy(const json_t *copies, const json_t *owners, bool is_stopped, time_t *began);

/* Waits until the copies are on disk. */
bool import_files_flush(const json_t *copies);

#endif /* NODE_CLIENT_STACK_IMPORT_FILES_H */
