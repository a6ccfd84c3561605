#include "runtime/host/apparmor.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "runtime/limits.h"

#define PROFILE_LIST_BYTES_MAX (16 * MIB)

static const char profile[] =
    "abi <abi/3.0>,\n"
    "profile " APPARMOR_DEFAULT " flags=(attach_disconnected,mediate_deleted) {\n"
    "  capability, file, network, unix, umount,\n"
    "  deny mount,\n"
    "  deny network alg,\n"
    /* Signals come from the daemon and the OCI runtime, and stay among containers. */
    "  signal receive,\n"
    "  signal send peer=" APPARMOR_DEFAULT "{,//&*},\n"
    "  ptrace (readby, tracedby),\n"
    "  ptrace (read, trace) peer=" APPARMOR_DEFAULT "{,//&*},\n"
    /* In /proc only processes and sys/ are writable; of sys/kernel only shm*. */
    "  deny /proc/* w,\n"
    "  deny /proc/{[^1-9s/],s[^y/],sy[^s/],sys[^/]}** w,\n"
    "  deny /proc/sys/kernel/{[^s],s[^h],sh[^m]}** w,\n"
    "  deny /proc/{kcore,sysrq-trigger} rwklx,\n"
    /* In /sys only fs/cgroup is writable. */
    "  deny /sys/{[^f],f[^s],fs/[^c],fs/c[^g]}** wklx,\n"
    "  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwklx,\n"
    "}\n";

bool apparmor_is_enabled(void)
{
    struct buf text;
    bool is_enabled;

    buf_init(&text, 64);
    is_enabled = file_read(AT_FDCWD, "/sys/module/apparmor/parameters/enabled", &text) == 0 &&
                 text.len > 0 && text.ptr[0] == 'Y';
    buf_deinit(&text);
    return is_enabled;
}

int apparmor_load_default(const char *dir, struct errmsg *f)
{
    struct path file = path_of("%s/apparmor", dir);
    const char *const argv[] = { "apparmor_parser", "--replace", "--skip-cache", file.text, NULL };
    struct buf output;
    int status, rc = file_write(file.text, slice_of_str(profile), 0600);

    if (rc < 0)
        return errmsg_system(f, rc, "%s", file.text);
    buf_init(&output, COMMAND_OUTPUT_MAX);
    rc = process_run(argv, NULL, -1, COMMAND_TIMEOUT_MS, &output, &status);
    if (rc == -ENOENT)
        errmsg_set(f, rc, "apparmor_parser: not found in PATH; install apparmor");
    else if (rc < 0)
        errmsg_system(f, rc, "apparmor_parser");
    else if (status != 0)
        rc = errmsg_set(f, ERR_INVALID, "apparmor_parser failed: %.*s", (int)MIN(output.len, 400),
                        output.len > 0 ? (const char *)output.ptr : "");
    buf_deinit(&output);
    return rc;
}

/* The kernel's list has a line "NAME (MODE)" for each. */
int apparmor_check_loaded(const char *name, struct errmsg *f)
{
    struct path line = path_of("\n%.255s (", name);
    struct buf list;
    bool is_loaded;

    if (!apparmor_is_enabled())
        return errmsg_set(f, ERR_INVALID,
                          "AppArmor profile %.255s: AppArmor is not enabled on this host", name);
    buf_init(&list, PROFILE_LIST_BYTES_MAX);
    is_loaded = buf_append_byte(&list, '\n') == 0 &&
                file_read(AT_FDCWD, "/sys/kernel/security/apparmor/profiles", &list) == 0 &&
                memmem(list.ptr, list.len, line.text, strlen(line.text)) != NULL;
    buf_deinit(&list);
    if (is_loaded)
        return 0;
    return errmsg_set(f, ERR_INVALID,
                      "AppArmor profile %.255s: not loaded; load it with apparmor_parser", name);
}
