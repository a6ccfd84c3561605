/* Lists and hashes the local files of a path, and runs `git check-ignore`. */
#include "node/client/stack/build/checkout.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "node/client/stack/build/path_changes.h"
#include "node/client/stack/file/stack.h"
#include "node/client/stack/plan/copy_lines.h"

#define GIT_WAIT_MS 60000

/* --- Files */

struct file_walk {
    const struct checkout_query *q;
    json_t *entries;
    struct path at; /* the entry being visited; after an error, the one that failed */
    size_t top_len; /* of the part of `at` that is not listed */
};

/* The digests must equal those of sent_file_read() on the nodes, which are all little-endian. */
static void hash_part(crypto_hash_sha256_state *state, const char *text)
{
    const uint64_t len = strlen(text);
    uint8_t bytes[sizeof(len)];

    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)(len >> 8 * i);
    (void)crypto_hash_sha256_update(state, bytes, sizeof(bytes)); /* cannot fail */
    (void)crypto_hash_sha256_update(state, (const uint8_t *)text, len);
}

static int hash_file(const struct file_walk *l, crypto_hash_sha256_state *state,
                     bool *out_is_binary)
{
    const int fd = open(l->at.text, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    uint8_t piece[16 * KIB];
    ssize_t n = -1;
    int rc;

    for (bool is_start = true; fd >= 0 && (n = read(fd, piece, sizeof(piece))) > 0;
         is_start = false) {
        if (is_start)
            *out_is_binary = sent_is_binary(slice_of(piece, MIN((size_t)n, SENT_START_LEN)));
        (void)crypto_hash_sha256_update(state, piece, (size_t)n);
        copy_lines_add(l->q->lines, (uint64_t)n);
    }
    rc = n < 0 ? err_errno() : 0;
    fd_close(fd);
    return rc;
}

static int hash_link(const char *name, crypto_hash_sha256_state *state)
{
    struct path target = { "" };

    if (readlink(name, target.text, sizeof(target.text) - 1) < 0)
        return err_errno();
    hash_part(state, target.text);
    return 0;
}

static int add_digest(const struct file_walk *l, const struct stat *st, json_t *entry)
{
    const char *path = l->at.text + l->top_len;
    const json_t *was = json_object_get(at(l->q->sent, "Entries"), path);
    uint8_t hash[crypto_hash_sha256_BYTES];
    struct digest d = { "sha256:" };
    crypto_hash_sha256_state state;
    bool is_binary = false;
    int rc;

    if (was == NULL)
        was = json_object_get(at(l->q->sent, "Rules.Kept"), path);
    if (l->q->is_data && st->st_size > (off_t)PATH_SMALL_FILE_LEN &&
        number_at(was, "Size") == st->st_size && number_at(was, "Time") == st->st_mtime) {
        spec_put(entry, "Digest", json_string(text_at(was, "Digest")));
        return 0;
    }
    (void)crypto_hash_sha256_init(&state);
    hash_part(&state, path);
    rc = S_ISLNK(st->st_mode) ? hash_link(l->at.text, &state) : hash_file(l, &state, &is_binary);
    (void)crypto_hash_sha256_final(&state, hash);
    (void)sodium_bin2hex(d.text + strlen(d.text), DIGEST_HEX_LEN + 1, hash, sizeof(hash));
    spec_put(entry, "Digest", json_string(d.text));
    spec_put(entry, "IsBinary", json_boolean(is_binary));
    return rc;
}

static int list_child(void *walk, int dir_fd, const char *name);

/* Sockets, pipes and devices are left out. */
static int list_entry(struct file_walk *l)
{
    struct stat st;
    json_t *entry;

    if (lstat(l->at.text, &st) < 0)
        return errno == ENOENT ? 0 : err_errno();
    if (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode))
        return 0;
    entry = json_pack("{s:I, s:I, s:I, s:I, s:b}", "Size", (json_int_t)st.st_size, "Mode",
                      (json_int_t)st.st_mode, "UID", (json_int_t)st.st_uid, "GID",
                      (json_int_t)st.st_gid, "IsOwn", st.st_uid == getuid());
    if (json_object_set_new_nocheck(l->entries, l->at.text + l->top_len, entry) < 0)
        return -ENOMEM;
    return S_ISDIR(st.st_mode) ? dir_each(l->at.text, list_child, l) : add_digest(l, &st, entry);
}

static bool is_hollow(const struct file_walk *l)
{
    EACH_ITEM (folder, l->q->hollow) {
        if (text_is(folder.value, "", l->at.text + l->top_len + 1))
            return true;
    }
    return false;
}

static int list_child(void *walk, UNUSED int dir_fd, const char *name)
{
    struct file_walk *l = walk;
    const size_t len = strlen(l->at.text), room = sizeof(l->at.text) - len;
    int rc = 0;

    if ((size_t)snprintf(l->at.text + len, room, "/%s", name) >= room)
        return -ENAMETOOLONG;
    if (!is_hollow(l) && (l->q->is_data || strcmp(name, ".git") != 0))
        rc = list_entry(l);
    if (rc == 0)
        l->at.text[len] = '\0';
    return rc;
}

/* A hollow folder and those above it are packed even if the project lacks them. */
static void list_hollows(const struct file_walk *l)
{
    EACH_ITEM (folder, l->q->hollow) {
        const struct path path = path_of("/%s/", text_at(folder.value, ""));

        for (const char *slash = path.text; (slash = strchr(slash + 1, '/')) != NULL;) {
            const struct path above = path_of("%.*s", (int)(slash - path.text), path.text);
            json_t *was = json_object_get(at(l->q->sent, "Entries"), above.text);

            if (json_object_get(l->entries, above.text) == NULL)
                (void)json_object_set_new(l->entries, above.text,
                                          was != NULL ? json_incref(was)
                                                      : json_pack("{s:i}", "Mode", S_IFDIR));
        }
    }
}

json_t *checkout_list(const struct checkout_query *q, struct errmsg *why)
{
    json_auto_t *entries = json_object();
    char *real = realpath(q->source, NULL);
    int rc = real == NULL ? err_errno() : 0;
    struct file_walk l = { q, entries, path_of("%s", real == NULL ? q->source : real), 0 };

    free(real);
    l.top_len = strlen(l.at.text);
    if (rc == 0)
        rc = list_entry(&l);
    if (rc < 0) {
        errmsg_system(why, rc, "cannot read %.400s", l.at.text);
        return NULL;
    }
    list_hollows(&l);
    return json_incref(entries);
}

/* --- Git */

/* Looks for `name` in `dir` and in the folders above it. */
static bool find_above(const char *dir, const char *name, struct stat *out)
{
    for (size_t len = strlen(dir); len > 0;) {
        if (stat(path_of("%.*s/%s", (int)len, dir, name).text, out) == 0)
            return true;
        while (len > 0 && dir[--len] != '/')
            continue;
    }
    return false;
}

struct fingerprint checkout_id(const char *source)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    struct stat clone = { 0 };
    char host[256] = "";
    struct fingerprint id;
    struct path all;

    (void)gethostname(host, sizeof(host) - 1);
    (void)find_above(source, ".git/description", &clone); /* Git writes it only once */
    all = path_of("%s %llu %lld %.3000s", host, (unsigned long long)clone.st_ino,
                  (long long)clone.st_mtime, source);
    (void)crypto_hash_sha256(hash, (const uint8_t *)all.text, strlen(all.text));
    (void)sodium_bin2hex(id.text, sizeof(id.text), hash, sizeof(id.text) / 2);
    return id;
}

/* Appends the ignored paths to `out`, each as "./a/b" and a NUL. */
static bool ask_git(const char *source, const json_t *paths, struct buf *out)
{
    const char *const argv[] = {
        "sh", "-c", "exec git -C \"$1\" check-ignore -z --stdin 2>/dev/null", "sh", source, NULL
    };
    FILE *input = tmpfile();
    int status = 0;
    bool is_good;

    if (input == NULL)
        return false;
    EACH_ITEM (path, paths)
        (void)fprintf(input, ".%s%c", text_at(path.value, ""), '\0');
    is_good = fflush(input) == 0 && lseek(fileno(input), 0, SEEK_SET) == 0 &&
              process_run(argv, NULL, fileno(input), GIT_WAIT_MS, out, &status) == 0 &&
              WIFEXITED(status) && WEXITSTATUS(status) <= 1;
    (void)fclose(input); /* deletes it */
    return is_good;
}

json_t *checkout_ignored(const char *source, const json_t *paths)
{
    json_t *ignored = json_object();
    struct buf said;
    struct stat st;
    size_t at = 0;
    bool has_answer;

    if (json_array_size(paths) == 0)
        return ignored;
    buf_init(&said, 256 * MIB);
    has_answer = ask_git(source, paths, &said);
    if (!has_answer && !find_above(source, ".gitignore", &st))
        paths = NULL;
    /* Git answers in the order of the question. */
    EACH_ITEM (path, paths) {
        const struct path asked = path_of(".%s", text_at(path.value, ""));
        const size_t len = strlen(asked.text) + 1;
        const bool is_next = said.len - at >= len && memcmp(said.ptr + at, asked.text, len) == 0;

        at += is_next ? len : 0;
        if (is_next || !has_answer)
            (void)json_object_set_new_nocheck(ignored, asked.text + 1, json_true());
    }
    buf_deinit(&said);
    return ignored;
}
