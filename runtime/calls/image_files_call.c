/* The call of image_files.h: a job that walks the image's unpacked layer. */
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/utf8.h"
#include "runtime/container/job.h"
#include "runtime/image_files.h"
#include "runtime/spec/sent_text.h"
#include "runtime/volume/sent_image.h"

struct files_job {
    struct job job;
    char name[REFERENCE_LEN_MAX + 1];
    const char *top;
    struct path at;      /* the entry being visited */
    size_t top_len;      /* of the part of `at` that is not reported */
    struct path content; /* "": all entries are described */
    json_t *answer, *entries;
    runtime_files_done done;
    void *owner;
};

static int read_content(struct files_job *j)
{
    const int variant = sodium_base64_VARIANT_ORIGINAL;
    struct buf bytes;
    char *text;
    size_t cap;
    int rc;

    buf_init(&bytes, IMAGE_FILE_LEN_MAX);
    rc = file_read(AT_FDCWD, j->at.text, &bytes);
    cap = sodium_base64_encoded_len(bytes.len, variant);
    text = rc < 0 ? NULL : malloc(cap);
    if (rc == 0 &&
        (text == NULL ||
         json_object_set_new(j->answer, "Content",
                             json_string(sodium_bin2base64(
                                 text, cap, bytes.len == 0 ? (const uint8_t *)"" : bytes.ptr,
                                 bytes.len, variant))) < 0))
        rc = -ENOMEM;
    free(text);
    buf_deinit(&bytes);
    return rc;
}

/* JSON cannot hold a path that is not UTF-8. Its hexadecimal form could be taken for a path, so that
 * has a list of its own. Takes `entry`. */
static void add_entry(struct files_job *j, const char *path, json_t *entry)
{
    char hex[2 * sizeof(j->at.text)];

    if (utf8_is_valid(slice_of_str(path))) {
        (void)json_object_set_new(j->entries, path, entry);
        return;
    }
    if (json_object_get(j->answer, "HexEntries") == NULL)
        (void)json_object_set_new(j->answer, "HexEntries", json_object());
    (void)json_object_set_new(json_object_get(j->answer, "HexEntries"),
                              sodium_bin2hex(hex, sizeof(hex), (const uint8_t *)path, strlen(path)),
                              entry);
}

static int describe(struct files_job *j, int dir_fd, const char *name)
{
    const char *path = j->at.text + j->top_len;
    struct path link = { "" };
    struct sent_file f;
    const int rc = sent_file_read(dir_fd, name, path, &f);

    if (rc < 0)
        return rc;
    if (S_ISLNK(f.st.st_mode) && readlinkat(dir_fd, name, link.text, sizeof(link.text) - 1) < 0)
        return -errno;
    add_entry(j, path,
              json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:b, s:o}", "Digest", f.digest.text, "Size",
                        (json_int_t)f.st.st_size, "Mode", (json_int_t)f.st.st_mode, "UID",
                        (json_int_t)f.st.st_uid, "GID", (json_int_t)f.st.st_gid, "Time",
                        (json_int_t)f.st.st_mtime, "IsBinary", f.is_binary,
                        utf8_is_valid(slice_of_str(link.text)) ? "Link" : "HexLink",
                        sent_text_of_path(link.text)));
    return 0;
}

static int visit(void *job, int dir_fd, const char *name)
{
    struct files_job *j = job;
    const size_t len = strlen(j->at.text), room = sizeof(j->at.text) - len;
    const char *path = j->at.text + j->top_len, *wanted = j->content.text + 1;
    struct stat st;
    int rc = 0;

    if ((size_t)snprintf(j->at.text + len, room, "/%s", name) >= room)
        return -ENAMETOOLONG;
    if (lstat(j->at.text, &st) < 0)
        return -errno;
    if (json_object_size(j->entries) + json_object_size(json_object_get(j->answer, "HexEntries")) ==
        IMAGE_FILES_MAX)
        return ERR_TOO_LARGE;
    if (j->content.text[0] == '\0')
        rc = describe(j, dir_fd, name);
    else if (S_ISREG(st.st_mode) && strcmp(path, wanted) == 0)
        rc = read_content(j);
    if (rc == 0 && S_ISDIR(st.st_mode) &&
        (j->content.text[0] == '\0' || strncmp(path, wanted, strlen(path)) == 0))
        rc = dir_each(j->at.text, visit, j);
    j->at.text[len] = '\0';
    return rc;
}

static int read_layer(struct files_job *j, const struct digest *version)
{
    const int fd = open(j->at.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    json_t *rules = NULL;
    int rc = fd < 0 ? -errno : j->content.text[0] == '\0' ? sent_rules_read(fd, &rules) : 0;

    j->entries = json_object();
    j->answer = json_pack("{s:s, s:o, s:o*}", "Version", version->text, "Entries", j->entries,
                          "Rules", rules);
    j->top_len = strlen(j->at.text) + 1 + strlen(j->top);
    if (rc == 0)
        rc = j->answer == NULL ? -ENOMEM : visit(j, fd, j->top);
    fd_close(fd);
    return rc == 0 && j->content.text[0] != '\0' && json_object_get(j->answer, "Content") == NULL
               ? ERR_NOT_FOUND
               : rc;
}

static int run(struct job *job)
{
    struct files_job *j = CONTAINER_OF(job, struct files_job, job);
    struct digest version;
    struct image image;
    int rc = image_resolve(&job->rt->images, j->name, &image, &job->errmsg);

    if (rc < 0)
        return rc;
    version = image.manifest;
    rc = image_only_layer(&job->rt->images, &image, &j->at, &job->errmsg);
    image_deinit(&image);
    if (rc < 0)
        return rc;
    rc = read_layer(j, &version);
    return rc < 0
               ? errmsg_system(&job->errmsg, rc, "cannot read the files of image %.300s", j->name)
               : 0;
}

static void report(struct job *job)
{
    struct files_job *j = CONTAINER_OF(job, struct files_job, job);

    j->done(j->owner, job->err, job_message(job), j->answer);
    json_decref(j->answer);
    free(j);
}

void runtime_image_files(struct runtime *rt, const char *name, const char *top, const char *content,
                         runtime_files_done done, void *owner)
{
    struct files_job *j = job_new(rt, sizeof(*j), run, report);
    json_auto_t *path = sent_text_to_path(content);

    /* A longer name or path is not found. */
    (void)snprintf(j->name, sizeof(j->name), "%s", name);
    (void)snprintf(j->content.text, sizeof(j->content.text), "%s",
                   str_or(json_string_value(path), content));
    j->top = top;
    j->done = done;
    j->owner = owner;
    job_start(&j->job, POOL_SLOW);
}
