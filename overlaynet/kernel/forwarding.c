#include "overlaynet/kernel/forwarding.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/kernel/settings.h"
#include "overlaynet/rules/interfaces.h"

#define IP4_CONF "ipv4/conf"
#define IP6_CONF "ipv6/conf"
#define ALL4     IP4_CONF "/all/forwarding" /* another name of net.ipv4.ip_forward */
#define DEFAULT4 IP4_CONF "/default/forwarding"
#define ALL6     IP6_CONF "/all/forwarding"
#define DEFAULT6 IP6_CONF "/default/forwarding"

#define RESET_TIMEOUT          "netfilter/nf_conntrack_tcp_timeout_close"
#define RESET_TIMEOUT_S        1
#define RESET_TIMEOUT_KERNEL_S 10

/* A setting that each interface has. That of "default" is for the interfaces to come. */
struct knob {
    const char *family, *setting;
    int off, on;
};

static const struct knob forwarding4 = { IP4_CONF, "forwarding", 0, 1 };
static const struct knob loopback4 = { IP4_CONF, "route_localnet", 0, 1 };
/* 0 never, 1 unless the interface forwards, 2 always. */
static const struct knob advertisements = { IP6_CONF, "accept_ra", 1, 2 };
/* Whether the interface has the role of a router; only ALL6 and the next one make it forward. */
static const struct knob router6 = { IP6_CONF, "forwarding", 0, 1 };
static const struct knob forced6 = { IP6_CONF, "force_forwarding", 0, 1 };
/* Writing ALL6 overwrites these. */
static const struct knob *const below_all6[] = { &router6, &forced6 };

/* Two threads change settings, and one must not take for the host's what the other has written. */
static pthread_mutex_t changing = PTHREAD_MUTEX_INITIALIZER;

struct forwarding forwarding_read(const char *run_dir)
{
    struct forwarding f;

    (void)pthread_mutex_lock(&changing); /* cannot fail */
    f.for_others4 = setting_read(ALL4) == 1;
    f.for_others6 = setting_read(ALL6) == 1 && (setting_read(DEFAULT6) == 1 ||
                                                setting_recorded(run_dir, ALL6) == SETTING_NONE);
    (void)pthread_mutex_unlock(&changing);
    return f;
}

/* --- Each interface -------------------------------------------------------------------------- */

struct setting_name {
    char text[64];
};

static struct setting_name name_of(const struct knob *k, const char *ifname)
{
    struct setting_name name;

    (void)snprintf(name.text, sizeof(name.text), "%s/%.15s/%s", k->family, ifname, k->setting);
    return name;
}

/* SETTING_NONE: Shoal has not changed it. */
static int value_before(const char *run_dir, const struct knob *k, const char *ifname)
{
    int before = setting_recorded(run_dir, name_of(k, ifname).text);

    return before != SETTING_NONE ? before : setting_recorded(run_dir, name_of(k, "default").text);
}

struct forwarding forwarding_read_interface(const char *run_dir, const char *ifname)
{
    struct forwarding f;

    (void)pthread_mutex_lock(&changing); /* cannot fail */
    f.for_others4 = value_before(run_dir, &forwarding4, ifname) != forwarding4.off &&
                    setting_read(name_of(&forwarding4, ifname).text) == forwarding4.on;
    f.for_others6 = setting_read(name_of(&forced6, ifname).text) == forced6.on;
    (void)pthread_mutex_unlock(&changing);
    return f;
}

typedef int (*knob_step)(const char *run_dir, const struct knob *k, const char *ifname);

struct walk {
    const char *run_dir;
    const struct knob *knob;
    knob_step step;
    int err;
};

static int visit(void *arg, UNUSED int dir_fd, const char *ifname)
{
    struct walk *w = arg;
    int rc = 0;

    if (strcmp(ifname, "all") != 0 && strcmp(ifname, "default") != 0)
        rc = w->step(w->run_dir, w->knob, ifname);
    if (w->err == 0)
        w->err = rc;
    return 0;
}

/* "default" is first, so that an interface that appears meanwhile is not missed. Returns the first
 * error. */
static int each_interface(const char *run_dir, const struct knob *k, knob_step step)
{
    struct walk w = { run_dir, k, step, step(run_dir, k, "default") };
    int rc = dir_each(path_of("/proc/sys/net/%s", k->family).text, visit, &w);

    return rc < 0 && rc != -ENOENT ? rc : w.err;
}

/* --- Changing -------------------------------------------------------------------------------- */

/* What is off is not recorded, unless it has a record from a time when it was on. */
static int record_if_on(const char *run_dir, const struct knob *k, const char *ifname)
{
    struct setting_name name = name_of(k, ifname);
    int value = setting_read(name.text);

    if (value == SETTING_NONE ||
        (value != k->on && setting_recorded(run_dir, name.text) == SETTING_NONE))
        return 0;
    return setting_record(run_dir, name.text, value);
}

static int turn_on(const char *run_dir, const struct knob *k, const char *ifname)
{
    struct setting_name name = name_of(k, ifname);

    return setting_read(name.text) == k->off ? setting_change(run_dir, name.text, k->on) : 0;
}

/* Once the default is changed, an interface that is on and has no record got that from the default. */
static int turn_on_everywhere(const char *run_dir, const struct knob *k)
{
    struct setting_name fallback = name_of(k, "default");
    int rc = 0;

    if (setting_read(fallback.text) == k->off &&
        setting_recorded(run_dir, fallback.text) == SETTING_NONE)
        rc = each_interface(run_dir, k, record_if_on);
    return rc < 0 ? rc : each_interface(run_dir, k, turn_on);
}

static int stay_host(const char *run_dir, const struct knob *k, const char *ifname)
{
    struct setting_name name = name_of(k, ifname);

    return setting_recorded(run_dir, name.text) == k->on ? 0 : setting_write(name.text, k->off);
}

/* ALL6 has made each interface a router, which ignores advertisements as soon as ifup sets accept_ra
 * to 1 again. The record of the default shows that this is undone; 0.6.0 left it out. */
static int undo_router_roles(const char *run_dir)
{
    int rc = each_interface(run_dir, &router6, stay_host);

    if (rc == 0 && setting_recorded(run_dir, DEFAULT6) == SETTING_NONE)
        rc = setting_record(run_dir, DEFAULT6, 0);
    return rc;
}

/* Writing ALL6 deletes the default routes of interfaces whose accept_ra is not 2. */
static int enable_ip6(const char *run_dir)
{
    int rc = turn_on_everywhere(run_dir, &advertisements);

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(below_all6); i++)
        rc = each_interface(run_dir, below_all6[i], record_if_on);
    if (rc == 0)
        rc = setting_change(run_dir, ALL6, 1);
    if (rc == 0)
        rc = setting_write(DEFAULT6, 0);
    return rc < 0 ? rc : undo_router_roles(run_dir);
}

int forwarding_enable(const char *run_dir)
{
    int rc = 0;

    (void)pthread_mutex_lock(&changing); /* cannot fail */
    if (setting_read(ALL6) == 0)
        IGNORE(enable_ip6(run_dir)); /* what keeps it from writing, IPv4 reports */
    else if (setting_read(DEFAULT6) == 0 && setting_recorded(run_dir, ALL6) == 0 &&
             setting_recorded(run_dir, DEFAULT6) == SETTING_NONE)
        IGNORE(undo_router_roles(run_dir));
    if (setting_read(ALL4) == 0) /* so the record says 1 only if it was always on */
        rc = setting_record(run_dir, ALL4, 0);
    if (rc == 0)
        rc = turn_on_everywhere(run_dir, &forwarding4);
    (void)pthread_mutex_unlock(&changing);
    return rc;
}

void forwarding_forget_resets_soon(const char *run_dir)
{
    IGNORE(setting_change(run_dir, RESET_TIMEOUT, RESET_TIMEOUT_S)); /* few connections need it */
}

/* Nobody else leaves the switch and the default of a family with different values. accept_ra keeps its
 * 2, which may be the administrator's, and means the same as 1 on a host that does not forward. */
static int record_older_version(const char *run_dir)
{
    int rc = 0;

    if (setting_read(ALL4) == 0 && setting_read(DEFAULT4) == 1)
        rc = setting_record(run_dir, DEFAULT4, 0);
    if (rc == 0 && setting_read(ALL6) == 1 && setting_read(DEFAULT6) == 0)
        rc = setting_record(run_dir, ALL6, 0);
    if (rc == 0 && setting_read(RESET_TIMEOUT) == RESET_TIMEOUT_S)
        rc = setting_record(run_dir, RESET_TIMEOUT, RESET_TIMEOUT_KERNEL_S);
    return rc;
}

/* The record of ALL4 shows that there is a record, so it is written last. */
int forwarding_begin(const char *run_dir, enum forwarding_host host)
{
    int rc = settings_record_namespace(run_dir);

    if (rc < 0 || setting_recorded(run_dir, ALL4) != SETTING_NONE)
        return rc;
    if (host == FORWARDING_HOST_USED)
        rc = record_older_version(run_dir);
    return rc < 0 ? rc : setting_record(run_dir, ALL4, setting_read(ALL4) == 1);
}

/* --- Restoring ------------------------------------------------------------------------------- */

static int turn_back_off(const char *run_dir, const struct knob *k, const char *ifname)
{
    struct setting_name name = name_of(k, ifname);

    if (value_before(run_dir, k, ifname) != k->off || setting_read(name.text) != k->on)
        return 0;
    return setting_write(name.text, k->off);
}

static int turn_back_on(const char *run_dir, const struct knob *k, const char *ifname)
{
    struct setting_name name = name_of(k, ifname);

    return setting_recorded(run_dir, name.text) == k->on ? setting_write(name.text, k->on) : 0;
}

static int restore_ip6(const char *run_dir)
{
    int rc = 0;

    if (setting_recorded(run_dir, ALL6) == 0 && setting_read(ALL6) == 1) {
        rc = setting_write(ALL6, 0);
        for (size_t i = 0; rc == 0 && i < ARRAY_LEN(below_all6); i++)
            rc = each_interface(run_dir, below_all6[i], turn_back_on);
    }
    return rc < 0 ? rc : each_interface(run_dir, &advertisements, turn_back_off);
}

/* Shoal's interfaces are about to be deleted, but the rules that guard this setting go first. */
static int close_loopback(UNUSED const char *run_dir, const struct knob *k, const char *ifname)
{
    struct setting_name name = name_of(k, ifname);
    bool is_ours = strcmp(ifname, EGRESS_BRIDGE) == 0 ||
                   strncmp(ifname, INGRESS_IFNAME_PREFIX, strlen(INGRESS_IFNAME_PREFIX)) == 0;

    return is_ours && setting_read(name.text) == k->on ? setting_write(name.text, k->off) : 0;
}

int forwarding_restore(const char *run_dir)
{
    int rc = forwarding_begin(run_dir, FORWARDING_HOST_USED);
    struct forwarding now = forwarding_read(run_dir);
    int timeout = setting_recorded(run_dir, RESET_TIMEOUT);

    /* On a host that was always a router, only the interfaces that it had left out are recorded. */
    if (rc == 0 && (!now.for_others4 || setting_recorded(run_dir, ALL4) == 1))
        rc = each_interface(run_dir, &forwarding4, turn_back_off);
    if (rc == 0 && !now.for_others6)
        rc = restore_ip6(run_dir);
    if (rc == 0)
        rc = each_interface(run_dir, &loopback4, close_loopback);
    if (rc == 0 && timeout != SETTING_NONE && setting_read(RESET_TIMEOUT) == RESET_TIMEOUT_S)
        rc = setting_write(RESET_TIMEOUT, timeout);
    return rc;
}

/* --- Loopback -------------------------------------------------------------------------------- */

int forwarding_allow_loopback(const char *ifname, bool has_ip6)
{
    struct netlink *nl = NULL;
    uint32_t index;
    int rc = netns_sysctl(name_of(&loopback4, ifname).text, "1");

    if (rc < 0 || !has_ip6 || access("/proc/sys/net/" IP6_CONF, F_OK) < 0)
        return rc;
    rc = netlink_open(&nl);
    index = rc < 0 ? 0 : netlink_index(nl, ifname);
    if (rc == 0)
        rc = index == 0 ? -ENOENT : netlink_set_loopback_route(nl, index);
    netlink_close(nl);
    return rc;
}
