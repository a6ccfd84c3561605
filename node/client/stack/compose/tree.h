/* node/client/stack/compose/tree.h - Holds the values of compose files as a tree, each with the file and
 * line that it comes from.
 *
 * Scalars stay text: only their key decides whether "010" is a number. All values live in the arena
 * of a struct compose. */
#ifndef NODE_CLIENT_STACK_COMPOSE_TREE_H
#define NODE_CLIENT_STACK_COMPOSE_TREE_H

#include "base/buf.h"
#include "base/collections/arena.h"
#include "base/errmsg.h"
#include "base/units.h"

#define COMPOSE_MEMORY_MAX   (64 * MIB) /* of all files, with their aliases expanded */
#define COMPOSE_FILE_LEN_MAX (4 * MIB)
#define COMPOSE_TEXT_MAX     (8 * MIB) /* of one decoded file, or one value */
#define COMPOSE_DEPTH_MAX    32        /* of values, variables, `extends` and `include` */
#define COMPOSE_ENTRIES_MAX  4096      /* of one list or mapping */
#define COMPOSE_FILES_MAX    4096      /* read for one project */

/* Everything outside of this folder. Paths are absolute, or "-" for standard input. */
struct compose_host {
    const char *dir; /* the working directory */
    void *ctx;
    int (*read_file)(void *ctx, const char *path, struct buf *out); /* appends its bytes */
    void (*warn)(void *ctx, const char *text);
};

struct compose {
    struct compose_host host;
    struct arena arena;
    size_t expanded_len; /* what the arena would hold if copies did not share their texts */
    size_t file_count;
    struct errmsg why; /* of every error in this folder: "FILE:LINE: KEY: cause" */
};

struct compose_origin {
    const char *file; /* for messages */
    const char *dir;  /* that relative paths start from */
    size_t line;      /* from 1; 0: the command line */
};

enum compose_kind { COMPOSE_NULL, COMPOSE_TEXT, COMPOSE_LIST, COMPOSE_MAP };
enum compose_tag { COMPOSE_MERGE, COMPOSE_OVERRIDE, COMPOSE_RESET }; /* none, !override, !reset */

struct compose_value {
    enum compose_kind kind;
    enum compose_tag tag;
    struct compose_origin origin;
    const char *key;  /* an entry of a list has the list's key */
    const char *text; /* "" unless COMPOSE_TEXT */
    struct compose_value *first, *last, *next;
    size_t count;
    bool is_plain; /* a scalar without quotes and variables: YAML may take it for a number */
    bool is_used;  /* for the reader of the tree, to find the keys that it has left out */
};

/* Accepts NULL. */
#define COMPOSE_EACH(entry, parent) \
    for (struct compose_value *entry = compose_first(parent); entry != NULL; entry = entry->next)

static inline struct compose_value *compose_first(const struct compose_value *parent)
{
    return parent == NULL ? NULL : parent->first;
}

void compose_init(struct compose *c, const struct compose_host *host);
void compose_deinit(struct compose *c);

/* A message about `v`. compose_refuse() returns ERR_INVALID. */
int compose_refuse(struct compose *c, const struct compose_value *v, const char *format, ...)
    PRINTF_LIKE(3, 4);
void compose_warn(struct compose *c, const struct compose_value *v, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* Reads the text file that `v` refers to, as text_decode() does. Messages call it `name`.
 *   -ENOENT and others */
NODISCARD int compose_read_text(struct compose *c, const struct compose_value *v, const char *path,
                                const char *name, struct buf *out);

/* Passes if `v` is absent, null, or of that kind.  ERR_INVALID */
NODISCARD int compose_expect(struct compose *c, const struct compose_value *v,
                             enum compose_kind kind);
/* Leaves *out unchanged if `v` is absent or null.  ERR_INVALID */
NODISCARD int compose_flag(struct compose *c, const struct compose_value *v, bool *out);

/* NULL, or "": `map` is NULL, is not a mapping, or lacks the key. */
struct compose_value *compose_get(const struct compose_value *map, const char *key);
const char *compose_get_text(const struct compose_value *map, const char *key);
struct compose_value *compose_remove(struct compose_value *map, const char *key);

/* These return NULL at a limit, and have set `why`. A new value has the origin and key of `like`. */
struct compose_value *compose_new(struct compose *c, enum compose_kind kind,
                                  const struct compose_value *like);
struct compose_value *compose_copy(struct compose *c, const struct compose_value *v);
char *compose_copy_text(struct compose *c, const char *text, size_t len);
/* `path` as seen from `dir`, absolute and without "." and "..". */
char *compose_path(struct compose *c, const char *dir, const char *path);

/* `entry` must not be in use in another parent. NULL stands for the error of a function above. In a
 * mapping it replaces the entry with its key.  ERR_INVALID, ERR_TOO_LARGE */
NODISCARD int compose_add(struct compose *c, struct compose_value *parent,
                          struct compose_value *entry);
/* Adds copies of `key` and `text` (NULL: null) to a mapping, with the origin of `like`. */
NODISCARD int compose_add_text(struct compose *c, struct compose_value *map,
                               const struct compose_value *like, struct slice key,
                               const char *text);

#endif /* NODE_CLIENT_STACK_COMPOSE_TREE_H */
