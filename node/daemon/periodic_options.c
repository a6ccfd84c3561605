/* node/daemon/periodic_options.c - Reads the options that configure the daemon's periodic tasks. */
#include "node/daemon/periodic_options.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/daemon/daemon_config.h"

#define BACKUP_INTERVAL "1h"
#define BACKUP_KEEP     "168"
#define IMAGE_MIN_AGE   "5m"
#define IMAGE_MAX_AGE   "168h"

const struct option_def periodic_options[] = {
    { .name = "backup-dir",
      .placeholder = "DIR",
      .help = "directory for scheduled backups while this node is a manager (default: no scheduled "
              "backups)" },
    { .name = "backup-interval",
      .placeholder = "DURATION",
      .help = "time between scheduled backups (default " BACKUP_INTERVAL ")" },
    { .name = "backup-keep",
      .placeholder = "COUNT",
      .help = "number of scheduled backups to keep (default " BACKUP_KEEP ")" },
    { .name = "disk-min-free",
      .placeholder = "SIZE",
      .help = "free space below which this node gets no new tasks, such as 5g or 10%; 0 for no "
              "limit (default 5%, at most 1g)" },
    { .name = "image-min-age",
      .placeholder = "DURATION",
      .help = "time for which an unused image is always kept (default " IMAGE_MIN_AGE ")" },
    { .name = "image-max-age",
      .placeholder = "DURATION",
      .help = "time after which an unused image is removed if it can be fetched again, or never "
              "(default " IMAGE_MAX_AGE ")" },
    { .name = "image-max-size",
      .placeholder = "SIZE",
      .help = "total size of unused images that can be fetched again (default: no limit)" },
    OPTIONS_END,
};

static int refuse(const struct args *a, const char *name, const char *rule)
{
    const char *value = args_text(a, name, "");

    (void)fprintf(stderr, "shoal: daemon: %s%s %s: must be %s\n", daemon_config_origin(name, value),
                  name, value, rule);
    return ERR_INVALID;
}

static int read_duration(const struct args *a, const char *name, const char *otherwise,
                         mono_ns *out)
{
    int64_t ns;

    if (duration_parse(slice_of_str(args_text(a, name, otherwise)), &ns) < 0 ||
        ns < (int64_t)NS_PER_S)
        return refuse(a, name, "a duration of at least 1s, such as 30m or 12h");
    *out = (mono_ns)ns;
    return 0;
}

static int read_backup(const struct args *a, struct backup_options *out)
{
    int64_t keep;

    out->dir = args_text(a, "backup-dir", NULL);
    if (out->dir == NULL && args_given(a, "backup-interval"))
        return refuse(a, "backup-interval", "used with --backup-dir");
    if (out->dir == NULL && args_given(a, "backup-keep"))
        return refuse(a, "backup-keep", "used with --backup-dir");
    if (out->dir != NULL && (out->dir[0] != '/' || strlen(out->dir) >= DAEMON_PATH_MAX))
        return refuse(a, "backup-dir", "an absolute path of less than 3072 bytes");
    if (!parse_int(args_text(a, "backup-keep", BACKUP_KEEP), 1, 10000, &keep))
        return refuse(a, "backup-keep", "a number from 1 to 10000");
    out->keep = (unsigned)keep;
    return read_duration(a, "backup-interval", BACKUP_INTERVAL, &out->interval);
}

static bool parse_unsigned_size(const char *text, uint64_t *out)
{
    return text[0] >= '0' && text[0] <= '9' && parse_size(text, out);
}

static int read_disk(const struct args *a, struct disk_limit *out)
{
    const char *text = args_text(a, "disk-min-free", "");
    const char *end = text;
    int64_t percent;

    if (!args_given(a, "disk-min-free"))
        *out = (struct disk_limit){ .bytes = GIB, .percent = 5 };
    else if (take_int(&end, 0, 50, &percent) && strcmp(end, "%") == 0)
        *out = (struct disk_limit){ .bytes = UINT64_MAX, .percent = (unsigned)percent };
    else if (parse_unsigned_size(text, &out->bytes))
        out->percent = 100;
    else
        return refuse(a, "disk-min-free", "a size such as 5g, or 0% to 50%");
    return 0;
}

static int read_images(const struct args *a, struct image_limits *out)
{
    const char *size = args_text(a, "image-max-size", NULL);

    *out = (struct image_limits){ .max_age = MONO_NEVER, .max_bytes = UINT64_MAX };
    if (size != NULL && !parse_unsigned_size(size, &out->max_bytes))
        return refuse(a, "image-max-size", "a size such as 20g");
    if (strcmp(args_text(a, "image-max-age", ""), "never") != 0 &&
        read_duration(a, "image-max-age", IMAGE_MAX_AGE, &out->max_age) < 0)
        return ERR_INVALID;
    if (read_duration(a, "image-min-age", IMAGE_MIN_AGE, &out->min_age) < 0)
        return ERR_INVALID;
    if (args_given(a, "image-max-age") && out->max_age < out->min_age)
        return refuse(a, "image-max-age", "at least as long as --image-min-age");
    return 0;
}

int periodic_options_read(const struct args *a, struct daemon_options *out)
{
    int rc = read_backup(a, &out->backup);

    if (rc == 0)
        rc = read_disk(a, &out->disk);
    return rc < 0 ? rc : read_images(a, &out->images);
}
