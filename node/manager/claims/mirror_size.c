/* Chooses the sizes of mirrored volumes for a service that has `survive: true`, and raises them
 * as the volumes fill. */
#include "node/manager/claims/mirror_size.h"

#include "node/manager/claims/claim.h"
#include "node/shared/object/volume_mirror.h"

#define GRAIN          (64 * (uint64_t)MIB) /* every size and step is a multiple of this */
#define EMPTY_SIZE_MIN (128 * (uint64_t)MIB)
#define EMPTY_SIZE_MAX (2 * (uint64_t)GIB)
/* A new volume that is not thin starts at this share of the free space of its node, before rounding. */
#define USED_SHARE 16
/* Once a new volume is fuller than this, it grows to about 1/USED_SHARE of the free disk space, up
 * to EMPTY_SIZE_MAX. The threshold is low, to leave room for writes during the resize. */
#define USED_AT_PERCENT 15
/* Up to this size, a volume grows by doubling. A larger volume grows by this many bytes or by a
 * quarter of its size, whichever is more. */
#define DOUBLES_UP_TO (16 * (uint64_t)GIB)

/* How full a volume is when it grows. Both are below the 75 % at which `shoal doctor` warns. */
#define SMALL_GROWS_AT_PERCENT 50
#define LARGE_GROWS_AT_PERCENT 70

/* A disk with less to spare is soon filled by other things, and a reservation is then worth more. */
#define THIN_ROOM_MIN (4 * (uint64_t)GIB)
/* A disk is too small for a thin volume once its free space is less than this part of the volume. */
#define CRAMPED_SHARE 4

/* Returns the node's free disk space, or UINT64_MAX (no limit) if the node is gone or has not
 * reported it. */
static uint64_t room_of(const struct node *n)
{
    return n == NULL || n->description.disk_room == 0 ? UINT64_MAX : n->description.disk_room;
}

/* Rounds `bytes` down to a power of two between EMPTY_SIZE_MIN and EMPTY_SIZE_MAX.
 *
 * The coarse steps keep a volume's wanted size steady while the free disk space fluctuates. That
 * matters after a failed attempt to mirror the volume, because any increase of the wanted size
 * triggers another attempt. */
static uint64_t size_within(uint64_t bytes)
{
    uint64_t size = EMPTY_SIZE_MAX;

    while (size > EMPTY_SIZE_MIN && size > bytes)
        size /= 2;
    return size;
}

/* Returns whether the node must unmount a volume to grow it, which restarts the volume's tasks. */
static bool grows_unmounted(const struct node *n)
{
    return n != NULL && n->description.problems.grows_unmounted;
}

static uint64_t size_when_empty(const struct node *holder)
{
    return size_within(room_of(holder) / USED_SHARE);
}

/* Returns the size for a volume that already has `files` bytes. Ideally the size is so large that
 * the volume is not due to grow at once, but it is capped at half of the free space, `room`. Even
 * so, it is at least a quarter more than the files, since the file system needs space of its
 * own. */
static uint64_t size_for_files(uint64_t files, uint64_t room)
{
    const uint64_t ample = files <= DOUBLES_UP_TO / 2 ? files / 2 * 5 : files / 5 * 8;
    const uint64_t size = MAX(MIN(ample, room / 2), files + files / 4);

    return MIN(size / GRAIN * GRAIN + GRAIN, MIRROR_SIZE_MAX);
}

/* Rounds up to one of four steps between two powers of two, for the reason of size_within(). */
static uint64_t thin_size_for(uint64_t bytes)
{
    uint64_t step = GRAIN;

    while (step * 8 < bytes)
        step *= 2;
    return MIN((bytes + step - 1) / step * step, MIRROR_SIZE_MAX);
}

static bool may_be_thin(const struct node *holder, uint64_t files)
{
    return room_of(holder) != UINT64_MAX && room_of(holder) + files >= THIN_ROOM_MIN;
}

struct wanted_volume mirror_size_at_first(const struct plan *p, const struct wanted_volume *w,
                                          const struct node *holder)
{
    const struct volume *v = volume_named(p, w->name);
    struct wanted_volume sized = *w;

    if (w->is_sized_by_shoal && !volume_is_mirrored(v)) {
        const struct node_volume *copy = holder == NULL ? NULL : node_copy(holder, w->name);
        const uint64_t expected =
            v != NULL && v->clone.files != 0 ? v->clone.files : w->first_bytes;
        const uint64_t files = MIN(MAX(copy == NULL ? 0 : copy->size, expected), MIRROR_SIZE_MAX);

        if (may_be_thin(holder, files)) {
            sized.is_thin = true;
            sized.first_bytes = files;
            sized.mirror_size =
                thin_size_for(MIN(room_of(holder), MIRROR_SIZE_MAX) + files + files / 4);
            return sized;
        }
        sized.mirror_size = MAX(size_when_empty(holder), size_for_files(files, room_of(holder)));
        /* A restored volume gets at least the size recorded in its backup, because the files are
         * known to fit into that size. This is skipped if it would take more than half of the free
         * disk space. */
        if (v != NULL && v->clone.size <= MIN(room_of(holder) / 2, MIRROR_SIZE_MAX))
            sized.mirror_size = MAX(sized.mirror_size, v->clone.size);
    }
    return sized;
}

uint64_t mirror_size_at_least(const struct wanted_volume *w)
{
    return w->is_sized_by_shoal
               ? MAX(EMPTY_SIZE_MIN, size_for_files(MIN(w->first_bytes, MIRROR_SIZE_MAX), 0))
               : w->mirror_size;
}

/* Whether the volume is mounted and more than `percent` full. False during a resize, when the
 * reported usage still refers to the former size. */
static bool is_fuller_than(const struct volume_mirror *m, uint32_t percent)
{
    return m->size == m->set.size && m->growth == GROWTH_NONE && m->is_mounted &&
           m->used_percent > percent;
}

static bool is_due_to_grow(const struct volume_mirror *m)
{
    return is_fuller_than(m, m->set.size <= DOUBLES_UP_TO ? SMALL_GROWS_AT_PERCENT
                                                          : LARGE_GROWS_AT_PERCENT);
}

static uint64_t room_of_both(const struct plan *p, const struct volume *v)
{
    return MIN(room_of(plan_get_node(p, &v->node_id)),
               room_of(plan_get_node(p, &v->mirror->set.mirror.node_id)));
}

/* Returns a size of at least `needed` bytes, capped at MIRROR_SIZE_MAX. If the disks allow it,
 * the size has room to spare, so that the volume need not grow again at once. */
uint64_t mirror_size_to_hold(const struct plan *p, const struct volume *v, uint64_t needed)
{
    const uint64_t ample = needed <= DOUBLES_UP_TO / 2 ? needed * 2 : needed + needed / 4;
    const uint64_t size = MIN(ample, v->mirror->set.size + room_of_both(p, v) / 2);

    return MIN(MAX(size / GRAIN * GRAIN, needed), MIRROR_SIZE_MAX);
}

/* A thin volume grows only if it has come to a much larger disk than its first, and fills up there. */
static uint64_t next_thin_size(const struct plan *p, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;
    const uint64_t room = room_of(plan_get_node(p, &v->node_id));

    if (!is_due_to_grow(m) || room == UINT64_MAX || m->refused_size != 0 ||
        room < m->set.size - MIN(m->held, m->set.size) + m->set.size / 2)
        return m->size;
    return thin_size_for(MIN(room, MIRROR_SIZE_MAX) + m->held);
}

static uint64_t next_size(const struct plan *p, const struct volume *v)
{
    const struct volume_mirror *m = v->mirror;
    const uint64_t size = m->set.size;
    const uint64_t room = room_of_both(p, v);
    const uint64_t in_use = size_within(room / USED_SHARE);
    uint64_t step = is_due_to_grow(m) ? MAX(MIN(size, DOUBLES_UP_TO), size / 4) : 0;

    if (size < in_use && is_fuller_than(m, USED_AT_PERCENT) &&
        !grows_unmounted(plan_get_node(p, &v->node_id)))
        step = MAX(step, in_use - size);
    if (step == 0)
        return m->size;
    /* Half of the free space stays for the other volumes and for images. */
    step = MIN(step, room / 2);
    /* After a refusal the step is halved, so the attempts come to an end. */
    if (m->refused_size > size)
        step = MIN(step, (m->refused_size - size) / 2);
    return MIN(size + step / GRAIN * GRAIN, MIRROR_SIZE_MAX);
}

uint64_t mirror_size_next(const struct plan *p, const struct volume *v)
{
    return mirror_is_thin(v->mirror) ? next_thin_size(p, v) : next_size(p, v);
}

void mirror_size_follow_holder(struct volume_mirror *m, const struct mirror_status *s)
{
    if (s->held == 0)
        return;
    m->reserved = mirror_is_thin(m) ? m->reserved : MIRROR_MARGIN;
    /* Each change costs a log entry. */
    if (m->held == 0 || MAX(s->held, m->held) - MIN(s->held, m->held) > MAX(m->held / 16, 8 * MIB))
        m->held = MIN(s->held, MIRROR_SIZE_MAX);
}

uint64_t mirror_size_spare(const struct volume *v)
{
    return MAX(4 * GRAIN, mirror_is_thin(v->mirror) ? 2 * v->mirror->held / CRAMPED_SHARE : 0);
}

bool mirror_size_is_blocked_by(const struct volume *v, const struct node *n)
{
    if (mirror_is_thin(v->mirror))
        return room_of(n) < v->mirror->held / CRAMPED_SHARE;
    return is_due_to_grow(v->mirror) && room_of(n) / 2 < GRAIN;
}

const struct node *mirror_size_blocker(const struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id),
                      *mirror = plan_get_node(p, &v->mirror->set.mirror.node_id);
    const struct node *fuller = room_of(mirror) < room_of(holder) ? mirror : holder;

    if (mirror_is_thin(v->mirror))
        return mirror_size_is_blocked_by(v, fuller) ? fuller : NULL;
    return is_due_to_grow(v->mirror) && mirror_size_next(p, v) <= v->mirror->size ? fuller : NULL;
}
