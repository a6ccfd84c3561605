#include "runtime/host/utf8_locale.h"

#include <uv.h>

static uv_once_t once = UV_ONCE_INIT;
static locale_t utf8; /* shared by all threads; 0 leaves a thread's locale as it is */

static void load(void)
{
    utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
}

locale_t utf8_locale_use(void)
{
    uv_once(&once, load);
    return uselocale(utf8);
}
