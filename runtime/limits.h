/* runtime/limits.h - Defines every size and time limit of the container runtime, with its
 * reason. */
#ifndef RUNTIME_LIMITS_H
#define RUNTIME_LIMITS_H

#include "base/units.h"

#define MANIFEST_BYTES_MAX     (4 * MIB) /* what registries accept */
#define IMAGE_CONFIG_BYTES_MAX (8 * MIB) /* history of a hundred layers is some 100 KiB */
#define LAYER_COUNT_MAX        127 /* overlayfs mounts fail beyond some 128 lower directories */
#define INDEX_ENTRY_COUNT_MAX  1024
#define BLOB_BYTES_MAX         (256 * GIB)
#define UNPACKED_BYTES_MAX     (256 * GIB) /* of one layer */
#define UNPACKED_ENTRIES_MAX   4000000     /* of one layer */
/* No compressor reaches this on real files (deflate ends at 1032) but for zeros, which do not count: a
 * bomb. Checked beyond 64 MiB. */
#define UNPACK_RATIO_MAX        1200
#define XATTR_BYTES_MAX         (64 * KIB) /* the kernel's own */
#define ARCHIVE_IMAGE_COUNT_MAX 1024

#define CONTAINER_COUNT_MAX 4096
#define RECORD_BYTES_MAX    (16 * MIB) /* a stored container record */
#define REFERENCE_COUNT_MAX 65536
#define REFERENCE_LEN_MAX   4095
#define VOLUME_COUNT_MAX    65536
#define INGEST_COUNT_MAX    64

/* Sets of capabilities in use at once; one more compiles again. A program has at most 4096
 * instructions of 8 bytes (the kernel's limit). */
#define SECCOMP_PROGRAMS_MAX      16
#define SECCOMP_PROGRAM_BYTES_MAX (32 * KIB)

#define COPY_DEPTH_MAX       256          /* of directories in a copy; each needs two descriptors */
#define COPY_STALL_MS        (300 * 1000) /* a copy whose client does nothing occupies a thread */
#define COPY_NOTES_BYTES_MAX (256 * MIB)  /* names of directories, whose times are set last */
#define CHANGES_BYTES_MAX    (16 * MIB)   /* of the paths that a container has changed */

#define BUILD_STAGES_AT_ONCE    8u /* of one build; each has a thread */
#define BUILD_CACHE_BYTES_MAX   (20 * GIB)
#define BUILD_CACHE_DISK_SHARE  10    /* it takes at most a tenth of its disk */
#define BUILD_CACHE_ENTRIES_MAX 10000 /* all are in memory */

#define HEALTH_OUTPUT_MAX    4096
#define EXEC_COUNT_MAX       256       /* running at once, all containers */
#define STREAM_QUEUE_MAX     (1 * MIB) /* input waiting for one exec or attach */
#define STREAM_READ_BYTES    (64 * KIB)
#define LOG_EXCESS_BYTES_MAX (128 * MIB) /* above its limit, while no daemon rotates it */
#define COMMAND_OUTPUT_MAX   (16 * KIB)  /* kept of what the OCI runtime prints */

/* Of an attach whose reader is behind: container/stream/backlog.c. After the program's exit the backlog may
 * double, which is more than the pipes of the container and the socket of conmon can hold. */
#define ATTACH_BACKLOG_BYTES (4 * MIB)
#define ATTACH_STALL_MS \
    (20 * 1000) /* a reader that takes 10 KiB in a second still counts as reading */
#define ATTACH_STOP_STALL_MS 500 /* during a stop, and at most a tenth of its grace period */

#define COMMAND_TIMEOUT_MS    (60 * 1000) /* one OCI runtime command, on a host that swaps */
#define DEFAULT_STOP_GRACE_NS (10 * NS_PER_S)
#define KILL_WAIT_NS          (30 * NS_PER_S) /* after SIGKILL: longer means stuck in the kernel */

#endif /* RUNTIME_LIMITS_H */
