/* Builds an image from each bind-mounted path that the user has changed, and names the changes. */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/text/cluster_registry.h"
#include "node/client/cli/client/upload_watch.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/shortfall.h"
#include "node/client/stack/build/checkout.h"
#include "node/client/stack/build/path_changes.h"
#include "node/client/stack/build/path_images.h"
#include "node/client/stack/build/request.h"
#include "node/client/stack/file/paths.h"
#include "node/client/stack/plan/copy_lines.h"
#include "node/client/stack/plan/diff.h"
#include "node/client/stack/plan/progress.h"
#include "runtime/spec/sent_text.h"

#define NAMED_FILES_MAX 20 /* in one list; all deleted files are named */

struct sending {
    struct stack_api *api;
    const char *stack, *repository, *source;
    const char *path; /* as the user knows it */
    json_t *root;
    struct fingerprint checkout;
    bool is_dry;
};

/* --- Long copies */

/* The size that the path had when it got its volume; 0 if it has none. */
static uint64_t first_size(const struct sending *s)
{
    return (uint64_t)number_at(s->root, "Bytes");
}

/* Returns `lines`, or NULL in a dry run, whose output is only the changes. */
static struct copy_lines *shown(const struct sending *s, struct copy_lines *lines)
{
    return s->is_dry ? NULL : lines;
}

static int read_path(const struct sending *s, struct context_path p, struct copy_lines *lines,
                     int tar_fd, struct fingerprint *out, struct errmsg *why)
{
    p.lines = shown(s, lines);
    return context_read_path(&p, tar_fd, out, why);
}

static json_t *list_path(const struct sending *s, const json_t *sent, bool is_data,
                         struct errmsg *why)
{
    /* A later deploy reads an unknown part of the files. */
    struct copy_lines lines =
        copy_lines_begin(s->path, "listing", sent == NULL ? first_size(s) : 0);

    return checkout_list(&(struct checkout_query){ s->source, at(s->root, "Hollow"), sent, is_data,
                                                   shown(s, &lines) },
                         why);
}

/* The node does not tell how far it has unpacked the files. */
static void on_sent(void *ctx, uint64_t sent)
{
    struct copy_lines *lines = ctx;

    if (sent >= lines->total) {
        lines->verb = "the node is unpacking it";
        lines->done = lines->said_done = lines->total;
    }
    copy_lines_add(lines, MAX(MIN(sent, lines->total), lines->done) - lines->done);
}

static bool upload(const struct sending *s, int fd, const char *name, bool is_used_once)
{
    struct copy_lines lines;
    struct stat st;
    bool is_good;

    if (fstat(fd, &st) < 0)
        return stack_report("temporary file: %s", strerror(errno));
    lines = copy_lines_begin(s->path, "sending", (uint64_t)st.st_size);
    client_watch_uploads(s->api->client, on_sent, &lines);
    is_good = build_request_quietly(s->api, fd, name, is_used_once);
    client_watch_uploads(s->api->client, NULL, NULL);
    return is_good;
}

static void on_waiting(void *lines, UNUSED uint64_t sent)
{
    copy_lines_add(lines, 0);
}

static bool share(const struct sending *s, const char *name, const json_t *digest, uint64_t bytes)
{
    struct copy_lines lines = copy_lines_begin(s->path, "other managers are fetching it", bytes);
    bool is_good;

    lines.done = lines.said_done = bytes;
    client_watch_uploads(s->api->client, on_waiting, &lines);
    is_good = build_share(s->api, name, digest);
    client_watch_uploads(s->api->client, NULL, NULL);
    return is_good;
}

/* --- Images */

/* Opens a temporary file, by default in /var/tmp. Many systems keep /tmp in RAM, which may be too
 * small for the packed files. */
FILE *stack_open_scratch_file(void)
{
    struct path name = path_of("%.3000s/shoal-XXXXXX", str_or(getenv("TMPDIR"), "/var/tmp"));
    const int fd = mkstemp(name.text);
    FILE *file;

    if (fd < 0)
        return tmpfile();
    (void)unlink(name.text);
    file = fdopen(fd, "w+");
    if (file == NULL)
        fd_close(fd);
    return file;
}

static bool build(const struct sending *s, const struct context_path *p, const char *name,
                  uint64_t bytes, bool is_used_once)
{
    struct copy_lines lines = copy_lines_begin(s->path, "packing", bytes);
    FILE *context = stack_open_scratch_file();
    struct fingerprint packed;
    struct errmsg why;
    bool is_good = false;

    if (context == NULL)
        (void)stack_report("cannot create a temporary file: %s", strerror(errno));
    else if (read_path(s, *p, &lines, fileno(context), &packed, &why) < 0)
        (void)stack_report("%s", why.text);
    else if (strcmp(packed.text, strrchr(name, ':') + 1) != 0)
        (void)stack_report("bind-mounted path %s has changed during the deploy. Stop the program "
                           "that writes to that path, and deploy again",
                           s->path);
    else
        is_good = upload(s, fileno(context), name, is_used_once);
    if (context != NULL)
        (void)fclose(context); /* deletes it */
    return is_good;
}

static bool report_unreadable(const struct errmsg *why)
{
    return stack_report("%s. A service bind-mounts that path, so the user who deploys the stack "
                        "must be able to read it",
                        why->text);
}

/* Names the image in that `member` of the root. */
static bool send_image(const struct sending *s, const struct context_path *p, const char *member)
{
    struct copy_lines lines =
        copy_lines_begin(s->path, "reading", p->packed == NULL ? first_size(s) : 0);
    json_auto_t *name = NULL, *digest = NULL;
    struct fingerprint fingerprint;
    struct errmsg why;

    if (read_path(s, *p, &lines, -1, &fingerprint, &why) < 0)
        return report_unreadable(&why);
    name = json_sprintf("%s:%s", s->repository, fingerprint.text);
    /* Reuse the last deploy's image if the files are unchanged. Look the image up by digest,
     * because a node that fetched it from another node may lack the tag. */
    if (stack_is_same_tag(text_at(s->root, member), text_at(name, "")))
        digest = stack_api_own_digest(s->api, text_at(s->root, member));
    if (digest != NULL)
        return true;
    digest = stack_api_own_digest(s->api, text_at(name, ""));
    if (digest == NULL && !s->is_dry) {
        stack_say(s->path, "sending");
        if (!build(s, p, text_at(name, ""), lines.done, strcmp(member, "Whole") == 0))
            return stack_report(
                "cannot send bind-mounted path %s to the cluster; no service was changed", s->path);
        if ((digest = stack_api_digest(s->api, text_at(name, ""))) == NULL)
            return stack_report(
                "the files of bind-mounted path %s were sent to the cluster in an image, but "
                "looking up that image afterwards failed. Deploy again. %s",
                s->path, s->api->why);
    }
    spec_put(s->root, member,
             digest == NULL ? json_incref(name)
                            : json_sprintf("%s@%s", text_at(name, ""), text_at(digest, "")));
    return s->is_dry || share(s, text_at(name, ""), digest, lines.done);
}

static bool send_whole(const struct sending *s, const char *member)
{
    json_auto_t *rules = json_pack("{s:s}", "Sender", s->checkout.text);

    return send_image(s,
                      &(struct context_path){
                          .path = s->source, .hollow = at(s->root, "Hollow"), .rules = rules },
                      member);
}

/* Adds the "Bytes" of a file of the earlier image to its entry. */
static bool fetch_file(const struct sending *s, const char *file, json_t *entry)
{
    json_auto_t *name = sent_text_of_path(path_of(".%s", file).text), *answer = NULL;
    char *escaped = client_escape(s->api->client, text_at(name, "")), *bytes = NULL;
    const bool is_read =
        escaped != NULL && exit_of(stack_api_try(s->api, "GET", "images", text_at(s->root, "Image"),
                                                 path_of("/files?content=%.4000s", escaped).text,
                                                 NULL, &answer)) == EXIT_OK;
    const char *text = text_at(answer, "Content");
    size_t len = 0;
    const bool is_good = is_read && (bytes = malloc(strlen(text) + 1)) != NULL &&
                         sodium_base642bin((uint8_t *)bytes, strlen(text) + 1, text, strlen(text),
                                           NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL) == 0 &&
                         json_object_set_new(entry, "Bytes", json_stringn_nocheck(bytes, len)) == 0;

    free(bytes);
    free(escaped);
    return is_good ||
           stack_report("cannot keep %s%s, which only the cluster has: %s. Copy the file "
                        "into this checkout, and deploy again",
                        s->path, file, s->api->why);
}

static bool send_changes(const struct sending *s, const struct path_versions *v,
                         const json_t *changes)
{
    json_int_t bytes = 0;

    EACH_FIELD (e, at(changes, "Packed"))
        bytes += number_at(json_object_get(v->local, e.key), "Size");
    if (bytes > (json_int_t)PATH_BYTES_MAX)
        return stack_report("the changes of %s have more than %d GiB, which is too much to send "
                            "with a deploy. Use `shoal cp`, and add `paths: {\"%s\": data}` to "
                            "x-shoal",
                            s->path, (int)(PATH_BYTES_MAX / GIB), s->path);
    EACH_FIELD (e, at(changes, "Fetched")) {
        if (number_at(e.value, "Size") > 0 && *text_at(e.value, "Digest") != '\0' &&
            *text_at(e.value, "Link") == '\0' && !fetch_file(s, e.key, e.value))
            return false;
    }
    return send_image(s,
                      &(struct context_path){ .path = s->source,
                                              .hollow = at(s->root, "Hollow"),
                                              .packed = at(changes, "Packed"),
                                              .packs_git = !path_is_data(v->caution),
                                              .added = at(changes, "Fetched"),
                                              .rules = at(changes, "Rules") },
                      "Image");
}

/* --- Output */

/* Returns "./a/b, ./a/c and 7 more". */
static struct path names_of(const struct sending *s, const json_t *files)
{
    const size_t count = json_array_size(files);
    struct path all = { "" };
    size_t i = 0;

    for (; i < MIN(count, NAMED_FILES_MAX) && strlen(all.text) < 2000; i++)
        all = path_of("%.2000s%s%.500s%.1000s", all.text, i == 0 ? "" : ", ", s->path,
                      text_at(json_array_get(files, i), ""));
    return i == count ? all : path_of("%.3600s and %zu more", all.text, count - i);
}

static void print_changes(const struct sending *s, const json_t *changes)
{
    if (at(changes, "Written") != NULL)
        printable_printf(stdout, "~ changed in the project: %s\n",
                         names_of(s, at(changes, "Written")).text);
    EACH_ITEM (file, at(changes, "Deleted"))
        printable_printf(stdout, "- file %s%s is no longer in the project, and is deleted%s\n",
                         s->path, text_at(file.value, ""),
                         at(s->root, "Volume") == NULL ? ""
                                                       : " unless the application has changed it");
}

static void warn_of_unsent(const struct sending *s, const json_t *changes)
{
    (void)fflush(stdout);
    if (at(changes, "Spared") != NULL && !text_is(s->root, "Use", "data"))
        (void)stack_report(
            "note: the cluster keeps %s, which this checkout lacks and has not sent. "
            "To delete such a file, deploy once with it and then without",
            names_of(s, at(changes, "Spared")).text);
    if (at(changes, "Doubted") != NULL)
        (void)stack_report(
            "warning: these changes are not sent, because they may come from an application that "
            "has run in your copy of the project: %s. If they are yours, add `paths: {\"%s\": "
            "settings}` to x-shoal, or copy single files with `shoal cp`. If no change of %s "
            "should "
            "ever be sent, use `data` instead of `settings`",
            names_of(s, at(changes, "Doubted")).text, s->path, s->path);
}

/* The user may have moved the data into a subfolder, which the volume has not seen. */
static bool check_new_parts(const struct sending *s, const json_t *changes)
{
    EACH_ITEM (part, at(s->root, "NewParts")) {
        EACH_ITEM (file, at(changes, "Doubted")) {
            if (paths_below(text_at(file.value, ""), text_at(part.value, "")) != NULL)
                return stack_report(
                    "a service now mounts %s%s, where your copy has files of data that are not "
                    "sent, "
                    "such as %s%s; nothing was changed. If you have moved them there, move them in "
                    "the volume too, with `shoal exec`. Then add `paths: {\"%s\": data}` to "
                    "x-shoal",
                    s->path, text_at(part.value, ""), s->path, text_at(file.value, ""), s->path);
        }
    }
    return true;
}

/* --- Comparing */

/* Without the list of the sent files, only a whole version can be sent. */
static bool send_uncompared(const struct sending *s, const char *why)
{
    if (json_is_true(at(s->root, "Sends"))) {
        const struct path had = path_of("%s", text_at(s->root, "Image"));

        if (!send_whole(s, "Image"))
            return false;
        spec_put(s->root, "Whole", NULL);
        if (!stack_is_same_tag(had.text, text_at(s->root, "Image")))
            (void)stack_report("warning: the services lose the files of %s that your copy lacks, "
                               "and this manager cannot list them: %s",
                               s->path, why);
        return true;
    }
    (void)stack_report(
        "warning: no change of %s is sent, because this manager cannot list the files "
        "that were sent before: %s. Use another manager, or `shoal cp`",
        s->path, why);
    shortfall_note("the cluster may lack an edit of yours; see the warning above");
    return true;
}

static bool send_compared(const struct sending *s, const json_t *sent)
{
    struct path_versions v = { .sent = sent,
                               .checkout = s->checkout.text,
                               .caution = (enum sent_caution)number_at(s->root, "Caution"),
                               .is_read_only = at(s->root, "Volume") == NULL };
    struct errmsg why;
    json_auto_t *lacking = NULL, *ignored = NULL, *changes = NULL;
    json_auto_t *local = list_path(s, sent, path_is_data(v.caution), &why);

    if (local == NULL && json_is_true(at(s->root, "Sends")))
        return report_unreadable(&why);
    if (local == NULL)
        return !stack_report("warning: no change of %s is sent: %s. If only the application writes "
                             "there, add `paths: {\"%s\": data}` to x-shoal",
                             s->path, why.text, s->path);
    v.local = local;
    lacking = path_changes_lacking(&v);
    ignored = checkout_ignored(s->source, lacking);
    v.ignored = ignored;
    if ((changes = path_changes_decide(&v)) == NULL)
        return stack_report("out of memory");
    if (!check_new_parts(s, changes))
        return false;
    warn_of_unsent(s, changes);
    if (at(changes, "Differs") == NULL)
        return true;
    print_changes(s, changes);
    return send_changes(s, &v, changes);
}

/* Spares the node from reading all files of the image. */
static bool is_as_first_sent(const struct sending *s)
{
    struct copy_lines lines = copy_lines_begin(s->path, "reading", first_size(s));
    json_auto_t *digest = NULL;
    struct fingerprint now;

    if (!json_is_true(at(s->root, "Sends")) ||
        read_path(s, (struct context_path){ s->source, .hollow = at(s->root, "Hollow") }, &lines,
                  -1, &now, &(struct errmsg){ "" }) < 0 ||
        !stack_is_same_tag(text_at(s->root, "Image"),
                           path_of("%s:%s", s->repository, now.text).text))
        return false;
    digest = stack_api_own_digest(s->api, text_at(s->root, "Image"));
    return digest != NULL;
}

/* --- Large folders of data */

static bool can_fill_once(const struct sending *s)
{
    return text_is(s->root, "Use", "data") && at(s->root, "Name") == NULL &&
           number_at(s->root, "Bytes") >= (json_int_t)PATH_RESENT_BYTES_MAX;
}

/* The cluster keeps a path's image for as long as a revision names it. So that of a large folder
 * only lists most files, like the image of an update, and another one fills the volume. */
static bool send_first(const struct sending *s)
{
    json_auto_t *local = NULL, *changes = NULL;
    struct errmsg why;

    if (!can_fill_once(s))
        return send_whole(s, "Image");
    local = list_path(s, NULL, /*is_data=*/true, &why);
    if (local == NULL)
        return report_unreadable(&why);
    if ((changes = path_changes_first(local, s->checkout.text)) == NULL)
        return stack_report("out of memory");
    if (at(changes, "Rules.Kept") == NULL)
        return send_whole(s, "Image");
    return send_whole(s, "Whole") &&
           send_changes(s, &(struct path_versions){ .local = local, .caution = SENT_IN_DATA },
                        changes);
}

/* Sends the folder again if its volume is new, and the image that has filled the former one is gone. */
static bool renew_whole(const struct sending *s)
{
    const char *name = text_at(s->root, "Volume");
    json_auto_t *volume = NULL, *digest = NULL;
    struct path_facts facts;
    int status;

    if (at(s->root, "Whole") == NULL)
        return true;
    status = stack_api_try(s->api, "GET", "cluster/volumes", name, "", NULL, &volume);
    if (status != HTTP_NOT_FOUND && !stack_api_check(s->api, status, name))
        return false;
    if (json_is_true(at(volume, "Filled")))
        return true;
    digest = stack_api_own_digest(s->api, text_at(s->root, "Whole"));
    if (digest != NULL)
        return true;
    facts = stack_path_examine(s->source, NULL);
    /* A checkout from Git may have only the few files of the folder that are not ignored. */
    if (facts.kind == PATH_FOLDER && facts.bytes <= PATH_BYTES_MAX &&
        facts.bytes >= (uint64_t)number_at(s->root, "Bytes") / 2)
        return send_whole(s, "Whole");
    (void)stack_report("warning: the cluster no longer has the first files of %s, and your copy "
                       "%s. If the volume %s is empty, its services do not start. To begin with "
                       "other files, remove the stack and that volume first",
                       s->path,
                       facts.bytes > PATH_BYTES_MAX ? "is too large to send" : "lacks most of them",
                       name);
    return true;
}

/* Puts the paths and targets that are not UTF-8 among the others. */
static void decode_paths(json_t *sent)
{
    sent_text_decode_keys(spec_at(sent, "Rules.Kept"));
    sent_text_decode_keys(spec_at(sent, "Rules.Senders"));
    EACH_FIELD (e, at(sent, "HexEntries")) {
        struct path path = { "" };

        if (sodium_hex2bin((uint8_t *)path.text, sizeof(path.text) - 1, e.key, strlen(e.key), NULL,
                           NULL, NULL) == 0)
            (void)json_object_set_nocheck(json_object_get(sent, "Entries"), path.text, e.value);
    }
    EACH_FIELD (e, at(sent, "Entries")) {
        if (at(e.value, "HexLink") != NULL)
            (void)json_object_set_new(e.value, "Link",
                                      sent_text_to_path(text_at(e.value, "HexLink")));
    }
}

static bool send_path(const struct sending *s)
{
    /* A fresh one does not limit the time, which a large image needs. */
    struct stack_api patient = { .client = s->api->client };
    const char *image = text_at(s->root, "Image");
    json_auto_t *sent = NULL;
    int status;

    if (!renew_whole(s))
        return false;
    if (at(s->root, "Caution") == NULL)
        return !json_is_true(at(s->root, "Sends")) || send_first(s);
    if (*image == '\0')
        return send_compared(s, NULL);
    if (is_as_first_sent(s))
        return true;
    status = stack_api_try(&patient, "GET", "images", image, "/files", NULL, &sent);
    decode_paths(sent);
    return status >= 0 &&
           (exit_of(status) == EXIT_OK ? send_compared(s, sent) : send_uncompared(s, patient.why));
}

bool stack_send_paths(struct stack_api *api, const char *stack, json_t *roots, bool is_dry)
{
    const struct cluster_repository repository =
        cluster_repository_of(path_of("%s" PROJECT_FILES_SUFFIX, stack).text);

    EACH_FIELD (root, roots) {
        if (!send_path(&(struct sending){ .api = api,
                                          .stack = stack,
                                          .repository = repository.text,
                                          .source = root.key,
                                          .path = text_at(root.value, "Path"),
                                          .root = root.value,
                                          .checkout = checkout_id(root.key),
                                          .is_dry = is_dry }))
            return false;
    }
    return true;
}
