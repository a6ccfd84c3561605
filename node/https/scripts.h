/* node/https/scripts.h - The texts of start.sh and check.sh, which run in the proxy's containers. */
#ifndef NODE_HTTPS_SCRIPTS_H
#define NODE_HTTPS_SCRIPTS_H

extern const char https_start_script[], https_check_script[];

#endif /* NODE_HTTPS_SCRIPTS_H */
