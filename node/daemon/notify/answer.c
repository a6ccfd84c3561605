/* The words of a server go into the history, which more people may read than the receiver's URL. Servers
 * often quote the path or the address that they refuse, so those are hidden. */
#include "node/daemon/notify/answer.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/text/parse.h"
#include "base/text/scan.h"
#include "node/shared/object/text/receiver_url.h"

#define SMTP_CLOSING    221
#define SMTP_WANTS_DATA 354
#define PLAIN_WORD_MAX  7 /* a part of a URL that is no longer may be an ordinary word */

void answer_take_body(struct answer *a, struct slice bytes)
{
    for (size_t i = 0; i < bytes.len && a->len + 1 < sizeof(a->text); i++)
        a->text[a->len++] = (char)(bytes.ptr[i] == '\0' ? ' ' : bytes.ptr[i]);
    a->text[a->len] = '\0';
}

void answer_take_header(struct answer *a, struct slice line, wall_ns now)
{
    uint64_t status;

    if (slice_strip(&line, "HTTP/")) {
        (void)slice_cut(&line, ' ');
        *a = (struct answer){ .status = leading_digits(line, 3, &status) == 3 ? (long)status : 0 };
    } else if (slice_is_any_case(slice_cut(&line, ':'), "retry-after")) {
        a->retry_after = outside_retry_after(line, now);
    }
}

void answer_take_reply(struct answer *a, struct slice line)
{
    uint64_t status;

    if (a->is_final || leading_digits(line, 3, &status) < 3 || status == SMTP_CLOSING)
        return;
    if (!a->is_continued) {
        size_t skipped = MIN(line.len, strlen("250 "));

        a->status = (long)status;
        a->len = 0;
        answer_take_body(a, slice_of(line.ptr + skipped, line.len - skipped));
    }
    a->is_continued = line.len > 3 && line.ptr[3] == '-';
    a->is_final = a->wants_data && !a->is_continued;
    a->wants_data |= status == SMTP_WANTS_DATA && !a->is_continued;
}

/* --- The server's words */

static void hide(char *text, struct slice secret, bool is_always)
{
    for (char *at = text; secret.len > 0 && strlen(at) >= secret.len; at++)
        if (strncasecmp(at, (const char *)secret.ptr, secret.len) == 0 &&
            (is_always || secret.len > PLAIN_WORD_MAX ||
             (at > text && strchr("/=", at[-1]) != NULL)))
            memset(at, '*', secret.len);
}

static void hide_receiver(char *text, const struct receiver *to)
{
    struct receiver_url url;

    hide(text, slice_of_str(str_or_empty(to->from)), true);
    hide(text, slice_of_str(str_or_empty(to->to)), true);
    if (receiver_url_parse(to->url, &url))
        hide(text, url.password, true);
    for (const char *at = to->url; *at != '\0'; at += strspn(at, "/?&=:@#")) {
        size_t len = strcspn(at, "/?&=:@#");

        hide(text, slice_of(at, len), false);
        at += len;
    }
}

/* The first line of a web page or of indented JSON says nothing. */
static const char *words_of(const struct answer *a, const struct receiver *to,
                            char out[OUTSIDE_WORDS_MAX])
{
    char text[sizeof(a->text)], *start;

    memcpy(text, a->text, sizeof(text));
    hide_receiver(text, to);
    start = text + strspn(text, " \t\r\n");
    if (*start == '<' && strstr(start, "<title>") != NULL) {
        start = strstr(start, "<title>") + strlen("<title>");
        start[strcspn(start, "<")] = '\0';
    } else if (*start == '{') {
        for (char *at = start; (at = strchr(at, '\n')) != NULL;)
            *at = ' ';
    }
    return outside_words(slice_of_str(start), out, OUTSIDE_WORDS_MAX);
}

/* --- The verdict */

/* Some watchers answer with the status 200 although they have dropped the heartbeat. */
static enum outside_kind judge_heartbeat(const struct answer *a)
{
    static const struct {
        const char *start;
        enum outside_kind kind;
    } cases[] = {
        { "OK (rate limited)", OUTSIDE_LATER }, /* healthchecks.io */
        { "OK (not found)", OUTSIDE_REFUSED },
        { "{\"ok\":false", OUTSIDE_REFUSED }, /* Uptime Kuma */
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (strncmp(a->text, cases[i].start, strlen(cases[i].start)) == 0)
            return cases[i].kind;
    return OUTSIDE_DONE;
}

struct delivery_report answer_judge(const struct answer *a, const struct receiver *to,
                                    enum outside_silence silence, const char *cause)
{
    bool is_mail = to->format == RECEIVER_MAIL;
    struct delivery_report r = { .why = "" };
    char words[OUTSIDE_WORDS_MAX];

    if (is_mail ? !a->is_final && a->status < 400 : a->status < 200) {
        r.result = outside_sort(OUTSIDE_SILENCE, silence, 0);
        (void)snprintf(
            r.why, sizeof(r.why), "%s",
            r.result.kind == OUTSIDE_WORKING
                ? "the receiver's server has the message, but has not confirmed it in time"
                : cause);
        return r;
    }
    r.result = outside_sort(!is_mail        ? OUTSIDE_HTTP
                            : a->wants_data ? OUTSIDE_SMTP_DATA
                                            : OUTSIDE_SMTP,
                            a->status, a->retry_after);
    if (to->format == RECEIVER_HEARTBEAT && r.result.kind == OUTSIDE_DONE)
        r.result.kind = judge_heartbeat(a);
    r.result.is_of_content &= to->format != RECEIVER_HEARTBEAT;
    if (r.result.kind == OUTSIDE_DONE)
        return r;
    (void)words_of(a, to, words);
    (void)snprintf(r.why, sizeof(r.why), "the receiver's server answers with the status %ld%s%s%s",
                   a->status, words[0] == '\0' ? "" : " and \"", words,
                   words[0] == '\0' ? "" : "\"");
    return r;
}
