/* SPDX-License-Identifier: Apache-2.0
 *
 * Reads the first data block of TZif files. Like MySQL, it ignores the rule for later years, so a
 * zone keeps the offset that it has at the end of 2037.
 */
#include "common/zone.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/errors.h"

#define ZONE_DIRECTORY "/usr/share/zoneinfo"
#define FILE_BYTES_MAX 8192u
#define HEADER_BYTES   44u
#define TYPE_BYTES     6u
#define DAY_SECONDS    86400

struct zone_rules {
    struct zone_rules *next;
    char name[ZONE_NAME_BYTES];
    int32_t first_offset_seconds;
    size_t count;
    struct zone_change {
        int32_t utc_seconds, offset_seconds;
    } changes[];
};

static struct zone_rules *loaded;

static uint32_t big_endian(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

/* Corrects the case of a path's parts from `part` on. Only what a directory lists can match. */
static int resolve(char *path, char *part)
{
    size_t length = strcspn(part, "/");
    const struct dirent *entry;
    part[-1] = 0;
    DIR *directory = opendir(path);
    part[-1] = '/';
    if (!directory)
        return errno == ENOTDIR ? ER_TIME_ZONE : ER_OTHER;
    while ((entry = readdir(directory)))
        if (isupper((uint8_t)entry->d_name[0]) && strlen(entry->d_name) == length &&
            strncasecmp(entry->d_name, part, length) == 0)
            break;
    if (entry)
        memcpy(part, entry->d_name, length);
    int code = entry ? 0 : ER_TIME_ZONE;
    closedir(directory);
    return code || !part[length] ? code : resolve(path, part + length + 1);
}

static struct zone_rules *parse_rules(const uint8_t *file, size_t bytes)
{
    if (bytes < HEADER_BYTES || memcmp(file, "TZif", 4) != 0)
        return NULL;
    size_t count = big_endian(file + 32), type_count = big_endian(file + 36);
    bool is_slim = big_endian(file + 40) <= 1; /* its first block is a placeholder */
    if (is_slim || !type_count || HEADER_BYTES + 5 * count + TYPE_BYTES * type_count > bytes)
        return NULL;
    const uint8_t *times = file + HEADER_BYTES, *indexes = times + 4 * count,
                  *types = indexes + count;
    for (size_t i = 0; i < count; i++)
        if (indexes[i] >= type_count)
            return NULL;
    struct zone_rules *rules = memory_zeroed(sizeof(*rules) + count * sizeof(*rules->changes));
    rules->first_offset_seconds = (int32_t)big_endian(types);
    rules->count = count;
    for (size_t i = 0; i < count; i++)
        rules->changes[i] =
            (struct zone_change){(int32_t)big_endian(times + 4 * i),
                                 (int32_t)big_endian(types + (size_t)TYPE_BYTES * indexes[i])};
    return rules;
}

/* On success, the zone is the first of `loaded`. */
static int load(const char *name)
{
    char path[sizeof(ZONE_DIRECTORY) + ZONE_NAME_BYTES];
    uint8_t data[FILE_BYTES_MAX];
    snprintf(path, sizeof(path), ZONE_DIRECTORY "/%s", name);
    int code = resolve(path, path + sizeof(ZONE_DIRECTORY));
    FILE *file = code ? NULL : fopen(path, "re");
    if (!file)
        return code ? code : ER_OTHER;
    struct zone_rules *rules = parse_rules(data, fread(data, 1, sizeof(data), file));
    code = ferror(file) && errno == EISDIR ? ER_TIME_ZONE : ER_OTHER;
    fclose(file);
    if (!rules)
        return code;
    snprintf(rules->name, sizeof(rules->name), "%s", name);
    rules->next = loaded;
    loaded = rules;
    return 0;
}

static int find_named(const char *name, struct zone *ret_zone)
{
    const struct zone_rules *rules = loaded;
    if (strcasecmp(name, "UTC") == 0 || strcasecmp(name, "SYSTEM") == 0) {
        *ret_zone = (struct zone){0};
        return 0;
    }
    while (rules && strcasecmp(rules->name, name) != 0)
        rules = rules->next;
    int code = rules ? 0 : load(name);
    if (code)
        return code;
    rules = rules ? rules : loaded;
    *ret_zone = (struct zone){rules->first_offset_seconds, rules};
    return 0;
}

/* From -13:59 to +14:00. */
static int parse_offset(const char *text, struct zone *ret_zone)
{
    char *end;
    if ((text[0] != '+' && text[0] != '-') || !isdigit((uint8_t)text[1]))
        return ER_TIME_ZONE;
    long hours = strtol(text + 1, &end, 10);
    if (hours > 14 || end[0] != ':' || !isdigit((uint8_t)end[1]))
        return ER_TIME_ZONE;
    long minutes = strtol(end + 1, &end, 10);
    if (*end || minutes > 59 || (hours == 14 && (minutes || text[0] == '-')))
        return ER_TIME_ZONE;
    *ret_zone = (struct zone){(int32_t)(hours * 60 + minutes) * (text[0] == '-' ? -60 : 60), NULL};
    return 0;
}

int zone_find(struct value name, struct zone *ret_zone, struct fault *fault)
{
    char text[ZONE_NAME_BYTES] = "";
    if (name.length && name.length < sizeof(text) && !memchr(name.bytes, 0, name.length))
        memcpy(text, name.bytes, name.length);
    int code = (isalpha((uint8_t)text[0]) ? find_named : parse_offset)(text, ret_zone);
    if (code == ER_OTHER)
        return fault_set(fault, code,
                         "Cannot read the time zone '%s' from " ZONE_DIRECTORY
                         ": install Debian's package tzdata",
                         text);
    return code ? fault_set(fault, code, "Unknown or incorrect time zone: '%s'", text) : 0;
}

/* The number of changes up to a moment. */
static size_t changes_until(struct zone zone, int64_t utc_seconds)
{
    size_t low = 0, high = zone.rules ? zone.rules->count : 0;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (zone.rules->changes[middle].utc_seconds <= utc_seconds)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int32_t offset_after(struct zone zone, size_t changes)
{
    return changes ? zone.rules->changes[changes - 1].offset_seconds : zone.offset_seconds;
}

int64_t zone_to_local(struct zone zone, int64_t utc_seconds)
{
    return utc_seconds + offset_after(zone, changes_until(zone, utc_seconds));
}

unsigned zone_to_utc(struct zone zone, int64_t local_seconds, bool is_last,
                     int64_t *ret_utc_seconds)
{
    unsigned count = 0;
    size_t last = changes_until(zone, local_seconds + DAY_SECONDS);
    *ret_utc_seconds = local_seconds;
    for (size_t i = changes_until(zone, local_seconds - DAY_SECONDS); i <= last; i++) {
        int64_t utc_seconds = local_seconds - offset_after(zone, i);
        size_t period = changes_until(zone, utc_seconds);
        if (count ? is_last && period == i : period >= i)
            *ret_utc_seconds = period == i ? utc_seconds : zone.rules->changes[i].utc_seconds;
        count += period == i;
    }
    return count;
}
