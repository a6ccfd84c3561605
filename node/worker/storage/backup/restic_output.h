/* node/worker/storage/backup/restic_output.h - Reads what restic prints about its errors, while it runs. Pure.
 *
 * restic 0.14 ends at the first error of a repository. From 0.17 on, it has exit codes for some causes, and tries
 * again for 15 minutes whatever the server has answered. */
#ifndef NODE_WORKER_STORAGE_BACKUP_RESTIC_OUTPUT_H
#define NODE_WORKER_STORAGE_BACKUP_RESTIC_OUTPUT_H

#include "base/slice.h"
#include "base/units.h"

#define RESTIC_WORDS_LEN 400
/* The time limit for the first restic command, which tests whether a repository is reachable. */
#define RESTIC_PROBE_NS (90 * NS_PER_S)
/* Replaces RESTIC_PROBE_NS as the time limit once restic reports that it is retrying a failed
 * request. */
#define RESTIC_PROBE_FAILING_NS (20 * NS_PER_S)
/* When restic retries a failed request, the status shows the error for this long. The time is twice
 * restic's longest pause between attempts, so the error stays visible while the retries
 * continue. */
#define RESTIC_COMPLAINT_NS (180 * NS_PER_S)

enum restic_cause {
    RESTIC_OTHER,
    RESTIC_NO_REPOSITORY, /* or no bucket */
    RESTIC_WRONG_PASSWORD,
    RESTIC_WRONG_HOST_KEY,
    RESTIC_REFUSED, /* the keys, the name of the bucket, or the server's certificate */
    RESTIC_NO_SPACE,
    RESTIC_LOCKED,
    RESTIC_TOO_OLD, /* restic is too old for the repository's format */
};

#define RESTIC_ID_LEN    64
#define RESTIC_PACKS_MAX 16
#define RESTIC_FILES_LEN 700

/* What restic has said about the state of a repository, whatever its exit status. */
struct restic_damage {
    bool is_found; /* `check` has come to its end, and found something */
    bool
        is_index_wrong; /* it lists data that the storage lacks, which backups would not store again */
    /* The first files of the repository whose contents have changed. */
    char packs[RESTIC_PACKS_MAX][RESTIC_ID_LEN + 1];
    size_t pack_count;
    char snapshot[8 + 1]; /* the beginning of the ID of one that cannot be read, or "" */
    bool lacks_data;      /* of a snapshot, says `restore` or `prune` */
    /* Of `restore`: */
    bool has_tried_all;
    char files[RESTIC_FILES_LEN + 1]; /* that it could not restore: "A, B" */
    bool has_more_files;
};

/* Starts zeroed. The texts are printable ASCII. */
struct restic_output {
    char words[RESTIC_WORDS_LEN + 1]; /* the first of its lines that are about no retry */
    char retry[RESTIC_WORDS_LEN + 1]; /* why it tries again, or "" */
    bool is_retry_new;                /* since restic_output_complaint() */
    mono_ns retried_at;
    enum restic_cause cause, retry_cause;
    bool cannot_delete; /* the storage has refused that */
    bool cannot_lock;   /* the last attempt to write its lock has failed */
    struct restic_damage damage;
    char line[2048]; /* that has not ended yet */
    size_t line_len;
};

void restic_output_add(struct restic_output *o, struct slice bytes);

/* Why restic tries again, or "". Call it after adding bytes. restic 0.14 does not say that a retry has succeeded, so
 * a reason also ends when it is not repeated. Borrows from `o`. */
const char *restic_output_complaint(struct restic_output *o, mono_ns now);

/* Whether to end a first look that has taken `elapsed`. */
bool restic_output_is_hopeless(const struct restic_output *o, mono_ns elapsed);

/* After the last bytes: why it has failed. `exit_code` is -1 if it was stopped or killed. *out_words borrows from
 * `o`, and may be "". */
enum restic_cause restic_output_end(struct restic_output *o, int exit_code, const char **out_words);

#endif /* NODE_WORKER_STORAGE_BACKUP_RESTIC_OUTPUT_H */
