/* SPDX-License-Identifier: Apache-2.0
 *
 * See s3.h. Only the configured endpoint is contacted: no proxy, and no redirect. Of an error only
 * the code is shown, because its message may quote the credentials.
 */
#include <curl/curl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "s3.h"

#define REPLY_BYTES_MAX     (8u << 20)
#define TRANSFER_BYTES      (512L << 10)
#define BACKOFF_MS          50u
#define THROTTLED_MS        500u
#define WAIT_MS_MAX         20000u
#define SLOWEST_BYTES_PER_S 1024L

enum { ATTEMPT_FAILED = 1, ATTEMPT_THROTTLED = 2 }; /* beside the results of s3_perform() */

struct attempt {
    struct s3 *s3;
    struct s3_request *request;
    uint64_t sent_bytes, received_bytes;
    uint64_t first_byte; /* of the range that is asked for */
    int sink_error;
    bool is_text; /* the reply goes to no sink */
    char why[160];
};

/* ---- bodies ---- */

static size_t on_send(char *to, size_t size, size_t count, void *context)
{
    struct attempt *attempt = context;
    uint64_t left = attempt->request->body_bytes - attempt->sent_bytes;
    size_t bytes = size * count < left ? size * count : left;
    memcpy(to, (const char *)attempt->request->body + attempt->sent_bytes, bytes);
    attempt->sent_bytes += bytes;
    return bytes;
}

/* For a connection that the store had closed while it was idle. */
static int on_seek(void *context, curl_off_t offset, int origin)
{
    struct attempt *attempt = context;
    attempt->sent_bytes = (uint64_t)offset;
    return origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_CANTSEEK;
}

static size_t reply_add(struct s3 *s3, const char *bytes, size_t length)
{
    char *longer = s3->reply_bytes + length <= REPLY_BYTES_MAX
                       ? realloc(s3->reply, s3->reply_bytes + length + 1)
                       : NULL;
    if (!longer)
        return 0;
    memcpy(longer + s3->reply_bytes, bytes, length);
    s3->reply = longer;
    s3->reply_bytes += length;
    return length;
}

static long status_of(const struct s3 *s3)
{
    long status = 0;
    curl_easy_getinfo(s3->curl, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

/* A store that ignores the range answers 200, with the whole object. */
static size_t on_receive(char *bytes, size_t size, size_t count, void *context)
{
    struct attempt *attempt = context;
    struct s3_request *request = attempt->request;
    long status = status_of(attempt->s3);
    size_t length = size * count;
    const char *type = NULL;
    curl_easy_getinfo(attempt->s3->curl, CURLINFO_CONTENT_TYPE, &type);
    attempt->is_text =
        !request->sink || (status != 206 && (status != 200 || (type && strstr(type, "ml"))));
    if (attempt->is_text)
        return reply_add(attempt->s3, bytes, length);
    uint64_t begin = (status == 206 ? attempt->first_byte : 0) + attempt->received_bytes;
    uint64_t end = begin + length < request->wanted_bytes ? begin + length : request->wanted_bytes;
    attempt->received_bytes += length;
    if (end > request->done_bytes) {
        attempt->sink_error =
            request->sink(request->target, request->done_bytes,
                          bytes + (request->done_bytes - begin), end - request->done_bytes);
        request->done_bytes = end;
    }
    return attempt->sink_error == LEAT_OK && begin < end ? length : 0;
}

static int on_progress(void *context, curl_off_t to_receive, curl_off_t received,
                       curl_off_t to_send, curl_off_t sent)
{
    const struct keeper *keeper = context;
    (void)to_receive, (void)received, (void)to_send, (void)sent;
    return *keeper->stops;
}

/* ---- one attempt ---- */

static struct curl_slist *header_add(struct curl_slist *headers, const char *name,
                                     const char *value)
{
    char line[sizeof(struct s3_credentials)];
    (void)snprintf(line, sizeof(line), "%s: %s", name, value);
    struct curl_slist *longer = curl_slist_append(headers, line);
    return longer ? longer : headers;
}

/* The body is not signed: what is stored is read back (TS1). The digest keeps a damaged request
 * from replacing a good object, and a bucket with Object Lock demands it. */
static struct curl_slist *headers_of(const struct s3_request *request, const char *token)
{
    unsigned char digest[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE];
    unsigned digest_bytes = 0;
    struct curl_slist *headers = header_add(NULL, "x-amz-content-sha256", "UNSIGNED-PAYLOAD");
    if (token[0])
        headers = header_add(headers, "x-amz-security-token", token);
    if (request->only_if_absent)
        headers = header_add(headers, "If-None-Match", "*");
    if (strcmp(request->method, "PUT") == 0 &&
        EVP_Digest(request->body, request->body_bytes, digest, &digest_bytes, EVP_md5(), NULL)) {
        EVP_EncodeBlock(text, digest, (int)digest_bytes);
        headers = header_add(headers, "Content-MD5", (const char *)text);
    }
    return headers;
}

static void options_of_store(const struct s3 *s3, const struct s3_credentials *credentials)
{
    const struct s3_settings *settings = s3->settings;
    char signature[96];
    CURL *curl = s3->curl;
    (void)snprintf(signature, sizeof(signature), "aws:amz:%s:s3", settings->region);
    curl_easy_reset(curl);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "leat-keeper/" LEAT_VERSION);
    curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, signature);
    curl_easy_setopt(curl, CURLOPT_USERNAME, credentials->key_id);
    curl_easy_setopt(curl, CURLOPT_PASSWORD, credentials->secret);
    if (settings->ca_path) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, settings->ca_path);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL); /* the system's directory */
    }
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)settings->timeout_s);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)settings->timeout_s);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, SLOWEST_BYTES_PER_S);
    curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, TRANSFER_BYTES);
    curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, TRANSFER_BYTES);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, s3->keeper);
}

static void options_of_request(struct attempt *attempt)
{
    const struct s3_request *request = attempt->request;
    const struct s3_settings *settings = attempt->s3->settings;
    char url[8 * S3_TEXT_BYTES], range[48];
    CURL *curl = attempt->s3->curl;
    (void)snprintf(url, sizeof(url), "%s/%s%s%s%s", settings->bucket_url,
                   request->name ? settings->prefix : "", request->name ? request->name : "",
                   request->query ? "?" : "", request->query ? request->query : "");
    (void)snprintf(range, sizeof(range), "%" PRIu64 "-%" PRIu64, attempt->first_byte,
                   request->wanted_bytes - 1);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_receive);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, attempt);
    if (request->sink)
        curl_easy_setopt(curl, CURLOPT_RANGE, range);
    if (!request->body)
        return;
    curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
    curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)request->body_bytes);
    curl_easy_setopt(curl, CURLOPT_READFUNCTION, on_send);
    curl_easy_setopt(curl, CURLOPT_READDATA, attempt);
    curl_easy_setopt(curl, CURLOPT_SEEKFUNCTION, on_seek);
    curl_easy_setopt(curl, CURLOPT_SEEKDATA, attempt);
    if (request->root) /* to join parts may take minutes */
        curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, 10 * (long)settings->timeout_s);
}

static bool code_is_among(const char *code, const char *list)
{
    char word[64];
    (void)snprintf(word, sizeof(word), " %.48s ", code);
    return strstr(list, word) != NULL;
}

/* A reply of 200 may hold an error, or end early. Only NoSuchKey means that an object is missing.
 */
static int reply_judge(struct attempt *attempt)
{
    const struct s3_request *request = attempt->request;
    const struct s3 *s3 = attempt->s3;
    char code[S3_TEXT_BYTES];
    long status = status_of(s3);
    bool is_error = s3_xml_find(s3, "Error", "Code", code);
    code[strspn(code, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ")] = 0;
    (void)snprintf(attempt->why, sizeof(attempt->why), "HTTP %ld %.48s%s", status, code,
                   status / 100 == 3 ? " (redirects are not followed: check --store and --region)"
                                     : "");
    if (status / 100 == 2 && !is_error && request->sink)
        return attempt->is_text ? ATTEMPT_FAILED : LEAT_ECORRUPT;
    if (status / 100 == 2 && !is_error)
        return !request->root || s3_xml_walk(s3->reply, s3->reply_bytes, request->root, NULL, NULL)
                   ? LEAT_OK
                   : ATTEMPT_FAILED;
    if (status == 404 && request->name && !request->body && strcmp(code, "NoSuchKey") == 0)
        return LEAT_ENOTFOUND;
    if (status == 416 && request->sink)
        return LEAT_ECORRUPT;
    if (request->only_if_absent &&
        (status == 412 || code_is_among(code, " PreconditionFailed ConditionalRequestConflict ")))
        return LEAT_EEXISTS;
    if (status == 429 || code_is_among(code, " SlowDown Throttling RequestLimitExceeded "))
        return ATTEMPT_THROTTLED;
    if (request->only_if_absent && (status == 501 || strcmp(code, "NotImplemented") == 0)) {
        attempt->request->only_if_absent = false; /* the caller has looked, and found no object */
        return ATTEMPT_FAILED;
    }
    return status >= 500 || status == 408 || status / 100 == 2 ||
                   code_is_among(code, " RequestTimeout BadDigest IncompleteBody OperationAborted ")
               ? ATTEMPT_FAILED
               : LEAT_EIO;
}

static int attempt_run(struct attempt *attempt)
{
    struct s3_request *request = attempt->request;
    struct s3 *s3 = attempt->s3;
    struct s3_credentials credentials;
    struct curl_header *etag = NULL;
    const char *problem = s3_credentials_read(s3->settings, &credentials);
    if (problem) {
        (void)snprintf(attempt->why, sizeof(attempt->why), "credentials: %s", problem);
        return LEAT_EIO;
    }
    struct curl_slist *headers = headers_of(request, credentials.token);
    options_of_store(s3, &credentials);
    explicit_bzero(&credentials, sizeof(credentials));
    options_of_request(attempt);
    curl_easy_setopt(s3->curl, CURLOPT_HTTPHEADER, headers);
    s3->reply_bytes = 0;
    s3->keeper->counters.store_requests++;
    CURLcode result = curl_easy_perform(s3->curl);
    curl_slist_free_all(headers);
    if (request->sink &&
        (attempt->sink_error != LEAT_OK || request->done_bytes == request->wanted_bytes))
        return attempt->sink_error;
    if (curl_easy_header(s3->curl, "ETag", 0, CURLH_HEADER, -1, &etag) == CURLHE_OK)
        (void)snprintf(request->etag, sizeof(request->etag), "%s", etag->value);
    (void)snprintf(attempt->why, sizeof(attempt->why), "%s", curl_easy_strerror(result));
    return result == CURLE_OK ? reply_judge(attempt) : ATTEMPT_FAILED;
}

/* ---- retries ---- */

/* Exponential, with jitter, and no shorter than the store asks for. */
static void back_off(const struct s3 *s3, unsigned failures, bool is_throttled)
{
    curl_off_t asked_s = 0;
    uint32_t most_ms = (is_throttled ? THROTTLED_MS : BACKOFF_MS) << failures;
    curl_easy_getinfo(s3->curl, CURLINFO_RETRY_AFTER, &asked_s);
    uint64_t wait_ms = most_ms / 2 + arc4random_uniform(most_ms / 2);
    if (asked_s > 0)
        wait_ms += asked_s < WAIT_MS_MAX / 1000 ? (uint64_t)asked_s * 1000 : WAIT_MS_MAX;
    s3->keeper->counters.store_retries++;
    s3->keeper->counters.store_throttles += is_throttled;
    keeper_rest(s3->keeper, wait_ms);
}

/* A request that stalls is given up only after minutes, so the store counts as failing before. */
int s3_perform(struct s3 *s3, struct s3_request *request)
{
    struct keeper_counters *counters = &s3->keeper->counters;
    uint64_t late_ms = keeper_now_ms() + s3->settings->timeout_s * 1000;
    bool is_late = false;
    int result = LEAT_EIO;
    if (!s3->curl)
        s3->curl = curl_easy_init();
    for (unsigned failures = 0; s3->curl && !*s3->keeper->stops; failures++) {
        struct attempt attempt = {.s3 = s3, .request = request, .first_byte = request->done_bytes};
        int rc = attempt_run(&attempt);
        if (rc <= 0 && rc != LEAT_EIO) {
            result = rc;
            break;
        }
        bool gives_up = rc == LEAT_EIO || failures + 1 == S3_ATTEMPTS;
        if (!is_late && !*s3->keeper->stops && keeper_now_ms() >= late_ms) {
            is_late = true;
            counters->store_failing++;
        }
        if (gives_up || is_late)
            keeper_warn("%s %s: %s", request->method, s3->settings->bucket_url, attempt.why);
        if (gives_up) {
            counters->store_failures++;
            break;
        }
        back_off(s3, failures, rc == ATTEMPT_THROTTLED);
    }
    counters->store_failing -= is_late;
    return result;
}

void s3_close(struct s3 *s3)
{
    curl_easy_cleanup(s3->curl);
    free(s3->reply);
}
