/* node/shared/https/scripts.h - The program embeds start.sh and check.sh, which run in the HTTPS proxy's containers. */
#ifndef NODE_SHARED_HTTPS_SCRIPTS_H
#define NODE_SHARED_HTTPS_SCRIPTS_H

extern const char https_start_script[], https_check_script[];

#endif /* NODE_SHARED_HTTPS_SCRIPTS_H */
