#include "overlaynet/names/resolv_conf.h"

#include <string.h>

#include "base/text/parse.h"
#include "base/text/scan.h"

#define TIMEOUT_S        5
#define TIMEOUT_S_MAX    30
#define ATTEMPTS         2
#define ATTEMPTS_MAX     5
#define LOOPBACK_ADDRESS 0x7f000001

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

/* Returns an empty word at the end of the line, and at a comment. */
static struct slice take_word(struct slice *line)
{
    size_t start = 0, end;
    struct slice word;

    while (start < line->len && is_blank(line->ptr[start]))
        start++;
    end = start;
    while (end < line->len && !is_blank(line->ptr[end]) && line->ptr[end] != '#' &&
           line->ptr[end] != ';')
        end++;
    if (end == start)
        return slice_of(NULL, 0);
    word = slice_of(line->ptr + start, end - start);
    *line = slice_of(line->ptr + end, line->len - end);
    return word;
}

static void add_server(struct resolv_conf *conf, struct slice word)
{
    struct name_server server = { .zone = "" };

    if (word.len == 0 || conf->server_count == NAME_SERVERS_MAX ||
        ip_parse(slice_cut(&word, '%'), &server.addr) < 0 || word.len >= sizeof(server.zone))
        return;
    if (word.len > 0)
        memcpy(server.zone, word.ptr, word.len);
    conf->servers[conf->server_count++] = server;
}

static void set_option(struct resolv_conf *conf, struct slice word)
{
    uint64_t n;

    if (slice_strip(&word, "timeout:")) {
        if (leading_digits(word, 9, &n) > 0)
            conf->timeout = MAX(MIN(n, TIMEOUT_S_MAX), 1) * NS_PER_S;
    } else if (slice_strip(&word, "attempts:")) {
        if (leading_digits(word, 9, &n) > 0)
            conf->attempts = (unsigned)MAX(MIN(n, ATTEMPTS_MAX), 1);
    } else if (slice_is(word, "use-vc")) {
        conf->uses_tcp = true;
    } else if (slice_is(word, "rotate")) {
        conf->rotates = true;
    }
}

struct resolv_conf resolv_conf_read(struct slice text)
{
    struct resolv_conf conf = { .timeout = TIMEOUT_S * NS_PER_S, .attempts = ATTEMPTS };

    while (text.len > 0) {
        struct slice line = slice_cut(&text, '\n'), word = take_word(&line);

        if (slice_is(word, "nameserver"))
            add_server(&conf, take_word(&line));
        else if (slice_is(word, "options"))
            while ((word = take_word(&line)).len > 0)
                set_option(&conf, word);
    }
    if (conf.server_count == 0)
        conf.servers[conf.server_count++].addr = ip4_of_u32(LOOPBACK_ADDRESS);
    return conf;
}
