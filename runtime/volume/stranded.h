/* runtime/volume/stranded.h - Marks the volumes that a node had when it left a cluster, by the file
 * `stranded` beside their data. That cluster's tasks may wait for them, and it can no longer be asked. The
 * mark ends with the volume. Both calls block. */
#ifndef RUNTIME_VOLUME_STRANDED_H
#define RUNTIME_VOLUME_STRANDED_H

void stranded_set_all(const char *volumes_dir); /* logs its failures */
bool stranded_is_set(const char *mountpoint);

#endif /* RUNTIME_VOLUME_STRANDED_H */
