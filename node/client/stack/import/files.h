/* node/client/stack/import/files.h - Copies the files of a running project into volumes of this machine.
 *
 * `copies` is that member of a plan (plan.h), in which the caller has added "To", the volume's directory. `owners` is that
 * member of the project (docker.h), or NULL; each copy gets the owners that the containers have seen.
 * False: the error has been printed. */
#ifndef NODE_CLIENT_STACK_IMPORT_FILES_H
#define NODE_CLIENT_STACK_IMPORT_FILES_H

#include <time.h>

#include "node/client/stack/file/stack.h"

/* Returns whether a program may have written to `path` after `since`; see `seems_written` in
 * plan.h. */
bool import_files_seem_written(const char *path, const char *since, const char *compose_file);

/* Measures the paths to be imported, which are listed in `copies`. Each entry gets a size ("Bytes")
 * and a device and inode ("Identity"). Fails if rsync is missing, or if the disk of `dir` has too
 * little room. */
bool import_files_measure(json_t *copies, const char *dir);
/* Whether that disk has room for the measured copies in thin volumes. It prints nothing. */
bool import_files_fit_thin(const json_t *copies, const char *dir);
/* Fails if that disk has too little room to mirror the measured copies too. */
bool import_files_check_mirroring(const json_t *copies, const char *dir);

/* Checks that the stack will be able to access the files that the import does not copy (the plan's
 * "Uncopied"). Docker ran the containers with the UID and GID mapping `owners`, which Shoal does
 * not apply. */
bool import_files_check_owners(const json_t *uncopied, const json_t *owners);

/* Makes each volume equal to its source, apart from what changes meanwhile. *began is the time at which the
 * previous round began, or 0, and is set to that of this round. `is_stopped`: nothing writes to the sources.
 * It fails if a source is no longer the directory that was measured. */
bool import_files_copy(const json_t *copies, const json_t *owners, bool is_stopped, time_t *began);

/* Waits until the copies are on disk. */
bool import_files_flush(const json_t *copies);

/* Deletes the files that were copied, as far as it can. */
void import_files_discard(const json_t *copy);

#endif /* NODE_CLIENT_STACK_IMPORT_FILES_H */
