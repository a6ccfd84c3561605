/* Fetches URLs and Git repositories, in the host's network but without any of its credentials. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <sodium.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "runtime/build/builder_impl.h"
#include "runtime/host/tree.h"
#include "runtime/image/web.h"

#define URL_LEN_MAX   4096
#define LOGIN_LEN_MAX 4096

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

/* Its arguments: the URL; the branch, tag or commit; "keep" for .git; and a file from write_login(), or "".
 * The last line names the commit. */
static const char clone_script[] =
    "command -v git >/dev/null || { echo 'it is not installed; install it on this node'; exit 1; "
    "}\n"
    "export HOME=/nonexistent GIT_TERMINAL_PROMPT=0 GIT_CONFIG_NOSYSTEM=1\n"
    "export GIT_ALLOW_PROTOCOL=http:https:git:ssh SSH_AUTH_SOCK=/proc/$$/cwd/../agent\n"
    "export GIT_SSH_COMMAND='ssh -F /dev/null -o IdentityFile=/dev/null -o BatchMode=yes"
    " -o ConnectTimeout=100 -o ServerAliveInterval=30"
    " -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=error'\n"
    "export GIT_HTTP_LOW_SPEED_LIMIT=1 GIT_HTTP_LOW_SPEED_TIME=100\n"
    "[ -z \"$4\" ] || export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=\"$(head -n 1 \"$4\")\""
    " GIT_CONFIG_VALUE_0=\"$(sed -n 2p \"$4\")\"\n"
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

/* Writes the name and the value of Git's setting, a line each, into a file in memory, so that the secret
 * is in no command line and on no disk. Returns its descriptor. */
static int write_login(struct slice scope, struct slice secret, bool is_token)
{
    char plain[LOGIN_LEN_MAX + 32], value[2 * LOGIN_LEN_MAX];
    int fd, rc;

    while (secret.len > 0 && secret.ptr[secret.len - 1] <= ' ')
        secret.len--;
    if (secret.len > LOGIN_LEN_MAX)
        return ERR_TOO_LARGE;
    fd = memfd_create("login", MFD_CLOEXEC);
    if (fd < 0)
        return err_errno();
    (void)snprintf(plain, sizeof(plain), "%s%.*s", is_token ? "x-access-token:" : "",
                   (int)secret.len, (const char *)secret.ptr);
    (void)sodium_bin2base64(value, sizeof(value), (const uint8_t *)plain, strlen(plain),
                            sodium_base64_VARIANT_ORIGINAL);
    rc = dprintf(fd, "http.%.*s.extraheader\nAuthorization: %s%s\n", (int)scope.len,
                 (const char *)scope.ptr, is_token ? "basic " : "", is_token ? value : plain) < 0
             ? err_errno()
             : fd;
    sodium_memzero(plain, sizeof(plain));
    sodium_memzero(value, sizeof(value));
    if (rc < 0)
        fd_close(fd);
    return rc;
}

/* Asks the client for the secrets that BuildKit knows, in its order. One that names a host is for all
 * repositories there, such as submodules. *out_fd stays as it is if the client has none. */
static int ask_login(struct builder *b, const char *url, int *out_fd, struct errmsg *f)
{
    const char *host = text_after(url, "https://") != NULL ? text_after(url, "https://")
                                                           : text_after(url, "http://");
    size_t host_len = host == NULL ? 0 : strcspn(host, "/#@");

    /* A URL with a login of its own needs none. */
    for (int i = 0; i < 4 && host != NULL && host[host_len] == '/'; i++) {
        bool is_token = i % 2 == 1, has_host = i < 2;
        const struct path name =
            path_of("GIT_AUTH_%s%s%.*s", is_token ? "TOKEN" : "HEADER", has_host ? "." : "",
                    has_host ? (int)MIN(host_len, (size_t)300) : 0, host);
        struct build_reply reply = { 0 };
        int rc = b->ask(b, &(struct build_need){ .kind = BUILD_NEEDS_SECRET, .name = name.text },
                        &reply, f);

        if (rc == ERR_NOT_FOUND || (rc == 0 && reply.bytes.len == 0))
            continue;
        if (rc < 0)
            return rc;
        *out_fd = write_login(
            slice_of(url, has_host ? (size_t)(host - url) + host_len + 1 : strcspn(url, "#")),
            buf_slice(&reply.bytes), is_token);
        buf_wipe(&reply.bytes);
        return *out_fd < 0 ? errmsg_system(f, *out_fd, "the secret %s", name.text) : 0;
    }
    return 0;
}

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
static int clone_in(struct builder *b, const struct step_input *in, const char *work, int login_fd,
                    struct digest *out, struct errmsg *f)
{
    size_t len = strcspn(in->place, "#");
    const char *fragment = in->place + len + (in->place[len] == '#'), *commit;
    const struct path url = path_of("%.*s", (int)len, in->place),
                      ref = path_of("%.*s", (int)strcspn(fragment, ":"), fragment),
                      login = path_of("/proc/%d/fd/%d", (int)getpid(), login_fd);
    const char *const argv[] = { "sh",
                                 "-ec",
                                 clone_script,
                                 "sh",
                                 url.text,
                                 str_or(ref.text, "HEAD"),
                                 in->keeps_git_dir ? "keep" : "",
                                 login_fd < 0 ? "" : login.text,
                                 NULL };
    struct clone c = { .cancel = &b->cancel };
    int rc;

    if (ref.text[0] == '-' || strchr(url.text, '?') != NULL)
        return errmsg_set(f, ERR_INVALID, "a Git repository must be URL[#REF[:DIRECTORY]]");
    rc = process_follow(argv, work, on_output, &c);
    commit = strstr(c.output, "commit ");
    if (rc != 0 || commit == NULL)
        return errmsg_set(f, rc < 0 ? rc : ERR_UNAVAILABLE, "git: %s", c.output);
    if (out != NULL)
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
    int login_fd = -1;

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
    if (rc == 0 && out == NULL)
        rc = ask_login(b, in->place, &login_fd, f);
    if (rc == 0)
        rc = clone_in(b, in, work.text, login_fd, out, f);
    fd_close(login_fd);
    return rc < 0 ? rc : copy_part(work.text, str_or(part == NULL ? "" : part + 1, "."), dir, f);
}
