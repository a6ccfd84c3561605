/* overlaynet/kernel/settings.h - Reads and writes the numbers below /proc/sys/net of the thread's
 * namespace, and records what they were before Shoal changed them.
 *
 * The record is in the run directory, so that it lasts as long as the settings do: until the next boot.
 * Its format: docs/formats/overlay.md. A name is such as "ipv4/conf/eth0/forwarding". */
#ifndef OVERLAYNET_KERNEL_SETTINGS_H
#define OVERLAYNET_KERNEL_SETTINGS_H

#include "base/attr.h"

#define SETTING_NONE (-1)

int setting_read(const char *name); /* SETTING_NONE: the kernel has no such setting */

/* A setting that does not exist is no error: its interface may just have been removed. */
NODISCARD int setting_write(const char *name, int value);

int setting_recorded(const char *run_dir, const char *name); /* SETTING_NONE: it is not */
NODISCARD int setting_record(const char *run_dir, const char *name, int value);

/* Writes `value` unless the setting has it, and only after its present value was recorded. */
NODISCARD int setting_change(const char *run_dir, const char *name, int value);

/* Notes that the record is of the thread's network namespace. One without a note is of any. */
NODISCARD int settings_record_namespace(const char *run_dir);
bool settings_are_of_other_namespace(const char *run_dir);

void settings_forget(const char *run_dir); /* deletes the record */

#endif /* OVERLAYNET_KERNEL_SETTINGS_H */
