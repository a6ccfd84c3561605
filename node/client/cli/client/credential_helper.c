/* Asks a credential helper of Docker for the login of a registry.
 * `docker-credential-NAME get` reads a server and prints {"Username", "Secret"}, or fails and prints why. */
#include "node/client/cli/client/credential_helper.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/sys/temporary.h"
#include "node/client/cli/client/calls.h"

#define ANSWER_LEN_MAX (64 * KIB)
#define TIMEOUT_MS     120000 /* it may ask for a passphrase */

static int run_with(const char *program, int in, int out, int *status)
{
    const struct process_fds fds[] = { { STDIN_FILENO, in },
                                       { STDOUT_FILENO, out },
                                       { STDERR_FILENO, STDERR_FILENO } };
    pid_t pid = 0;
    int rc = process_spawn((const char *[]){ program, "get", NULL }, NULL, process_inherit, fds,
                           ARRAY_LEN(fds), &pid);

    return rc < 0 ? rc : process_wait(pid, TIMEOUT_MS, status);
}

/* Appends what it prints, and NUL. */
static int run(const char *program, const char *server, struct buf *answer, int *status)
{
    int in = temporary_open_memory("server", slice_of_str(server));
    int out = temporary_open_memory("login", slice_of_str(""));
    int rc = in < 0 || out < 0 ? MIN(in, out) : run_with(program, in, out, status);

    if (rc == 0)
        rc = lseek(out, 0, SEEK_SET) < 0 ? err_errno() : file_read_fd(out, answer);
    if (in >= 0)
        (void)close(in); /* in memory */
    if (out >= 0)
        (void)close(out);
    return rc < 0 ? rc : buf_append_byte(answer, 0);
}

static int read_answer(const char *text, json_t **out)
{
    json_auto_t *answer = json_loads(text, 0, NULL);
    const char *user = text_at(answer, "Username"), *secret = text_at(answer, "Secret");

    if (!json_is_object(answer))
        return ERR_MALFORMED;
    if (secret[0] == '\0')
        return 0;
    *out = strcmp(user, "<token>") == 0
               ? json_pack("{s:s}", "identitytoken", secret)
               : json_pack("{s:s, s:s}", "username", user, "password", secret);
    return *out == NULL ? -ENOMEM : 0;
}

int credential_helper_get(const char *name, const char *server, json_t **out, struct errmsg *why)
{
    char program[256];
    const char *text;
    struct buf answer;
    int rc, status = 0;

    *out = NULL;
    (void)snprintf(program, sizeof(program), "docker-credential-%s", name);
    buf_init(&answer, ANSWER_LEN_MAX);
    rc = run(program, server, &answer, &status);
    text = (const char *)answer.ptr;
    if (rc == 0 && status == 0)
        rc = read_answer(text, out);
    if (rc < 0)
        rc = errmsg_set(why, ERR_UNAVAILABLE,
                        "cannot use the credential helper %s, which has the login for %s: %s; "
                        "check PATH and Docker's config.json",
                        program, server, err_text(rc));
    else if (status != 0 && strstr(text, "credentials not found") == NULL)
        rc = errmsg_set(why, ERR_UNAVAILABLE,
                        "the credential helper %s returned no login for %s: %.*s", program, server,
                        (int)MIN(strcspn(text, "\n"), 200u), text);
    buf_deinit(&answer);
    return rc;
}
