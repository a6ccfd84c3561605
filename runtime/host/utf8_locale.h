/* runtime/host/utf8_locale.h - Gives a thread a UTF-8 locale. Names in archives are UTF-8, and
 * libarchive converts them to and from the charset of the calling thread's locale. */
#ifndef RUNTIME_HOST_UTF8_LOCALE_H
#define RUNTIME_HOST_UTF8_LOCALE_H

#include <locale.h>

/* Gives this thread a UTF-8 locale, if the system has one. Returns the previous one, for uselocale(). */
locale_t utf8_locale_use(void);

#endif /* RUNTIME_HOST_UTF8_LOCALE_H */
