/* node/shared/release/release.c - Parses the names of release files, and chooses one for a machine. */
#include "node/shared/release/release.h"

#include <stdio.h>

#include "base/err.h"
#include "base/text/scan.h"

#define DIGITS  "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static const struct {
    const char *debian, *kernel;
} arches[] = { { "amd64", "x86_64" }, { "arm64", "aarch64" } };

static const char *const kinds[] = { [RELEASE_NONE] = "none",
                                     [RELEASE_DEB] = "deb",
                                     [RELEASE_ARCHIVE] = "archive",
                                     [RELEASE_SOURCE] = "source" };

static const char *last_part(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

static bool cut_suffix(struct slice *text, const char *suffix)
{
    size_t len = strlen(suffix);

    if (text->len < len || memcmp(text->ptr + text->len - len, suffix, len) != 0)
        return false;
    text->len -= len;
    return true;
}

static struct slice cut_line(struct slice *text)
{
    struct slice line = slice_cut(text, '\n');

    (void)cut_suffix(&line, "\r"); /* it may have none */
    return line;
}

static bool copy_word(struct slice word, char out[RELEASE_WORD_CAP])
{
    if (word.len >= RELEASE_WORD_CAP)
        return false;
    memcpy(out, word.ptr, word.len);
    out[word.len] = '\0';
    return strspn(out, DIGITS LETTERS ".+-_~") == word.len;
}

/* Cuts off the last `mark` and the word that follows it. */
static bool cut_last_word(struct slice *text, char mark, char out[RELEASE_WORD_CAP])
{
    size_t at = text->len;

    while (at > 0 && text->ptr[at - 1] != (uint8_t)mark)
        at--;
    if (at == 0 || at == text->len || !copy_word(slice_of(text->ptr + at, text->len - at), out))
        return false;
    text->len = at - 1;
    return true;
}

static const char *debian_arch(const char *arch)
{
    for (size_t i = 0; i < ARRAY_LEN(arches); i++)
        if (strcmp(arch, arches[i].kernel) == 0)
            return arches[i].debian;
    return arch;
}

static const char *kernel_arch(const char *arch)
{
    for (size_t i = 0; i < ARRAY_LEN(arches); i++)
        if (strcmp(arch, arches[i].debian) == 0)
            return arches[i].kernel;
    return arch;
}

bool release_file_parse(const char *path, struct release_file *out)
{
    struct slice name = slice_of_str(last_part(path));
    struct release_file f = { 0 };
    char arch[RELEASE_WORD_CAP];

    if (slice_strip(&name, "shoal_")) {
        f.kind = RELEASE_DEB;
        if (!cut_suffix(&name, ".deb") || !cut_last_word(&name, '_', arch) ||
            !cut_last_word(&name, '~', f.system))
            return false;
    } else {
        f.kind = RELEASE_ARCHIVE;
        if (!slice_strip(&name, "shoal-") || !cut_suffix(&name, ".tar.gz") ||
            !cut_last_word(&name, '-', arch) || !cut_suffix(&name, "-linux"))
            return false;
    }
    if (!copy_word(name, f.version) || strspn(f.version, DIGITS) == 0)
        return false;
    (void)snprintf(f.arch, sizeof(f.arch), "%s", kernel_arch(arch));
    *out = f;
    return true;
}

static bool read_kind(struct slice word, enum release_kind *out)
{
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (slice_equal(word, slice_of_str(kinds[i]))) {
            *out = (enum release_kind)i;
            return true;
        }
    }
    return false;
}

bool release_machine_parse(struct slice text, struct release_machine *out)
{
    struct release_machine m = { 0 };
    bool is_valid = true, has_kind = false;

    while (is_valid && text.len > 0) {
        struct slice line = cut_line(&text);

        if (slice_strip(&line, "system="))
            is_valid = copy_word(line, m.system);
        else if (slice_strip(&line, "arch="))
            is_valid = copy_word(line, m.arch);
        else if (slice_strip(&line, "version="))
            is_valid = copy_word(line, m.version);
        else if (slice_strip(&line, "init="))
            m.has_systemd = slice_equal(line, slice_of_str("systemd"));
        else if (slice_strip(&line, "installed="))
            has_kind = read_kind(line, &m.installed);
    }
    if (!is_valid || !has_kind || m.system[0] == '\0' || m.arch[0] == '\0')
        return false;
    *out = m;
    return true;
}

static int find(const struct release_machine *m, enum release_kind kind, const char *const *paths,
                size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct release_file f;

        if (release_file_parse(paths[i], &f) && f.kind == kind && strcmp(f.arch, m->arch) == 0 &&
            (kind == RELEASE_ARCHIVE || strcmp(f.system, m->system) == 0))
            return (int)i;
    }
    return ERR_NOT_FOUND;
}

int release_choose(const struct release_machine *m, const char *const *paths, size_t count,
                   char why[RELEASE_WHY_CAP])
{
    int index = ERR_NOT_FOUND;

    if (m->installed == RELEASE_NONE || m->installed == RELEASE_DEB)
        index = find(m, RELEASE_DEB, paths, count);
    if (index < 0 && m->installed != RELEASE_DEB)
        index = find(m, RELEASE_ARCHIVE, paths, count);
    if (index >= 0)
        return index;

    if (m->installed == RELEASE_DEB)
        (void)snprintf(why, RELEASE_WHY_CAP,
                       "it has Shoal as a package, and needs shoal_VERSION~%s_%s.deb", m->system,
                       debian_arch(m->arch));
    else if (m->installed == RELEASE_NONE)
        (void)snprintf(why, RELEASE_WHY_CAP,
                       "it needs a package for %s on %s, or shoal-VERSION-linux-%s.tar.gz",
                       m->system, debian_arch(m->arch), m->arch);
    else
        (void)snprintf(why, RELEASE_WHY_CAP,
                       "it has Shoal in /usr/local, and needs shoal-VERSION-linux-%s.tar.gz",
                       m->arch);
    return ERR_NOT_FOUND;
}

bool release_sums_next(struct slice *sums, char name[RELEASE_NAME_CAP], char sum[RELEASE_SUM_CAP])
{
    enum { SUM_LEN = RELEASE_SUM_CAP - 1 };

    while (sums->len > 0) {
        struct slice line = cut_line(sums), digits = slice_cut(&line, ' ');

        if (digits.len != SUM_LEN || !(slice_strip(&line, " ") || slice_strip(&line, "*")) ||
            line.len >= RELEASE_NAME_CAP)
            continue;
        (void)slice_strip(&line, "./"); /* it may have none */
        (void)snprintf(sum, RELEASE_SUM_CAP, "%.*s", SUM_LEN, (const char *)digits.ptr);
        memcpy(name, line.ptr, line.len);
        name[line.len] = '\0';
        if (strspn(sum, DIGITS "abcdef") == SUM_LEN && strcspn(name, "/") == line.len)
            return true;
    }
    return false;
}

bool release_sum(struct slice sums, const char *path, char out[RELEASE_SUM_CAP])
{
    char name[RELEASE_NAME_CAP];

    while (release_sums_next(&sums, name, out))
        if (strcmp(name, last_part(path)) == 0)
            return true;
    return false;
}

static int rank_of(char c)
{
    return c == '~' ? -1 : (unsigned char)c;
}

int version_compare(const char *a, const char *b)
{
    for (;;) {
        size_t a_digits = strspn(a, "0123456789"), b_digits = strspn(b, "0123456789");
        int order = a_digits == b_digits ? memcmp(a, b, a_digits) : (a_digits < b_digits ? -1 : 1);

        if (order != 0)
            return order;
        a += a_digits;
        b += b_digits;
        if (*a != *b || *a == '\0')
            return rank_of(*a) - rank_of(*b);
        a++;
        b++;
    }
}
