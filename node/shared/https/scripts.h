/* node/shared/https/scripts.h - Declares the embedded scripts that run in the HTTPS proxy's
 * containers. */
#ifndef NODE_SHARED_HTTPS_SCRIPTS_H
#define NODE_SHARED_HTTPS_SCRIPTS_H

extern const char https_start_script[], https_check_script[], https_export_script[];

#endif /* NODE_SHARED_HTTPS_SCRIPTS_H */
