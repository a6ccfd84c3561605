/* node/shared/object/labels.h - Every label below "shoal." is a row of the table in this file. Pure.
 *
 * Settings that Docker lacks are labels, because Docker's clients keep labels but drop fields that they
 * do not know, and because stack files can set them. The checks of values, the warnings, the options with
 * their --help, the keys of `x-shoal` and docs/reference/labels.md all follow from the table.
 *
 * To add a label, give it a name and a row here, read it where it has its effect, and rewrite the page:
 * REWRITE=1 ./dev test -R unit/node/shared/object/labels. */
#ifndef NODE_SHARED_OBJECT_LABELS_H
#define NODE_SHARED_OBJECT_LABELS_H

#include "base/fields/fields.h"
#include "mirror/state/points_command.h"
#include "runtime/spec/names.h"

struct service_spec;

/* A name is LABEL_ and the key. */
#define LABEL_PREFIX                    "shoal."
#define LABEL_ALLOW                     "shoal.allow"
#define LABEL_ALLOW_MODE                "shoal.allow.mode"
#define LABEL_ALLOW_ONLY                "shoal.allow.only"
#define LABEL_API_ACCESS                "shoal.api-access"
#define LABEL_AUTO_REMOVE               "shoal.auto-remove"
#define LABEL_AUTOSCALE                 "shoal.autoscale" /* only a prefix */
#define LABEL_AUTOSCALE_CPU             "shoal.autoscale.cpu"
#define LABEL_AUTOSCALE_DOWN_DELAY      "shoal.autoscale.down-delay"
#define LABEL_AUTOSCALE_MAX             "shoal.autoscale.max"
#define LABEL_AUTOSCALE_MIN             "shoal.autoscale.min"
#define LABEL_AUTOSCALE_REQUESTS        "shoal.autoscale.requests"
#define LABEL_AUTOSCALE_WARM_UP         "shoal.autoscale.warm-up"
#define LABEL_BACKUP_PREFIX             "shoal.backup."
#define LABEL_BACKUP_CREDENTIALS_SECRET "shoal.backup.credentials-secret"
#define LABEL_BACKUP_EXCLUDE            "shoal.backup.exclude"
#define LABEL_BACKUP_HOOK               "shoal.backup.hook"
#define LABEL_BACKUP_HOST_KEY           "shoal.backup.host-key"
#define LABEL_BACKUP_INCLUDE            "shoal.backup.include"
#define LABEL_BACKUP_KEEP_DAILY         "shoal.backup.keep-daily"
#define LABEL_BACKUP_KEEP_LAST          "shoal.backup.keep-last"
#define LABEL_BACKUP_KEEP_MONTHLY       "shoal.backup.keep-monthly"
#define LABEL_BACKUP_KEEP_WEEKLY        "shoal.backup.keep-weekly"
#define LABEL_BACKUP_PASSWORD_SECRET    "shoal.backup.password-secret"
#define LABEL_BACKUP_REPOSITORY         "shoal.backup.repository"
#define LABEL_BACKUP_SCHEDULE           "shoal.backup.schedule"
#define LABEL_BACKUP_STACK              "shoal.backup.stack"
#define LABEL_BACKUP_TRIAL_CMD          "shoal.backup.trial.cmd"
#define LABEL_BACKUP_TRIAL_SCHEDULE     "shoal.backup.trial.schedule"
#define LABEL_BACKUP_TRIAL_TIMEOUT      "shoal.backup.trial.timeout"
#define LABEL_CANARY                    "shoal.canary"
#define LABEL_CANARY_CHECK              "shoal.canary.check"
#define LABEL_DEVICES                   "shoal.devices"
#define LABEL_FILES                     "shoal.files"
#define LABEL_FOLLOW                    "shoal.follow"
#define LABEL_FOLLOW_WINDOW             "shoal.follow.window"
#define LABEL_HTTPS_ACME                "shoal.https.acme"
#define LABEL_HTTPS_EMAIL               "shoal.https.email"
#define LABEL_HTTPS_HOSTS               "shoal.https.hosts"
#define LABEL_HTTPS_ISOLATE             "shoal.https.isolate"
#define LABEL_IDENTITY                  "shoal.identity"
#define LABEL_IGNORE_QUORUM             "shoal.ignore-quorum"
#define LABEL_JOB_ON_ROLLBACK           "shoal.job.on-rollback"
#define LABEL_MIRROR_REBALANCE_WINDOW   "shoal.mirror.rebalance-window"
#define LABEL_MIRROR_REPLACE_DELAY      "shoal.mirror.replace-delay"
#define LABEL_POST_START                "shoal.post-start"
#define LABEL_PRE_STOP                  "shoal.pre-stop"
#define LABEL_PREFER_LOCAL              "shoal.prefer-local"
#define LABEL_PRIMARY_CMD               "shoal.primary.cmd"
#define LABEL_PRIVILEGED                "shoal.privileged"
#define LABEL_PUBLISH_PREFIX            "shoal.publish."
#define LABEL_READINESS_PREFIX          "shoal.readiness."
#define LABEL_READINESS_CMD             "shoal.readiness.cmd"
#define LABEL_READINESS_INTERVAL        "shoal.readiness.interval"
#define LABEL_READINESS_RETRIES         "shoal.readiness.retries"
#define LABEL_READINESS_TIMEOUT         "shoal.readiness.timeout"
#define LABEL_REBALANCE                 "shoal.rebalance"
#define LABEL_REBALANCE_DELAY           "shoal.rebalance.delay"
#define LABEL_SCHEDULE                  "shoal.schedule"
#define LABEL_SCHEDULE_TIMEZONE         "shoal.schedule.timezone"
#define LABEL_SELF_REPLICATING          "shoal.self-replicating"
#define LABEL_SIDECAR                   "shoal.sidecar"
#define LABEL_SIDECARS                  "shoal.sidecars"
#define LABEL_SOCKET_CONTROL            "shoal.socket.control"
#define LABEL_STACK_INTERNAL            "shoal.stack.internal"
#define LABEL_STACK_READING             "shoal.stack.reading"
#define LABEL_STACK_RECORD              "shoal.stack.record"
#define LABEL_STACK_VERSION_OF          "shoal.stack.version-of"
#define LABEL_STANDBY_EVERY             "shoal.standby.every"
#define LABEL_PORTS_CLOSED              "shoal.ports-closed"
#define LABEL_TAKE_PORTS                "shoal.take-ports"
#define LABEL_VOLUME_CACHE              "shoal.volume.cache"
#define LABEL_VOLUME_CACHE_OWN          "shoal.volume.cache.own"
#define LABEL_VOLUME_MIRROR             "shoal.volume.mirror"
#define LABEL_VOLUME_MIRROR_WRITES      "shoal.volume.mirror.writes"
#define LABEL_VOLUME_EXPIRES            "shoal.volume.expires"
#define LABEL_VOLUME_REWIND             "shoal.volume.rewind"
#define LABEL_VOLUME_WRITE_DELAY        "shoal.volume.write-delay"
#define LABEL_SURVIVE                   "shoal.survive"
#define LABEL_VOLUME_TWO_WRITERS        "shoal.volume.two-writers"
#define LABEL_VOLUME_MAX_PAUSE          "shoal.volume.max-pause"
#define LABEL_WAY_IN                    "shoal.way-in"
#define LABEL_ZONE                      "shoal.zone"

#define HTTPS_PROXY "shoal-https" /* the name of the proxy's service, network and volume */

/* The objects that carry labels. A set of them is a mask. */
enum label_place {
    LABEL_ON_SERVICE = 1 << 0,
    LABEL_ON_CONTAINER = 1 << 1, /* the spec of a service's main container */
    LABEL_ON_SIDECAR = 1 << 2,
    LABEL_ON_MOUNT = 1 << 3, /* the volume labels of a service's mount */
    LABEL_ON_PROXY = 1 << 4, /* the service HTTPS_PROXY */
    LABEL_ON_CLUSTER = 1 << 5,
    LABEL_ON_NODE = 1 << 6,
    LABEL_ON_NETWORK = 1 << 7,
    LABEL_ON_VOLUME = 1 << 8,
    LABEL_ON_SECRET = 1 << 9, /* or a config */
    LABEL_ON_TASK = 1 << 10,
    LABEL_ON_LOCAL = 1 << 11, /* a container as its node lists it */
};

enum label_type {
    LABEL_TEXT, /* the code that reads the label also checks it */
    LABEL_CHOICE,
    LABEL_COUNT,   /* only digits */
    LABEL_INTEGER, /* blanks and a sign may come first */
    LABEL_AMOUNT,  /* it may have a fraction */
    LABEL_SIZE,    /* "20G" */
    LABEL_TIME,    /* "1m30s"; its limits and its value are in nanoseconds */
};

#define LABEL_IS_TEXT(text)        .type = LABEL_TEXT, .values = (text)
#define LABEL_IS_LIST(item)        LABEL_IS_TEXT(item ", with commas"), .is_list = true
#define LABEL_IS_CHOICE(text, ...) .type = LABEL_CHOICE, .values = (text), .words = { __VA_ARGS__ }
#define LABEL_IS_NUMBER(t, lo, hi) \
    .type = (t), .values = "a number from " #lo " to " #hi, .min = (lo), .max = (hi)
#define LABEL_IS_TIME(text, lo, hi) .type = LABEL_TIME, .values = (text), .min = (lo), .max = (hi)

#define LABEL_IS_FLAG LABEL_IS_CHOICE("true or false", "true", "false")
#define LABEL_IS_COMMAND \
    LABEL_IS_TEXT("a shell command, or a JSON array of strings"), .takes_words = true
#define LABEL_IS_REPLICAS LABEL_IS_NUMBER(LABEL_COUNT, 1, 65536)
#define LABEL_IS_DELAY    LABEL_IS_TIME("a time from 1s to 24h", 1e9, 24 * 3600e9)
#define LABEL_IS_MIRROR \
    .type = LABEL_SIZE, .values = "a size from 32M to 8T", .min = 0x1p25, .max = 0x1p43
#define LABEL_IS_PERIOD LABEL_IS_TIME("a time of at least 10ms, such as 5s", 1e7, 1e19)

/* Groups of labels that some code treats alike. */
enum label_topic {
    TOPIC_OTHER,
    TOPIC_PROTECTION,  /* backups, standby copies and mirrors */
    TOPIC_HOST_ACCESS, /* privileges, devices and addresses of the node */
};

struct label_def {
    const char *key;
    const char *prefix; /* if set, `key` is a pattern for all keys that begin so */
    const char *fallback, *sentence;
    unsigned places;

    enum label_type type;
    const char *values;   /* continues "must be" */
    const char *words[4]; /* of a choice, up to a NULL */
    double min, max;
    enum label_topic topic;

    const char *option, *placeholder;
    const char *on;         /* the value that a flag writes, if that is not "true" */
    const char *off;        /* the option's value that removes the label; for most it is "" */
    const char *family;     /* that value also removes the other options' labels that begin so */
    const char *own_option; /* one with code of its own in cli/spec, such as for a list */

    bool is_list, takes_words; /* `x-shoal` may have a list: for commas, or for a JSON array */
    bool names_secret;
    bool names_option; /* in the message about a wrong value */
    bool is_sensitive; /* the value may hold a password, so only an admin sees it */
    bool is_written_by_shoal;
};

extern const struct label_def label_defs[]; /* ends with a NULL key */

/* The first row of a key on any of these places; NULL: there is none. */
const struct label_def *label_find(const char *key, unsigned places);
#define LABEL_ANYWHERE (~0u)
/* The row that a misspelt key may mean. Of two that are equally near, the one for these places wins. */
const struct label_def *label_nearest(const char *key, unsigned places);

/* It is about backups, standby copies or mirrors. A stored spec may have any value of such a label,
 * so the checks below leave it to protection_check(), which runs only when one of them changes. */
bool label_protects(const struct label_def *def);
/* Returns whether `key` is one of the two backup labels whose value is a command:
 * - shoal.backup.hook, which runs as part of a backup;
 * - shoal.backup.trial.cmd, which checks the data after a test restore.
 * Each command runs in one service's container. These labels are therefore set per service, even
 * if the other backup settings apply to the whole stack. */
bool label_is_backup_command(const char *key);

/* --- Values */

bool label_accepts(const struct label_def *def, const char *text);

/* The label's value; the default of its first row if it is absent or wrong; without a default, 0 or false. */
int64_t label_number(const struct str_map *labels, const char *key);
double label_amount(const struct str_map *labels, const char *key);
bool label_is_true(const struct str_map *labels, const char *key);

/* The first key that is `family` or lies below it. Borrowed; NULL: there is none. */
const char *labels_first_of(const struct str_map *labels, const char *family);
bool labels_have_topic(const struct str_map *labels, unsigned places, enum label_topic topic);

/* --- Checks. ERR_INVALID: `why` names the label */

/* Checks the values of the keys that begin with `prefix`. */
NODISCARD int labels_check_values(const struct str_map *labels, unsigned places, const char *prefix,
                                  struct errmsg *why);
/* Checks all values, and refuses the few unknown or misplaced keys that are not merely warned of. */
NODISCARD int labels_check(const struct str_map *labels, unsigned places, struct errmsg *why);

/* --- Warnings about labels below "shoal." that have no effect where they are
 *
 * Each is a sentence in valid UTF-8 that names the label, and the nearest valid key or the right place. */

/* False: the key deserves none. */
bool label_warning(const char *key, unsigned places, struct errmsg *out);

/* Both append to `out`, until it has LABEL_WARNINGS_MAX texts. The second also reads the labels of the
 * service's containers and mounts.  -ENOMEM */
#define LABEL_WARNINGS_MAX 32
NODISCARD int labels_warn(const struct str_map *labels, unsigned places, struct str_list *out);
NODISCARD int labels_warn_of_service(const struct service_spec *spec, struct str_list *out);
/* Refuses such a label if it is misplaced or looks like a typo, unless `now`, which may be NULL, has it too.  ERR_INVALID */
NODISCARD int labels_check_new(const struct service_spec *now, const struct service_spec *spec,
                               struct errmsg *why);

/* --- The table. It comes last, so that a new row leaves the cached objects of most sources valid. */

/* X(key, places, default, option, the option's placeholder, sentence, type, further fields of label_def)
 *
 * "" means none; an option without a placeholder is a flag. The sentence is also the option's help. A key
 * that has another meaning on another object has a second row, with the same type. */
/* clang-format off */
#define LABEL_TABLE(X) \
    X(LABEL_REBALANCE, LABEL_ON_CLUSTER, "true", "rebalance", "", \
      "move tasks to nodes that join or return", LABEL_IS_FLAG) \
    X(LABEL_REBALANCE_DELAY, LABEL_ON_CLUSTER, "2m", "rebalance-delay", "TIME", \
      "time that a node must be ready before tasks move to it", LABEL_IS_DELAY) \
    X(LABEL_MIRROR_REBALANCE_WINDOW, LABEL_ON_CLUSTER, "", "rebalance-window", "CRON", \
      "times, such as \"* 3 * * sun\", when volumes may move to their mirrors' nodes " \
      "to even out the load", \
      LABEL_IS_TEXT("five fields as in crontab(5), in UTC")) \
    X(LABEL_MIRROR_REPLACE_DELAY, LABEL_ON_CLUSTER, "10m", "mirror-replace-delay", "TIME", \
      "time that a volume's mirror may be down or unfit before another node gets it", LABEL_IS_DELAY) \
    X(LABEL_WAY_IN, LABEL_ON_CLUSTER, "none", "way-in", "KIND", \
      "tells `shoal survival` how you redirect clients to another node when one is lost", \
      LABEL_IS_CHOICE("none, balancer, tunnel or dns", "none", "balancer", "tunnel", "dns")) \
    \
    X(LABEL_ZONE, LABEL_ON_NODE, "", "", "", \
      "the rack or site of the node; a volume's mirror is placed in another zone than its holder", \
      LABEL_IS_TEXT("a name")) \
    X(LABEL_IGNORE_QUORUM, LABEL_ON_NODE, "false", "", "", \
      "stop the node's members also while another member is missing; the end of a drain removes the label", \
      LABEL_IS_FLAG, .own_option = "ignore-quorum") \
    \
    X(LABEL_REBALANCE, LABEL_ON_SERVICE, "", "rebalance", "", \
      "move tasks to nodes that join or return (--rebalance=false: never)", LABEL_IS_FLAG) \
    X(LABEL_PREFER_LOCAL, LABEL_ON_SERVICE, "false", "prefer-local", "", \
      "a node sends connections to its own ready tasks, and to other nodes only if it has none", \
      LABEL_IS_FLAG) \
    X(LABEL_SELF_REPLICATING, LABEL_ON_SERVICE, "false", "self-replicating", "", \
      "the replicas copy the data among themselves, so they need a majority and no mirrors", \
      LABEL_IS_FLAG) \
    X(LABEL_IGNORE_QUORUM, LABEL_ON_SERVICE, "false", "ignore-quorum", "", \
      "stop members also while another is missing; the option writes once, which ends with the update", \
      LABEL_IS_CHOICE("true, false or once", "true", "false", "once"), .on = "once") \
    X(LABEL_SCHEDULE, LABEL_ON_SERVICE, "", "schedule", "CRON", \
      "run as a job at these times, such as \"0 3 * * *\" or \"@every 10m\"", \
      LABEL_IS_TEXT("five fields as in crontab(5), @hourly, @daily, @weekly, @monthly, @yearly or @every TIME")) \
    X(LABEL_SCHEDULE_TIMEZONE, LABEL_ON_SERVICE, "UTC", "schedule-timezone", "ZONE", \
      "time zone of the schedule, such as Europe/Berlin", LABEL_IS_TEXT("a zone of tzdata")) \
    X(LABEL_JOB_ON_ROLLBACK, LABEL_ON_SERVICE, "skip", "", "",          \
      "whether the rollback of a stack runs this job again when it restores its spec",\
      LABEL_IS_CHOICE("skip or run", "skip", "run"))                    \
    X(LABEL_AUTOSCALE_MIN, LABEL_ON_SERVICE, "1", "autoscale-min", "N", \
      "minimum number of replicas when autoscaling", LABEL_IS_REPLICAS) \
    X(LABEL_AUTOSCALE_MAX, LABEL_ON_SERVICE, "", "autoscale-max", "N", \
      "maximum number of replicas when autoscaling", LABEL_IS_REPLICAS) \
    X(LABEL_AUTOSCALE_CPU, LABEL_ON_SERVICE, "", "autoscale-cpu", "CPUS", \
      "scale so that each task uses this many CPUs, such as 0.5", \
      LABEL_IS_NUMBER(LABEL_AMOUNT, 0.001, 1000000)) \
    X(LABEL_AUTOSCALE_REQUESTS, LABEL_ON_SERVICE, "", "autoscale-requests", "N", \
      "scale so that each task gets this many new TCP connections per second", \
      LABEL_IS_NUMBER(LABEL_AMOUNT, 0.001, 1000000)) \
    X(LABEL_AUTOSCALE_DOWN_DELAY, LABEL_ON_SERVICE, "5m", "autoscale-down-delay", "TIME", \
      "time that the load must stay low before replicas are removed", LABEL_IS_DELAY) \
    X(LABEL_AUTOSCALE_WARM_UP, LABEL_ON_SERVICE, "30s", "autoscale-warm-up", "TIME", \
      "time after a task's start in which its CPU use does not count", LABEL_IS_DELAY) \
    X(LABEL_CANARY, LABEL_ON_SERVICE, "", "canary", "N", \
      "updates first start N tasks beside the old ones, and wait for `service promote` (--canary 0: none)", \
      LABEL_IS_REPLICAS, .off = "0", .family = LABEL_CANARY) \
    X(LABEL_CANARY_CHECK, LABEL_ON_SERVICE, "", "canary-check", "COMMAND", \
      "shell command whose exit status promotes the canaries or rolls them back (empty = none)", \
      LABEL_IS_TEXT("a shell command"), .is_sensitive = true) \
    X(LABEL_FOLLOW, LABEL_ON_SERVICE, "", "follow", "TIME", \
      "check the image's tag in its registry at this interval, and update the service when it has moved (empty = never)", \
      LABEL_IS_DELAY, .family = LABEL_FOLLOW) \
    X(LABEL_FOLLOW_WINDOW, LABEL_ON_SERVICE, "", "follow-window", "CRON", \
      "times at which an update to a moved tag may begin, such as \"* 2-4 * * mon-fri\"", \
      LABEL_IS_TEXT("five fields as in crontab(5), in UTC or after CRON_TZ=ZONE")) \
    X(LABEL_ALLOW, LABEL_ON_SERVICE | LABEL_ON_TASK, "", "", "", \
      "let these services connect, and refuse all others", \
      LABEL_IS_LIST("SERVICE[:PORT[/udp]]"), .own_option = "allow") \
    X(LABEL_ALLOW_MODE, LABEL_ON_SERVICE | LABEL_ON_TASK, "", "allow-mode", "MODE", \
      "for connections that no rule allows: enforce (refuse), audit (only count) or off", \
      LABEL_IS_CHOICE("enforce, audit or off", "enforce", "audit", "off"), .names_option = true) \
    X(LABEL_HTTPS_HOSTS, LABEL_ON_SERVICE, "", "", "", \
      "serve https://HOST on every node from the tasks' HTTP port, by default 80", \
      LABEL_IS_LIST("HOST[:PORT]"), .own_option = "publish-host") \
    X(LABEL_SURVIVE, LABEL_ON_SERVICE, "false", "", "", \
      "the service is to survive the loss of any machine: Shoal mirrors its volumes, and chooses their sizes", \
      LABEL_IS_FLAG) \
    /* It is a label of the container so that the tasks are replaced, and a failed deploy can return. */ \
    X(LABEL_STACK_INTERNAL, LABEL_ON_CONTAINER, "", "", "", \
      "a deploy has made these networks internal after they were created", \
      LABEL_IS_LIST("NETWORK"), .is_written_by_shoal = true) \
    X(LABEL_STACK_READING, LABEL_ON_SERVICE, "", "", "", \
      "`stack deploy` interprets this stack's files by Docker Compose's rules, not Swarm's", \
      LABEL_IS_CHOICE("compose", "compose"), .is_written_by_shoal = true) \
    X(LABEL_PORTS_CLOSED, LABEL_ON_SERVICE, "false", "", "", \
      "keep the ports in ingress mode closed until the first change of the service, as `stack import` does", LABEL_IS_FLAG) \
    X(LABEL_EXPECTED_VOLUMES, LABEL_ON_SERVICE, "", "", "", \
      "the `VOLUME` paths that the nodes must find in an image which the managers could not inspect", \
      LABEL_IS_TEXT("paths with commas, or none"), .is_written_by_shoal = true) \
    X(LABEL_MOUNTS, LABEL_ON_SERVICE, "", "", "", \
      "a host's folder or a volume without a name, given by its path, is a cache, whose data may be " \
      "lost, or a share, which has the same files on every node", \
      LABEL_IS_LIST("PATH=cache or PATH=share")) \
    X(LABEL_VOLUME_TWO_WRITERS, LABEL_ON_SERVICE, "false", "", "", \
      "two tasks may safely write to the service's volumes and host paths at once, so start-first " \
      "also applies to a task that is their only writer", \
      LABEL_IS_FLAG) \
    X(LABEL_VOLUME_MAX_PAUSE, LABEL_ON_SERVICE, "30s", "", "", \
      "longest time for which the tasks may be stopped or frozen to move or copy their volumes", \
      LABEL_IS_DELAY) \
    X(LABEL_BACKUP_REPOSITORY, LABEL_ON_SERVICE, "", "backup-repository", "PLACE", \
      "back up the service's volumes to this repository (empty = no backups)", \
      LABEL_IS_TEXT("/DIRECTORY, sftp://USER@HOST[:PORT]//DIRECTORY or s3:https://HOST/BUCKET"), \
      .family = LABEL_BACKUP_PREFIX, .is_sensitive = true, .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_PASSWORD_SECRET, LABEL_ON_SERVICE, "", "backup-password-secret", "SECRET", \
      "secret with the password that encrypts the backups", \
      LABEL_IS_TEXT("a name"), .names_secret = true, .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_CREDENTIALS_SECRET, LABEL_ON_SERVICE, "", "backup-credentials-secret", "SECRET", \
      "secret with the private key for SFTP, or the credentials file for S3", \
      LABEL_IS_TEXT("a name"), .names_secret = true, .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_HOST_KEY, LABEL_ON_SERVICE, "", "backup-host-key", "KEY", \
      "public key of the SFTP server", \
      LABEL_IS_TEXT("a public key of SSH"), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_SCHEDULE, LABEL_ON_SERVICE, "", "backup-schedule", "CRON", \
      "schedule of the backups; without a schedule, only `volume backup` makes a backup", \
      LABEL_IS_TEXT("as " LABEL_SCHEDULE ", in UTC"), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_HOOK, LABEL_ON_SERVICE, "", "backup-hook", "COMMAND", \
      "runs before a backup, in a task of this service", \
      LABEL_IS_TEXT("a shell command"), .is_sensitive = true, .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_KEEP_LAST, LABEL_ON_SERVICE, "", "backup-keep-last", "N", \
      "keep the last N backups; without any such rule, all are kept", \
      LABEL_IS_NUMBER(LABEL_COUNT, 0, 100000), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_KEEP_DAILY, LABEL_ON_SERVICE, "", "backup-keep-daily", "N", \
      "keep the last backup of each of N days", \
      LABEL_IS_NUMBER(LABEL_COUNT, 0, 100000), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_KEEP_WEEKLY, LABEL_ON_SERVICE, "", "backup-keep-weekly", "N", \
      "keep the last backup of each of N weeks", \
      LABEL_IS_NUMBER(LABEL_COUNT, 0, 100000), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_KEEP_MONTHLY, LABEL_ON_SERVICE, "", "backup-keep-monthly", "N", \
      "keep the last backup of each of N months", \
      LABEL_IS_NUMBER(LABEL_COUNT, 0, 100000), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_TRIAL_SCHEDULE, LABEL_ON_SERVICE, "", "backup-trial-schedule", "CRON", \
      "times at which the newest backup is restored and started as a trial", \
      LABEL_IS_TEXT("as " LABEL_SCHEDULE ", in UTC"), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_TRIAL_CMD, LABEL_ON_SERVICE, "", "backup-trial-cmd", "COMMAND", \
      "command that must succeed in a trial restore, in place of the health check", \
      LABEL_IS_TEXT("a shell command"), .is_sensitive = true, .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_TRIAL_TIMEOUT, LABEL_ON_SERVICE, "10m", "backup-trial-timeout", "TIME", \
      "time after which a trial restore has failed", \
      LABEL_IS_DELAY, .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_EXCLUDE, LABEL_ON_SERVICE, "", "", "", \
      "data that the backups of the stack do without", \
      LABEL_IS_LIST("a volume, a host's path or SERVICE:PATH"), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_INCLUDE, LABEL_ON_SERVICE, "", "", "", \
      "shares and read-only paths that the backups of the stack also save", \
      LABEL_IS_LIST("a volume or a host's path"), .topic = TOPIC_PROTECTION) \
    X(LABEL_BACKUP_STACK, LABEL_ON_SERVICE, "", "", "", \
      "the service is included in its stack's backups, " \
      "which `x-shoal` configures", \
      LABEL_IS_CHOICE("true", "true"), .is_written_by_shoal = true, \
      .topic = TOPIC_PROTECTION) \
    X(LABEL_STANDBY_EVERY, LABEL_ON_SERVICE, "", "standby-every", "TIME", \
      "keep standby copies of the service's volumes on another node, refreshed at this interval", \
      LABEL_IS_TIME("a time from 1s to 720h", 1e9, 720 * 3600e9), .topic = TOPIC_PROTECTION) \
    X(LABEL_VOLUME_MIRROR, LABEL_ON_SERVICE, "", "volume-mirror", "SIZE", \
      "give each volume of the service this size, and a mirror that takes over by itself", \
      LABEL_IS_MIRROR, .topic = TOPIC_PROTECTION) \
    X(LABEL_VOLUME_REWIND, LABEL_ON_SERVICE, "", "volume-rewind", "TIME", \
      "how far back in time its mirrored volumes can go; 24h for a service that is to survive", \
      LABEL_IS_TIME("a time from 0s to 720h", 0, 720 * 3600e9), .topic = TOPIC_PROTECTION) \
    X(LABEL_VOLUME_REWIND_SPACE, LABEL_ON_SERVICE, "", "volume-rewind-space", "SIZE", \
      "disk space for rewind points, per copy of a mirrored volume; " \
      "by default a share of the free space", \
      LABEL_IS_MIRROR, .topic = TOPIC_PROTECTION) \
    X(LABEL_VOLUME_WRITE_DELAY, LABEL_ON_SERVICE, "", "volume-write-delay", "TIME", \
      "how long unsynced writes to mirrored volumes may stay in memory, by default 1s; " \
      "longer delays reduce SD card wear, but risk losing more writes in a failover", \
      LABEL_IS_TIME("a time from 1s to 1m", 1e9, 60e9), \
      .topic = TOPIC_PROTECTION) \
    \
    X(LABEL_READINESS_CMD, LABEL_ON_CONTAINER, "", "ready-cmd", "COMMAND", \
      "readiness check: while it fails, the task runs but receives no connections (empty = none)", \
      LABEL_IS_COMMAND, \
      .family = LABEL_READINESS_PREFIX, .is_sensitive = true) \
    X(LABEL_READINESS_INTERVAL, LABEL_ON_CONTAINER, "2s", "ready-interval", "TIME", \
      "time between readiness checks", LABEL_IS_PERIOD) \
    X(LABEL_READINESS_TIMEOUT, LABEL_ON_CONTAINER, "2s", "ready-timeout", "TIME", \
      "time after which a readiness check has failed", LABEL_IS_PERIOD) \
    X(LABEL_READINESS_RETRIES, LABEL_ON_CONTAINER, "2", "ready-retries", "N", \
      "consecutive failures until the task is not ready", LABEL_IS_NUMBER(LABEL_INTEGER, 1, 1000)) \
    X(LABEL_PRIMARY_CMD, LABEL_ON_CONTAINER, "", "primary-cmd", "COMMAND", \
      "primary check: the service's name and ports lead only to the one task in which this " \
      "command succeeds (empty = none)", \
      LABEL_IS_COMMAND, \
      .family = LABEL_PRIMARY_CMD, .is_sensitive = true) \
    X(LABEL_POST_START, LABEL_ON_CONTAINER | LABEL_ON_SIDECAR, "", "", "", \
      "commands that run in the container after its start, as Compose's `post_start` gives them", \
      LABEL_IS_TEXT("a JSON array"), .is_sensitive = true) \
    X(LABEL_PRE_STOP, LABEL_ON_CONTAINER | LABEL_ON_SIDECAR, "", "", "", \
      "commands that run in the container before its stop signal, as Compose's `pre_stop` gives them", \
      LABEL_IS_TEXT("a JSON array"), .is_sensitive = true) \
    X(LABEL_SIDECARS, LABEL_ON_CONTAINER, "", "", "", \
      "run further containers in each task", LABEL_IS_TEXT("a JSON array"), \
      .own_option = "sidecar", .is_sensitive = true) \
    X(LABEL_FILES, LABEL_ON_CONTAINER | LABEL_ON_SIDECAR, "", "", "", \
      "the Compose project's files that the container mounts, and the images containing them", \
      LABEL_IS_TEXT("a JSON array"), .is_written_by_shoal = true) \
    X(LABEL_PRIVILEGED, LABEL_ON_CONTAINER | LABEL_ON_SIDECAR, "false", "", "", \
      "grant all capabilities and devices; a node needs --allow-privileged", LABEL_IS_FLAG, \
      .topic = TOPIC_HOST_ACCESS, .own_option = "privileged") \
    X(LABEL_DEVICES, LABEL_ON_CONTAINER | LABEL_ON_SIDECAR, "", "", "", \
      "add devices of the node; a node needs --allow-device", \
      LABEL_IS_LIST("PATH[:TARGET][:rwm] or a CDI name"), .topic = TOPIC_HOST_ACCESS, \
      .own_option = "device") \
    X(LABEL_PUBLISH_PREFIX "PORT.PROTOCOL", LABEL_ON_CONTAINER, "", "", "", \
      "open the published port in the label's name, such as 8080.tcp, only at this address or " \
      "interface", \
      LABEL_IS_TEXT("an IP address or an interface"), .topic = TOPIC_HOST_ACCESS, \
      .own_option = "publish", .prefix = LABEL_PUBLISH_PREFIX) \
    /* It is a label of the container so that a change replaces the tasks, which hold ports in host mode. */ \
    X(LABEL_TAKE_PORTS, LABEL_ON_CONTAINER, "", "", "", \
      "where a program of a node listens on a published port, true takes the port and false leaves " \
      "it to the program; without the label, adding such a port is refused", LABEL_IS_FLAG) \
    X(LABEL_API_ACCESS, LABEL_ON_CONTAINER, "", "api-access", "ROLE", \
      "with discover, each task gets a read-only API socket at /var/run/docker.sock " \
      "(--api-access none: no socket)", \
      LABEL_IS_CHOICE("discover", "discover"), .off = "none") \
    X(LABEL_SOCKET_CONTROL, LABEL_ON_CONTAINER, "false", "", "", \
      "also on a worker, a mounted docker.sock shows the variables and logs of all stacks with " \
      "`survive`, and controls their containers", LABEL_IS_FLAG) \
    X(LABEL_IDENTITY, LABEL_ON_CONTAINER, "", "", "", \
      "give each task an OIDC token in /run/shoal/identity/NAME", \
      LABEL_IS_LIST("NAME=AUDIENCE"), .own_option = "identity") \
    \
    X(LABEL_VOLUME_CACHE, LABEL_ON_MOUNT, "false", "", "", \
      "the volume is a cache: its task may move to another node without the data", LABEL_IS_FLAG) \
    X(LABEL_VOLUME_CACHE_OWN, LABEL_ON_MOUNT, "false", "", "", \
      "Shoal has named this volume, and its label as a cache is the user's own", \
      LABEL_IS_FLAG, .is_written_by_shoal = true) \
    X(LABEL_VOLUME_MIRROR, LABEL_ON_MOUNT, "", "", "", \
      "the volume has this size, and a mirror on another node that takes over by itself", \
      LABEL_IS_MIRROR) \
    X(LABEL_VOLUME_MIRROR_WRITES, LABEL_ON_MOUNT, "", "", "", \
      "with sync, each write to the mirrored volume waits for both disks; with async, it reaches " \
      "the mirror within a second", \
      LABEL_IS_CHOICE("sync or async", "sync", "async")) \
    \
    X(LABEL_HTTPS_EMAIL, LABEL_ON_PROXY, "", "email", "ADDRESS", \
      "contact address for the certificate authority", LABEL_IS_TEXT("an e-mail address")) \
    X(LABEL_HTTPS_ACME, LABEL_ON_PROXY, "Let's Encrypt", "acme", "URL", \
      "directory of the ACME server, whose terms you accept, or off", \
      LABEL_IS_TEXT("an https:// URL, or off")) \
    X(LABEL_HTTPS_ISOLATE, LABEL_ON_PROXY, "true", "isolate", "", \
      "on the proxy's network, allow connections only from the proxy; --isolate=false turns " \
      "this off", LABEL_IS_FLAG) \
    \
    X(LABEL_ALLOW_ONLY, LABEL_ON_TASK, "", "", "", \
      "on the named network, only the task's own service and the named ones may connect to it", \
      LABEL_IS_TEXT("NETWORK-ID:SERVICE[,SERVICE]"), \
      .is_written_by_shoal = true) \
    X(LABEL_SIDECAR, LABEL_ON_LOCAL, "", "", "", \
      "name of the sidecar that the container runs", LABEL_IS_TEXT("a name"), \
      .is_written_by_shoal = true) \
    X(LABEL_AUTO_REMOVE, LABEL_ON_LOCAL, "", "", "", \
      "the container was run with --rm; the API hides this label", LABEL_IS_TEXT("true"), \
      .is_written_by_shoal = true) \
    X(LABEL_STACK_VERSION_OF, LABEL_ON_SECRET, "", "", "", \
      "name of the secret or config of which a deploy made this later version", \
      LABEL_IS_TEXT("a name"), \
      .is_written_by_shoal = true) \
    X(LABEL_STACK_RECORD, LABEL_ON_SECRET, "", "", "", \
      "the config is a client's record of a stack, for a rollback", LABEL_IS_TEXT("a counter"), \
      .is_written_by_shoal = true) \
    X(LABEL_VOLUME_EXPIRES, LABEL_ON_VOLUME, "", "", "", \
      "time at which the node removes this retired volume", LABEL_IS_TEXT("seconds since 1970"), \
      .is_written_by_shoal = true)
/* clang-format on */

#endif /* NODE_SHARED_OBJECT_LABELS_H */
