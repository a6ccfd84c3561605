/* node/daemon/api/http/platform.c - Names this host's platform, and compares it with the one that a
 * request asks for. */
#include "node/daemon/api/http/platform.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/slice.h"

const char *platform_architecture(const char *machine)
{
    return strcmp(machine, "x86_64") == 0    ? "amd64"
           : strcmp(machine, "aarch64") == 0 ? "arm64"
                                             : machine;
}

/* {"os":"linux","architecture":"amd64"} to "linux/amd64". */
static int read_json(const char *text, char *out, size_t len)
{
    json_t *json = json_loads(text, 0, NULL);

    if (json == NULL)
        return ERR_INVALID;
    (void)snprintf(out, len, "%.30s/%.30s", json_field_text(json, "os"),
                   json_field_text(json, "architecture"));
    json_decref(json);
    return 0;
}

static bool is_listed(const char *word, const char *list)
{
    char padded[80];

    (void)snprintf(padded, sizeof(padded), " %s ", word);
    return strstr(list, padded) != NULL;
}

/* The first part is a system, or an architecture that stands alone. Clients match on Docker's phrases. */
static const char *fault_of_first(const char *part)
{
    if (part[strspn(part, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-")] != 0)
        return "is an invalid OS component";
    if (is_listed(part, " windows darwin macos freebsd netbsd openbsd solaris illumos wasi "))
        return "operating system is not supported";
    if (is_listed(part, " linux 386 amd64 x86_64 arm arm64 aarch64 ppc64le riscv64 s390x loong64 "))
        return NULL;
    return "unknown operating system or architecture";
}

int platform_check(const char *text, struct errmsg *err)
{
    char copy[64], *save = NULL;
    struct utsname u;
    const char *ours;

    if (text == NULL || text[0] == '\0' || uname(&u) < 0)
        return 0;
    ours = platform_architecture(u.machine);
    (void)snprintf(copy, sizeof(copy), "%s", text);
    if (text[0] == '{' && read_json(text, copy, sizeof(copy)) < 0)
        return errmsg_set(err, ERR_INVALID, "platform: must be JSON or OS/ARCHITECTURE");
    for (char *part = strtok_r(copy, "/", &save); part != NULL; part = strtok_r(NULL, "/", &save)) {
        bool is_variant = part[0] == 'v' && part[1] >= '0' && part[1] <= '9';
        const char *errmsg = part == copy && strcmp(part, ours) != 0 ? fault_of_first(part) : NULL;

        if (errmsg != NULL)
            return errmsg_set(err, ERR_INVALID,
                              "platform \"%.64s\": %s; this host supports only linux/%s", text,
                              errmsg, ours);
        if (!is_variant && strcmp(part, "linux") != 0 && strcmp(part, ours) != 0)
            return errmsg_set(err, ERR_UNSUPPORTED,
                              "platform %.64s: this host supports only linux/%s", text, ours);
    }
    return 0;
}
