/* mirror/journals.h - Makes the commits of SQLite durable on a mounted volume.
 *
 * By default SQLite commits by removing the file NAME-journal, and does not sync that. After a failover the journal
 * would be back, and would undo the commit. The mount option `dirsync` prevents this, but makes the creation and the
 * removal of every file wait for both disks. So only the directories in which such a journal appears get the
 * attribute that has the same effect. They keep it, also in the mirror. */
#ifndef MIRROR_JOURNALS_H
#define MIRROR_JOURNALS_H

/* Returns a descriptor for the next two functions, or -1 if the kernel lacks fanotify or has none left. */
int journals_open(void);

/* Watches the file system that is mounted on `target`, until it is unmounted. */
void journals_watch(int events, const char *target);

/* Handles the events. Returns only if they cannot be read. */
void journals_run(int events, const char *target);

#endif /* MIRROR_JOURNALS_H */
