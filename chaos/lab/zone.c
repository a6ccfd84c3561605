/* chaos/lab/zone.c - Keeps each record in the file zone.NAME, beside the hook. */
#include "chaos/lab/zone.h"

#include <stdio.h>

#include "base/sys/file.h"

static const char hook[] =
    "#!/bin/sh\n"
    "new=$(mktemp \"$0-XXXXXX\") && printf %s \"$SHOAL_PUBLIC_ADDRESS\" >\"$new\" &&\n"
    "    mv \"$new\" \"$0.$2\"\n";

int zone_make(const struct lab *lab, struct keeper_config *config, struct errmsg *why)
{
    int rc;

    for (size_t i = 0; i < lab->scenario->data_count; i++)
        config->has_zone |= data_has_name(&lab->scenario->data[i]);
    if (!config->has_zone)
        return 0;
    arguments_add(&config->daemon_options, "--address-hook=%s/zone", lab->dir.path);
    rc = file_write(path_of("%s/zone", lab->dir.path).text, slice_of_str(hook), 0700);
    return rc < 0 ? errmsg_system(why, rc, "cannot write the hook for floating names") : 0;
}

struct address_text zone_resolve(const struct lab *lab, const struct scenario_data *d)
{
    struct address_text out;

    if (data_has_name(d))
        IGNORE(file_read_text(path_of("%s/zone.%s", lab->dir.path, d->address).text, out.text,
                              sizeof(out.text))); /* then it is "" */
    else
        (void)snprintf(out.text, sizeof(out.text), "%.45s", d->address);
    return out;
}
