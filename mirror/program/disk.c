/* Performs the disk I/O for this node's copy of a mirrored volume. Uses Linux AIO where possible,
 * and threads otherwise.
 *
 * The event loop submits reads and writes of the volume's disk image with RWF_NOWAIT. The kernel
 * refuses a request that would block, for example on an update of the file's timestamp. A thread
 * then resubmits that request without the flag.
 *
 * Threads also run syncs, allocate and free space, save the copy's bitmaps and state, and read uncached checksums. They take
 * over all reads and writes in these cases:
 *   - AIO is unavailable.
 *   - The file system lacks RWF_NOWAIT or direct I/O. tmpfs has no direct I/O before Linux 6.6. */
#include "mirror/program/disk.h"

#include <errno.h>
#include <linux/aio_abi.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "mirror/point_files.h"
#include "mirror/thin_files.h"

#define AIO_DEPTH   256
#define BATCH       64
#define THREADS_MAX 64 /* threads are started on demand */
#define STACK_LEN   (128 * KIB)

#define REQUEST_AT(it) CONTAINER_OF(it, struct disk_request, link)

/* While a request is in the kernel's AIO queue, its `result` records how it was submitted. */
enum { SUBMITTED_NOWAIT = 1, SUBMITTED };

static struct {
    struct mirror_image *image;
    int event;
    aio_context_t aio; /* 0: AIO is not available */
    bool uses_aio;
    struct list added;

    /* The members below are shared with the threads. */
    pthread_mutex_t lock;
    pthread_cond_t has_work, has_saved;
    struct list waiting, refused, ended;
    /* A dummy request that is put into the threads' queue. It tells a thread to submit the requests
     * in `refused` again, this time without RWF_NOWAIT. */
    struct disk_request resubmission;
    size_t waiting_count, threads, idle_threads, saves;
} disk = { .lock = PTHREAD_MUTEX_INITIALIZER,
           .has_work = PTHREAD_COND_INITIALIZER,
           .has_saved = PTHREAD_COND_INITIALIZER };

/* Locking and unlocking fail only for a mutex that is used wrongly. */
static void lock(void)
{
    (void)pthread_mutex_lock(&disk.lock);
}

static void unlock(void)
{
    (void)pthread_mutex_unlock(&disk.lock);
}

static bool is_save(const struct disk_request *q)
{
    return q->verb == VERB_SAVE_BITS || q->verb == VERB_SAVE_STATE;
}

/* --- Threads */

static int read_now(struct disk_request *q)
{
    const int rc = q->data == NULL ? 0 : mirror_image_read(disk.image, q->offset, q->data, q->len);

    mirror_image_uncache(disk.image, q->offset, q->len);
    mirror_image_cache_checksums(disk.image, q->offset, q->len);
    if (q->measures_unwritten)
        q->unwritten_len = mirror_image_unwritten_len(disk.image, q->offset, q->len);
    return rc;
}

static int sync_now(bool with_checksums)
{
    if (fdatasync(disk.image->image_fd) < 0)
        return -errno;
    mirror_image_uncache(disk.image, 0, 0);
    return with_checksums ? mirror_image_save_checksums(disk.image) : 0;
}

static int write_now(const struct disk_request *q)
{
    const int rc = mirror_image_write(disk.image, q->offset, slice_of(q->data, q->len));

    return rc == 0 && q->is_durable ? sync_now(/*with_checksums=*/false) : rc;
}

static int perform(struct disk_request *q)
{
    switch (q->verb) {
    case VERB_READ:
        return read_now(q);
    case VERB_WRITE:
        return write_now(q);
    case VERB_PUNCH:
        return thin_files_punch(disk.image->image_fd, q->offset, q->len) ? 0 : write_now(q);
    case VERB_ALLOCATE:
        return mirror_image_provide(disk.image, q->offset, q->len, q->is_for_holder);
    case VERB_SYNC:
        return sync_now(q->with_checksums);
    case VERB_SYNC_POINTS:
        return point_files_sync(disk.image->dir_fd, q->points);
    case VERB_SAVE_BITS:
        return mirror_image_save_bits(disk.image, q->bitmap, q->offset, slice_of(q->data, q->len));
    case VERB_SAVE_STATE:
        return mirror_image_save_state(disk.image, q->state);
    }
    return -EINVAL;
}

static void finish(struct disk_request *q, int result)
{
    q->result = result;
    lock();
    disk.saves -= is_save(q);
    list_push_back(&disk.ended, &q->link);
    unlock();
    (void)pthread_cond_signal(&disk.has_saved);
    (void)eventfd_write(disk.event, 1); /* the counter cannot overflow */
}

static int submit_to_kernel(struct list *requests, bool may_block);

/* Resubmits, with blocking allowed, the requests that the kernel refused under RWF_NOWAIT. Call it
 * with the lock held. It drops the lock while it submits. */
static void resubmit_refused(void)
{
    struct list requests;

    list_init(&requests);
    list_splice_back(&requests, &disk.refused);
    unlock();
    while (submit_to_kernel(&requests, /*may_block=*/true) < 0) {
        struct disk_request *q = REQUEST_AT(list_pop_front(&requests));

        finish(q, perform(q));
    }
    lock();
}

static void *run_thread(UNUSED void *arg)
{
    for (lock();;) {
        struct disk_request *q;

        disk.idle_threads++;
        while (list_is_empty(&disk.waiting))
            (void)pthread_cond_wait(&disk.has_work, &disk.lock);
        disk.idle_threads--;
        disk.waiting_count--;
        q = REQUEST_AT(list_pop_front(&disk.waiting));
        if (q == &disk.resubmission) {
            resubmit_refused();
            continue;
        }
        unlock();
        finish(q, perform(q));
        lock();
    }
    return NULL;
}

static int start_thread(void)
{
    pthread_attr_t attributes;
    pthread_t thread;
    int rc = -pthread_attr_init(&attributes);

    if (rc < 0)
        return rc;
    rc = -pthread_attr_setstacksize(&attributes, STACK_LEN);
    if (rc == 0)
        rc = -pthread_create(&thread, &attributes, run_thread, NULL);
    disk.threads += rc == 0;
    (void)pthread_attr_destroy(&attributes);
    return rc;
}

static void give_to_thread(struct disk_request *q)
{
    bool needs_thread;

    lock();
    disk.saves += is_save(q);
    list_push_back(&disk.waiting, &q->link);
    needs_thread = ++disk.waiting_count > disk.idle_threads;
    unlock();
    (void)pthread_cond_signal(&disk.has_work);
    if (needs_thread && disk.threads < THREADS_MAX)
        (void)start_thread(); /* on failure, the request waits for an existing thread */
}

void disk_await_saves(void)
{
    lock();
    while (disk.saves > 0)
        (void)pthread_cond_wait(&disk.has_saved, &disk.lock);
    unlock();
}

/* --- AIO */

static struct iocb control_block(struct disk_request *q, bool may_block)
{
    q->result = may_block ? SUBMITTED : SUBMITTED_NOWAIT;
    return (struct iocb){ .aio_data = (uintptr_t)q,
                          .aio_rw_flags =
                              (may_block ? 0 : RWF_NOWAIT) | (q->is_durable ? RWF_DSYNC : 0),
                          .aio_lio_opcode = q->verb == VERB_READ ? IOCB_CMD_PREAD : IOCB_CMD_PWRITE,
                          .aio_fildes = (uint32_t)disk.image->image_fd,
                          .aio_buf = (uintptr_t)q->data,
                          .aio_nbytes = q->len,
                          .aio_offset = (int64_t)q->offset,
                          .aio_flags = IOCB_FLAG_RESFD,
                          .aio_resfd = (uint32_t)disk.event };
}

/* Submits all requests in the list. On an error, the failed request is left at the head of the
 * list. Each request is unlinked before it is submitted, because the event loop may handle its
 * completion at any moment afterwards. */
static int submit_to_kernel(struct list *requests, bool may_block)
{
    while (!list_is_empty(requests)) {
        struct iocb blocks[BATCH], *pointers[BATCH];
        struct disk_request *batch[BATCH];
        long count = 0, taken;

        for (; count < BATCH && !list_is_empty(requests); count++) {
            batch[count] = REQUEST_AT(list_pop_front(requests));
            blocks[count] = control_block(batch[count], may_block);
            pointers[count] = &blocks[count];
        }
        taken = syscall(SYS_io_submit, disk.aio, count, pointers);
        while (count > MAX(taken, 0))
            list_push_front(requests, &batch[--count]->link);
        if (taken <= 0)
            return taken < 0 ? -errno : -EAGAIN;
    }
    return 0;
}

static void resubmit_on_thread(struct list *requests)
{
    bool is_first;

    if (list_is_empty(requests))
        return;
    lock();
    is_first = list_is_empty(&disk.refused);
    list_splice_back(&disk.refused, requests);
    unlock();
    if (is_first)
        give_to_thread(&disk.resubmission);
}

/* Collects completed AIO requests. A request with RWF_NOWAIT that was refused, or only partly done,
 * is submitted again on a thread. */
static void collect_from_kernel(struct list *ended)
{
    struct io_event events[BATCH];
    struct list refused;
    long count;

    list_init(&refused);
    do {
        count = syscall(SYS_io_getevents, disk.aio, 0, BATCH, events, &(struct timespec){ 0 });
        for (long i = 0; i < count; i++) {
            /* NOLINTNEXTLINE(performance-no-int-to-ptr): `data` is the submitted pointer */
            struct disk_request *q = (struct disk_request *)(uintptr_t)events[i].data;
            const int64_t done = events[i].res;
            const bool is_whole = done == (int64_t)q->len;

            if (!is_whole && q->result == SUBMITTED_NOWAIT &&
                (done >= 0 || done == -EAGAIN || done == -EOPNOTSUPP)) {
                list_push_back(&refused, &q->link);
                continue;
            }
            q->result = is_whole ? 0 : done < 0 ? (int)done : -EIO;
            list_push_back(ended, &q->link);
        }
    } while (count == BATCH);
    resubmit_on_thread(&refused);
}

/* --- The loop's side */

int disk_open(struct mirror_image *image)
{
    disk.image = image;
    list_init(&disk.added);
    list_init(&disk.waiting);
    list_init(&disk.refused);
    list_init(&disk.ended);
    disk.event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (disk.event < 0)
        return -errno;
    mirror_image_bypass_cache(image);
    disk.uses_aio = image->is_direct && syscall(SYS_io_setup, AIO_DEPTH, &disk.aio) == 0;
    return start_thread();
}

static bool suits_aio(const struct disk_request *q)
{
    if (q->verb != VERB_READ)
        return q->verb == VERB_WRITE;
    return q->data != NULL && mirror_image_has_cached_checksums(disk.image, q->offset, q->len);
}

void disk_add(struct disk_request *request)
{
    if (disk.uses_aio && suits_aio(request))
        list_push_back(&disk.added, &request->link);
    else
        give_to_thread(request);
}

void disk_submit(void)
{
    for (int rc; (rc = submit_to_kernel(&disk.added, /*may_block=*/false)) < 0;) {
        disk.uses_aio = disk.uses_aio && rc != -EOPNOTSUPP;
        give_to_thread(REQUEST_AT(list_pop_front(&disk.added)));
    }
}

int disk_fd(void)
{
    return disk.event;
}

void disk_collect(struct list *ended)
{
    eventfd_t count;

    if (eventfd_read(disk.event, &count) < 0)
        return;
    if (disk.aio != 0)
        collect_from_kernel(ended);
    lock();
    list_splice_back(ended, &disk.ended);
    unlock();
}
