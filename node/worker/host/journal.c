/* node/worker/host/journal.c - Finds out whether the program's output goes to systemd's journal. */
#include "node/worker/host/journal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

bool journal_reads(int fd)
{
    const char *stream = getenv("JOURNAL_STREAM"); /* "DEVICE:INODE" */
    char own[48];
    struct stat st;

    if (stream == NULL || fstat(fd, &st) < 0)
        return false;
    (void)snprintf(own, sizeof(own), "%" PRIuMAX ":%" PRIuMAX, (uintmax_t)st.st_dev,
                   (uintmax_t)st.st_ino);
    return strcmp(own, stream) == 0;
}
