/* These commands begin an upgrade or a reboot of nodes, and show it. The managers do the work. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <sodium.h>

#include "base/err.h"
#include "base/release.h"
#include "base/sys/file.h"
#include "base/version.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/setup/packages.h"

#define SUMS_LEN_MAX (64 * KIB)

static const struct option_def run_options[] = {
    { .name = "stop",
      .kind = OPTION_FLAG,
      .help = "stop the upgrade or reboot in progress once its current nodes are done" },
    { .include = detach_options },
    OPTIONS_END,
};
static const struct option_def upgrade_options[] = {
    { .name = "local",
      .kind = OPTION_FLAG,
      .help = "send this computer's installation as an archive, instead of release files" },
    { .name = "force",
      .kind = OPTION_FLAG,
      .help = "upgrade a node even if one of its services misses a member" },
    { .include = run_options },
    OPTIONS_END,
};
static const struct option_def reboot_options[] = {
    { .name = "all", .kind = OPTION_FLAG, .help = "reboot every node" },
    { .name = "force",
      .letter = 'f',
      .kind = OPTION_FLAG,
      .help = "reboot even if tasks cannot leave a node, a service misses a member, or the cluster "
              "has fewer than three managers" },
    { .include = run_options },
    OPTIONS_END,
};

/* --- Progress */

static int follow(struct invocation *in, const char *action, const char *run)
{
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"),
                          "%s:" OPERATION_CLUSTER ":%s", action, run);
}

static int begin(struct invocation *in, const json_t *request)
{
    json_auto_t *answer = NULL;

    if (exit_of(call(in, "POST", request, &answer, "/maintenance")) != EXIT_OK)
        return EXIT_ERROR;
    (void)puts("asking the nodes; the managers continue if this command is interrupted");
    return follow(in, text_at(request, "Action"), text_at(answer, "Run"));
}

/* Since that run, nodes may have joined, or got another version by hand. */
static bool is_still_true(struct invocation *in, const json_t *run)
{
    const char *target = text_at(run, "TargetVersion");
    json_auto_t *nodes = NULL;
    bool is_true;

    if (strcmp(text_at(run, "State"), "done") != 0 ||
        strcmp(text_at(run, "Action"), "upgrade") != 0)
        return true;
    nodes = get_json(in, "/nodes");
    is_true = nodes != NULL;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *d = at(json_array_get(nodes, i), "Description");
        const char *version = text_at(d, "Engine.EngineVersion");

        if (version[0] == '\0' || strcmp(version, target) == 0)
            continue;
        printable_printf(stdout, "%s: runs %s\n", text_at(d, "Hostname"), version);
        is_true = false;
    }
    (void)fflush(stdout); /* before the error */
    if (nodes != NULL && !is_true)
        printable_printf(
            stderr,
            "shoal: the last upgrade brought all nodes to %s, but some now run another "
            "version; `shoal upgrade FILE..` upgrades the older ones\n",
            target);
    return is_true;
}

/* Also with --stop, whose success is that the run has ended. */
static int follow_last(struct invocation *in, const char *action)
{
    json_auto_t *run = get_json(in, "/maintenance"), *end = NULL;

    if (run == NULL)
        return EXIT_ERROR;
    if (strcmp(text_at(run, "Action"), action) != 0) {
        (void)fprintf(stderr, "shoal: the last upgrade or reboot was not started by `shoal %s`\n",
                      in->command->name);
        return EXIT_ERROR;
    }
    if (!args_flag(&in->args, "stop"))
        return is_still_true(in, run) ? follow(in, action, text_at(run, "Run")) : EXIT_ERROR;
    if (exit_of(call(in, "POST", NULL, NULL, "/maintenance/stop")) != EXIT_OK)
        return EXIT_ERROR;
    (void)follow(in, action, text_at(run, "Run")); /* it says why the run has ended */
    if (args_flag(&in->args, "detach"))
        return EXIT_OK;
    end = get_json(in, "/maintenance");
    return strcmp(text_at(end, "State"), "stopped") == 0 ||
                   strcmp(text_at(end, "State"), "refused") == 0
               ? EXIT_OK
               : EXIT_ERROR;
}

/* --- shoal upgrade */

static const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

static bool read_file(const char *path, struct buf *out)
{
    int rc = file_read(AT_FDCWD, path, out);

    if (rc < 0)
        (void)fprintf(stderr, "shoal: cannot read %s: %s\n", path, err_text(rc));
    return rc == 0;
}

static json_t *file_json(const char *name, const char *sum)
{
    return json_pack("{s:s,s:s+}", "Name", name, "Digest", "sha256:", sum);
}

/* `sums` may be empty. NULL: the error has been printed. */
static json_t *describe_file(const char *path, struct slice sums)
{
    char expected[RELEASE_SUM_CAP], found[RELEASE_SUM_CAP];
    uint8_t sum[crypto_hash_sha256_BYTES];
    struct buf bytes;
    bool is_read;

    if (!release_file_parse(path, &(struct release_file){ 0 })) {
        (void)fprintf(stderr,
                      "shoal: %s is not a release file, such as shoal_VERSION~debian12_amd64.deb "
                      "or shoal-VERSION-linux-x86_64.tar.gz\n",
                      path);
        return NULL;
    }
    buf_init(&bytes, RELEASE_FILE_MAX);
    is_read = read_file(path, &bytes);
    (void)crypto_hash_sha256(sum, bytes.ptr, bytes.len); /* always 0 */
    (void)sodium_bin2hex(found, sizeof(found), sum, sizeof(sum));
    buf_deinit(&bytes);
    if (!is_read)
        return NULL;
    if (sums.len > 0 && (!release_sum(sums, path, expected) || strcmp(expected, found) != 0)) {
        (void)fprintf(stderr, "shoal: %s does not match " RELEASE_SUMS_NAME "; fetch it again\n",
                      path);
        return NULL;
    }
    return file_json(name_of(path), found);
}

static bool upload(struct invocation *in, int fd, const json_t *file)
{
    const char *name = text_at(file, "Name");
    char url[PATH_MAX_LEN];

    (void)printf("sending %s\n", name);
    (void)fflush(stdout); /* people watch it */
    (void)snprintf(url, sizeof(url), "/maintenance/files/%.400s?digest=%s", in_url(in, name).text,
                   text_at(file, "Digest"));
    return exit_of(client_upload(in->client, url, fd, "Content-Type: application/octet-stream")) ==
           EXIT_OK;
}

static bool send_file(struct invocation *in, const char *path, const json_t *file)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool is_sent = fd >= 0 && upload(in, fd, file);

    if (fd < 0)
        (void)fprintf(stderr, "shoal: cannot read %s: %s\n", path, err_text(err_errno()));
    fd_close(fd);
    return is_sent;
}

static bool is_sums(const char *path)
{
    return strcmp(name_of(path), RELEASE_SUMS_NAME) == 0;
}

/* All are checked before the first is sent. */
static bool describe_files(const struct args *a, json_t *files)
{
    struct buf sums;
    bool is_fine = true;

    buf_init(&sums, SUMS_LEN_MAX);
    for (size_t i = 0; i < a->count && is_fine; i++)
        is_fine = !is_sums(a->positional[i]) || read_file(a->positional[i], &sums);
    for (size_t i = 0; i < a->count && is_fine; i++)
        is_fine =
            is_sums(a->positional[i]) ||
            json_array_append_new(files, describe_file(a->positional[i], buf_slice(&sums))) == 0;
    buf_deinit(&sums);
    return is_fine;
}

static bool send_named(struct invocation *in, json_t *files)
{
    bool is_fine = describe_files(&in->args, files);

    for (size_t i = 0, sent = 0; i < in->args.count && is_fine; i++)
        is_fine = is_sums(in->args.positional[i]) ||
                  send_file(in, in->args.positional[i], json_array_get(files, sent++));
    return is_fine;
}

/* A node tells its system only during the run. */
static bool suits_a_processor(const char *name, const json_t *nodes)
{
    struct release_file file;

    if (!release_file_parse(name, &file))
        return false;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (strcmp(text_at(json_array_get(nodes, i), "Description.Platform.Architecture"),
                   file.arch) == 0)
            return true;
    return false;
}

static int fetch_suitable(struct packages *p, const char *place, const json_t *nodes,
                          struct errmsg *why)
{
    int rc = packages_open(p, place, why);
    bool has_one = false;

    for (size_t i = 0; i < p->count && rc == 0; i++)
        if (suits_a_processor(p->names[i], nodes)) {
            has_one = true;
            rc = packages_fetch(p, i, why);
        }
    if (rc < 0 || has_one)
        return rc;
    return errmsg_set(why, ERR_NOT_FOUND,
                      "%s has Shoal %s but not for the CPU architecture of any node", place,
                      p->version);
}

static int pack_own(struct packages *p, struct errmsg *why)
{
    struct release_machine node = { .installed = RELEASE_ARCHIVE };
    struct utsname own = { 0 };
    int rc;

    (void)uname(&own); /* cannot fail */
    (void)snprintf(node.arch, sizeof(node.arch), "%.*s", (int)sizeof(node.arch) - 1, own.machine);
    (void)snprintf(p->version, sizeof(p->version), "%s", shoal_version);
    (void)puts("packing this computer's installation");
    rc = packages_add_own(p, &node, why);
    return rc < 0 ? errmsg_prefix(why, rc, "--local needs `./dev install` or a package here") : 0;
}

/* Sends the files of the folder that is named, or else this computer's installation. */
static bool send_found(struct invocation *in, json_t *files)
{
    json_auto_t *nodes = get_json(in, "/nodes");
    struct packages p = { 0 };
    struct errmsg why;
    bool is_fine;

    if (nodes == NULL)
        return false;
    is_fine = (in->args.count == 0 ? pack_own(&p, &why)
                                   : fetch_suitable(&p, in->args.positional[0], nodes, &why)) == 0;
    if (!is_fine)
        printable_printf(stderr, "shoal: %s\n", why.text);
    for (size_t i = 0; i < p.count && is_fine; i++) {
        json_auto_t *file = file_json(p.names[i], p.files[i].sum);

        if (p.files[i].fd >= 0)
            is_fine = json_array_append(files, file) == 0 && upload(in, p.files[i].fd, file);
    }
    packages_close(&p);
    return is_fine;
}

/* A leader of the last release accepts any higher version. A node that is down takes no part. */
static bool is_next_for_all_nodes(struct invocation *in, const json_t *files)
{
    json_auto_t *nodes = get_json(in, "/nodes");
    struct release_file file = { 0 };

    if (!release_file_parse(text_at(json_array_get(files, 0), "Name"), &file))
        return true; /* the leader refuses such a request */
    EACH_ITEM (node, nodes) {
        const char *version = text_at(node.value, "Description.Engine.EngineVersion");

        if (text_is(node.value, "Status.State", "down") ||
            !release_skips(release_of(version), release_of(file.version)))
            continue;
        printable_printf(stderr,
                         "shoal: node %s: an upgrade from %s to %s would skip a release; upgrade "
                         "to %s first\n",
                         text_at(node.value, "Description.Hostname"), version, file.version,
                         release_name(release_of(version) + 1).text);
        return false;
    }
    return nodes != NULL;
}

static int refuse_stop_with_more(const struct invocation *in)
{
    (void)fprintf(stderr, "shoal: %s: --stop takes no other arguments\n", in->command->name);
    return EXIT_USAGE;
}

static int run_upgrade(struct invocation *in)
{
    json_auto_t *files = json_array(), *request = NULL;
    const bool is_local = args_flag(&in->args, "local");

    if (is_local && in->args.count > 0) {
        (void)fputs("shoal: upgrade: --local takes no files\n", stderr);
        return EXIT_USAGE;
    }
    if (in->args.count == 0 && !is_local)
        return follow_last(in, "upgrade");
    if (args_flag(&in->args, "stop"))
        return refuse_stop_with_more(in);
    if (!(is_local || (in->args.count == 1 && packages_is_folder(in->args.positional[0]))
              ? send_found(in, files)
              : send_named(in, files)) ||
        !is_next_for_all_nodes(in, files))
        return EXIT_ERROR;
    request = json_pack("{s:s,s:O,s:b}", "Action", "upgrade", "Files", files, "Force",
                        args_flag(&in->args, "force"));
    return begin(in, request);
}

/* --- shoal node reboot */

static int run_reboot(struct invocation *in)
{
    bool is_for_all = args_flag(&in->args, "all"), is_forced = args_flag(&in->args, "force");
    json_auto_t *request = NULL;

    if (in->args.count == 0 && !is_for_all && !is_forced)
        return follow_last(in, "reboot");
    if (args_flag(&in->args, "stop"))
        return refuse_stop_with_more(in);
    if (is_for_all == (in->args.count > 0)) {
        (void)fputs("shoal: node reboot: name the nodes, or use --all\n", stderr);
        return EXIT_USAGE;
    }
    request = json_pack("{s:s,s:o,s:b,s:b}", "Action", "reboot", "Nodes",
                        positional_json(&in->args, 0), "All", is_for_all, "Force", is_forced);
    return begin(in, request);
}

const struct command upgrade_commands[] = {
    { .name = "upgrade",
      .usage = "[FILE.. | FOLDER | URL]",
      .help = "install a newer version on all nodes; without files, follow the last upgrade",
      .options = upgrade_options,
      .max_args = ARGS_ANY,
      .run = run_upgrade },
    COMMANDS_END,
};

const struct command reboot_commands[] = {
    { .name = "node reboot",
      .usage = "[NODE..]",
      .help = "drain and reboot nodes, one by one; without nodes, follow the last reboot",
      .options = reboot_options,
      .max_args = ARGS_ANY,
      .run = run_reboot },
    COMMANDS_END,
};
