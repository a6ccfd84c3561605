/* Fetches URLs and Git repositories, in the host's network but without any of its credentials. */
#include <errno.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "runtime/build/builder_impl.h"
#include "runtime/host/tree.h"
#include "runtime/image/web.h"

#define URL_LEN_MAX 4096

static int refuse_tenant(struct errmsg *f)
{
    return errmsg_set(
        f, ERR_FORBIDDEN,
        "this build may not fetch a URL through the host's network; download it with RUN");
}

/* --- HTTP */

int remote_download(struct builder *b, const struct step_input *in, const char *dir,
                    struct errmsg *f)
{
    int rc, fd;
    struct digest sum;

    if (!str_is_empty(b->options.tenant))
        return refuse_tenant(f);
    fd = open(path_of("%s%.300s", dir, in->path).text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
              0600);
    if (fd < 0)
        return errmsg_system(f, -errno, "%.300s", in->path);
    rc = web_download(in->place, fd, &b->cancel, &sum, f);
    close(fd);
    if (rc == 0 && !str_is_empty(in->checksum) && strcmp(in->checksum, sum.text) != 0)
        return errmsg_set(f, ERR_INVALID, "digest mismatch: the download has %s", sum.text);
    return rc;
}

/* --- The client's SSH agent */

/* By a descriptor of its directory, as the path may be too long for an address. */
int remote_agent(struct builder *b, const char *id, const char *path, struct errmsg *f)
{
    const char *name = strrchr(path, '/');
    int dir = open(path_of("%.*s", (int)(name - path), path).text, O_PATH | O_CLOEXEC);
    int rc = 0, fd = dir < 0 ? -1 : socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_un address = { .sun_family = AF_UNIX };

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d%.64s", dir, name);
    if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof(address)) < 0 ||
        listen(fd, SOMAXCONN) < 0)
        rc = errmsg_system(f, -errno, "%s", path);
    fd_close(dir);
    if (rc == 0)
        return b->ask(b, &(struct build_need){ .kind = BUILD_NEEDS_AGENT, .name = id, .fd = fd },
                      NULL, f);
    fd_close(fd);
    return rc;
}

/* --- Git */

/* Its arguments: the URL, the branch, tag or commit, and "keep" for .git. The last line names the commit. */
static const char clone_script[] =
    "command -v git >/dev/null || { echo 'it is not installed; install it on this node'; exit 1; "
    "}\n"
    "export HOME=/nonexistent GIT_TERMINAL_PROMPT=0 GIT_CONFIG_NOSYSTEM=1\n"
    "export GIT_ALLOW_PROTOCOL=http:https:git:ssh SSH_AUTH_SOCK=/proc/$$/cwd/../agent\n"
    "export GIT_SSH_COMMAND='ssh -F /dev/null -o IdentityFile=/dev/null -o BatchMode=yes"
    " -o ConnectTimeout=100 -o ServerAliveInterval=30"
    " -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=error'\n"
    "export GIT_HTTP_LOW_SPEED_LIMIT=1 GIT_HTTP_LOW_SPEED_TIME=100\n"
    "umask 022\n"
    "git init -q --template= tree && cd tree\n"
    "git remote add origin \"$1\"\n"
    "if git fetch -q --depth 1 -- origin \"$2\" 2>/dev/null || git fetch -q -- origin \"$2\"\n"
    "then commit=FETCH_HEAD; else git fetch -q origin; commit=$2; fi\n"
    "git checkout -q --detach \"$commit\"\n"
    "git submodule -q update --init --recursive\n"
    "git remote set-url origin \"$(printf %s \"$1\" | sed -E 's|^(https?://)[^/]*@|\\1|')\"\n"
    "commit=$(git rev-parse HEAD)\n"
    "[ \"$3\" = keep ] || find . -name .git -prune -exec rm -rf {} +\n"
    "echo \"commit $commit\"\n";

struct clone {
    const atomic_bool *cancel;
    char output[400]; /* its end */
};

static int on_output(void *clone, struct slice bytes)
{
    struct clone *c = clone;

    process_keep_tail(c->output, sizeof(c->output), bytes);
    return atomic_load(c->cancel) ? ERR_CLOSED : 0;
}

static int copy_part(const char *work, const char *part, const char *dir, struct errmsg *f)
{
    int tree = open(path_of("%s/tree", work).text, O_PATH | O_CLOEXEC);
    int from = tree < 0 ? -errno : file_open_in_root(tree, part, O_RDONLY | O_DIRECTORY, 0);
    int to = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = from < 0 ? from : to < 0 ? -errno : tree_copy(from, to);

    fd_close(tree);
    fd_close(from);
    fd_close(to);
    return rc < 0 ? errmsg_system(f, rc, "%.200s in the repository", part) : 0;
}

/* URL[#REF[:DIRECTORY]] */
static int clone_in(struct builder *b, const struct step_input *in, const char *work,
                    struct digest *out, struct errmsg *f)
{
    size_t len = strcspn(in->place, "#");
    const char *fragment = in->place + len + (in->place[len] == '#'), *commit;
    const struct path url = path_of("%.*s", (int)len, in->place),
                      ref = path_of("%.*s", (int)strcspn(fragment, ":"), fragment);
    const char *const argv[] = { "sh",
                                 "-ec",
                                 clone_script,
                                 "sh",
                                 url.text,
                                 str_or(ref.text, "HEAD"),
                                 in->keeps_git_dir ? "keep" : "",
                                 NULL };
    struct clone c = { .cancel = &b->cancel };
    int rc;

    if (ref.text[0] == '-' || strchr(url.text, '?') != NULL)
        return errmsg_set(f, ERR_INVALID, "a Git repository must be URL[#REF[:DIRECTORY]]");
    rc = process_follow(argv, work, on_output, &c);
    commit = strstr(c.output, "commit ");
    if (rc != 0 || commit == NULL)
        return errmsg_set(f, rc < 0 ? rc : ERR_UNAVAILABLE, "git: %s", c.output);
    *out = digest_of(slice_of_str(commit));
    return text_after(commit + strlen("commit "), str_or_empty(in->checksum)) != NULL
               ? 0
               : errmsg_set(f, ERR_INVALID, "--checksum does not match the %s", commit);
}

int remote_clone(struct builder *b, const struct step_input *in, const char *dir,
                 struct digest *out, struct errmsg *f)
{
    const char *part = strchr(strchrnul(in->place, '#'), ':');
    struct stack *scratch = NULL;
    int rc = strlen(in->place) > URL_LEN_MAX
                 ? errmsg_set(f, ERR_INVALID, "the URL is longer than %d bytes", URL_LEN_MAX)
                 : builder_scratch(b, &scratch, f);
    struct path work;

    if (rc < 0)
        return rc;
    if (!str_is_empty(b->options.tenant))
        return refuse_tenant(f);
    work = context_dir(b, scratch);
    if (text_after(in->place, "ssh:") != NULL || text_after(in->place, "git@") != NULL)
        rc = remote_agent(b, "default", path_of("%s/agent", work.text).text, f);
    if (rc == ERR_NOT_FOUND)
        return errmsg_set(f, rc,
                          "Git over SSH needs your agent; build with `docker build --ssh default`");
    if (rc == 0)
        rc = clone_in(b, in, work.text, out, f);
    return rc < 0 ? rc : copy_part(work.text, str_or(part == NULL ? "" : part + 1, "."), dir, f);
}
