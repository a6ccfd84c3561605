/* Reads the rules of the time zone of a schedule or a window from this machine's tzdata. */
#include "node/daemon/api/cluster/zone_file.h"

#include <stdio.h>
#include <string.h>

#include "base/time/cron.h"

#define ZONE_DIR     "/usr/share/zoneinfo/"
#define NAME_LEN_MAX 64
/* Without a dot a name cannot leave the directory. */
#define NAME_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/_+-"

int zone_file_attach(struct service_spec *spec)
{
    const char *name = str_map_get(&spec->labels, LABEL_SCHEDULE_TIMEZONE);
    struct slice inline_zone =
        cron_zone(str_or(str_map_get(&spec->labels, LABEL_SCHEDULE),
                         str_or_empty(str_map_get(&spec->labels, LABEL_FOLLOW_WINDOW))));
    char inline_name[NAME_LEN_MAX + 2];
    char path[sizeof(ZONE_DIR) + sizeof(inline_name)];
    uint8_t bytes[TIME_ZONE_LEN_MAX];
    size_t len;
    FILE *f;

    if (name == NULL && inline_zone.len > 0) {
        (void)snprintf(inline_name, sizeof(inline_name), "%.*s", (int)inline_zone.len,
                       (const char *)inline_zone.ptr);
        name = inline_name;
    }
    if (name == NULL || strlen(name) > NAME_LEN_MAX || name[strspn(name, NAME_LETTERS)] != '\0')
        return 0;
    (void)snprintf(path, sizeof(path), ZONE_DIR "%s", name);
    f = fopen(path, "re");
    if (f == NULL)
        return 0;
    len = fread(bytes, 1, sizeof(bytes), f);
    (void)fclose(f); /* read only */
    return bytes_set(&spec->time_zone, slice_of(bytes, len));
}
