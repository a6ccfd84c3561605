/* The table of outside programs. */
#include "node/shared/object/programs.h"

#include <string.h>

#include "base/init_programs.h"

const struct outside_program outside_programs[] = {
    { { "crun", "runc" }, "crun | runc", "crun", PROGRAM_FOR_CONTAINERS, "containers" },
    { { "conmon" }, "conmon", "conmon", PROGRAM_FOR_CONTAINERS, "containers" },
    { { "nft" }, "nftables", "nftables", PROGRAM_FOR_CONTAINERS, "networks" },
    { { INIT_PROGRAMS }, "tini", "catatonit", PROGRAM_FOR_INIT, "containers with `init`" },
    { { "mkfs.ext4" }, "e2fsprogs", "e2fsprogs", PROGRAM_FOR_VOLUMES, "mirrored volumes" },
    { { "rsync" }, "rsync", "rsync", PROGRAM_FOR_VOLUMES, "moves and copies of volumes" },
    { { "restic" }, "restic", "restic", PROGRAM_FOR_BACKUPS, "backups" },
    { { "setpriv" }, "util-linux", "util-linux", PROGRAM_FOR_BACKUPS, "backups" },
    { { "ssh" }, "openssh-client", "openssh-clients", PROGRAM_FOR_SFTP, "backups over SFTP" },
};
const size_t outside_program_count = ARRAY_LEN(outside_programs);

const struct outside_program *outside_program_named(const char *name)
{
    for (size_t i = 0; i < outside_program_count; i++)
        if (strcmp(outside_programs[i].names[0], name) == 0)
            return &outside_programs[i];
    return NULL;
}

bool outside_programs_include(const struct str_list *names, enum program_use use)
{
    for (size_t i = 0; i < names->count; i++) {
        const struct outside_program *p = outside_program_named(names->items[i]);

        if (p != NULL && p->use == use)
            return true;
    }
    return false;
}
