/* chaos/sim/cluster/mirrors.h - Simulates mirrored volumes, whose images have four small blocks.
 *
 *     mirror_process.c     the process `shoal-mirror`, around the real protocol
 *     mirror_commands.c    the daemon's part, as in node/worker/storage/replication/mirror.c
 *     mirror_rules.c       what must hold for each volume
 *     mirror_user.c        a user of one volume, and the drills
 *     mirror_moves.c       drains and moves that lose the holder
 *     mirror_exits.c       steps that fail for good, and an owner who does what `doctor` says */
#ifndef SIM_CLUSTER_MIRRORS_H
#define SIM_CLUSTER_MIRRORS_H

#include "chaos/sim/cluster/sim.h"
#include "mirror/protocol/replica.h"
#include "node/shared/object/volume_mirror.h"

#define MIRRORED_VOLUME "v0"
#define MIRRORED_STACK  "shop" /* of its service */

enum { IMAGE_FILES = 3, IMAGE_INBOX_LEN = 64 };

/* The data of an image. A restore replaces one file after the other, so the data is incomplete
 * while the files differ. */
struct sim_blocks {
    uint64_t content;            /* the last write, as in last_copy.c */
    uint64_t files[IMAGE_FILES]; /* the restore that has written each; 0: none */
};

/* One copy of the volume, with its process. */
struct sim_image {
    struct sim_image *next; /* all that were ever made, until the world ends */
    struct computer *computer;
    struct id id;
    char volume[4];
    uint64_t allocated; /* bytes of the computer's disk */

    /* On disk, or on the way there */
    uint8_t key[MIRROR_KEY_LEN];
    struct sim_blocks cache, syncing, disk;
    struct replica_state state;
    uint8_t checksums[(1 + IMAGE_FILES) * REPLICA_CHECKSUM_LEN];
    uint8_t saved_bitmaps[BITMAP_COUNT];
    bool has_name; /* the volume's name leads to this image */

    /* The process */
    struct replica *replica; /* NULL: it does not run */
    mono_ns restart_at;      /* after an error of its disk */
    uint8_t bitmaps[BITMAP_COUNT];
    struct disk_request *sync;   /* that runs */
    struct list ended;           /* requests */
    bool is_attached, has_mount; /* a mount that is not attached has died */
    uint64_t flush; /* the number of the write that the application waits for; 0: none */

    struct sim_link {
        struct sim_image *peer;
        uint64_t connection; /* the same number at both ends; 0: none */
        struct {
            uint8_t bytes[64];
            size_t len;
        } inbox[IMAGE_INBOX_LEN];
        size_t inbox_first, inbox_count;
    } links[LINK_COUNT];
};

struct sim_mirrored {
    uint64_t acknowledged, acknowledged_epoch; /* the last write whose flush has succeeded */
    mono_ns acknowledged_at;
    uint64_t size;  /* of its file system */
    uint64_t files; /* bytes that the application wants to store; it stops if they do not fit */
};

/* Steps that fail for good, as bits. */
enum {
    FAILS_FETCH = 1 << 0,      /* it never ends */
    FAILS_SAVE = 1 << 1,       /* the same */
    FAILS_INSTALL = 1 << 2,    /* at the last file */
    FAILS_FSCK = 1 << 3,       /* it never ends */
    FAILS_ALLOCATION = 1 << 4, /* the same, on the mirror's computer */
    FAILS_UNMOUNT = 1 << 5,    /* the same */
    FAILS_REWIND = 1 << 6,     /* writing the target */
    FAILS_RETURN = 1 << 7,     /* writing the undo point, on the first holder */
    FAILS_POINT = 1 << 8,      /* confirming a pinned point never ends */
    FAILS_COMPARISON = 1 << 9, /* it never ends */
    FAILS_END = 1 << 10,
};

struct mirrors {
    unsigned failing;
    uint64_t backup_size,
        former_size; /* that the volume needs for the backup's files, and for those it replaces */
    struct id installed;              /* the last restore that has begun to install */
    uint64_t former;                  /* the files that it has set aside */
    const struct computer *elsewhere; /* of a restore that is not on the holder; NULL: none */
    struct prng prng;
    struct sim_image *images; /* owned */
    uint64_t connections;
    mono_ns spare_stalls_until; /* no holder reaches a spare before */
    struct sim_mirrored volumes[VOLUMES_MAX];
    struct computer *holder, *mirror; /* at the beginning of the present drill */
};

/* --- mirror_process.c */
struct sim_image *image_make(struct computer *c, const struct copy_command *command);
struct sim_image *image_find(const struct computer *c, const struct id *id);      /* NULL: none */
struct sim_image *image_mounted_on(const struct computer *c, const char *volume); /* the same */
void image_command(struct sim_image *m,
                   const struct mirror_command *command); /* starts the process */
void image_stop(struct sim_image *m); /* ends the process, and loses what was not synced */
/* Writes a new content and, unless `file` is NULL, that file of `m->cache`. Then it flushes. */
void image_write(struct sim_image *m, const uint64_t *file, uint64_t restore);

/* --- mirror_user.c */
void mirrors_create_database(struct world *w);      /* and waits until its mirror is in sync */
const struct volume *mirror_claim(struct world *w); /* NULL: there is no leader, or no claim yet */
const char *
mirror_unprotected(struct world *w); /* NULL: a task runs, and the mirror could take over */
int mirror_request_restore(struct admit *a, const void *node); /* a struct id; NULL: the holder */

/* --- mirror_moves.c */
void moves_drill(struct world *w);

/* --- mirror_exits.c */
void exits_drill(struct world *w);

/* --- mirror_rules.c */
struct sim_mirrored *mirrored_of(const struct world *w, const char *volume);
bool blocks_are_complete(const struct sim_blocks *b);
void check_acknowledged(const struct sim_image *m); /* the flush of its content has succeeded */
void check_complete(const struct sim_image *m);     /* a task uses it */

#endif /* SIM_CLUSTER_MIRRORS_H */
