/* node/shared/release/release.h - Parses the names of release files, and chooses the file that suits a
 * machine. Pure.
 *
 *     shoal_VERSION~SYSTEM_ARCH.deb       shoal_0.4.0~debian12_amd64.deb
 *     shoal-VERSION-linux-ARCH.tar.gz     shoal-0.4.0-linux-x86_64.tar.gz
 *     SHA256SUMS                          as sha256sum prints it
 *
 * A version begins with a digit. No part of a name that parses is special to a shell. */
#ifndef NODE_SHARED_RELEASE_RELEASE_H
#define NODE_SHARED_RELEASE_RELEASE_H

#include <stddef.h>

#include "base/attr.h"
#include "base/slice.h"
#include "base/units.h"

#define RELEASE_SUMS_NAME "SHA256SUMS"
#define RELEASE_FILE_MAX  (256 * MIB)

enum { RELEASE_WORD_CAP = 64, RELEASE_SUM_CAP = 65, RELEASE_NAME_CAP = 256, RELEASE_WHY_CAP = 320 };

/* How Shoal is installed. A file is a DEB or an ARCHIVE. */
enum release_kind { RELEASE_NONE, RELEASE_DEB, RELEASE_ARCHIVE, RELEASE_SOURCE };

struct release_file {
    enum release_kind kind;
    char version[RELEASE_WORD_CAP];
    char system[RELEASE_WORD_CAP]; /* "debian12"; empty for an archive */
    char arch[RELEASE_WORD_CAP];   /* as `uname -m` has it, also for a package */
};

struct release_machine {
    char system[RELEASE_WORD_CAP];
    char arch[RELEASE_WORD_CAP];
    bool has_systemd;
    enum release_kind installed;
    char version[RELEASE_WORD_CAP]; /* empty if none is installed */
};

/* Reads the last part of a path. False: it is not the name of a package or an archive. */
NODISCARD bool release_file_parse(const char *path, struct release_file *out);

/* Reads what `shoal-install system` printed, and skips other lines. False: system, arch or
 * installed is missing, or a value is invalid. */
NODISCARD bool release_machine_parse(struct slice text, struct release_machine *out);

/* The index of the file to install; paths that are no release files are skipped. A machine keeps
 * its kind of installation, and one without Shoal prefers the package for its system.
 *   ERR_NOT_FOUND   `why` names the file that the machine needs */
NODISCARD int release_choose(const struct release_machine *m, const char *const *paths,
                             size_t count, char why[RELEASE_WHY_CAP]);

/* Takes the next file off the text of a SHA256SUMS; skips those of other folders. False: the end. */
NODISCARD bool release_sums_next(struct slice *sums, char name[RELEASE_NAME_CAP],
                                 char sum[RELEASE_SUM_CAP]);

/* The checksum, in hexadecimal, that the text of a SHA256SUMS has for the last part of the path.
 * False: it has none. */
NODISCARD bool release_sum(struct slice sums, const char *path, char out[RELEASE_SUM_CAP]);

/* Below 0 if `a` is older. Numbers count as numbers, and 0.5.0~rc1 is before 0.5.0. */
int version_compare(const char *a, const char *b);

#endif /* NODE_SHARED_RELEASE_RELEASE_H */
