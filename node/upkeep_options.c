#include "node/upkeep_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/time_text.h"

#define BACKUP_INTERVAL "1h"
#define BACKUP_KEEP     "168"

const struct option_def upkeep_options[] = {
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
    OPTIONS_END,
};

static int refuse(const struct args *a, const char *name, const char *rule)
{
    (void)fprintf(stderr, "shoal: daemon: --%s %s: must be %s\n", name, args_text(a, name, ""),
                  rule);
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
    char *end;
    unsigned long keep = strtoul(args_text(a, "backup-keep", BACKUP_KEEP), &end, 10);

    out->dir = args_text(a, "backup-dir", NULL);
    if (out->dir == NULL && args_given(a, "backup-interval"))
        return refuse(a, "backup-interval", "used with --backup-dir");
    if (out->dir == NULL && args_given(a, "backup-keep"))
        return refuse(a, "backup-keep", "used with --backup-dir");
    if (out->dir != NULL && (out->dir[0] != '/' || strlen(out->dir) >= DAEMON_PATH_MAX))
        return refuse(a, "backup-dir", "an absolute path of less than 3072 bytes");
    if (*end != '\0' || keep < 1 || keep > 10000)
        return refuse(a, "backup-keep", "a number from 1 to 10000");
    out->keep = (unsigned)keep;
    return read_duration(a, "backup-interval", BACKUP_INTERVAL, &out->interval);
}

int upkeep_options_read(const struct args *a, struct daemon_options *out)
{
    return read_backup(a, &out->backup);
}
