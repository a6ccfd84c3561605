/* node/release/installer.h - The text of packaging/shoal-install, whose head is its manual.
 *
 * It runs as `sh FILE VERB..`, or from standard input as `sh -s VERB..`. It prints what it does
 * line by line, and on failure the cause to standard error. */
#ifndef NODE_RELEASE_INSTALLER_H
#define NODE_RELEASE_INSTALLER_H

const char *release_installer(void);

#endif /* NODE_RELEASE_INSTALLER_H */
