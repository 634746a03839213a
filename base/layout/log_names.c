/* SPDX-License-Identifier: Apache-2.0
 *
 * See log_names.h.
 */
#include "base/layout/log_names.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/layout/label.h"

#define MARKER ".topic-"
/* These two leave room for a fourth digit. Release 0.2.0 knows neither. */
#define WIDE        ".wide-"
#define IMAGE_SHORT ".img-"

#define HIDDEN       ".parts-"
#define IMAGE        ".image-"
#define SOURCE_BYTES 16u /* of a topic's or log's name within a consumer's */
#define FNV_BASIS    0xcbf29ce484222325u

_Static_assert(LEAT_STEM_BYTES + sizeof(MARKER "512") - 1 == LEAT_NAME_BYTES,
               "a marker's name fits");
_Static_assert(SOURCE_BYTES + sizeof(".tc.") - 1 + LEAT_NAME_CONSUMER_BYTES == LEAT_NAME_BYTES,
               "a consumer's name fits");

uint32_t leat_murmur2(const void *bytes, size_t length)
{
    const uint32_t multiplier = 0x5bd1e995;
    const uint8_t *at = bytes;
    uint32_t hash = 0x9747b28c ^ (uint32_t)length;
    for (; length >= 4; at += 4, length -= 4) {
        uint32_t word;
        memcpy(&word, at, sizeof(word)); /* little-endian, like all of Leat's formats */
        word *= multiplier;
        word ^= word >> 24;
        hash = hash * multiplier ^ word * multiplier;
    }
    if (length > 0) {
        uint32_t rest = 0;
        memcpy(&rest, at, length);
        hash = (hash ^ rest) * multiplier;
    }
    hash = (hash ^ hash >> 13) * multiplier;
    return hash ^ hash >> 15;
}

static uint64_t fnv1a(uint64_t hash, const void *bytes, size_t length)
{
    for (size_t i = 0; i < length; i++)
        hash = (hash ^ ((const uint8_t *)bytes)[i]) * 0x100000001b3u;
    return hash;
}

bool leat_name_is_legal(const char *name, size_t bytes_max, const char *others)
{
    size_t length = strnlen(name, bytes_max);
    for (size_t i = 0; i < length; i++) {
        char c = name[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && (i == 0 || !((c >= '0' && c <= '9') || strchr(others, c))))
            return false;
    }
    return length > 0 && length < bytes_max;
}

/* ---- making names ---- */

void leat_name_stem(const char *topic, char ret_stem[LEAT_NAME_BYTES])
{
    const char first[2] = {topic[0], 0};
    memset(ret_stem, 0, LEAT_NAME_BYTES);
    if (leat_name_is_legal(topic, LEAT_STEM_BYTES, "-._"))
        memcpy(ret_stem, topic, strlen(topic) + 1);
    else
        (void)snprintf(ret_stem, LEAT_NAME_BYTES, "%s%.19s-%016" PRIx64,
                       leat_name_is_legal(first, sizeof(first), "") ? "" : "t", topic,
                       fnv1a(FNV_BASIS, topic, strlen(topic)));
}

static void name_numbered(const char *stem, const char *infix, uint32_t number,
                          char ret_name[LEAT_NAME_BYTES])
{
    memset(ret_name, 0, LEAT_NAME_BYTES);
    int length = snprintf(ret_name, LEAT_NAME_BYTES, "%s%s%" PRIu32, stem, infix, number);
    LEAT_ASSERT(length < (int)LEAT_NAME_BYTES);
}

void leat_name_marker(const char *stem, uint32_t partitions, bool is_hidden,
                      char ret_name[LEAT_NAME_BYTES])
{
    name_numbered(stem,
                  partitions > LEAT_PARTITIONS_FEW ? WIDE
                  : is_hidden                      ? HIDDEN
                                                   : MARKER,
                  partitions, ret_name);
}

void leat_name_partition(const char *stem, uint32_t partition, char ret_name[LEAT_NAME_BYTES])
{
    name_numbered(stem, ".", partition, ret_name);
}

void leat_name_image(const char *stem, uint32_t partition, char ret_name[LEAT_NAME_BYTES])
{
    name_numbered(stem, partition < 1000 ? IMAGE : IMAGE_SHORT, partition, ret_name);
}

/* A long source name is replaced by its beginning and its hash. No name that is kept is as long. */
void leat_name_consumer(const char *source, bool is_log, const char *consumer,
                        char ret_name[LEAT_NAME_BYTES])
{
    char shortened[SOURCE_BYTES + 1];
    if (strlen(source) >= SOURCE_BYTES) {
        (void)snprintf(shortened, sizeof(shortened), "%.7s-%08" PRIx32, source,
                       leat_murmur2(source, strlen(source)) & 0x7fffffff);
        source = shortened;
    }
    memset(ret_name, 0, LEAT_NAME_BYTES);
    (void)snprintf(ret_name, LEAT_NAME_BYTES, "%.16s.%cc.%.27s", source, is_log ? 'l' : 't',
                   consumer);
}

void leat_name_group(const char *stem, const struct leat_uuid *topic, const char *group,
                     char ret_name[LEAT_NAME_BYTES])
{
    uint64_t hash = fnv1a(fnv1a(FNV_BASIS, topic, sizeof(*topic)), group, strlen(group));
    memset(ret_name, 0, LEAT_NAME_BYTES);
    (void)snprintf(ret_name, LEAT_NAME_BYTES, "%.13s.tg.%.13s-%016" PRIx64, stem, group, hash);
}

/* ---- reading names ---- */

/* The inverse of name_numbered(). UINT32_MAX: the name is not of that form. */
static uint32_t name_number(const char *name, const char *stem, const char *infix)
{
    if (strncmp(name, stem, strlen(stem)) != 0)
        return UINT32_MAX;
    name += strlen(stem);
    if (strncmp(name, infix, strlen(infix)) != 0)
        return UINT32_MAX;
    name += strlen(infix);
    size_t digits = strspn(name, "0123456789");
    if (digits == 0 || digits > 4 || name[digits] != 0 || (digits > 1 && name[0] == '0'))
        return UINT32_MAX;
    return (uint32_t)strtoul(name, NULL, 10);
}

uint32_t leat_marker_parse(const char *name, char ret_stem[LEAT_NAME_BYTES])
{
    const char *dot = strrchr(name, '.');
    memset(ret_stem, 0, LEAT_NAME_BYTES);
    if (!dot || dot - name >= (ptrdiff_t)LEAT_STEM_BYTES)
        return 0;
    memcpy(ret_stem, name, (size_t)(dot - name));
    uint32_t count = name_number(dot, "", MARKER);
    if (count == UINT32_MAX)
        count = name_number(dot, "", HIDDEN);
    if (count <= LEAT_PARTITIONS_FEW)
        return count;
    count = name_number(dot, "", WIDE);
    return count > LEAT_PARTITIONS_FEW && count <= LEAT_PARTITIONS_MAX ? count : 0;
}

uint32_t leat_partition_parse(const char *name, const char *stem)
{
    return name_number(name, stem, ".");
}

const char *leat_consumer_parse(const char *name, uint64_t segment_bytes, uint32_t entry_bytes_max)
{
    const char *dot = strrchr(name, '.');
    if (segment_bytes != LEAT_CONSUMER_SEGMENT_BYTES ||
        (entry_bytes_max != LEAT_CONSUMER_ENTRY_BYTES &&
         entry_bytes_max != LEAT_CONSUMER_WIDE_BYTES) ||
        !dot || dot - name < 4 ||
        (strncmp(dot - 3, ".tc", 3) != 0 && strncmp(dot - 3, ".lc", 3) != 0))
        return NULL;
    return leat_name_is_legal(dot + 1, LEAT_NAME_CONSUMER_BYTES, "-_") ? dot + 1 : NULL;
}
