/* These commands back up a whole stack, list its backups and restore it. Only a manager accesses
 * the backup repository; the client just passes on the password and credentials. */
#include <fcntl.h>
#include <sodium.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/time/time_text.h"
#include "node/client/cli/client/destination.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/client/ready_wait.h"
#include "node/client/cli/cluster/bare_machine.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/shortfall.h"
#include "node/client/cli/prompt.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/stacks/rewind.h"
#include "node/client/cli/volumes/skipped.h"
#include "node/client/stack/plan/deploy.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/catalog.h"

static const struct option_def repository_options[] = {
    { .name = "repository",
      .placeholder = "PLACE",
      .help = "location of the backups, as in the Compose file (default: the running stack's "
              "repository)" },
    { .name = "password-file",
      .placeholder = "FILE",
      .help = "file with the repository's password (default: standard input)" },
    { .name = "credentials-file",
      .placeholder = "FILE",
      .help = "private key for SFTP, or credentials file for S3" },
    { .name = "host-key", .placeholder = "KEY", .help = "public key of the SFTP server" },
    { .include = bare_machine_options },
    OPTIONS_END,
};

static const struct option_def backups_options[] = {
    { .include = repository_options },
    { .include = list_options },
    OPTIONS_END,
};

static const struct option_def restore_options[] = {
    { .include = repository_options },
    { .name = "at",
      .placeholder = "TIME",
      .help = "restore the last backup made at or before this time (default: the newest)" },
    { .name = "replace",
      .kind = OPTION_FLAG,
      .help = "if the stack exists, put the backup's data into all its volumes in one step; the "
              "existing data is set aside, and the services stay as they are" },
    { .name = "partial",
      .kind = OPTION_FLAG,
      .help = "succeed although some of the backup's data does not reach its tasks, such as a "
              "host's folder with --replace" },
    { .name = "skip-damaged", .kind = OPTION_FLAG, .help = SKIP_DAMAGED_HELP },
    { .name = "as",
      .placeholder = "NAME",
      .help = "restore an isolated copy under this name, like `stack clone`" },
    { .name = "egress",
      .kind = OPTION_FLAG,
      .help = "with --as: let the copy connect to outside servers" },
    { .name = "schedules",
      .kind = OPTION_FLAG,
      .help = "with --as: run the copy's scheduled jobs" },
    { .name = "timeout",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "treat a service as failed if it makes no progress for this long (default 10m)" },
    OPTIONS_END,
};

/* --- Backups and trials */

static int begin_and_wait(struct invocation *in, const char *work)
{
    const char *stack = in->args.positional[0];
    json_auto_t *begun = NULL;

    if (exit_of(call(in, "POST", NULL, &begun, "/stacks/%s/%s", in_url(in, stack).text, work)) !=
        EXIT_OK)
        return EXIT_ERROR;
    return operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"), "stack-%s:%s:%lld",
                          work, stack, (long long)number_at(begun, "Number"));
}

static int run_backup(struct invocation *in)
{
    return begin_and_wait(in, "backup");
}

static int run_trial(struct invocation *in)
{
    return begin_and_wait(in, "trial");
}

/* --- Building the request. A function that returns false has printed the error. */

/* Reads the backup repository's password from --password-file or a prompt. The file is passed on
 * unchanged, just as the password secret was when the backups were made. The manager decodes it. */
static bool read_password(const struct args *a, struct bytes *out)
{
    const char *path = args_text(a, "password-file", NULL);
    char typed[1024];
    struct buf bytes;
    int rc;

    buf_init(&bytes, SECRET_DATA_LEN_MAX);
    if (path != NULL)
        rc = file_read(AT_FDCWD, path, &bytes);
    else
        rc = prompt_secret("Password of the repository", typed, sizeof(typed))
                 ? buf_append(&bytes, typed, strlen(typed))
                 : 0;
    if (rc == 0)
        rc = bytes_set(out, buf_slice(&bytes));
    sodium_memzero(typed, sizeof(typed));
    buf_wipe(&bytes);
    if (rc < 0)
        return stack_report("--password-file %s: %s", str_or(path, "-"), err_text(rc));
    return out->len > 0 ||
           stack_report("the repository's password is empty; give it with --password-file");
}

/* The manager decodes the file, as it does for a secret. */
static bool read_credentials(const char *path, struct bytes *out)
{
    struct buf raw;
    int rc;

    buf_init(&raw, SECRET_DATA_LEN_MAX);
    rc = file_read(AT_FDCWD, path, &raw);
    if (rc == 0)
        rc = bytes_set(out, buf_slice(&raw));
    buf_wipe(&raw);
    return rc == 0 || stack_report("--credentials-file %s: %s", path, err_text(rc));
}

static bool read_repository(const struct invocation *in, struct catalog_request *r)
{
    const struct args *a = &in->args;
    const bool has_machine = destination_new_machine(in) != NULL;
    struct errmsg why;

    if (str_set(&r->stack, a->count > has_machine ? a->positional[0] : "") < 0 ||
        str_set(&r->repository, args_text(a, "repository", "")) < 0 ||
        str_set(&r->host_key, args_text(a, "host-key", "")) < 0)
        return stack_report("out of memory");
    if (!has_machine && args_given(a, "advertise-addr"))
        return stack_report("--advertise-addr needs a machine; add ssh://USER@HOST");
    if (!has_machine && !bare_machine_options_are_unused(in))
        return false;
    if (str_is_empty(r->repository))
        return !(has_machine || args_given(a, "password-file") ||
                 args_given(a, "credentials-file")) ||
               stack_report("the location of the backups is missing; give --repository with the "
                            "value of `repository` from the stack's Compose file");
    if (args_given(a, "credentials-file") &&
        !read_credentials(args_text(a, "credentials-file", ""), &r->credentials))
        return false;
    return catalog_request_check(r, &why) < 0 ? stack_report("%s", why.text)
                                              : read_password(a, &r->password);
}

static bool read_restore(const struct args *a, struct catalog_request *r)
{
    const char *timeout = args_text(a, "timeout", "10m");

    r->replaces = args_flag(a, "replace");
    if (r->replaces && args_given(a, "as"))
        return stack_report("--replace cannot be combined with --as");
    r->is_partial = args_flag(a, "partial");
    r->skips_damaged = args_flag(a, "skip-damaged");
    r->keeps_egress = args_flag(a, "egress");
    r->keeps_schedules = args_flag(a, "schedules");
    if (duration_parse(slice_of_str(timeout), &r->timeout) < 0 || r->timeout < 0)
        return stack_report("--timeout %s: must be a length of time, such as 90s or 10m", timeout);
    if (str_set(&r->as, args_text(a, "as", "")) < 0)
        return stack_report("out of memory");
    return !args_given(a, "at") || moment_of_option(a, "at", &r->time);
}

/* Posts `r` to `path` and decodes the answer. If the command line names a new machine, first sets
 * that machine up as a manager. Returns the exit status. The caller must free *out, even after an
 * error. */
static int ask(struct invocation *in, const char *path, const struct catalog_request *r,
               struct catalog_answer *out)
{
    char *machine = destination_new_machine(in);
    json_auto_t *body = NULL, *answer = NULL;
    struct errmsg why = { "a name or an address is not valid UTF-8" };
    int status;

    if (fields_validate(&catalog_request_type, r, &why) < 0 ||
        fields_to_json(&catalog_request_type, r, FIELDS_JSON_SECRETS, &body) < 0) {
        (void)stack_report("%s", why.text);
        return EXIT_USAGE;
    }
    if (machine != NULL &&
        (status = bare_machine_prepare(in, machine, &(struct bare_cluster){ 0 })) != EXIT_OK)
        return status;
    (void)fflush(stdout);
    why.text[0] = '\0';
    status = client_try(in->client, "POST", path, body, &answer, why.text, sizeof(why.text));
    if (exit_of(status) != EXIT_OK && why.text[0] != '\0')
        (void)stack_report("%s", moment_localize(why.text).text);
    return exit_of(status) == EXIT_OK && answer_read(&catalog_answer_type, answer, out)
               ? EXIT_OK
               : EXIT_ERROR;
}

/* --- Listing */

static int print_backups(struct invocation *in, const struct catalog_row_list *all)
{
    static const char *const titles[] = { "ID", "STACK", "TIME", "AGE", "SIZE", NULL };
    struct listing t;
    char age[64];

    listing_init(&t, titles);
    for (size_t i = 0; i < all->count; i++) {
        const struct catalog_row *row = &all->items[i];

        listing_addf(&t, "%.8s", row->id);
        listing_add(&t, row->stack);
        if (format_of(in) == LISTING_ALIGNED)
            listing_add(&t, moment_show(row->time).text);
        else
            listing_addf(&t, "%.19sZ", exact_time(row->time).text);
        listing_add(&t, ago(exact_time(row->time).text, age, sizeof(age)));
        listing_addf(&t, "%.1f MB%s", (double)row->size / 1e6,
                     row->is_incomplete ? " (incomplete)" : "");
    }
    return print_listing(in, &t);
}

static int run_backups(struct invocation *in)
{
    struct catalog_request request = { 0 };
    struct catalog_answer answer = { 0 };
    int status =
        read_repository(in, &request) ? ask(in, "/stacks/backups", &request, &answer) : EXIT_USAGE;

    if (status == EXIT_OK)
        status = print_backups(in, &answer.backups);
    (void)fflush(stdout);
    for (size_t i = 0; i < answer.warnings.count; i++)
        (void)stack_report("warning: %s", answer.warnings.items[i]);
    fields_deinit(&catalog_request_type, &request);
    fields_deinit(&catalog_answer_type, &answer);
    return status;
}

/* --- Restoring */

/* Prints one line for each stack in the backup repository, so that the user sees which other stacks
 * can be restored. */
static void print_overview(const struct catalog_row_list *all)
{
    json_auto_t *seen = json_object();

    for (size_t i = 0; i < all->count; i++) {
        const struct catalog_row *first = &all->items[i];
        size_t count = 0;

        if (json_object_get(seen, first->stack) != NULL)
            continue;
        (void)json_object_set_new(seen, first->stack, json_true());
        for (size_t k = i; k < all->count; k++)
            count += strcmp(all->items[k].stack, first->stack) == 0;
        printable_printf(stdout,
                         "the repository has %zu backup%s of stack %s; the oldest is from %s\n",
                         count, count == 1 ? "" : "s", first->stack, moment_show(first->time).text);
    }
}

/* The restores end together, so only the first takes time. Each says where its former data is. */
static int follow_volumes(struct invocation *in, const struct catalog_answer *a)
{
    struct str_list volumes = { 0 };
    int status = EXIT_OK;

    for (size_t i = 0; status == EXIT_OK && i < a->operations.count; i++) {
        const char *id = a->operations.items[i];
        struct operation op = { 0 };

        status = operation_wait(in, SHOWS_RESULT, false, "%s", id);
        if (operation_parse(&op, id, &(struct errmsg){ "" }) == 0)
            IGNORE(str_list_append(&volumes, op.target)); /* or its tasks are not awaited */
        fields_deinit(&operation_type, &op);
    }
    if (status == EXIT_OK)
        ready_await_users(in, &volumes);
    str_list_clear(&volumes);
    return status;
}

/* The proxy is no part of the stack, and answers 404 until its tasks have the stack's routes. */
static int follow_deploy(struct invocation *in, const struct catalog_answer *a)
{
    if (!stack_follow(&(struct stack_api){ .client = in->client }, a->stack, a->revision,
                      &(struct stack_submission){ 0 }))
        return EXIT_ERROR;
    if (!args_given(&in->args, "as"))
        ready_await_updated(in, HTTPS_PROXY);
    return EXIT_OK;
}

static int follow(struct invocation *in, const struct catalog_answer *a)
{
    int status;

    print_overview(&a->backups);
    printable_printf(stdout, "restoring stack %s from the backup made at %s\n", a->stack,
                     moment_show(a->time).text);
    (void)fflush(stdout);
    for (size_t i = 0; i < a->warnings.count; i++)
        (void)stack_report("warning: %s", a->warnings.items[i]);
    if (a->is_partial && !args_flag(&in->args, "partial"))
        shortfall_note("some tasks do not get their data of the backup; the warnings say which, "
                       "and --partial accepts that");
    status = (a->operations.count > 0 ? follow_volumes : follow_deploy)(in, a);
    for (size_t i = 0; args_flag(&in->args, "skip-damaged") && i < a->volumes.count; i++)
        skipped_print(in, a->volumes.items[i]);
    if (status != EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout, "stack %s is restored, as of %s\n", a->stack,
                     moment_show(a->time).text);
    return EXIT_OK;
}

static int run_restore(struct invocation *in)
{
    struct catalog_request request = { 0 };
    struct catalog_answer answer = { 0 };
    int status = read_restore(&in->args, &request) && read_repository(in, &request)
                     ? ask(in, "/stacks/restore", &request, &answer)
                     : EXIT_USAGE;

    if (status == EXIT_OK)
        status = follow(in, &answer);
    fields_deinit(&catalog_request_type, &request);
    fields_deinit(&catalog_answer_type, &answer);
    return status;
}

const struct command stack_backup_commands[] = {
    { .name = "stack backup",
      .usage = "STACK",
      .help = "back up a whole stack now",
      .options = detach_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_backup },
    { .name = "stack backups",
      .usage = "[STACK] [ssh://[USER@]HOST[:PORT]]",
      .help = "list the backups of a stack, or of all stacks in a repository",
      .options = backups_options,
      .max_args = 2,
      .run = run_backups },
    { .name = "stack trial",
      .usage = "STACK",
      .help = "test a stack's last backup: restore an isolated copy, wait until it is healthy, and "
              "remove the copy",
      .options = detach_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_trial },
    { .name = "stack restore",
      .usage = "[STACK] [ssh://[USER@]HOST[:PORT]]",
      .help = "bring a stack back from a backup, in this cluster or on a new machine",
      .options = restore_options,
      .max_args = 2,
      .run = run_restore },
    COMMANDS_END,
};
