/* chaos/lab/api.c - libcurl does HTTP; a handle lives for one request. */
#include "chaos/lab/api.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/units.h"
#include "base/web/web_call.h"

#define ANSWER_MAX (64 * MIB)

const json_t *api_at(const json_t *object, const char *path)
{
    char key[64];

    while (object != NULL && path[0] != '\0') {
        size_t len = strcspn(path, ".");

        (void)snprintf(key, sizeof(key), "%.*s", (int)len, path);
        object = json_object_get(object, key);
        path += len + (path[len] == '.');
    }
    return object;
}

const char *api_text(const json_t *object, const char *path)
{
    const char *text = json_string_value(api_at(object, path));

    return str_or_empty(text);
}

json_int_t api_number(const json_t *object, const char *path)
{
    return json_integer_value(api_at(object, path));
}

static size_t on_answer(char *bytes, size_t size, size_t count, void *ctx)
{
    return buf_append(ctx, bytes, size * count) < 0 ? 0 : size * count;
}

/* What is known of a request that failed on the way. */
static int err_of(CURL *curl, CURLcode code)
{
    long sent = 0;

    (void)curl_easy_getinfo(curl, CURLINFO_REQUEST_SIZE, &sent);
    return code == CURLE_COULDNT_CONNECT || sent == 0 ? ERR_UNAVAILABLE : ERR_UNKNOWN_OUTCOME;
}

static struct curl_slist *set_body(CURL *curl, const struct api_request *r, const char *text)
{
    struct curl_slist *headers = NULL;

    if (r->bytes != NULL) {
        headers = curl_slist_append(NULL, "Content-Type: application/x-tar");
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)r->len);
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, r->bytes);
    } else if (text != NULL || strcmp(r->method, "POST") == 0) {
        if (r->text == NULL || r->text[0] == '{' || r->text[0] == '[')
            headers = curl_slist_append(NULL, "Content-Type: application/json");
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, str_or_empty(text));
    }
    headers = curl_slist_append(headers, "Expect:");
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    return headers;
}

static int perform(const struct api_request *r, const char *text, struct buf *answer, char *why,
                   size_t why_len)
{
    CURL *curl = curl_easy_init();
    struct curl_slist *headers;
    char url[1024];
    long status = 0;
    CURLcode code;
    int rc;

    if (curl == NULL)
        return -ENOMEM;
    (void)snprintf(url, sizeof(url), "%s%s", r->socket == NULL ? "" : "http://shoal", r->url);
    if (r->socket != NULL)
        (void)curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH, r->socket);
    web_call_set_up(curl, &(struct web_call){ .url = url,
                                              .protocols = WEB_HTTP_OR_HTTPS,
                                              .avoids_proxy = true,
                                              .total_ns = (mono_ns)r->timeout_ms * NS_PER_MS,
                                              .on_body = on_answer,
                                              .ctx = answer });
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, r->method);
    headers = set_body(curl, r, text);
    code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    rc = code == CURLE_OK ? (int)status : err_of(curl, code);
    if (rc < 0 && why != NULL)
        (void)snprintf(why, why_len, "%s", curl_easy_strerror(code));
    curl_slist_free_all(headers);
    curl_easy_cleanup(curl);
    return rc;
}

int api_call(const struct api_request *r, json_t **out, char *why, size_t why_len)
{
    char *text = r->body == NULL ? NULL : json_dumps(r->body, JSON_COMPACT);
    struct buf answer;
    json_t *json = NULL;
    int rc;

    buf_init(&answer, ANSWER_MAX);
    if (why != NULL)
        why[0] = '\0';
    rc = perform(r, r->text != NULL ? r->text : text, r->answer != NULL ? r->answer : &answer, why,
                 why_len);
    if (rc >= 0 && answer.len > 0)
        json = json_loadb((const char *)answer.ptr, answer.len, JSON_DECODE_ANY, NULL);
    if (rc >= 400 && why != NULL)
        (void)snprintf(why, why_len, "%s", api_text(json, "message"));
    if (out != NULL)
        *out = json;
    else
        json_decref(json);
    buf_deinit(&answer);
    free(text);
    return rc;
}
