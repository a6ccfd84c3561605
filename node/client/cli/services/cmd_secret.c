/* Implements the commands for secrets and configs, which are the same for both. */
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "base/units.h"
#include "node/client/cli/client/service_progress.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"

#define DATA_LEN_MAX (1 * MIB)

static const struct option_def create_options[] = {
    { .name = "label",
      .letter = 'l',
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "label of the secret or config" },
    OPTIONS_END,
};

static int read_all(const char *path, struct buf *out)
{
    int rc =
        strcmp(path, "-") == 0 ? file_read_fd(STDIN_FILENO, out) : file_read(AT_FDCWD, path, out);

    if (rc == -ENOENT || rc == -ENAMETOOLONG) /* the argument may be the secret itself */
        (void)fputs("shoal: the file that follows the name does not exist; name a file, or give "
                    "`-` and send the value to standard input\n",
                    stderr);
    else if (rc < 0)
        (void)fprintf(stderr, "shoal: %s: %s\n", path, err_text(rc));
    return rc;
}

/* From the file after the name, or standard input. Returns owned; NULL: the error was printed. */
static json_t *read_data(const struct invocation *in)
{
    json_t *text = NULL;
    struct buf data;

    buf_init(&data, DATA_LEN_MAX);
    if (read_all(in->args.count > 1 ? in->args.positional[1] : "-", &data) == 0)
        text = base64_of(buf_slice(&data));
    buf_wipe(&data);
    return text;
}

static int create(struct invocation *in, const char *kind)
{
    json_t *data = read_data(in);
    json_auto_t *body = NULL, *answer = NULL;
    int status;

    if (data == NULL)
        return EXIT_ERROR;
    body = json_pack("{s:s, s:o, s:o}", "Name", in->args.positional[0], "Labels",
                     pairs_of(args_list(&in->args, "label")), "Data", data);
    status = call(in, "POST", body, &answer, "/%ss/create", kind);
    print_warnings(answer);
    if (exit_of(status) == EXIT_OK)
        printable_printf(stdout, "%s\n", text_at(answer, "ID"));
    return exit_of(status);
}

static int update(struct invocation *in, const char *kind)
{
    json_auto_t *body = json_pack("{s:o}", "Data", read_data(in)), *answer = NULL;
    int result = EXIT_ERROR;

    if (body != NULL)
        result = exit_of(call(in, "POST", body, &answer, "/%ss/%s/rotate", kind,
                              in_url(in, in->args.positional[0]).text));
    print_warnings(answer);
    if (result == EXIT_OK)
        printable_printf(stdout, "%s\n", text_at(answer, "ID"));
    EACH_ITEM (service, args_flag(&in->args, "detach") ? NULL : at(answer, "Services")) {
        printable_printf(stdout, "updating service %s\n", text_at(service.value, ""));
        if (service_progress_wait(in, text_at(service.value, ""), 0) != EXIT_OK)
            result = EXIT_ERROR;
    }
    return result;
}

static int list(struct invocation *in, const char *kind)
{
    static const char *const titles[] = { "ID", "NAME", "CREATED", "UPDATED", NULL };
    json_auto_t *all = get_json(in, "/%ss", kind);
    struct listing t;

    if (all == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *o = json_array_get(all, i);
        char when[64];

        listing_add(&t, text_at(o, "ID"));
        listing_add(&t, text_at(o, "Spec.Name"));
        listing_add(&t, ago(text_at(o, "CreatedAt"), when, sizeof(when)));
        listing_add(&t, ago(text_at(o, "UpdatedAt"), when, sizeof(when)));
    }
    return print_listing(in, &t);
}

#define KIND_COMMANDS(kind)                                \
    static int run_##kind##_create(struct invocation *in)  \
    {                                                      \
        return create(in, #kind);                          \
    }                                                      \
    static int run_##kind##_update(struct invocation *in)  \
    {                                                      \
        return update(in, #kind);                          \
    }                                                      \
    static int run_##kind##_ls(struct invocation *in)      \
    {                                                      \
        return list(in, #kind);                            \
    }                                                      \
    static int run_##kind##_inspect(struct invocation *in) \
    {                                                      \
        return inspect_each(in, "/" #kind "s");            \
    }                                                      \
    static int run_##kind##_rm(struct invocation *in)      \
    {                                                      \
        return remove_each(in, "/" #kind "s", "");         \
    }
KIND_COMMANDS(secret)
KIND_COMMANDS(config)

#define KIND_ROWS(kind)                                                                     \
    { .name = #kind " create",                                                              \
      .usage = "NAME [FILE]",                                                               \
      .help = "create a " #kind " from a file or standard input",                           \
      .options = create_options,                                                            \
      .min_args = 1,                                                                        \
      .max_args = 2,                                                                        \
      .run = run_##kind##_create },                                                         \
        { .name = #kind " update",                                                          \
          .usage = "NAME [FILE]",                                                           \
          .help = "replace a " #kind "'s data and update the services that use it",         \
          .options = detach_options,                                                        \
          .min_args = 1,                                                                    \
          .max_args = 2,                                                                    \
          .run = run_##kind##_update },                                                     \
        { .name = #kind " ls",                                                              \
          .help = "list the " #kind "s",                                                    \
          .options = list_options,                                                          \
          .run = run_##kind##_ls },                                                         \
        { .name = #kind " inspect",                                                         \
          .usage = "NAME..",                                                                \
          .help = "show details of one or more " #kind "s",                                 \
          .options = inspect_options,                                                       \
          .min_args = 1,                                                                    \
          .max_args = ARGS_ANY,                                                             \
          .run = run_##kind##_inspect },                                                    \
    {                                                                                       \
        .name = #kind " rm", .usage = "NAME..", .help = "remove " #kind "s", .min_args = 1, \
        .max_args = ARGS_ANY, .run = run_##kind##_rm                                        \
    }

const struct command secret_commands[] = {
    KIND_ROWS(secret),
    KIND_ROWS(config),
    COMMANDS_END,
};
