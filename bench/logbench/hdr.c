/* SPDX-License-Identifier: Apache-2.0
 *
 * See hdr.h. An interval is a histogram of two significant digits, in the encoding V2: a header
 * and a count for each index, deflated behind a second header, in base64. Headers are big-endian.
 */
#include "hdr.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#define COOKIE            0x1c849313u
#define COMPRESSED_COOKIE 0x1c849314u
#define DIGITS            2u
#define HALF_BITS         7u /* two digits need 128 indexes for each power of two */
#define INDEXES           ((64u - HALF_BITS + 1) << HALF_BITS)
#define HEADER_BYTES      40u
#define PLAIN_BYTES       (HEADER_BYTES + 9 * INDEXES)
#define PACKED_BYTES      (PLAIN_BYTES + 1024) /* above deflate's bound */
#define HALVING_ROWS      5u
#define DOUBLE_ONE        UINT64_C(0x3ff0000000000000)

static const char *const suffixes[] = {"hgrm", "hlog"};

static int fail(const char *prefix, unsigned kind)
{
    (void)fprintf(stderr, "logbench: --hdr: cannot write %s.%s: %s\n", prefix, suffixes[kind],
                  strerror(errno));
    return 1;
}

static bool path_make(const char *prefix, unsigned kind, char path[PATH_MAX])
{
    errno = ENAMETOOLONG;
    return snprintf(path, PATH_MAX, "%s.%s", prefix, suffixes[kind]) < PATH_MAX;
}

int hdr_check(const char *prefix)
{
    for (unsigned kind = 0; kind < 2; kind++) {
        char path[PATH_MAX];
        struct stat status;
        if (!path_make(prefix, kind, path))
            return fail(prefix, kind);
        bool existed = lstat(path, &status) == 0;
        FILE *file = fopen(path, "ae");
        if (!file)
            return fail(prefix, kind);
        (void)fclose(file);
        if (!existed)
            unlink(path);
    }
    return 0;
}

/* ---- the percentile distribution ---- */

static void row_write(FILE *file, double value_us, double fraction, uint64_t seen)
{
    (void)fprintf(file, "%12.3f %2.12f %10" PRIu64, value_us, fraction, seen);
    if (fraction < 1)
        (void)fprintf(file, " %14.2f", 1 / (1 - fraction));
    (void)fputc('\n', file);
}

/* The rows go halfway to 100% in HALVING_ROWS steps, and so on. Every file needs the same ones,
 * because HdrHistogram's plotter takes the percentiles of all curves from the first file. */
static double row_fraction(unsigned row)
{
    return 1 - ldexp(1 - (row % HALVING_ROWS) / (2.0 * HALVING_ROWS), -(int)(row / HALVING_ROWS));
}

static void distribution_write(FILE *file, const struct leat_histogram *latency)
{
    const double total = (double)latency->count;
    const double mean_us = total > 0 ? (double)latency->sum_ns / 1e3 / total : 0;
    double squares = 0;
    uint64_t seen = 0;
    unsigned row = 0;
    (void)fprintf(file, "%12s %14s %10s %14s\n\n", "Value", "Percentile", "TotalCount",
                  "1/(1-Percentile)");
    for (unsigned bucket = 0; bucket < LEAT_HISTOGRAM_BUCKETS; bucket++) {
        if (latency->buckets[bucket] == 0)
            continue;
        double value_us = (double)intervals_bucket_ns(latency, bucket) / 1e3;
        squares += (value_us - mean_us) * (value_us - mean_us) * (double)latency->buckets[bucket];
        seen += latency->buckets[bucket];
        /* Beyond one in `total`, the rows would say nothing new. */
        while (row_fraction(row) * total <= (double)seen &&
               (row == 0 || (1 - row_fraction(row - 1)) * total >= 1))
            row_write(file, value_us, row_fraction(row++), seen);
        if (seen == latency->count)
            row_write(file, value_us, 1, seen);
    }
    (void)fprintf(file,
                  "#[Mean    = %12.3f, StdDeviation   = %12.3f]\n"
                  "#[Max     = %12.3f, Total count    = %12" PRIu64 "]\n"
                  "#[Buckets = %12u, SubBuckets     = %12u]\n",
                  mean_us, total > 0 ? sqrt(squares / total) : 0, (double)latency->max_ns / 1e3,
                  latency->count, LEAT_HISTOGRAM_BUCKETS / LEAT_HISTOGRAM_SUB_COUNT - 1,
                  2 * LEAT_HISTOGRAM_SUB_COUNT);
}

/* ---- the interval log ---- */

static uint8_t *put_big_endian(uint8_t *at, uint64_t value, unsigned bytes)
{
    while (bytes-- > 0)
        *at++ = (uint8_t)(value >> 8 * bytes);
    return at;
}

/* ZigZag, then LEB128. No count is so large that the format's special ninth byte matters. */
static uint8_t *put_count(uint8_t *at, int64_t count)
{
    uint64_t bits = count < 0 ? 2 * (uint64_t)-count - 1 : 2 * (uint64_t)count;
    for (; bits >= 0x80; bits >>= 7)
        *at++ = (uint8_t)(bits | 0x80);
    *at++ = (uint8_t)bits;
    return at;
}

static unsigned index_of(uint64_t value_ns)
{
    unsigned shift = 63u - (unsigned)__builtin_clzll(value_ns | 1u << HALF_BITS) - HALF_BITS;
    return (shift << HALF_BITS) + (unsigned)(value_ns >> shift);
}

/* A negative count stands for so many indexes without values. Returns the length. */
static size_t interval_encode(const struct interval_entry *entries, size_t count,
                              uint64_t highest_ns, uint8_t plain[PLAIN_BYTES])
{
    uint8_t *end = plain + HEADER_BYTES;
    unsigned next = 0;
    for (size_t i = 0; i < count;) {
        unsigned index = index_of(entries[i].value_ns);
        uint64_t sum = 0;
        while (i < count && index_of(entries[i].value_ns) == index)
            sum += entries[i++].count;
        if (index > next)
            end = put_count(end, index == next + 1 ? 0 : -(int64_t)(index - next));
        end = put_count(end, (int64_t)sum);
        next = index + 1;
    }
    if (count == 0)
        end = put_count(end, 0);
    uint8_t *at = put_big_endian(plain, COOKIE, 4);
    at = put_big_endian(at, (uint64_t)(end - plain) - HEADER_BYTES, 4);
    at = put_big_endian(at, 0, 4); /* the offset of the indexes */
    at = put_big_endian(at, DIGITS, 4);
    at = put_big_endian(at, 1, 8); /* the lowest value that differs from 0 */
    at = put_big_endian(at, highest_ns < 2 ? 2 : highest_ns, 8);
    put_big_endian(at, DOUBLE_ONE, 8); /* the values' scale */
    return (size_t)(end - plain);
}

static bool interval_write(FILE *file, const struct interval_entry *entries, size_t count,
                           uint64_t highest_ns)
{
    static uint8_t plain[PLAIN_BYTES], packed[8 + PACKED_BYTES], text[2 * PACKED_BYTES];
    uLongf length = PACKED_BYTES;
    size_t plain_bytes = interval_encode(entries, count, highest_ns, plain);
    if (compress(packed + 8, &length, plain, plain_bytes) != Z_OK)
        return false;
    put_big_endian(put_big_endian(packed, COMPRESSED_COOKIE, 4), length, 4);
    EVP_EncodeBlock(text, packed, (int)length + 8);
    (void)fprintf(file, "%.3f,%s\n", count > 0 ? (double)entries[count - 1].value_ns / 1e6 : 0,
                  (const char *)text);
    return true;
}

/* False: memory is short. */
static bool log_write(FILE *file, const struct intervals *intervals, uint64_t highest_ns)
{
    const uint32_t count = intervals_of(intervals->seconds);
    size_t at = 0;
    (void)fprintf(file,
                  "#[Logged with logbench " LEAT_VERSION ", values in nanoseconds]\n"
                  "#[Histogram log format version 1.3]\n"
                  "#[StartTime: %.3f (seconds since epoch)]\n"
                  "#[BaseTime: %.3f (seconds since epoch)]\n"
                  "\"StartTimestamp\",\"Interval_Length\",\"Interval_Max\","
                  "\"Interval_Compressed_Histogram\"\n",
                  intervals->began_s, intervals->began_s);
    for (uint32_t second = 0; second < count; second++) {
        size_t first = at;
        while (at < intervals->count && intervals->entries[at].second == second)
            at++;
        (void)fprintf(file, "%u.000,%.3f,", second,
                      second + 1 < count ? 1 : intervals->seconds - second);
        if (!interval_write(file, at > first ? &intervals->entries[first] : NULL, at - first,
                            highest_ns))
            return false;
    }
    return !intervals->lacks_memory;
}

int hdr_write(const char *prefix, const struct leat_histogram *latency,
              const struct intervals *intervals)
{
    for (unsigned kind = 0; kind < 2; kind++) {
        char path[PATH_MAX];
        FILE *file = path_make(prefix, kind, path) ? fopen(path, "we") : NULL;
        if (!file)
            return fail(prefix, kind);
        errno = ENOMEM;
        if (kind == 0)
            distribution_write(file, latency);
        bool is_whole = (kind == 0 || log_write(file, intervals, latency->max_ns)) && !ferror(file);
        if (fclose(file) != 0 || !is_whole)
            return fail(prefix, kind);
    }
    return 0;
}
