/* base/init_programs.h - Names the programs that can be a container's init, the preferred one first. */
#ifndef BASE_INIT_PROGRAMS_H
#define BASE_INIT_PROGRAMS_H

/* RHEL 9 keeps catatonit outside PATH. */
#define INIT_PROGRAMS \
    "docker-init", "catatonit", "tini-static", "/usr/libexec/catatonit/catatonit", "tini"

#endif /* BASE_INIT_PROGRAMS_H */
