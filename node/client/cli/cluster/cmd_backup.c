/* These commands back up and restore the cluster's state. Files are those of the client's machine, and are
 * verified here. */
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "node/client/cli/client/destination.h"
#include "node/client/cli/cluster/bare_machine.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"
#include "node/client/cli/spec/moment.h"
#include "node/shared/backup/backup_file.h"

static const struct option_def backup_options[] = {
    { .name = "stale",
      .kind = OPTION_FLAG,
      .help = "use this manager's own copy of the state, even if the managers have no majority" },
    OPTIONS_END,
};

static const struct option_def key_options[] = {
    { .name = "rotate",
      .kind = OPTION_FLAG,
      .help = "replace the key; existing backups still need the previous one" },
    { .include = backup_options },
    OPTIONS_END,
};

static const struct option_def restore_options[] = {
    { .include = bare_machine_options },
    { .name = "check",
      .kind = OPTION_FLAG,
      .help = "only verify the backup and show what it contains; needs no daemon" },
    { .name = "force",
      .kind = OPTION_FLAG,
      .help = "restore even if the address of a previous manager accepts connections" },
    { .name = "yes", .letter = 'y', .kind = OPTION_FLAG, .help = "do not ask for confirmation" },
    OPTIONS_END,
};

static int refuse_file(const struct invocation *in, const char *why)
{
    (void)fprintf(stderr, "shoal: %s: %s\n", in->args.positional[0], why);
    return EXIT_ERROR;
}

static void print_contents(const struct backup *b)
{
    const char *manager = store_node(b->store, &b->node)->description.hostname;

    (void)printf("Verified backup of cluster %s, made %s on ", store_the_cluster(b->store)->id.text,
                 moment_show(b->created_at).text);
    printable_put(str_or(manager, b->node.text), stdout);
    (void)printf("\nNodes: %zu, services: %zu, networks: %zu, secrets: %zu, configs: %zu\n",
                 store_count(b->store, OBJECT_NODE), store_count(b->store, OBJECT_SERVICE),
                 store_count(b->store, OBJECT_NETWORK), store_count(b->store, OBJECT_SECRET),
                 store_count(b->store, OBJECT_CONFIG));
}

/* --- backup-key */

/* False: the error has been printed. */
static bool request_key(struct invocation *in, const char *method, uint8_t key[BACKUP_KEY_LEN])
{
    json_auto_t *answer = NULL;
    int status =
        call(in, method, NULL, &answer, "/swarm/backupkey?stale=%d", args_flag(&in->args, "stale"));
    bool has_key = backup_key_parse(text_at(answer, "BackupKey"), key) == 0;

    if (exit_of(status) == EXIT_OK && !has_key)
        (void)fputs("shoal: the node's backup key has an unknown format; upgrade this client\n",
                    stderr);
    return has_key;
}

static int run_key(struct invocation *in)
{
    uint8_t key[BACKUP_KEY_LEN];
    char text[BACKUP_KEY_TEXT_LEN];

    if (!request_key(in, args_flag(&in->args, "rotate") ? "POST" : "GET", key))
        return EXIT_ERROR;
    backup_key_format(key, text);
    if (puts(text) >= 0 && fflush(stdout) == 0)
        return EXIT_OK;
    (void)fprintf(stderr, "shoal: cannot write the key: %s\n", err_text(err_errno()));
    return EXIT_ERROR;
}

/* --- backup */

static bool collect(void *ctx, const uint8_t *bytes, size_t len)
{
    return buf_append(ctx, bytes, len) == 0; /* an incomplete backup fails its verification */
}

static int save(const struct invocation *in, struct slice bytes, const uint8_t key[BACKUP_KEY_LEN])
{
    struct errmsg why;
    struct backup b;

    if (backup_file_write(in->args.positional[0], bytes, key, &b, &why) < 0)
        return refuse_file(in, why.text);
    print_contents(&b);
    (void)puts(
        "It has no volume's data: `shoal stack backup` and `shoal volume backup` save that.");
    (void)puts("Restoring it needs the key that `shoal backup-key` prints: keep that outside the "
               "cluster.");
    backup_deinit(&b);
    return EXIT_OK;
}

static int run_backup(struct invocation *in)
{
    const char *path = args_flag(&in->args, "stale") ? "/swarm/backup?stale=1" : "/swarm/backup";
    uint8_t key[BACKUP_KEY_LEN];
    struct buf bytes;
    int result;

    if (sodium_init() < 0)
        return refuse_file(in, "cannot initialise libsodium");
    if (!request_key(in, "GET", key))
        return EXIT_ERROR;
    buf_init(&bytes, BACKUP_LEN_MAX);
    result = exit_of(client_stream(in->client, path, collect, &bytes));
    if (result == EXIT_OK)
        result = save(in, buf_slice(&bytes), key);
    buf_deinit(&bytes);
    return result;
}

/* --- restore */

static void print_volume(const struct volume *v)
{
    printable_printf(stdout, "  volume %s, which was on ", v->name);
    printable_put(v->node_name, stdout);
    if (v->backup.settings == NULL) {
        printable_printf(stdout,
                         ", has no backup: put its files back, or start without them with `shoal "
                         "volume unbind %s`\n",
                         v->name);
        return;
    }
    printable_printf(stdout, ": `shoal volume restore %s` fetches it from ", v->name);
    printable_put(v->backup.settings->repository, stdout);
    (void)putchar('\n');
}

static void print_missing(const struct store *s)
{
    struct store_iter it;

    if (store_count(s, OBJECT_VOLUME) + store_count(s, OBJECT_SERVICE) > 0)
        (void)puts("The backup does not contain the following, so services wait for them unless a "
                   "node still has them:");
    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v)
        if (v->state != VOLUME_UNBOUND)
            print_volume(v);
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        if (service->spec.task.container == NULL)
            continue;
        (void)fputs("  image ", stdout);
        printable_put(service->spec.task.container->image, stdout);
        printable_printf(stdout, " of service %s: load it, unless a registry has it\n",
                         service->spec.name);
    }
}

struct upload {
    struct invocation *in;
    int fd;
    const uint8_t *key;
    bool is_done;
};

static int upload(void *ctx, const char *advertise)
{
    struct upload *u = ctx;
    struct invocation *in = u->in;
    char path[PATH_MAX_LEN], text[BACKUP_KEY_TEXT_LEN], header[sizeof(text) + 32], *address;

    if (lseek(u->fd, 0, SEEK_SET) < 0)
        return refuse_file(in, "must be a regular file");
    address = client_escape(in->client, advertise);
    if (address == NULL)
        return refuse_file(in, err_text(-ENOMEM));
    (void)snprintf(path, sizeof(path), "/swarm/restore?force=%d&advertiseAddr=%s",
                   args_flag(&in->args, "force"), address);
    free(address);
    backup_key_format(u->key, text);
    (void)snprintf(header, sizeof(header), "X-Backup-Key: %s", text);
    u->is_done = exit_of(client_upload(in->client, path, u->fd, header)) == EXIT_OK;
    return u->is_done ? EXIT_OK : EXIT_ERROR;
}

static int restore(struct invocation *in, int fd, const uint8_t key[BACKUP_KEY_LEN],
                   const struct backup *b)
{
    char *machine = destination_new_machine(in);
    struct upload u = { .in = in, .fd = fd, .key = key };
    int status;

    (void)puts("\nThis node replaces that manager and becomes the only manager. Changes since the "
               "backup are lost:\nworkers that still run return to the state in the backup.\n");
    if (!prompt_confirm(in, "Restore the cluster on this node?"))
        return EXIT_ERROR;
    status = machine == NULL
                 ? upload(&u, args_text(&in->args, "advertise-addr", ""))
                 : bare_machine_prepare(
                       in, machine,
                       &(struct bare_cluster){ store_the_cluster(b->store)->id.text, upload, &u });
    if (status != EXIT_OK)
        return status;
    if (!u.is_done)
        return refuse_file(in, "the backup was not restored, because the target machine is already "
                               "a manager of the cluster that was backed up");
    (void)printf(
        "Restored. Add nodes with `shoal %s`, and remove lost ones with `shoal node rm`.\n",
        machine == NULL ? "token" : "node add");
    if (store_count(b->store, OBJECT_GRANT) > 0)
        (void)puts(
            "The grants are suspended, because some may have been revoked after the backup. List "
            "them with\n`shoal access ls`, and confirm those that still hold with `shoal access "
            "resume NAME..`.");
    if (store_the_cluster(b->store)->spec.encryption.auto_lock)
        (void)puts(
            "Autolock is on: the next start needs the key that `shoal unlock-key` prints now.");
    return EXIT_OK;
}

static int restore_from(struct invocation *in, int fd)
{
    uint8_t key[BACKUP_KEY_LEN];
    char text[256];
    struct errmsg why;
    struct backup b;
    int result;

    if (!prompt_secret("Backup key", text, sizeof(text)) || backup_key_parse(text, key) < 0) {
        (void)fputs(
            "shoal: restore: standard input must be the key that `shoal backup-key` printed\n",
            stderr);
        return EXIT_USAGE;
    }
    if (backup_file_read(fd, key, &b, &why) < 0)
        return refuse_file(in, why.text);
    print_contents(&b);
    print_missing(b.store);
    result = args_flag(&in->args, "check") ? EXIT_OK : restore(in, fd, key, &b);
    backup_deinit(&b);
    return result;
}

static int run_restore(struct invocation *in)
{
    int fd, result;

    if (in->args.count == 1 && !bare_machine_options_are_unused(in))
        return EXIT_USAGE;
    if (sodium_init() < 0)
        return refuse_file(in, "cannot initialise libsodium");
    fd = open(in->args.positional[0], O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return refuse_file(in, err_text(err_errno()));
    result = restore_from(in, fd);
    (void)close(fd); /* read only */
    return result;
}

const struct command backup_commands[] = {
    { .name = "backup",
      .usage = "FILE",
      .help = "write an encrypted backup of the cluster's state; it saves no volume",
      .options = backup_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_backup },
    { .name = "backup-key",
      .help = "show or rotate the key that encrypts backups",
      .options = key_options,
      .run = run_key },
    { .name = "restore",
      .usage = "FILE [ssh://[USER@]HOST[:PORT]]",
      .help = "restore a cluster from a backup, with the backup key from standard input",
      .options = restore_options,
      .min_args = 1,
      .max_args = 2,
      .run = run_restore },
    COMMANDS_END,
};
