/* SPDX-License-Identifier: Apache-2.0
 *
 * See s3.h. libcurl 7.88 signs a query as it is given, so each one here is in canonical form.
 */
#include "s3.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ESCAPED_BYTES (3 * S3_TEXT_BYTES)

static const char *escaped(const char *text, char buffer[ESCAPED_BYTES])
{
    char *to = buffer;
    *to = 0;
    for (const unsigned char *at = (const unsigned char *)text; *at; at++)
        to += snprintf(to, 4, isalnum(*at) || strchr("-._~", *at) ? "%c" : "%%%02X", *at);
    return buffer;
}

static int store_get(void *context, const char *name, uint64_t bytes, leat_store_sink *sink,
                     void *target)
{
    return s3_perform(
        context,
        &(struct s3_request){
            .method = "GET", .name = name, .sink = sink, .target = target, .wanted_bytes = bytes});
}

static int store_remove(void *context, const char *name)
{
    int rc = s3_perform(context, &(struct s3_request){.method = "DELETE", .name = name});
    return rc == LEAT_ENOTFOUND ? LEAT_OK : rc;
}

/* ---- uploads ---- */

/* Writes the list of the parts to `list`. */
static int parts_put(struct s3 *s3, const struct s3_request *whole, const char *upload, FILE *list)
{
    uint64_t part_bytes = s3->settings->part_mib << 20;
    char query[ESCAPED_BYTES + 64];
    int rc = LEAT_OK;
    (void)fputs("<CompleteMultipartUpload>", list);
    for (uint64_t at = 0; at < whole->body_bytes && rc == LEAT_OK; at += part_bytes) {
        unsigned number = (unsigned)(at / part_bytes) + 1;
        struct s3_request part = {.method = "PUT",
                                  .name = whole->name,
                                  .query = query,
                                  .body = (const char *)whole->body + at,
                                  .body_bytes = whole->body_bytes - at < part_bytes
                                                    ? whole->body_bytes - at
                                                    : part_bytes};
        (void)snprintf(query, sizeof(query), "partNumber=%u&%s", number, upload);
        rc = s3_perform(s3, &part);
        (void)fprintf(list, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", number,
                      part.etag);
    }
    (void)fputs("</CompleteMultipartUpload>", list);
    return fclose(list) == 0 ? rc : LEAT_ENOMEM;
}

/* An upload that fails is aborted, because the store charges for its parts. */
static int put_in_parts(struct s3 *s3, const struct s3_request *whole)
{
    static const char begun[] = "InitiateMultipartUploadResult";
    char id[S3_TEXT_BYTES], buffer[ESCAPED_BYTES], upload[ESCAPED_BYTES + 16];
    char *parts = NULL;
    size_t parts_bytes = 0;
    if (s3_perform(s3, &(struct s3_request){.method = "POST",
                                            .name = whole->name,
                                            .query = "uploads=",
                                            .body = "",
                                            .root = begun}) != LEAT_OK ||
        !s3_xml_find(s3, begun, "UploadId", id))
        return LEAT_EIO;
    (void)snprintf(upload, sizeof(upload), "uploadId=%s", escaped(id, buffer));
    FILE *list = open_memstream(&parts, &parts_bytes);
    int rc = list ? parts_put(s3, whole, upload, list) : LEAT_ENOMEM;
    if (rc == LEAT_OK)
        rc = s3_perform(s3, &(struct s3_request){.method = "POST",
                                                 .name = whole->name,
                                                 .query = upload,
                                                 .body = parts,
                                                 .body_bytes = parts_bytes,
                                                 .only_if_absent = whole->only_if_absent,
                                                 .root = "CompleteMultipartUploadResult"});
    free(parts);
    if (rc != LEAT_OK)
        (void)s3_perform(
            s3, &(struct s3_request){.method = "DELETE", .name = whole->name, .query = upload});
    return rc;
}

static int store_put(void *context, const char *name, const void *data, uint64_t bytes,
                     int replaces)
{
    struct s3 *s3 = context;
    struct s3_request request = {.method = "PUT",
                                 .name = name,
                                 .body = data,
                                 .body_bytes = bytes,
                                 .only_if_absent = !replaces};
    return bytes > s3->settings->part_mib << 20 ? put_in_parts(s3, &request)
                                                : s3_perform(s3, &request);
}

/* ---- listings ---- */

struct listing {
    leat_store_visit *visit;
    void *target;
    size_t hidden_length; /* of the store's own prefix */
    int result;
    bool is_last;
    uint64_t bytes;
    char prefix[S3_TEXT_BYTES], key[S3_TEXT_BYTES], token[S3_TEXT_BYTES];
};

static void listing_take(void *context, const char *element, const char *text)
{
    struct listing *listing = context;
    if (strcmp(element, "Key") == 0)
        (void)snprintf(listing->key, sizeof(listing->key), "%s", text);
    else if (strcmp(element, "Size") == 0)
        listing->bytes = strtoull(text, NULL, 10);
    else if (strcmp(element, "IsTruncated") == 0)
        listing->is_last = strcmp(text, "false") == 0;
    else if (strcmp(element, "NextContinuationToken") == 0)
        (void)snprintf(listing->token, sizeof(listing->token), "%s", text);
    else if (strcmp(element, "Contents") == 0 && listing->result == LEAT_OK &&
             strncmp(listing->key, listing->prefix, strlen(listing->prefix)) == 0)
        listing->result =
            listing->visit(listing->target, listing->key + listing->hidden_length, listing->bytes);
}

/* A page may be short or empty. Only IsTruncated ends the listing. */
static int listing_page(struct s3 *s3, struct listing *listing)
{
    static const char root[] = "ListBucketResult";
    char query[2 * ESCAPED_BYTES + 64], token[ESCAPED_BYTES], buffer[ESCAPED_BYTES];
    bool continues = listing->token[0] != 0;
    (void)snprintf(query, sizeof(query), "%s%s%slist-type=2&prefix=%s",
                   continues ? "continuation-token=" : "", escaped(listing->token, token),
                   continues ? "&" : "", escaped(listing->prefix, buffer));
    if (s3_perform(s3, &(struct s3_request){.method = "GET", .query = query, .root = root}) !=
        LEAT_OK)
        return LEAT_EIO;
    char *page = s3->reply; /* the visits make requests of their own */
    s3->reply = NULL;
    bool is_whole = s3_xml_walk(page, s3->reply_bytes, root, listing_take, listing);
    free(page);
    if (is_whole && (listing->is_last ||
                     (listing->token[0] && strcmp(escaped(listing->token, buffer), token) != 0)))
        return listing->result;
    keeper_warn("%s: a listing is truncated, and does not say where it continues",
                s3->settings->bucket_url);
    return LEAT_EIO;
}

static int store_list(void *context, const char *prefix, leat_store_visit *visit, void *target)
{
    struct s3 *s3 = context;
    struct listing listing = {
        .visit = visit, .target = target, .hidden_length = strlen(s3->settings->prefix)};
    int rc = LEAT_OK;
    (void)snprintf(listing.prefix, sizeof(listing.prefix), "%s%s", s3->settings->prefix, prefix);
    while (rc == LEAT_OK && !listing.is_last)
        rc = listing_page(s3, &listing);
    return rc;
}

static void store_warn(void *context, const char *line)
{
    (void)context;
    keeper_warn("%s", line);
}

struct leat_store s3_store(struct s3 *s3)
{
    return (struct leat_store){.size = sizeof(struct leat_store),
                               .context = s3,
                               .get = store_get,
                               .put = store_put,
                               .list = store_list,
                               .remove = store_remove,
                               .warn = store_warn};
}
