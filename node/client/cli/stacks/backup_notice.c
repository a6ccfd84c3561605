/* Tells the user what to keep in order to restore a stack after the loss of all machines. The
 * notice is printed during a deploy, while the user still has the Compose file. */
#include "node/client/cli/stacks/backup_notice.h"

#include <string.h>

#include "base/text/encoding.h"
#include "node/client/cli/output/printable.h"

/* Returns the spec of a service that has the stack's backup labels. Any such service will do,
 * because the labels are the same on all of them. Returns NULL if the Compose files configure no
 * stack backup. */
static const json_t *find_spec(const json_t *wanted)
{
    EACH_FIELD (service, at(wanted, "services")) {
        if (stack_label(service.value, LABEL_BACKUP_STACK)[0] != '\0')
            return service.value;
    }
    return NULL;
}

static bool differs(const json_t *spec, const char *label, const char *value)
{
    return strcmp(stack_label(spec, label), str_or_empty(value)) != 0;
}

/* Returns whether `spec` changes the backup repository or its host key, or names another secret for
 * the password or credentials.
 *
 * The API shows the repository only to admins. For other users, old->repository is empty. The
 * repository then counts as unchanged, because those users are not allowed to change it. */
static bool has_new_keys(const json_t *spec, const struct backup_settings *old)
{
    return old == NULL || differs(spec, LABEL_BACKUP_PASSWORD_SECRET, old->password) ||
           differs(spec, LABEL_BACKUP_CREDENTIALS_SECRET, old->credentials) ||
           differs(spec, LABEL_BACKUP_HOST_KEY, old->host_key) ||
           (!str_is_empty(old->repository) &&
            differs(spec, LABEL_BACKUP_REPOSITORY, old->repository));
}

static void print_option(const char *option, const char *value)
{
    struct buf word;

    buf_init(&word, 64 * KIB);
    text_put_shell_word(&word, value);
    if (value[0] != '\0' && buf_error(&word) == 0)
        printable_printf(stdout, " --%s %.*s", option, (int)word.len, (const char *)word.ptr);
    buf_deinit(&word);
}

void backup_notice_print(const json_t *wanted, const struct stack_status *before)
{
    const json_t *spec = find_spec(wanted);
    const char *name = text_at(wanted, "Name"), *credentials;

    if (spec == NULL || !has_new_keys(spec, before->stack.backups.settings))
        return;
    credentials = stack_label(spec, LABEL_BACKUP_CREDENTIALS_SECRET);
    printable_printf(stdout,
                     "\nKeep the following in a safe place outside the cluster and outside the "
                     "project's folder, such as a password manager:\n"
                     "  - a file with the content of the secret %s (PASSWORD in the command "
                     "below); without it no backup can be read\n",
                     stack_label(spec, LABEL_BACKUP_PASSWORD_SECRET));
    if (credentials[0] != '\0')
        printable_printf(
            stdout,
            "  - a file with the content of the secret %s (CREDENTIALS in the command below)\n",
            credentials);
    if (stack_label(spec, LABEL_BACKUP_REPOSITORY)[0] == '/')
        (void)puts("  - the backups themselves: store them on a machine outside the cluster, and "
                   "mount that storage on every node, at the repository's path");
    printable_printf(
        stdout,
        "  - this command, which brings stack %s back on a new machine:\n\n    shoal stack restore",
        name);
    print_option("repository", stack_label(spec, LABEL_BACKUP_REPOSITORY));
    print_option("host-key", stack_label(spec, LABEL_BACKUP_HOST_KEY));
    printable_printf(stdout, " --password-file PASSWORD%s %s ssh://root@HOST\n\n",
                     credentials[0] == '\0' ? "" : " --credentials-file CREDENTIALS", name);
}

void backup_notice_print_end(const char *name, const json_t *removed)
{
    if (find_spec(removed) != NULL)
        (void)stack_report("note: this ends the backups of stack %s; the existing backups stay in "
                           "their repository, and `shoal stack restore` needs its address and keys",
                           name);
}
