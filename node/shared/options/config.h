/* node/shared/options/config.h - Parses options from a configuration file, by the same table as the
 * command line. No I/O.
 *
 *     # a comment
 *     listen = 0.0.0.0:2378           # the option's name and its value
 *     allow-device = "/dev/ttyUSB*"   # a repeatable option has a line for each value
 *     allow-privileged = true
 *
 * docs/reference/configuration.md has the whole format. */
#ifndef NODE_SHARED_OPTIONS_CONFIG_H
#define NODE_SHARED_OPTIONS_CONFIG_H

#include "base/slice.h"
#include "base/units.h"
#include "node/shared/options/args.h"

#define CONFIG_LEN_MAX      (256 * KIB)
#define CONFIG_SETTINGS_MAX 1024

struct config_setting {
    const struct option_def *def;
    char *value;   /* not empty; of a flag "true" or "false" */
    unsigned line; /* from 1 */
};

struct config {
    struct config_setting settings[CONFIG_SETTINGS_MAX]; /* in the order of the file */
    size_t count;
};

/* `why` is borrowed, and safe to print. */
typedef void (*config_refused)(void *ctx, unsigned line, const char *why);

/* Calls `refused` for each bad line; *out has the other lines. config_deinit() in any case.
 *   ERR_INVALID (there was a bad line), -ENOMEM */
NODISCARD int config_parse(struct slice text, const struct option_def *defs, config_refused refused,
                           void *ctx, struct config *out);
void config_deinit(struct config *c);

void config_drop(struct config *c, size_t index); /* the later ones move up */

/* Gives `a` the values of the options that it lacks, and drops the other settings from `c`: a list
 * on the command line replaces the file's. The table of `a` includes that of `c`.  -ENOMEM */
NODISCARD int config_apply(struct config *c, struct args *a);

/* The first line that gives the option this value, or 0. */
unsigned config_line(const struct config *c, const char *name, const char *value);

#endif /* NODE_SHARED_OPTIONS_CONFIG_H */
