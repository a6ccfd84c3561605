/* Reads modes such as 644 and u=rwX,go-w. */
#include "runtime/dockerfile/mode.h"

#include <string.h>

#include "base/text/parse.h"

/* Takes letters while there are some, and returns the sum of their bits. */
static uint32_t take_letters(const char **at, const char *letters, const uint32_t *bits)
{
    uint32_t sum = 0;

    for (const char *letter; **at != '\0' && (letter = strchr(letters, **at)) != NULL; (*at)++)
        sum |= bits[letter - letters];
    return sum;
}

static bool apply_clause(const char **at, bool is_searchable, uint32_t *mode)
{
    uint32_t who = take_letters(at, "ugoa", (const uint32_t[]){ 04700, 02070, 01007, 07777 });
    const char *start = *at;

    who = who == 0 ? 07777 : who;
    while (**at == '+' || **at == '-' || **at == '=') {
        const uint32_t meanings[] = { 0444,
                                      0222,
                                      0111,
                                      is_searchable ? 0111 : 0,
                                      06000,
                                      01000,
                                      (*mode >> 6 & 7) * 0111,
                                      (*mode >> 3 & 7) * 0111,
                                      (*mode & 7) * 0111 };
        char sign = *(*at)++;
        uint32_t bits = take_letters(at, "rwxXstugo", meanings) & who;

        *mode &= ~(sign == '=' ? who : bits);
        *mode |= sign == '-' ? 0 : bits;
    }
    return *at != start;
}

bool mode_apply(const char *text, bool is_dir, uint32_t *mode)
{
    bool is_searchable = is_dir || (*mode & 0111) != 0;
    uint64_t octal;

    if (text[0] == '\0')
        return true;
    if (parse_octal(text, 07777, &octal)) {
        *mode = (uint32_t)octal;
        return true;
    }
    for (; apply_clause(&text, is_searchable, mode); text++)
        if (*text != ',')
            return *text == '\0';
    return false;
}
