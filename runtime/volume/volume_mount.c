#include "runtime/volume/volume_mount.h"

#include <ctype.h>
#include <netdb.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "runtime/limits.h"

#define OPTIONS_LEN_MAX 4095 /* the kernel takes no more */

int volume_mount_check(const struct str_map *options, struct errmsg *f)
{
    for (size_t i = 0; i < options->count; i++) {
        const char *key = options->items[i].key;

        if (strcmp(key, "type") != 0 && strcmp(key, "device") != 0 && strcmp(key, "o") != 0)
            return errmsg_set(f, ERR_INVALID,
                              "invalid option \"%.100s\": must be type, device or o", key);
    }
    return 0;
}

static const char *option_or(const struct str_map *options, const char *key, const char *otherwise)
{
    const char *value = str_map_get(options, key);

    return value != NULL && value[0] != '\0' ? value : otherwise;
}

/* --- Network file systems */

/* mount.nfs refuses a device without a server. */
static bool needs_address(const char *type, const char *device)
{
    if (strcmp(type, "nfs") != 0 && strcmp(type, "nfs4") != 0 && strcmp(type, "cifs") != 0)
        return false;
    return device[0] == ':' || access(path_of("/sbin/mount.%s", type).text, X_OK) < 0;
}

/* What follows `prefix` in a word of the list; NULL: no word begins so. */
static const char *find_word(const char *words, const char *prefix)
{
    for (const char *p = words; (p = strstr(p, prefix)) != NULL; p++) {
        if (p == words || p[-1] == ',')
            return p + strlen(prefix);
    }
    return NULL;
}

/* `text` begins with a name or address, which ends at one of `ends` or is in brackets. */
static int resolve(const char *text, const char *ends, char out[NI_MAXHOST], struct errmsg *f)
{
    const char *start = text + (text[0] == '[');
    struct path name =
        path_of("%.*s", (int)MIN(strcspn(start, start > text ? "]" : ends), 255), start);
    struct addrinfo *all, *best;
    int rc;

    if (name.text[0] == '\0')
        return errmsg_set(
            f, ERR_INVALID,
            "the server must be named in the option device, or in the option o as addr=SERVER");
    rc = getaddrinfo(name.text, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &all);
    if (rc == 0) {
        for (best = all; best->ai_family != AF_INET && best->ai_next != NULL;) /* as Docker */
            best = best->ai_next;
        rc = getnameinfo(best->ai_addr, best->ai_addrlen, out, NI_MAXHOST, NULL, 0, NI_NUMERICHOST);
        freeaddrinfo(all);
    }
    return rc == 0 ? 0
                   : errmsg_set(f, ERR_INVALID, "cannot resolve the server %.255s: %s", name.text,
                                gai_strerror(rc));
}

/* The kernel needs addr= with a numeric address. `device` is "SERVER:/export" or "//SERVER/share". */
static int add_address(const char *words, const char *device, struct path *out, struct errmsg *f)
{
    const char *given = find_word(words, "addr=");
    char address[NI_MAXHOST];
    int rc;

    if (given == NULL)
        given = find_word(words, "ip=");
    rc = given != NULL ? resolve(given, ",", address, f)
                       : resolve(device + strspn(device, "/\\"), ":/\\", address, f);
    if (rc < 0)
        return rc;
    *out = given != NULL ? path_of("%.*s%.100s%s", (int)(given - words), words, address,
                                   given + strcspn(given, ","))
                         : path_of("addr=%.100s,%s", address, words);
    return 0;
}

/* --- Mounting */

/* After EACCES, mount(8) tries again read-only and reports only that. */
static int explain(char *output, struct errmsg *f)
{
    size_t len = 0;

    if (strstr(output, ": cannot mount ") != NULL && strstr(output, " read-only.") != NULL)
        return errmsg_set(f, ERR_INVALID,
                          "cannot mount it: permission denied; check the user name and password, "
                          "and that the server admits this host");
    for (const char *c = output; *c != '\0'; c++) /* an error is one line */
        if (!isspace((unsigned char)*c))
            output[len++] = *c;
        else if (c[1] != '\0' && !isspace((unsigned char)c[1]))
            output[len++] = ' ';
    output[len] = '\0';
    return errmsg_set(f, ERR_INVALID, "%.400s", output);
}

static int run_mount(const char *const *argv, const char *variable, int input_fd, struct errmsg *f)
{
    struct buf output;
    int status, rc;

    buf_init(&output, COMMAND_OUTPUT_MAX + 1);
    rc = process_run(argv, (const char *[]){ variable, NULL }, input_fd, COMMAND_TIMEOUT_MS,
                     &output, &status);
    if (rc == 0)
        rc = buf_append_byte(&output, '\0');
    if (rc < 0)
        errmsg_system(f, rc, "mount");
    else if (status != 0)
        rc = explain((char *)output.ptr, f);
    buf_deinit(&output);
    return rc;
}

/* --- Passwords. Every user of the host can read a command line. */

/* Where the password begins, and in *out_start the text that goes with it; NULL: there is none. */
static const char *find_password(const char *words, const char **out_start)
{
    static const char *const names[] = { "password=", "pass=", "username=", "user=" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *value = find_word(words, names[i]);

        if (value != NULL && names[i][0] == 'p') {
            *out_start = value - strlen(names[i]);
            return value;
        }
        if (value != NULL && value[strcspn(value, "%,")] == '%') { /* USER%PASSWORD */
            *out_start = strchr(value, '%');
            return *out_start + 1;
        }
    }
    return NULL;
}

static int append_field(struct buf *line, const char *text)
{
    int rc = 0;

    for (; rc == 0 && *text != '\0'; text++)
        rc = strchr(" \t\r\n\\#", *text) != NULL ? buf_printf(line, "\\%03o", (unsigned)*text)
                                                 : buf_append_byte(line, (uint8_t)*text);
    return rc < 0 ? rc : buf_append_byte(line, ' ');
}

/* Without a helper: mount(8) reads everything as a line of fstab(5) from its input. */
static int mount_from_table(const char *const fields[4], struct errmsg *f)
{
    const char *const argv[] = { "mount",    "-i",      "--fstab", "/proc/self/fd/0",
                                 "--target", fields[1], NULL };
    int rc = 0, fd = memfd_create("fstab", MFD_CLOEXEC);
    struct buf line;

    if (fd < 0)
        return errmsg_system(f, err_errno(), "mount");
    buf_init(&line, 64 * KIB);
    for (size_t i = 0; rc == 0 && i < 4; i++)
        rc = append_field(&line, fields[i]);
    if (rc == 0)
        rc = buf_append_str(&line, "0 0\n");
    if (rc == 0)
        rc = file_write_all(fd, buf_slice(&line));
    rc = rc < 0 ? errmsg_system(f, rc, "mount") : run_mount(argv, NULL, fd, f);
    buf_deinit(&line);
    close(fd);
    return rc;
}

/* mount.cifs gets its options on a command line, but also reads the password from a variable. */
static int mount_with_password(const char *const fields[4], bool has_helper, struct errmsg *f)
{
    const char *words = fields[3], *start, *password = find_password(words, &start);
    const char *end = password + strcspn(password, ",");
    struct path others =
        path_of("%.*s%s", (int)(start - words), words, end + (*start != '%' && *end == ','));
    const char *const argv[] = { "mount", "-t",      fields[2], "-o", others.text,
                                 "--",    fields[0], fields[1], NULL };

    if (!has_helper)
        return mount_from_table(fields, f);
    return run_mount(argv, path_of("PASSWD=%.*s", (int)(end - password), password).text, -1, f);
}

int volume_mount(const struct str_map *options, const char *target, struct errmsg *f)
{
    const char *type = option_or(options, "type", "none");
    const char *device = option_or(options, "device", "none");
    const char *words = option_or(options, "o", "defaults");
    const char *argv[10] = { "mount" }, *unused;
    struct path resolved;
    size_t n = 1;

    if (strlen(words) > OPTIONS_LEN_MAX)
        return errmsg_set(f, ERR_INVALID, "option o must be at most %d bytes", OPTIONS_LEN_MAX);
    if (needs_address(type, device)) {
        int rc = add_address(words, device, &resolved, f);

        if (rc < 0)
            return rc;
        words = resolved.text;
        argv[n++] = "-i"; /* no helper */
    }
    if ((strcmp(type, "cifs") == 0 || strcmp(type, "smb3") == 0) &&
        find_password(words, &unused) != NULL)
        return mount_with_password(
            (const char *[]){ device, target, type, words },
            n == 1 && access(path_of("/sbin/mount.%s", type).text, X_OK) == 0, f);
    if (strcmp(type, "none") != 0) {
        argv[n++] = "-t";
        argv[n++] = type;
    }
    argv[n++] = "-o";
    argv[n++] = words;
    argv[n++] = "--";
    argv[n++] = device;
    argv[n] = target;
    return run_mount(argv, NULL, -1, f);
}
