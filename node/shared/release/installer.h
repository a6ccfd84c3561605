/* node/shared/release/installer.h - Provides the text of the script packaging/shoal-install, which
 * installs Shoal on a machine. The script's head is its manual.
 *
 * It runs as `sh FILE VERB..`, or from standard input as `sh -s VERB..`. It prints what it does
 * line by line, and on failure the cause to standard error. */
#ifndef NODE_SHARED_RELEASE_INSTALLER_H
#define NODE_SHARED_RELEASE_INSTALLER_H

const char *release_installer(void);

#endif /* NODE_SHARED_RELEASE_INSTALLER_H */
