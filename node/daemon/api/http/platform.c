/* node/daemon/api/http/platform.c - Names this host's platform, and compares it with the one that a
 * request asks for. */
#include "node/daemon/api/http/platform.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "base/err.h"
#include "base/fields/json_each.h"
#include "base/slice.h"

#define PLATFORM_TEXT_MAX 64

const char *platform_architecture(const char *machine)
{
    return strcmp(machine, "x86_64") == 0    ? "amd64"
           : strcmp(machine, "aarch64") == 0 ? "arm64"
                                             : machine;
}

/* {"os":"linux","architecture":"amd64"} becomes "linux/amd64". Other text is copied. */
static int read_platform(const char *text, char out[PLATFORM_TEXT_MAX], struct errmsg *err)
{
    json_t *json;

    (void)snprintf(out, PLATFORM_TEXT_MAX, "%s", text);
    if (text[0] != '{')
        return 0;
    json = json_loads(text, 0, NULL);
    if (json == NULL)
        return errmsg_set(err, ERR_INVALID, "platform: must be JSON or OS/ARCHITECTURE");
    (void)snprintf(out, PLATFORM_TEXT_MAX, "%.30s/%.30s", json_field_text(json, "os"),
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

static bool matches(const char *platform, const char *architecture)
{
    char copy[PLATFORM_TEXT_MAX], *save = NULL;

    (void)snprintf(copy, sizeof(copy), "%s", platform);
    for (char *part = strtok_r(copy, "/", &save); part != NULL; part = strtok_r(NULL, "/", &save)) {
        bool is_variant = part[0] == 'v' && part[1] >= '0' && part[1] <= '9';

        if (!is_variant && strcmp(part, "linux") != 0 &&
            strcmp(platform_architecture(part), architecture) != 0)
            return false;
    }
    return true;
}

int platform_check(const char *text, struct errmsg *err)
{
    char wanted[PLATFORM_TEXT_MAX], first[PLATFORM_TEXT_MAX];
    const char *ours, *fault;
    struct utsname u;

    if (str_is_empty(text) || uname(&u) < 0)
        return 0;
    if (read_platform(text, wanted, err) < 0)
        return ERR_INVALID;
    ours = platform_architecture(u.machine);
    (void)snprintf(first, sizeof(first), "%.*s", (int)strcspn(wanted, "/"), wanted);
    fault = first[0] != '\0' && strcmp(first, ours) != 0 ? fault_of_first(first) : NULL;
    if (fault != NULL)
        return errmsg_set(err, ERR_INVALID,
                          "platform \"%.64s\": %s; this host supports only linux/%s", wanted, fault,
                          ours);
    if (!matches(wanted, ours))
        return errmsg_set(err, ERR_UNSUPPORTED, "platform %.64s: this host supports only linux/%s",
                          wanted, ours);
    return 0;
}

int platform_check_image(const char *text, const char *name, const char *architecture,
                         struct errmsg *err)
{
    char wanted[PLATFORM_TEXT_MAX];

    if (read_platform(str_or_empty(text), wanted, err) < 0)
        return ERR_INVALID;
    if (str_is_empty(architecture))
        return platform_check(text, err); /* such an image runs on any host */
    if (matches(wanted, platform_architecture(architecture)))
        return 0;
    return errmsg_set(
        err, ERR_NOT_FOUND,
        "image with reference %.200s was found but its platform (linux/%.30s) does not "
        "match the specified platform (%s); omit the platform",
        name, architecture, wanted);
}
