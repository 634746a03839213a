/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks and searches a standby's cut. Pure; any thread. Tests: tests/fuzz/standby.c.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/crc.h"
#include "standby/directory.h"

#define HAS_END(text) ((text)[sizeof(text) - 1] == 0)

int standby_fail(char *error, int rc, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(error, STANDBY_ERROR_BYTES, format, arguments);
    va_end(arguments);
    return rc;
}

static uint32_t cut_crc(const struct standby_cut *cut, size_t length_bytes)
{
    size_t at = offsetof(struct standby_cut, cluster);
    return leat_crc32c(0, (const char *)cut + at, length_bytes - at);
}

void standby_cut_seal(struct standby_cut *cut)
{
    memcpy(cut->magic, STANDBY_MAGIC, sizeof(cut->magic));
    cut->version = STANDBY_VERSION;
    cut->crc = cut_crc(cut, standby_cut_bytes(cut));
}

static bool log_is_sane(const struct standby_log *log)
{
    const struct leat_catalogue_row *row = &log->row;
    return HAS_END(row->name) &&
           leat_log_sizes_are_legal(row->segment_bytes, row->arena_bytes, row->entry_bytes_max) &&
           log->start_pos % row->segment_bytes == 0 && log->start_pos < log->end_pos &&
           log->end_pos % LEAT_FRAME_ALIGN == 0 && log->end_pos <= INT64_MAX;
}

static bool cut_is_sane(const struct standby_cut *cut)
{
    bool is_sane = cut->node_count <= LEAT_NODES_MAX && HAS_END(cut->token) && HAS_END(cut->from) &&
                   cut->logs[0].row.log_id == 0;
    for (uint32_t i = 0; is_sane && i < cut->node_count; i++)
        is_sane = cut->nodes[i].node_id != 0 && cut->nodes[i].node_id <= cut->last_node_id &&
                  HAS_END(cut->nodes[i].address);
    for (uint32_t i = 0; is_sane && i < cut->log_count; i++)
        is_sane = log_is_sane(&cut->logs[i]) &&
                  (i == 0 || cut->logs[i].row.log_id > cut->logs[i - 1].row.log_id);
    return is_sane;
}

static int refuse(int rc, const char *why, const char **ret_why)
{
    *ret_why = why;
    return rc;
}

int standby_cut_check(const void *bytes, size_t length_bytes, const char **ret_why)
{
    const struct standby_cut *cut = bytes;
    if (length_bytes < offsetof(struct standby_cut, cluster) ||
        memcmp(cut->magic, STANDBY_MAGIC, sizeof(cut->magic)) != 0)
        return refuse(LEAT_ECORRUPT, "it does not begin as a cut does", ret_why);
    if (cut->crc != cut_crc(cut, length_bytes))
        return refuse(LEAT_ECORRUPT, "its checksum is wrong", ret_why);
    if (cut->version != STANDBY_VERSION)
        return refuse(LEAT_EVERSION, "its format is of a later release: upgrade Leat on this host",
                      ret_why);
    if (length_bytes < sizeof(*cut) || cut->log_count == 0 || cut->log_count > LEAT_LOGS_MAX ||
        length_bytes != standby_cut_bytes(cut))
        return refuse(LEAT_ECORRUPT, "its length is wrong", ret_why);
    /* A node of this release could not run it (SB13). */
    if (cut->feature_level > LEAT_FEATURE_LEVEL_MAX)
        return refuse(LEAT_EVERSION,
                      "its feature level is of a later release: upgrade Leat on this host",
                      ret_why);
    return cut_is_sane(cut) ? LEAT_OK : refuse(LEAT_ECORRUPT, "a field is out of range", ret_why);
}

uint64_t standby_logs_bytes(const struct standby_cut *cut)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < cut->log_count; i++)
        bytes += cut->logs[i].end_pos - cut->logs[i].start_pos;
    return bytes;
}

const struct standby_log *standby_cut_log(const struct standby_cut *cut, uint32_t log_id)
{
    uint32_t low = 0, high = cut->log_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (cut->logs[middle].row.log_id < log_id)
            low = middle + 1;
        else
            high = middle;
    }
    return low < cut->log_count && cut->logs[low].row.log_id == log_id ? &cut->logs[low] : NULL;
}

const struct standby_node *standby_cut_node(const struct standby_cut *cut, uint32_t node_id)
{
    for (uint32_t i = 0; i < cut->node_count; i++) {
        if (cut->nodes[i].node_id == node_id)
            return &cut->nodes[i];
    }
    return NULL;
}
