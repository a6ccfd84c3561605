/* chaos/lab/preload/preload.h - Declares the file through which the lab makes a node's clock wrong
 * and its disk slow or failing. There is one per node, mapped by its daemon and by the processes
 * that hold the faults; zeros are a right clock and a good disk. */
#ifndef CHAOS_LAB_PRELOAD_PRELOAD_H
#define CHAOS_LAB_PRELOAD_PRELOAD_H

#include <stdint.h>

#define PRELOAD_VARIABLE "SHOAL_CHAOS_CONTROL" /* the file's path */

struct preload_control {
    _Atomic int64_t offset_ns; /* of the wall clock */
    _Atomic int64_t speed;     /* .. in millionths of a second per second too fast; < 0: too slow */
    _Atomic int64_t speed_from;   /* wall time, ns: since when */
    _Atomic int64_t flush_ns;     /* how much longer a flush takes */
    _Atomic int64_t write_error;  /* errno of each write; 0 = none */
    _Atomic int64_t hangs;        /* 1: writes and flushes wait */
    _Atomic uint64_t bad_sectors; /* chooses the unreadable sectors of mirrored volumes; 0 = none */
    _Atomic uint64_t device;      /* whose files these are: st_dev */
};

#endif /* CHAOS_LAB_PRELOAD_PRELOAD_H */
