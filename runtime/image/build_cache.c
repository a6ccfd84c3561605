/* An entry is in one of these states. Only pruning frees it, and only while it has no users.
 *
 *     being made (locked) -> complete -> saved
 *            '-> forgotten <---'----------'        it has failed, or was replaced */
#include "runtime/image/build_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "base/utf8.h"
#include "runtime/host/tree.h"

#define CANCEL_CHECK_NS (100 * NS_PER_MS)

FIELDS_ENUM_DEFINE(cache_kind, CACHE_KINDS);
FIELDS_DEFINE(cache_record, CACHE_RECORD_FIELDS);
FIELDS_DEFINE(build_record, BUILD_RECORD_FIELDS);

static struct cache_entry *entry_at(struct list *link)
{
    return CONTAINER_OF(link, struct cache_entry, link);
}

static void entry_free(struct cache_entry *e)
{
    fields_deinit(&cache_record_type, &e->record);
    free(e);
}

static bool is_known(const struct build_cache *c, const struct cache_entry *e)
{
    return omap_get(&c->by_key, slice_of_str(e->record.key)) == e;
}

static void forget(struct build_cache *c, const struct cache_entry *e)
{
    if (is_known(c, e))
        (void)omap_remove(&c->by_key, slice_of_str(e->record.key));
}

void build_cache_init(struct build_cache *c, struct layer_store *layers)
{
    *c = (struct build_cache){ .layers = layers, .completions = 1, .flushed = 1 };
    CHECK(uv_mutex_init(&c->mutex) == 0 && uv_cond_init(&c->unlocked) == 0);
    list_init(&c->entries);
}

void build_cache_deinit(struct build_cache *c)
{
    LIST_EACH_SAFE (link, &c->entries)
        entry_free(entry_at(link));
    omap_deinit(&c->by_key);
    free(c->notes);
    uv_cond_destroy(&c->unlocked);
    uv_mutex_destroy(&c->mutex);
}

/* --- Records. The time of a record's file is that of its last use. */

static int read_record(const char *path, struct cache_record *out)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, 4 * KIB);
    rc = file_read(AT_FDCWD, path, &bytes);
    if (rc == 0)
        rc = fields_decode(&cache_record_type, buf_slice(&bytes), out, NULL);
    buf_deinit(&bytes);
    return rc;
}

/* A record that a crash has torn is dropped. */
static int load_entry(void *cache, UNUSED int dir_fd, const char *name)
{
    struct build_cache *c = cache;
    const struct path path = layer_record_path(c->layers, leading_uint(name));
    struct cache_entry *e, *twin;
    struct stat st;

    if (stat(path.text, &st) < 0 || (e = calloc(1, sizeof(*e))) == NULL)
        return 0;
    *e = (struct cache_entry){ .number = leading_uint(name),
                               .completion = 1,
                               .is_saved = true,
                               .used = st.st_mtim.tv_sec * (wall_ns)NS_PER_S + st.st_mtim.tv_nsec };
    if (read_record(path.text, &e->record) < 0) {
        layer_discard(c->layers, e->number);
        entry_free(e);
        return 0;
    }
    list_push_back(&c->entries, &e->link);
    twin = omap_get(&c->by_key, slice_of_str(e->record.key));
    return twin != NULL && twin->record.created > e->record.created
               ? 0
               : omap_set(&c->by_key, slice_of_str(e->record.key), e);
}

/* Locks also if it fails. */
static int lock_and_load(struct build_cache *c)
{
    uv_mutex_lock(&c->mutex);
    if (c->notes != NULL)
        return 0;
    c->notes = calloc(CACHE_NOTES, sizeof(*c->notes));
    return c->notes == NULL ? -ENOMEM : dir_each(c->layers->dir.text, load_entry, c);
}

static int write_record(struct build_cache *c, struct cache_entry *e)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, 4 * KIB);
    rc = fields_encode(&cache_record_type, &e->record, &bytes, NULL);
    if (rc == 0)
        rc = file_write(layer_record_path(c->layers, e->number).text, buf_slice(&bytes), 0600);
    buf_deinit(&bytes);
    e->is_saved = rc == 0;
    return rc;
}

int build_cache_save(struct build_cache *c, struct errmsg *f)
{
    uint64_t last;
    bool is_flushed;
    int rc = 0;

    uv_mutex_lock(&c->mutex);
    last = c->completions;
    is_flushed = c->flushed == last;
    uv_mutex_unlock(&c->mutex);
    if (!is_flushed && (rc = layer_store_sync(c->layers, f)) < 0)
        return rc;
    uv_mutex_lock(&c->mutex);
    c->flushed = MAX(c->flushed, last);
    LIST_EACH (link, &c->entries)
        if (rc == 0 && !entry_at(link)->is_saved && entry_at(link)->completion != 0 &&
            entry_at(link)->completion <= last)
            rc = write_record(c, entry_at(link));
    uv_mutex_unlock(&c->mutex);
    return rc < 0 ? errmsg_system(f, rc, "the build cache") : 0;
}

/* --- Use */

static int add_entry(struct build_cache *c, const struct cache_request *q, const struct digest *key,
                     struct cache_entry **out)
{
    struct cache_entry *e = calloc(1, sizeof(*e));
    uint8_t random[ID_RANDOM_LEN];
    char description[257];
    int rc;

    if (e == NULL)
        return -ENOMEM;
    randombytes_buf(random, sizeof(random));
    (void)snprintf(description, sizeof(description), "%s", q->description);
    utf8_repair(description);
    e->record = (struct cache_record){ .id = id_from_random(random),
                                       .kind = q->kind,
                                       .created = clock_wall_exact() };
    rc = str_set(&e->record.key, key->text) < 0 || str_set(&e->record.description, description) < 0
             ? -ENOMEM
             : layer_make(c->layers, &e->number);
    if (rc < 0) {
        entry_free(e);
        return rc;
    }
    list_push_back(&c->entries, &e->link);
    *out = e;
    return omap_set(&c->by_key, slice_of_str(key->text), e) < 0 ? -ENOMEM : 1;
}

int build_cache_take(struct build_cache *c, const struct cache_request *q, struct cache_entry **out)
{
    struct digest key = q->key;
    struct cache_entry *e = NULL;
    int rc = lock_and_load(c);

    while (rc == 0 && q->access != CACHE_FRESH &&
           (e = omap_get(&c->by_key, slice_of_str(key.text))) != NULL && e->is_locked) {
        if (q->access == CACHE_PRIVATE)
            key = digest_of(slice_of_str(key.text));
        else if (atomic_load(q->cancel))
            rc = ERR_CLOSED;
        else
            (void)uv_cond_timedwait(&c->unlocked, &c->mutex, CANCEL_CHECK_NS);
    }
    if (rc == 0 && e == NULL)
        rc = add_entry(c, q, &key, &e);
    if (rc >= 0 && e != NULL) {
        e->users++;
        e->is_locked = rc == 1 || q->access != CACHE_SHARED;
        *out = e;
    }
    uv_mutex_unlock(&c->mutex);
    return rc;
}

int build_cache_complete(struct build_cache *c, struct cache_entry *e)
{
    uint64_t bytes = 0;
    int rc = e->record.kind == CACHE_STEP ? layer_measure(c->layers, e->number, &bytes) : 0;

    if (rc < 0)
        return rc;
    uv_mutex_lock(&c->mutex);
    e->record.bytes = bytes;
    c->completions += e->record.kind == CACHE_STEP; /* the others need no flush */
    e->completion = c->completions;
    uv_mutex_unlock(&c->mutex);
    return 0;
}

void build_cache_unlock(struct build_cache *c, struct cache_entry *e)
{
    uv_mutex_lock(&c->mutex);
    e->is_locked = false;
    if (e->completion == 0)
        forget(c, e);
    uv_cond_broadcast(&c->unlocked);
    uv_mutex_unlock(&c->mutex);
}

void build_cache_release(struct build_cache *c, struct cache_entry *e)
{
    (void)utimensat(AT_FDCWD, layer_record_path(c->layers, e->number).text, NULL,
                    0); /* if it is saved */
    uv_mutex_lock(&c->mutex);
    e->users--;
    e->used = clock_wall_exact();
    e->needs_measuring = e->record.kind != CACHE_STEP;
    uv_mutex_unlock(&c->mutex);
}

void build_cache_forget(struct build_cache *c, const struct cache_entry *e)
{
    uv_mutex_lock(&c->mutex);
    forget(c, e);
    uv_mutex_unlock(&c->mutex);
}

struct digest build_cache_diff_id(struct build_cache *c, const struct cache_entry *e)
{
    struct digest id = { "" };

    uv_mutex_lock(&c->mutex);
    IGNORE(digest_parse(slice_of_str(str_or_empty(e->record.diff_id)), &id));
    uv_mutex_unlock(&c->mutex);
    return id;
}

void build_cache_set_diff_id(struct build_cache *c, struct cache_entry *e, const struct digest *id)
{
    uv_mutex_lock(&c->mutex);
    IGNORE(str_set(&e->record.diff_id, id->text)); /* else it is packed again */
    e->is_saved = false;
    uv_mutex_unlock(&c->mutex);
}

static size_t place_of_note(const struct digest *question)
{
    size_t sum = 0;

    for (const char *at = question->text; *at != '\0'; at++)
        sum = (sum * 31 + (uint8_t)*at) % CACHE_NOTES;
    return sum;
}

bool build_cache_recall(struct build_cache *c, const struct digest *question, struct digest *out)
{
    size_t i = place_of_note(question);
    bool is_noted = lock_and_load(c) == 0 && strcmp(c->notes[i].question.text, question->text) == 0;

    if (is_noted)
        *out = c->notes[i].answer;
    uv_mutex_unlock(&c->mutex);
    return is_noted;
}

void build_cache_note(struct build_cache *c, const struct digest *question,
                      const struct digest *answer)
{
    if (lock_and_load(c) == 0) {
        c->notes[place_of_note(question)].question = *question;
        c->notes[place_of_note(question)].answer = *answer;
    }
    uv_mutex_unlock(&c->mutex);
}

/* --- Pruning */

/* Without the lock, so the entry may be gone afterwards. False: none was left to measure. */
static bool measure_next(struct build_cache *c, const atomic_bool *cancel)
{
    uint64_t number = 0, bytes;

    LIST_EACH (link, &c->entries)
        if (entry_at(link)->needs_measuring)
            number = entry_at(link)->number;
    if (number == 0 || atomic_load(cancel))
        return false;
    uv_mutex_unlock(&c->mutex);
    bytes = tree_size(layer_root(c->layers, number).text, cancel);
    uv_mutex_lock(&c->mutex);
    LIST_EACH (link, &c->entries) {
        struct cache_entry *e = entry_at(link);

        if (e->number != number)
            continue;
        e->needs_measuring = false;
        e->record.bytes = bytes;
        if (e->is_saved)
            IGNORE(write_record(c, e)); /* the next build tries again */
    }
    return true;
}

static int describe(struct build_cache *c, const struct cache_entry *e,
                    struct build_record_list *all)
{
    struct build_record *r = LIST_ADD(all);

    if (r == NULL)
        return -ENOMEM;
    *r = (struct build_record){ .is_in_use = e->users > 0,
                                .is_shared = layer_is_named(c->layers, e->number),
                                .size = e->record.bytes,
                                .created = e->record.created,
                                .used = MAX(e->used, e->record.created) };
    return str_set(&r->id, e->record.id.text) < 0 ||
                   str_set(&r->type, enum_text(&cache_kind_names, (int)e->record.kind)) < 0
               ? -ENOMEM
               : str_set(&r->description, e->record.description);
}

static bool is_selected(const struct build_prune *p, const struct cache_entry *e)
{
    return e->users == 0 && e->used <= p->until &&
           (p->id[0] == '\0' || strcmp(p->id, e->record.id.text) == 0) &&
           (p->type[0] == '\0' ||
            strcmp(p->type, enum_text(&cache_kind_names, (int)e->record.kind)) == 0);
}

static int compare_uses(const void *a, const void *b)
{
    const struct cache_entry *const *x = a, *const *y = b;

    return ((*x)->used > (*y)->used) - ((*x)->used < (*y)->used);
}

static int choose(struct build_cache *c, const struct build_prune *p, struct list *out)
{
    struct cache_entry **known = calloc(c->by_key.count + 1, sizeof(*known));
    uint64_t bytes = 0;
    size_t count = 0;

    if (known == NULL)
        return -ENOMEM;
    LIST_EACH (link, &c->entries) {
        struct cache_entry *e = entry_at(link);

        if (e->record.bytes >= p->keep_bytes && is_selected(p, e))
            forget(c, e); /* first, or it would push out all older ones and still not fit */
        if (!is_known(c, e))
            continue;
        known[count++] = e;
        bytes += e->record.bytes;
    }
    qsort(known, count, sizeof(*known), compare_uses);
    for (size_t i = 0;
         i < count && (bytes >= p->keep_bytes || c->by_key.count > BUILD_CACHE_ENTRIES_MAX); i++) {
        if (!is_selected(p, known[i]))
            continue;
        bytes -= known[i]->record.bytes;
        forget(c, known[i]);
    }
    free(known);
    LIST_EACH_SAFE (link, &c->entries) {
        if (entry_at(link)->users > 0 || is_known(c, entry_at(link)))
            continue;
        list_remove(link);
        list_push_back(out, link);
    }
    return 0;
}

int build_cache_prune(struct build_cache *c, const struct build_prune *prune,
                      const atomic_bool *cancel, struct build_record_list *out)
{
    int rc = lock_and_load(c);
    struct list chosen;

    list_init(&chosen);
    while (measure_next(c, cancel))
        continue;
    if (rc == 0 && prune != NULL)
        rc = choose(c, prune, &chosen);
    LIST_EACH (link, prune == NULL ? &c->entries : &chosen)
        if (rc == 0 && out != NULL)
            rc = describe(c, entry_at(link), out);
    uv_mutex_unlock(&c->mutex);
    LIST_EACH_SAFE (link, &chosen) {
        layer_discard(c->layers, entry_at(link)->number);
        entry_free(entry_at(link));
    }
    return rc;
}

/* It also takes no more than it leaves free. */
void build_cache_trim(struct build_cache *c, const atomic_bool *cancel)
{
    struct build_prune limits = { .until = INT64_MAX, .keep_bytes = BUILD_CACHE_BYTES_MAX };
    struct statvfs fs;
    int rc;

    if (statvfs(c->layers->dir.text, &fs) == 0)
        limits.keep_bytes =
            MIN(limits.keep_bytes,
                MIN(fs.f_blocks / BUILD_CACHE_DISK_SHARE, fs.f_bavail) * fs.f_frsize);
    rc = build_cache_prune(c, &limits, cancel, NULL);
    if (rc < 0)
        log_warn("build", "cannot prune the build cache: %s", err_text(rc));
}
