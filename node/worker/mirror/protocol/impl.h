/* node/worker/mirror/protocol/impl.h - Declares what the two roles of a replica share: its state and the
 * messages. */
#ifndef NODE_WORKER_MIRROR_PROTOCOL_IMPL_H
#define NODE_WORKER_MIRROR_PROTOCOL_IMPL_H

#include "node/worker/mirror/protocol/replica.h"

#define SILENCE_NS        (2 * NS_PER_S) /* ends a connection */
#define BLOCK_HASH_LEN    16
#define EXTENT_BLOCKS_MAX 64

/* As on the wire. The comments say what `at`, `value` and `data` are. */
enum message_kind {
    MESSAGE_PING = 1,
    MESSAGE_REFUSED = 2, /* the epoch of the sender */
    MESSAGE_MARKS = 3,   /* offset, -, the mirror's marks */
    MESSAGE_READY = 4,   /* all marks are sent */
    MESSAGE_WRITE = 5,   /* offset, -, bytes */
    MESSAGE_FLUSH = 6,   /* number, 1 if the mirror has been sent all that it lacked */
    MESSAGE_FLUSHED = 7, /* number */
    MESSAGE_COMPARE = 8, /* extent, -, the hashes of its blocks */
    MESSAGE_DIFFER = 9,  /* extent, a bit for each block that differs */
};

struct message {
    uint8_t kind;
    uint64_t at, value;
    struct slice data;
};

enum stage { STAGE_ALONE, STAGE_GREETED, STAGE_CATCHING_UP, STAGE_CAUGHT_UP };

/* What ends with the connection. */
struct session {
    enum stage stage;
    uint8_t salt[REPLICA_SALT_LEN];
    bool was_heard; /* since the last step */
    mono_ns heard_at, ping_at;

    /* The holder's. Flushes are numbered. */
    uint64_t answered;    /* the last flush that the mirror has on disk */
    uint64_t first_whole; /* the first that followed all that it lacked */
    uint64_t extent;      /* the next to compare */
    uint64_t remaining;   /* extents */
    uint64_t differing;   /* its blocks that have yet to be sent */
    bool awaits_differ;
    uint64_t comparison, mended; /* the one that runs */
    uint64_t sweep_flush;        /* covers the writes that are not in `recent` */
    mono_ns compare_at, sweep_at;
    uint64_t common; /* the last flush that both have on disk */
    mono_ns even_at; /* when that has last grown, or none was ahead */

    /* The mirror's: the newest FLUSH, and the one for which it syncs. */
    struct message asked, syncing;
};

struct replica {
    struct replica_config cfg; /* its state and marks are kept equal to those on disk */
    struct session session;
    mono_ns now;
    int disk_error;
    bool is_serving, is_syncing;
    uint8_t *block;

    /* The holder's */
    uint8_t *recent, *to_compare; /* as long as the marks */
    uint64_t asked, syncing, synced, flushed;
    uint64_t first_flush; /* of this epoch */
    uint64_t pace_flush;  /* the last that was asked for because of `sync_every` */
    size_t paced_len;     /* written since then */
    bool has_written;     /* since the last flush */
    uint64_t offered_in;  /* the version in which it has wished to add the mirror */
    mono_ns whole_at;     /* when a mirror that had everything was last heard */
    uint64_t comparison_due, comparison_done, mended;
};

/* replica.c */
void replica_send(struct replica *r, struct message m);
bool replica_check(struct replica *r, int err); /* false: the disk has failed, for good */
bool replica_save_state(struct replica *r, struct replica_state state);
bool replica_save_marks(struct replica *r, size_t offset, size_t len);
bool replica_covers(const struct replica *r, uint64_t offset, size_t len);
bool replica_hash_extent(struct replica *r, uint64_t extent, uint8_t *out);
void replica_stop_serving(struct replica *r);

static inline uint64_t extent_len(const struct replica *r)
{
    return r->cfg.block_len * r->cfg.extent_blocks;
}

static inline uint64_t extent_count(const struct replica *r)
{
    return r->cfg.state.set.size / extent_len(r);
}

static inline size_t marks_used(const struct replica *r)
{
    return (extent_count(r) + 7) / 8;
}

/* holder.c, mirror.c. False: no honest peer sends that. */
bool holder_receive(struct replica *r, const struct message *m);
bool mirror_receive(struct replica *r, const struct message *m);
void holder_begin(struct replica *r);
void holder_step(struct replica *r);
void mirror_step(struct replica *r);
enum mirror_wish holder_wish(const struct replica *r);

#endif /* NODE_WORKER_MIRROR_PROTOCOL_IMPL_H */
