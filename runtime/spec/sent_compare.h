/* runtime/spec/sent_compare.h - Compares the files of one path of a Compose project three ways: as they
 * were last sent, as the project has them, and as the volume has them. Pure.
 *
 * A change that only the project has is carried out. A change in the volume is never undone. The
 * client compares first, as if the volume were unchanged, and sends only what passes. The node
 * compares again when a task starts.
 *
 * The project may also run on the user's computer, and its files do not say who has changed them.
 * Only that tie is broken by names and contents; such a change is in doubt, and is not carried out. */
#ifndef RUNTIME_SPEC_SENT_COMPARE_H
#define RUNTIME_SPEC_SENT_COMPARE_H

#include <stddef.h>

#include "base/attr.h"
#include "base/slice.h"
#include "base/text/digest.h"

/* The entry of an image, beside its files, that says how to apply them: docs/formats/stack.md. */
#define SENT_RULES_ENTRY "rules"
#define SENT_LACKED      "the project lacks it" /* ends the reason why a file was not deleted */
#define SENT_CHANGED     "the application has changed it" /* the reason of a conflict */
#define SENT_DELETED     "the application has deleted it"
#define SENT_START_LEN   4096 /* the bytes that sent_is_binary() wants */

/* Stored in images, so the numbers never change. Each level includes the doubts of those before it. */
enum sent_caution {
    SENT_TRUSTED = 0, /* the user has said that all changes are theirs */
    /* A file of a database is in doubt. Once one has changed, so is all but hand-written files. */
    SENT_PLAIN = 1,
    /* A conflict counts like a changed database. A new kind of file is in doubt below a folder in
     * which the application writes, and so is the deletion of a binary file. */
    SENT_NEAR_DATA = 2,
    /* A new kind of file or a deletion is always in doubt, and so is each change where the application writes. */
    SENT_IN_DATA = 3,
};

enum sent_verdict { SENT_LEAVE, SENT_WRITE, SENT_DELETE, SENT_CONFLICT, SENT_DOUBT };

/* One file or link. The digests are only compared; "" means that there is no such file. */
struct sent_entry {
    char *path; /* such as "/a/b"; "" if the path is a single file */
    struct digest sent, project, volume;
    bool is_binary;
    enum sent_verdict verdict;
};

/* It starts as zeros. */
struct sent_entries {
    struct sent_entry *items;
    size_t count, cap;
};

/* Copies `path`. The result is valid until the next call. NULL: no memory. */
struct sent_entry *sent_entries_add(struct sent_entries *list, const char *path);
/* Needs the order that sent_compare() leaves. NULL: there is none. */
const struct sent_entry *sent_entries_find(const struct sent_entries *list, const char *path);
void sent_entries_clear(struct sent_entries *list);

/* Sorts the entries by path, and sets their verdicts.  -ENOMEM */
NODISCARD int sent_compare(struct sent_entries *list, enum sent_caution caution);

/* Whether a file that begins with `start` is no text. UTF-16 is known by its byte order mark. */
bool sent_is_binary(struct slice start);
/* Whether the name is that of a picture, font, document or program, which is binary but no database. */
bool sent_is_asset(const char *path);
/* Whether the name is that of a database's journal, which fits only the database beside it. */
bool sent_is_journal(const char *path);
/* Whether the name is that of a file that people write, such as settings or code. */
bool sent_is_hand_written(const char *path);

#endif /* RUNTIME_SPEC_SENT_COMPARE_H */
