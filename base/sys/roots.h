/* base/sys/roots.h - Finds the root certificates of this system, which may not be the one that built the program. */
#ifndef BASE_SYS_ROOTS_H
#define BASE_SYS_ROOTS_H

/* The path of a PEM file; NULL: there is none. */
const char *system_roots_file(void);

#endif /* BASE_SYS_ROOTS_H */
