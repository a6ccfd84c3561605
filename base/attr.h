/* base/attr.h - Defines the compiler attributes and small macros that every file uses. */
#ifndef BASE_ATTR_H
#define BASE_ATTR_H

#include <stddef.h>

/* Ignoring the result is usually a bug. Where it is right, write IGNORE(call) with the reason; gcc
 * warns about a plain (void). */
#define IGNORE(call)            ((void)!(call))
#define NODISCARD               __attribute__((warn_unused_result))
#define PRINTF_LIKE(fmt, first) __attribute__((format(printf, fmt, first)))
#define UNUSED                  __attribute__((unused))

#define ARRAY_LEN(a) (sizeof(a) / sizeof((a)[0]))

#undef MIN /* <sys/param.h>, which libuv includes, has them too */
#undef MAX
#define MIN(a, b) ((a) < (b) ? (a) : (b)) /* evaluates twice: no side effects */
#define MAX(a, b) ((a) > (b) ? (a) : (b))

/* The struct that embeds `member`, from a pointer to the member. */
#define CONTAINER_OF(ptr, type, member) ((type *)(void *)((char *)(ptr)-offsetof(type, member)))

#endif /* BASE_ATTR_H */
