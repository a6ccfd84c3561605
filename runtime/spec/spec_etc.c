/* The files in /etc that are made from the spec, and settings that come from spec, image or default.
 * Pure. */
#include <string.h>

#include "base/slice.h"
#include "base/text/scan.h"
#include "runtime/limits.h"
#include "runtime/spec/spec.h"

static bool is_host_network(const struct container_spec *spec)
{
    return strcmp(str_or_empty(spec->netns_path), "host") == 0;
}

/* --- Files in /etc */

int spec_hostname_text(const struct container_spec *spec, struct buf *out)
{
    char hostname[64];

    return buf_printf(out, "%s\n", spec_hostname(spec, hostname));
}

int spec_hosts_text(const struct container_spec *spec, struct slice host_hosts, struct buf *out)
{
    struct slice first = slice_of_str("127.0.0.1\tlocalhost\n"
                                      "::1\tlocalhost ip6-localhost ip6-loopback\n"
                                      "fe00::0\tip6-localnet\nff00::0\tip6-mcastprefix\n"
                                      "ff02::1\tip6-allnodes\nff02::2\tip6-allrouters\n");
    char hostname[64];
    int rc;

    if (is_host_network(spec) && host_hosts.len > 0)
        first = host_hosts;
    rc = buf_append_slice(out, first);
    if (rc == 0 && first.ptr[first.len - 1] != '\n')
        rc = buf_append_byte(out, '\n');
    for (size_t i = 0; rc == 0 && i < spec->hosts.count; i++)
        rc = buf_printf(out, "%s\n", str_or_empty(spec->hosts.items[i]));
    if (rc == 0 && str_is_empty(spec->netns_path)) /* nothing but loopback */
        rc = buf_printf(out, "127.0.0.1\t%s\n", spec_hostname(spec, hostname));
    return rc;
}

/* Returns the line without its address. */
static struct slice names_of(struct slice line)
{
    size_t len = 0;

    while (len < line.len && line.ptr[len] != ' ' && line.ptr[len] != '\t')
        len++;
    return slice_of(line.ptr + len, line.len - len);
}

static bool has_names(struct slice lines, struct slice names)
{
    while (lines.len > 0)
        if (slice_equal(names_of(slice_cut(&lines, '\n')), names))
            return true;
    return false;
}

int spec_own_hosts_text(struct slice present, struct slice former, struct slice next,
                        struct buf *out)
{
    int rc = 0;

    while (rc == 0 && present.len > 0) {
        const struct slice line = slice_cut(&present, '\n'), names = names_of(line);

        if (names.len == 0 || has_names(next, names) || has_names(former, names))
            continue;
        rc = buf_append_slice(out, line);
        if (rc == 0)
            rc = buf_append_byte(out, '\n');
    }
    return rc;
}

static bool is_loopback_server(struct slice line)
{
    static const char *const loopback[] = { "nameserver 127.", "nameserver ::1", "nameserver\t127.",
                                            "nameserver\t::1" };

    for (size_t i = 0; i < ARRAY_LEN(loopback); i++)
        if (slice_strip(&line, loopback[i]))
            return true;
    return false;
}

static bool has_word(struct slice line, const char *word)
{
    size_t len = strlen(word);

    return line.len > len && memcmp(line.ptr, word, len) == 0 &&
           (line.ptr[len] == ' ' || line.ptr[len] == '\t');
}

/* The host's lines, but for those that the spec replaces. */
static int copy_resolv(const struct container_spec *spec, struct slice host, struct buf *out)
{
    int rc = 0;

    while (host.len > 0 && rc == 0) {
        struct slice line = slice_cut(&host, '\n');
        bool drop = is_loopback_server(line) && !is_host_network(spec);

        drop |= has_word(line, "nameserver") && spec->dns_servers.count > 0;
        drop |=
            (has_word(line, "search") || has_word(line, "domain")) && spec->dns_search.count > 0;
        drop |= has_word(line, "options") && spec->dns_options.count > 0;
        if (line.len == 0 || line.ptr[0] == '#' || drop)
            continue;
        rc = buf_append_slice(out, line);
        if (rc == 0)
            rc = buf_append_byte(out, '\n');
    }
    return rc;
}

static int add_words(struct buf *out, const char *keyword, const struct str_list *words)
{
    int rc;

    if (words->count == 0)
        return 0;
    rc = buf_append_str(out, keyword);
    for (size_t i = 0; rc == 0 && i < words->count; i++)
        rc = buf_printf(out, " %s", str_or_empty(words->items[i]));
    return rc < 0 ? rc : buf_append_byte(out, '\n');
}

static bool has_text(struct slice text, const char *wanted)
{
    size_t len = strlen(wanted);

    for (size_t i = 0; i + len <= text.len; i++)
        if (memcmp(text.ptr + i, wanted, len) == 0)
            return true;
    return false;
}

/* A name server inside the sandbox knows the names of services, which have no dots. Programs must ask it
 * for them as they are, before any search domain. */
static bool needs_ndots(const struct container_spec *spec, struct slice text)
{
    return spec->dns_servers.count > 0 &&
           strncmp(str_or_empty(spec->dns_servers.items[0]), "127.", 4) == 0 &&
           !has_text(text, "ndots:");
}

/* Docker's way to ask for no search domains at all. */
static bool is_single_dot(const struct str_list *search)
{
    return search->count == 1 && strcmp(str_or_empty(search->items[0]), ".") == 0;
}

int spec_resolv_text(const struct container_spec *spec, struct slice host_resolv, struct buf *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < spec->dns_servers.count; i++)
        rc = buf_printf(out, "nameserver %s\n", str_or_empty(spec->dns_servers.items[i]));
    if (rc == 0 && !is_single_dot(&spec->dns_search))
        rc = add_words(out, "search", &spec->dns_search);
    if (rc == 0)
        rc = add_words(out, "options", &spec->dns_options);
    if (rc == 0)
        rc = copy_resolv(spec, host_resolv, out);
    return rc == 0 && needs_ndots(spec, buf_slice(out)) ? buf_append_str(out, "options ndots:0\n")
                                                        : rc;
}

/* --- Settings with defaults */

static bool is_empty(const struct container_health_check *check)
{
    return check == NULL || fields_is_zero(&container_health_check_type, check);
}

struct image_run spec_effective(const struct container_spec *spec, const struct image_run *image)
{
    struct image_run run = *image;

    if (spec->command.count > 0)
        run.entrypoint = spec->command;
    /* The image's cmd is arguments for its own entrypoint only. */
    if (spec->command.count > 0 || spec->args.count > 0)
        run.cmd = spec->args;
    if (!str_is_empty(spec->user))
        run.user = spec->user;
    if (!str_is_empty(spec->dir))
        run.working_dir = spec->dir;
    if (!str_is_empty(spec->stop_signal))
        run.stop_signal = spec->stop_signal;
    if (spec->shell.count > 0)
        run.shell = spec->shell;
    if (is_empty(image->health_check) || !is_empty(spec->health_check))
        run.health_check = spec->health_check;
    return run;
}

int spec_stop_signal(const struct container_spec *spec, const struct image_config *image)
{
    const char *name = str_or_empty(spec_effective(spec, &image->config).stop_signal);
    int signal;

    return name[0] != '\0' && container_signal_parse(name, &signal) == 0 ? signal : 15;
}

uint64_t spec_stop_grace_ns(const struct container_spec *spec)
{
    return spec->stop_grace != NULL ? (uint64_t)*spec->stop_grace : DEFAULT_STOP_GRACE_NS;
}

const char *spec_program(const struct container_spec *spec, const struct image_config *image)
{
    struct image_run run = spec_effective(spec, &image->config);
    const struct str_list *first = run.entrypoint.count > 0 ? &run.entrypoint : &run.cmd;

    return first->count > 0 ? str_or_empty(first->items[0]) : "";
}

const char *spec_user_text(const struct container_spec *spec, const struct image_config *image)
{
    return str_or_empty(spec_effective(spec, &image->config).user);
}

const char *spec_working_dir(const struct container_spec *spec, const struct image_config *image)
{
    const char *dir = str_or_empty(spec_effective(spec, &image->config).working_dir);

    return dir[0] != '\0' ? dir : "/";
}

static uint64_t first_set(int64_t a, int64_t b, uint64_t otherwise)
{
    if (a > 0)
        return (uint64_t)a;
    return b > 0 ? (uint64_t)b : otherwise;
}

bool spec_health_check(const struct container_spec *spec, const struct image_config *image,
                       struct spec_health *out)
{
    static const struct container_health_check none;
    const struct container_health_check *mine = spec->health_check, *base;

    mine = mine == NULL ? &none : mine;
    base = image->config.health_check == NULL ? &none : image->config.health_check;
    out->test = mine->test.count > 0 ? &mine->test : &base->test;
    if (out->test->count == 0 || strcmp(out->test->items[0], "NONE") == 0 || out->test->count < 2)
        return false;
    out->interval_ns = first_set(mine->interval, base->interval, 30 * NS_PER_S);
    out->timeout_ns = first_set(mine->timeout, base->timeout, 30 * NS_PER_S);
    out->start_period_ns = first_set(mine->start_period, base->start_period, 0);
    out->start_interval_ns = first_set(mine->start_interval, base->start_interval, 5 * NS_PER_S);
    out->retries = (uint32_t)first_set(mine->retries, base->retries, 3);
    /* The extra checks fall into the start period, where a failure does not count. The first check that
     * counts still comes after one interval. */
    if (spec->checks_health_early) {
        out->start_period_ns = MAX(out->start_period_ns, out->interval_ns);
        out->start_interval_ns = first_set(mine->start_interval, 0, NS_PER_S / 2);
    }
    return true;
}
