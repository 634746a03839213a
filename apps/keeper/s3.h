/* SPDX-License-Identifier: Apache-2.0
 *
 * An S3-compatible object store, as a struct leat_store. A struct s3 is for one thread.
 *
 *   s3_settings.c  the URL and the credentials
 *   s3_request.c   one signed request, and its retries
 *   s3_xml.c       the XML of a reply
 *   s3.c           objects, multipart uploads and listings
 *
 * Tests: tests/system/storage/test_tiering.py.
 */
#ifndef LEAT_KEEPER_S3_H
#define LEAT_KEEPER_S3_H

#include <leat/tier.h>

#include "keeper.h"

#define S3_TEXT_BYTES 2048u /* of a key, an upload id or a continuation token */
#define S3_ATTEMPTS   5u

struct s3_settings {
    const char *url, *region, *credentials_path, *ca_path;
    bool is_virtual_host; /* the host names the bucket */
    uint64_t part_mib, timeout_s;
    /* From the URL: */
    char bucket_url[512];
    char prefix[512]; /* empty, or with a last slash */
};

struct s3_credentials {
    char key_id[256], secret[256], token[8192];
};

struct s3 {
    const struct s3_settings *settings;
    struct keeper *keeper;
    void *curl;
    char *reply; /* the last body that went to no sink */
    size_t reply_bytes;
};

struct s3_request {
    const char *method;
    const char *name;  /* NULL: the bucket */
    const char *query; /* sorted and escaped; may be NULL */
    const void *body;
    uint64_t body_bytes;
    bool only_if_absent;
    const char *root; /* the element that a successful reply consists of; NULL: any body */
    /* A download. A retry continues at done_bytes: */
    leat_store_sink *sink;
    void *target;
    uint64_t wanted_bytes, done_bytes;
    char etag[128]; /* of the reply */
};

/* ---- s3_settings.c. False: it has said why not. ---- */

bool s3_settings_check(struct s3_settings *settings);
/* NULL, or what is wrong. The file is read for each request, so it can be replaced at any time. */
const char *s3_credentials_read(const struct s3_settings *settings,
                                struct s3_credentials *ret_credentials);

/* ---- s3_request.c ---- */

/* Returns 0, the sink's result, LEAT_ENOTFOUND (no such key), LEAT_EEXISTS (the condition failed),
 * LEAT_ECORRUPT (the object is too short) or LEAT_EIO. */
int s3_perform(struct s3 *s3, struct s3_request *request);
void s3_close(struct s3 *s3);

/* ---- s3_xml.c ---- */

/* Called at the end of each element, with its own text. */
typedef void s3_xml_visit(void *context, const char *element, const char *text);
/* False: it is not a whole document with this root. `visit` may be NULL. */
bool s3_xml_walk(const char *xml, size_t bytes, const char *root, s3_xml_visit *visit,
                 void *context);
/* An element of the last reply. False: there is none. */
bool s3_xml_find(const struct s3 *s3, const char *root, const char *element,
                 char text[S3_TEXT_BYTES]);

/* ---- s3.c ---- */

struct leat_store s3_store(struct s3 *s3);

#endif
