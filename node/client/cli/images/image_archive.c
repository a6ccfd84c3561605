/* Manifests may come after their layers, so the first pass reads only them and the configs. */
#include "node/client/cli/images/image_archive.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/units.h"
#include "node/client/cli/client/calls.h"

#define DOCUMENT_LEN_MAX  (4 * MIB)
#define DOCUMENTS_LEN_MAX (32 * MIB) /* the layers of later ones are sent */

struct thinning {
    struct archive *in, *out;
    json_t *documents; /* member -> its JSON */
    size_t documents_len;
    json_t *layers; /* member -> its diff id */
    const json_t *known;
    struct thinned_archive result;
    struct errmsg *f;
    char piece[64 * KIB];
};

static int unreadable(struct thinning *t)
{
    return errmsg_set(t->f, ERR_MALFORMED, "cannot read the archive: %s; is it complete?",
                      str_or(archive_error_string(t->in), "not a tar"));
}

static int unwritable(struct thinning *t)
{
    return errmsg_set(t->f, -EIO, "cannot write to a temporary file: %s",
                      strerror(archive_errno(t->out)));
}

static const char *plain_name(const char *name)
{
    return strncmp(str_or_empty(name), "./", 2) == 0 ? name + 2 : str_or_empty(name);
}

static int each_member(struct thinning *t, int fd,
                       int (*visit)(struct thinning *t, struct archive_entry *entry))
{
    struct archive_entry *entry;
    int got, rc = 0;

    if (lseek(fd, 0, SEEK_SET) < 0)
        return errmsg_set(t->f, ERR_MALFORMED, "the archive must be a file, not a pipe");
    t->in = archive_read_new();
    if (t->in == NULL)
        return errmsg_system(t->f, -ENOMEM, "archive");
    (void)archive_read_support_filter_gzip(t->in);
    (void)archive_read_support_filter_zstd(t->in);
    (void)archive_read_support_filter_xz(t->in);
    (void)archive_read_support_filter_bzip2(t->in);
    (void)archive_read_support_format_tar(t->in);
    got = archive_read_open_fd(t->in, fd, sizeof(t->piece));
    while (rc == 0 && (got == ARCHIVE_OK || got == ARCHIVE_WARN)) {
        got = archive_read_next_header(t->in, &entry);
        if (got == ARCHIVE_OK || got == ARCHIVE_WARN)
            rc = visit(t, entry);
    }
    if (rc == 0 && got != ARCHIVE_EOF)
        rc = unreadable(t);
    (void)archive_read_free(t->in);
    return rc;
}

/* --- Which members are layers */

static int read_document(struct thinning *t, struct archive_entry *entry)
{
    struct buf text;
    la_ssize_t n = 0;
    json_t *json;

    buf_init(&text, MIN(DOCUMENT_LEN_MAX, DOCUMENTS_LEN_MAX - t->documents_len));
    while (buf_error(&text) == 0 && (n = archive_read_data(t->in, t->piece, sizeof(t->piece))) > 0)
        buf_put(&text, t->piece, (size_t)n);
    json = n == 0 && text.len > 0 ? json_loadb((const char *)text.ptr, text.len, 0, NULL) : NULL;
    if (json_object_set_new(t->documents, plain_name(archive_entry_pathname(entry)), json) == 0)
        t->documents_len += text.len;
    buf_deinit(&text);
    return n < 0 ? unreadable(t) : 0;
}

static void note_layer(struct thinning *t, const char *config, size_t index, const char *member)
{
    const json_t *diff_ids = at(json_object_get(t->documents, config), "rootfs.diff_ids");

    (void)json_object_set(t->layers, member, json_array_get(diff_ids, index));
}

struct blob_name {
    char text[128];
};

static struct blob_name blob_of(const json_t *descriptor)
{
    const char *colon = strchr(text_at(descriptor, "digest"), ':');
    struct blob_name name;

    (void)snprintf(name.text, sizeof(name.text), "blobs/sha256/%s", colon == NULL ? "" : colon + 1);
    return name;
}

static void find_layers(struct thinning *t)
{
    EACH_ITEM (image, json_object_get(t->documents, "manifest.json")) {
        EACH_ITEM (layer, at(image.value, "Layers"))
            note_layer(t, plain_name(text_at(image.value, "Config")), layer.index,
                       plain_name(text_at(layer.value, "")));
    }
    EACH_FIELD (m, t->documents) {
        EACH_ITEM (layer, at(m.value, "layers"))
            note_layer(t, blob_of(at(m.value, "config")).text, layer.index,
                       blob_of(layer.value).text);
    }
}

/* --- The copy */

static int copy_member(struct thinning *t, struct archive_entry *entry)
{
    const char *diff_id =
        json_string_value(json_object_get(t->layers, plain_name(archive_entry_pathname(entry))));
    la_ssize_t n;

    if (diff_id != NULL && json_object_get(t->known, diff_id) != NULL) {
        t->result.layers_left_out++;
        return 0;
    }
    t->result.layers_kept += diff_id != NULL;
    if (archive_write_header(t->out, entry) < ARCHIVE_WARN)
        return unwritable(t);
    while ((n = archive_read_data(t->in, t->piece, sizeof(t->piece))) > 0) {
        if (archive_write_data(t->out, t->piece, (size_t)n) < 0)
            return unwritable(t);
        t->result.bytes += (uint64_t)n;
    }
    return n < 0 ? unreadable(t) : 0;
}

static int copy(struct thinning *t, int from_fd, int to_fd)
{
    int rc;

    if (archive_write_set_format_gnutar(t->out) != ARCHIVE_OK ||
        archive_write_open_fd(t->out, to_fd) != ARCHIVE_OK)
        return unwritable(t);
    rc = each_member(t, from_fd, copy_member);
    return rc == 0 && archive_write_close(t->out) != ARCHIVE_OK ? unwritable(t) : rc;
}

int image_archive_thin(int from_fd, const json_t *known, int to_fd, struct thinned_archive *out,
                       struct errmsg *f)
{
    json_auto_t *documents = json_object(), *layers = json_object();
    struct thinning t = {
        .out = archive_write_new(), .documents = documents, .layers = layers, .known = known, .f = f
    };
    int rc = t.out == NULL ? errmsg_system(f, -ENOMEM, "archive")
                           : each_member(&t, from_fd, read_document);

    if (rc == 0) {
        find_layers(&t);
        rc = copy(&t, from_fd, to_fd);
    }
    (void)archive_write_free(t.out);
    if (rc == 0)
        *out = t.result;
    return rc;
}
