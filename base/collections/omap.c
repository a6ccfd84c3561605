/* AVL tree: the heights of a node's two subtrees differ by at most one, so depth stays below
 * 1.45 log2(count). After an insertion or removal rebalance() walks from the changed place to
 * the root, mending heights and rotating where they differ by two.
 *
 * A search in a large tree waits for memory at most of its levels. So each node points to the next
 * one, and a large map also has a hash table of shortcuts to its nodes. A key whose bucket is full
 * goes to one of the next few. If those are full too, it gets no shortcut, and the tree is searched
 * as well. Keys that collide therefore do little harm, and the hash needs no secret seed. */
#include "base/collections/omap.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

#define SHORTCUTS_FROM  32 /* keys */
#define BUCKETS_MIN     16
#define BUCKET_LEN      5  /* makes a bucket as long as a cache line */
#define BUCKET_LOAD_MAX 3  /* keys on average; about one key in twenty then finds its bucket full */
#define PROBES_MAX      16 /* buckets that a key may use */

enum side { LEFT, RIGHT };

struct omap_node {
    struct omap_node *parent;
    struct omap_node *child[2];
    struct omap_node *next; /* in the order of keys */
    void *value;
    int height; /* of the subtree; a leaf has 1 */
    uint32_t key_len;
    uint8_t key[];
};

struct bucket {
    uint32_t hashes[BUCKET_LEN];
    uint32_t passed; /* keys that found this bucket full, and are in a later one */
    struct omap_node *nodes[BUCKET_LEN]; /* NULL: the place is free */
};

struct omap_shortcuts {
    size_t count; /* of buckets; a power of two */
    size_t used;  /* keys that have a shortcut */
    struct bucket buckets[];
};

void omap_init(struct omap *m)
{
    *m = (struct omap){ 0 };
}

static struct omap_node *outermost(struct omap_node *n, enum side side)
{
    while (n != NULL && n->child[side] != NULL)
        n = n->child[side];
    return n;
}

void omap_deinit(struct omap *m)
{
    for (struct omap_node *n = outermost(m->root, LEFT), *next; n != NULL; n = next) {
        next = n->next;
        free(n);
    }
    free(m->shortcuts);
    omap_init(m);
}

/* Big-endian, so that words are ordered as their bytes are. */
static inline uint64_t word_at(const uint8_t *p)
{
    return (uint64_t)p[0] << 56 | (uint64_t)p[1] << 48 | (uint64_t)p[2] << 40 |
           (uint64_t)p[3] << 32 | (uint64_t)p[4] << 24 | (uint64_t)p[5] << 16 |
           (uint64_t)p[6] << 8 | p[7];
}

/* Keys are short: a call of memcmp() would cost more than this. */
static inline int compare(struct slice a, struct slice b)
{
    size_t common = MIN(a.len, b.len), i = 0;

    for (; i + 8 <= common; i += 8) {
        uint64_t x = word_at(a.ptr + i), y = word_at(b.ptr + i);

        if (x != y)
            return x < y ? -1 : 1;
    }
    for (; i < common; i++)
        if (a.ptr[i] != b.ptr[i])
            return a.ptr[i] - b.ptr[i];
    return (a.len > b.len) - (a.len < b.len);
}

struct slice omap_key(const struct omap_node *n)
{
    return slice_of(n->key, n->key_len);
}

void *omap_value(const struct omap_node *n)
{
    return n->value;
}

bool omap_has_prefix(const struct omap_node *n, struct slice prefix)
{
    return n->key_len >= prefix.len && compare(slice_of(n->key, prefix.len), prefix) == 0;
}

/* --- Shortcuts */

static uint64_t mix(uint64_t hash, uint64_t word)
{
    hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

static uint32_t hash_of(struct slice key)
{
    uint64_t hash = key.len, rest = 0;
    size_t i = 0;

    for (; i + 8 <= key.len; i += 8)
        hash = mix(hash, word_at(key.ptr + i));
    for (; i < key.len; i++)
        rest = rest << 8 | key.ptr[i];
    return (uint32_t)mix(hash, rest);
}

/* Returns the bucket that a key with this hash tries after `probe` full buckets. */
static struct bucket *bucket_of(struct omap_shortcuts *s, uint32_t hash, size_t probe)
{
    return &s->buckets[(hash + probe) & (s->count - 1)];
}

/* Returns the place that points to the node of `key`, or NULL if the key has no shortcut. */
static struct omap_node **find_shortcut(const struct omap *m, struct slice key)
{
    const uint32_t hash = m->shortcuts == NULL ? 0 : hash_of(key);

    for (size_t probe = 0; m->shortcuts != NULL && probe < PROBES_MAX; probe++) {
        struct bucket *b = bucket_of(m->shortcuts, hash, probe);

        for (size_t i = 0; i < BUCKET_LEN; i++)
            if (b->hashes[i] == hash && b->nodes[i] != NULL &&
                compare(key, omap_key(b->nodes[i])) == 0)
                return &b->nodes[i];
        if (b->passed == 0)
            break;
    }
    return NULL;
}

/* Does nothing if all buckets that the key may use are full. */
static void add_shortcut(struct omap_shortcuts *s, uint32_t hash, struct omap_node *n)
{
    for (size_t probe = 0; probe < PROBES_MAX; probe++) {
        struct bucket *b = bucket_of(s, hash, probe);

        for (size_t i = 0; i < BUCKET_LEN; i++) {
            if (b->nodes[i] != NULL)
                continue;
            b->hashes[i] = hash;
            b->nodes[i] = n;
            s->used++;
            while (probe-- > 0)
                bucket_of(s, hash, probe)->passed++;
            return;
        }
    }
}

static void remove_shortcut(struct omap_shortcuts *s, struct slice key, struct omap_node **place)
{
    const struct bucket *own =
        &s->buckets[(size_t)((char *)place - (char *)s->buckets) / sizeof(*own)];
    const uint32_t hash = hash_of(key);

    for (size_t probe = 0; bucket_of(s, hash, probe) != own; probe++)
        bucket_of(s, hash, probe)->passed--;
    *place = NULL;
    s->used--;
}

/* Moves the shortcuts to a table of `count` buckets. If the map has a table already, the hashes
 * come from that table, because reading every node would stall the caller for long. If memory runs
 * out, the old table stays. */
static void resize_shortcuts(struct omap *m, size_t count)
{
    struct omap_shortcuts *old = m->shortcuts;
    struct omap_shortcuts *s = calloc(1, sizeof(*s) + count * sizeof(s->buckets[0]));

    if (s == NULL)
        return;
    s->count = count;
    m->shortcuts = s;
    if (old == NULL) {
        for (struct omap_node *n = outermost(m->root, LEFT); n != NULL; n = n->next)
            add_shortcut(s, hash_of(omap_key(n)), n);
        return;
    }
    for (const struct bucket *b = old->buckets; b < old->buckets + old->count; b++)
        for (size_t i = 0; i < BUCKET_LEN; i++)
            if (b->nodes[i] != NULL)
                add_shortcut(s, b->hashes[i], b->nodes[i]);
    free(old);
}

/* Keeps the table in proportion to the keys. The thresholds for growing and shrinking are far
 * apart, so that adding and removing one key in turn does not resize it each time. */
static void fit_shortcuts(struct omap *m)
{
    const size_t buckets = m->shortcuts == NULL ? 0 : m->shortcuts->count;

    if (m->count < SHORTCUTS_FROM / 2) {
        free(m->shortcuts);
        m->shortcuts = NULL;
    } else if (m->count >= SHORTCUTS_FROM && m->count > buckets * BUCKET_LOAD_MAX) {
        resize_shortcuts(m, MAX(2 * buckets, (size_t)BUCKETS_MIN));
    } else if (m->count < buckets / 2) {
        resize_shortcuts(m, buckets / 2);
    }
}

bool omap_has_shortcut(const struct omap *m, struct slice key)
{
    return find_shortcut(m, key) != NULL;
}

/* --- The tree */

static int height(const struct omap_node *n)
{
    return n == NULL ? 0 : n->height;
}

static void mend_height(struct omap_node *n)
{
    n->height = 1 + MAX(height(n->child[LEFT]), height(n->child[RIGHT]));
}

/* Replaces `old` by `n` (may be NULL) in the tree. */
static void replace_in_parent(struct omap *m, struct omap_node *old, struct omap_node *n)
{
    struct omap_node *p = old->parent;

    if (p == NULL)
        m->root = n;
    else
        p->child[p->child[RIGHT] == old] = n;
    if (n != NULL)
        n->parent = p;
}

/* Lifts the child on `side` above `n` and returns it. */
static struct omap_node *lift(struct omap *m, struct omap_node *n, enum side side)
{
    struct omap_node *up = n->child[side];
    struct omap_node *middle = up->child[!side];

    replace_in_parent(m, n, up);
    up->child[!side] = n;
    n->parent = up;
    n->child[side] = middle;
    if (middle != NULL)
        middle->parent = n;
    mend_height(n);
    mend_height(up);
    return up;
}

static void rebalance(struct omap *m, struct omap_node *n)
{
    for (; n != NULL; n = n->parent) {
        int lean = height(n->child[RIGHT]) - height(n->child[LEFT]);
        enum side heavy = lean > 0 ? RIGHT : LEFT;
        const int before = n->height;

        mend_height(n);
        if (lean < -1 || lean > 1) {
            if (height(n->child[heavy]->child[!heavy]) > height(n->child[heavy]->child[heavy]))
                (void)lift(m, n->child[heavy], !heavy); /* only its place changes */
            n = lift(m, n, heavy);
        }
        if (n->height == before) /* then nothing changes for the ancestors */
            return;
    }
}

/* Returns the node before `n` by the shape of the tree, or NULL if `n` is the first. */
static struct omap_node *previous(struct omap_node *n)
{
    if (n->child[LEFT] != NULL)
        return outermost(n->child[LEFT], RIGHT);
    while (n->parent != NULL && n->parent->child[LEFT] == n)
        n = n->parent;
    return n->parent;
}

/* The node of a key, or NULL and where it belongs: *out_parent and *out_side. */
static struct omap_node *find(const struct omap *m, struct slice key, struct omap_node **out_parent,
                              enum side *out_side)
{
    struct omap_node *n = m->root;

    *out_parent = NULL;
    *out_side = LEFT;
    while (n != NULL) {
        int order = compare(key, omap_key(n));

        if (order == 0)
            return n;
        *out_parent = n;
        *out_side = order < 0 ? LEFT : RIGHT;
        n = n->child[*out_side];
    }
    return NULL;
}

/* Adds a leaf for `key` where find() has said that it belongs. Returns NULL without memory. */
static struct omap_node *hang(struct omap *m, struct slice key, struct omap_node *parent,
                              enum side side)
{
    struct omap_node *n = key.len > INT32_MAX ? NULL : malloc(sizeof(*n) + key.len), *before;

    if (n == NULL)
        return NULL;
    *n = (struct omap_node){ .parent = parent, .height = 1, .key_len = (uint32_t)key.len };
    if (key.len > 0)
        memcpy(n->key, key.ptr, key.len);
    if (parent == NULL)
        m->root = n;
    else
        parent->child[side] = n;
    before = previous(n);
    n->next = before == NULL ? parent : before->next;
    if (before != NULL)
        before->next = n;
    m->count++;
    rebalance(m, parent);
    return n;
}

int omap_set(struct omap *m, struct slice key, void *value)
{
    struct omap_node **shortcut = find_shortcut(m, key), *parent, *n;
    enum side side;

    CHECK(value != NULL);
    if (shortcut != NULL) {
        (*shortcut)->value = value;
        return 0;
    }
    n = find(m, key, &parent, &side);
    if (n == NULL)
        n = hang(m, key, parent, side);
    if (n == NULL)
        return -ENOMEM;
    n->value = value;
    if (m->shortcuts != NULL)
        add_shortcut(m->shortcuts, hash_of(key), n);
    fit_shortcuts(m);
    return 0;
}

const struct omap_node *omap_find(const struct omap *m, struct slice key)
{
    struct omap_node **shortcut = find_shortcut(m, key), *parent;
    enum side side;

    if (shortcut != NULL)
        return *shortcut;
    if (m->shortcuts != NULL && m->shortcuts->used == m->count) /* every key has a shortcut */
        return NULL;
    return find(m, key, &parent, &side);
}

void *omap_get(const struct omap *m, struct slice key)
{
    const struct omap_node *n = omap_find(m, key);

    return n == NULL ? NULL : n->value;
}

size_t omap_depth(const struct omap *m, struct slice key)
{
    size_t depth = 0;

    for (const struct omap_node *n = m->root; n != NULL; depth++) {
        int order = compare(key, omap_key(n));

        if (order == 0)
            return depth + 1;
        n = n->child[order < 0 ? LEFT : RIGHT];
    }
    return depth;
}

/* Removes `n` from the tree. With two children its successor, which has no left child, takes
 * its place: nodes move, contents do not, so other nodes that callers hold stay valid. */
static void unhang(struct omap *m, struct omap_node *n)
{
    struct omap_node *changed = n->parent; /* the lowest node whose subtree changed */
    struct omap_node *before = previous(n), *heir = n->next;

    if (before != NULL)
        before->next = n->next;
    if (n->child[LEFT] == NULL || n->child[RIGHT] == NULL) {
        replace_in_parent(m, n, n->child[LEFT] != NULL ? n->child[LEFT] : n->child[RIGHT]);
        rebalance(m, changed);
        return;
    }
    changed = heir->parent == n ? heir : heir->parent;
    replace_in_parent(m, heir, heir->child[RIGHT]);
    replace_in_parent(m, n, heir);
    heir->height = n->height; /* rebalance() may stop before it reaches the heir */
    for (int side = LEFT; side <= RIGHT; side++) {
        heir->child[side] = n->child[side];
        if (heir->child[side] != NULL)
            heir->child[side]->parent = heir;
    }
    rebalance(m, changed);
}

void *omap_remove(struct omap *m, struct slice key)
{
    struct omap_node **shortcut = find_shortcut(m, key), *parent;
    enum side side;
    struct omap_node *n = shortcut != NULL ? *shortcut : find(m, key, &parent, &side);
    void *value;

    if (n == NULL)
        return NULL;
    if (shortcut != NULL)
        remove_shortcut(m->shortcuts, key, shortcut);
    value = n->value;
    unhang(m, n);
    free(n);
    m->count--;
    fit_shortcuts(m);
    return value;
}

const struct omap_node *omap_lower_bound(const struct omap *m, struct slice key)
{
    const struct omap_node *n = m->root;
    const struct omap_node *best = NULL;

    while (n != NULL) {
        if (compare(omap_key(n), key) >= 0) {
            best = n;
            n = n->child[LEFT];
        } else {
            n = n->child[RIGHT];
        }
    }
    return best;
}

const struct omap_node *omap_first(const struct omap *m)
{
    return outermost(m->root, LEFT);
}

const struct omap_node *omap_next(const struct omap_node *n)
{
    const struct omap_node *next = n->next;

    /* Prefetch the node after the next, so that it loads while the caller works. */
    if (next != NULL && next->next != NULL)
        __builtin_prefetch(next->next);
    return next;
}
