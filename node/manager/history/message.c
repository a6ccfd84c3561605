/* Writes notices as a message in a receiver's format. */
#include "node/manager/history/message.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <sodium.h>

#include "base/hash.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/manager/findings/findings.h"
#include "node/manager/history/history.h"
#include "node/manager/history/span.h"

#define TITLE_MAX 120
#define TAIL_LEN  160 /* room for the last two lines */

/* Standard Webhooks advises a body of less than 20 kB. Beside the notices, the body has a text
 * of up to 4000 bytes, which escaping may double. */
#define WEBHOOK_NOTICES_LEN_MAX 11000

/* --- Text */

static const char *heading_of(const struct notice *n)
{
    const bool is_back = notice_is(n, NOTICE_INCIDENT) && strcmp(n->severity, "note") == 0;

    return notice_is(n, NOTICE_ENDED) || is_back ? "over" : n->severity;
}

static int urgency_of(const struct notice *n)
{
    return strcmp(n->severity, "error") == 0 ? 2 : strcmp(n->severity, "warning") == 0;
}

/* The text has the notices in this order, so that it begins with the effect on the services. */
enum place { PLACE_INCIDENT, PLACE_OTHER, PLACE_REPEAT, PLACE_SYMPTOM };

static enum place place_of(const struct notice *n)
{
    return notice_is(n, NOTICE_INCIDENT) ? PLACE_INCIDENT
           : n->memo.is_symptom          ? PLACE_SYMPTOM
                                         : PLACE_OTHER;
}

static bool is_more_urgent(const struct notice *a, const struct notice *b)
{
    if (a->memo.is_symptom != b->memo.is_symptom)
        return b->memo.is_symptom;
    return urgency_of(a) != urgency_of(b) ? urgency_of(a) > urgency_of(b)
                                          : place_of(a) < place_of(b);
}

static const struct notice *most_urgent(const struct message_content *c)
{
    const struct notice *worst = c->notices[0];

    for (size_t i = 1; i < c->count; i++)
        worst = is_more_urgent(c->notices[i], worst) ? c->notices[i] : worst;
    return worst;
}

/* Printable ASCII without the "=?" of RFC 2047, which mail programs and ntfy would decode. */
static const char *title_of(const struct message_content *c, char out[TITLE_MAX])
{
    (void)snprintf(out, TITLE_MAX, "Shoal %.16s: %.90s", heading_of(most_urgent(c)),
                   most_urgent(c)->message);
    for (char *at = out; *at != '\0'; at++)
        if (*at < ' ' || *at > '~' || *at == '?')
            *at = '_';
    return out;
}

/* Stops between two characters once `out` has `limit` bytes. */
static void put_escaped(struct buf *out, const char *text, enum receiver_format format,
                        size_t limit)
{
    for (const uint8_t *at = (const uint8_t *)text;
         *at != '\0' && (out->len < limit || (*at & 0xc0) == 0x80); at++) {
        if (format == RECEIVER_DISCORD && strchr("\\*_~`|<>[]:", *at) != NULL)
            buf_put_byte(out, '\\');
        if (format == RECEIVER_SLACK && strchr("&<>", *at) != NULL)
            buf_put_str(out, *at == '&' ? "&amp;" : *at == '<' ? "&lt;" : "&gt;");
        else
            buf_put_byte(out, *at < ' ' || *at == 127 ? ' ' : *at);
    }
}

/* Returns the part of the text in which a notice belongs. A text has room for only a few
 * notices. So further notices of one code are moved back, or a flood of them would hide the
 * other codes. */
static enum place place_in(const struct message_content *c, size_t index)
{
    const struct notice *n = c->notices[index];

    for (size_t i = 0; i < index && place_of(n) == PLACE_OTHER; i++)
        if (strcmp(str_or_empty(c->notices[i]->code), str_or_empty(n->code)) == 0)
            return PLACE_REPEAT;
    return place_of(n);
}

static const char *line_end(enum receiver_format format)
{
    return format == RECEIVER_MAIL ? "\r\n" : "\n";
}

static void put_notice(struct buf *out, const struct notice *n, enum receiver_format format,
                       size_t limit)
{
    char time[TIME_TEXT_MAX];

    time_format(n->at, time);
    buf_putf(out, "%.10s %.8s UTC, %s: ", time, time + strlen("2000-01-01T"), heading_of(n));
    put_escaped(out, n->message, format, limit);
    /* Do not claim that the problem has ended: a standalone container that stays dead also stops
     * failing. */
    if (notice_is(n, NOTICE_ENDED) &&
        strcmp(str_or_empty(n->code), enum_text(&finding_kind_names, FINDING_KEEPS_FAILING)) == 0)
        buf_put_str(out, " (it has not failed again)");
    else if (notice_is(n, NOTICE_ENDED) && n->memo.since > 0 && n->at > n->memo.since)
        buf_putf(out, " (this has ended, after %s)", span_text(n->at - n->memo.since).text);
    if (!str_is_empty(n->remedy)) {
        buf_putf(out, "%s  ", line_end(format));
        put_escaped(out, n->remedy, format, limit);
    }
    buf_put_str(out, line_end(format));
}

/* Discord refuses more than 2000 characters, and ntfy makes an attachment of more than 4096 bytes. */
static void put_text(struct buf *out, const struct message_content *c, enum receiver_format format)
{
    const size_t limit = (format == RECEIVER_MAIL      ? 60000u
                          : format == RECEIVER_DISCORD ? 2000u
                                                       : 4000u) -
                         TAIL_LEN;
    const char *end = line_end(format);
    size_t shown = 0;

    for (enum place place = PLACE_INCIDENT; place <= PLACE_SYMPTOM; place++) {
        /* Symptoms add nothing to a notice that explains them. */
        if (place == PLACE_SYMPTOM && shown > 0)
            break;
        for (size_t i = 0; i < c->count && out->len + TAIL_LEN < limit; i++) {
            if (place_in(c, i) != place)
                continue;
            put_notice(out, c->notices[i], format, limit);
            shown++;
        }
    }
    if (shown < c->count)
        buf_putf(out, "%zu more are in shoal history.%s", c->count - shown, end);
    buf_putf(out, "Cluster %.12s, manager ", c->cluster_id.text);
    put_escaped(out, c->sender, format, limit + TAIL_LEN - 8);
}

/* Returns a number that identifies the message. Each attempt to send the same notices has the
 * same number, so that a receiver can drop duplicates. */
static uint64_t number_of(const struct message_content *c)
{
    uint64_t sum = c->is_brief;

    for (size_t i = 0; i < c->count; i++)
        sum ^= hash_bytes(&(struct hash_seed){ 0 }, id_slice(&c->notices[i]->id));
    return sum;
}

/* --- Formats */

/* Appends a piece of jansson's output. jansson ignores a failure to write a key, so after one
 * failure every later piece must fail too. */
static int put_piece(const char *bytes, size_t len, void *body)
{
    buf_put(body, bytes, len);
    return buf_error(body) < 0 ? -1 : 0;
}

/* Takes `json`. */
static int put_json(json_t *json, struct str_list *headers, struct buf *body)
{
    int rc =
        json == NULL || json_dump_callback(json, put_piece, body, JSON_COMPACT) < 0 ? -ENOMEM : 0;

    json_decref(json);
    return rc < 0 ? rc : str_list_append(headers, "Content-Type: application/json");
}

static int add_header(struct str_list *headers, const char *name, const char *value)
{
    char line[2 * TITLE_MAX];

    (void)snprintf(line, sizeof(line), "%s%s", name, value);
    return str_list_append(headers, line);
}

/* As Standard Webhooks 1.0 has it. */
static int sign(const struct receiver *to, const struct message_content *c,
                struct str_list *headers, const struct buf *body)
{
    char id[24], time[24], head[64], text[64];
    uint8_t mac[crypto_auth_hmacsha256_BYTES];
    crypto_auth_hmacsha256_state state;

    (void)snprintf(id, sizeof(id), "msg_%016" PRIx64, number_of(c));
    (void)snprintf(time, sizeof(time), "%" PRId64, c->now / (wall_ns)NS_PER_S);
    (void)snprintf(head, sizeof(head), "%s.%s.", id, time);
    (void)crypto_auth_hmacsha256_init(&state, to->key, sizeof(to->key)); /* these are always 0 */
    (void)crypto_auth_hmacsha256_update(&state, (const uint8_t *)head, strlen(head));
    (void)crypto_auth_hmacsha256_update(&state, body->ptr, body->len);
    (void)crypto_auth_hmacsha256_final(&state, mac);
    (void)sodium_bin2base64(text, sizeof(text), mac, sizeof(mac), sodium_base64_VARIANT_ORIGINAL);
    return add_header(headers, "webhook-id: ", id) < 0 ||
                   add_header(headers, "webhook-timestamp: ", time) < 0
               ? -ENOMEM
               : add_header(headers, "webhook-signature: v1,", text);
}

static json_t *webhook_json(const struct message_content *c, const struct buf *text)
{
    json_t *notices = json_array(), *one;

    for (size_t i = 0; i < c->count; i++) {
        if (fields_to_json(&notice_type, c->notices[i], 0, &one) < 0 ||
            json_array_append_new(notices, one) < 0) {
            json_decref(notices);
            return NULL;
        }
    }
    return json_pack("{s:s,s:s,s:s%,s:o}", "ClusterID", c->cluster_id.text, "Manager", c->sender,
                     "Text", text->ptr, text->len, "Notices", notices);
}

static int put_mail(const struct receiver *to, const struct message_content *c, struct slice text,
                    struct buf *out)
{
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    char title[TITLE_MAX], time[TIME_TEXT_MAX], line[80];

    time_format(c->now, time);
    buf_putf(out,
             "Date: %.2s %.3s %.4s %.8s +0000\r\nFrom: Shoal <%s>\r\nTo: <%s>\r\nSubject: %s\r\n"
             "Message-ID: <%016" PRIx64 ".%" PRIu64
             "%s>\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
             "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n\r\n",
             time + 8, months + 3 * (leading_uint(time + 5) - 1), time, time + 11, to->from, to->to,
             title_of(c, title), number_of(c), to->number, str_or_empty(strchr(to->from, '@')));
    for (size_t at = 0; at < text.len; at += 57)
        buf_putf(out, "%s\r\n",
                 sodium_bin2base64(line, sizeof(line), text.ptr + at, MIN(text.len - at, 57u),
                                   sodium_base64_VARIANT_ORIGINAL));
    return buf_error(out);
}

static int put_message(const struct receiver *to, const struct message_content *c,
                       const struct buf *text, struct str_list *headers, struct buf *body)
{
    enum { SUPPRESS_EMBEDS = 4 };
    char title[TITLE_MAX];

    switch (to->format) {
    case RECEIVER_WEBHOOK:
        return put_json(webhook_json(c, text), headers, body) < 0 ? -ENOMEM
                                                                  : sign(to, c, headers, body);
    case RECEIVER_SLACK:
        return put_json(json_pack("{s:s%,s:b,s:b}", "text", text->ptr, text->len, "mrkdwn", 0,
                                  "unfurl_links", 0),
                        headers, body);
    case RECEIVER_DISCORD:
        return put_json(json_pack("{s:s%,s:{s:[]},s:i}", "content", text->ptr, text->len,
                                  "allowed_mentions", "parse", "flags", SUPPRESS_EMBEDS),
                        headers, body);
    case RECEIVER_NTFY:
        return add_header(headers, "Title: ", title_of(c, title)) < 0 ||
                       add_header(headers, "Priority: ",
                                  urgency_of(most_urgent(c)) == 2 ? "high" : "default") < 0 ||
                       add_header(headers, "Content-Type: ", "text/plain; charset=utf-8") < 0
                   ? -ENOMEM
                   : buf_append_slice(body, buf_slice(text));
    case RECEIVER_MAIL:
        return put_mail(to, c, buf_slice(text), body);
    case RECEIVER_HEARTBEAT:
        break;
    }
    return 0;
}

static int write_full(const struct receiver *to, const struct message_content *c,
                      struct str_list *headers, struct buf *body)
{
    struct buf text;
    int rc;

    buf_init(&text, MIB);
    put_text(&text, c, to->format);
    rc = buf_error(&text);
    if (rc == 0)
        rc = put_message(to, c, &text, headers, body);
    buf_deinit(&text);
    return rc;
}

struct brief_notice {
    struct notice notice; /* borrows */
    char message[128];
};

/* Writes the message with only the code or kind of each notice, for a receiver that has refused
 * the full text. Content filters object to names, errors and URLs, and not to these fixed words. */
static int write_brief(const struct receiver *to, const struct message_content *c,
                       struct str_list *headers, struct buf *body)
{
    struct brief_notice *copies = calloc(c->count, sizeof(*copies));
    const struct notice **notices = (const struct notice **)calloc(c->count, sizeof(*notices));
    struct message_content brief = *c;
    int rc = copies == NULL || notices == NULL ? -ENOMEM : 0;

    for (size_t i = 0; rc == 0 && i < c->count; i++) {
        const struct notice *n = c->notices[i];

        (void)snprintf(copies[i].message, sizeof(copies[i].message),
                       "%.64s (the text was refused; see shoal history)", str_or(n->code, n->kind));
        copies[i].notice = (struct notice){ .id = n->id,
                                            .at = n->at,
                                            .kind = n->kind,
                                            .code = n->code,
                                            .subject = n->subject,
                                            .severity = n->severity,
                                            .message = copies[i].message,
                                            .count = n->count,
                                            .last_at = n->last_at,
                                            .memo = n->memo };
        notices[i] = &copies[i].notice;
    }
    brief.notices = notices;
    if (rc == 0)
        rc = write_full(to, &brief, headers, body);
    free((void *)notices);
    free(copies);
    return rc;
}

int message_write(const struct receiver *to, const struct message_content *c,
                  struct str_list *headers, struct buf *body)
{
    return c->is_brief && c->count > 0 ? write_brief(to, c, headers, body)
                                       : write_full(to, c, headers, body);
}

/* A message for people only says how many notices did not fit. A webhook's program needs every
 * notice, so its messages are split instead. */
size_t message_capacity(const struct receiver *to, const struct notice *const *notices,
                        size_t count)
{
    size_t len = 0;

    for (size_t i = 0; i < count && to->format == RECEIVER_WEBHOOK; i++) {
        json_t *json;

        if (fields_to_json(&notice_type, notices[i], 0, &json) < 0)
            return MAX(i, (size_t)1);
        len += json_dumpb(json, NULL, 0, JSON_COMPACT) + 1;
        json_decref(json);
        if (len > WEBHOOK_NOTICES_LEN_MAX)
            return MAX(i, (size_t)1);
    }
    return count;
}
