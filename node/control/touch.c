/* SPDX-License-Identifier: Apache-2.0
 *
 * See touch.h.
 */
#include "touch.h"

#include "base/compare.h"

#define TOUCH_ROWS(table, first, count) touch_rows(table, sizeof((table)[0]), first, count)

static void touch_bytes(void *begin, const void *end)
{
    for (volatile uint8_t *at = begin; at < (const uint8_t *)end;
         at += LEAT_BLOCK_BYTES - (uintptr_t)at % LEAT_BLOCK_BYTES)
        *at = *at;
}

/* Of a table with a row for each log. */
static void touch_rows(void *table, size_t row_bytes, size_t first, size_t count)
{
    uint8_t *bytes = table;
    touch_bytes(bytes + least(first, (size_t)LEAT_LOGS_MAX) * row_bytes,
                bytes + least(first + count, (size_t)LEAT_LOGS_MAX) * row_bytes);
}

void catalogue_touch(struct node_catalogue *catalogue, size_t first, size_t count)
{
    touch_bytes(catalogue, catalogue->rows);
    touch_bytes(&catalogue->title_count, catalogue->titles);
    TOUCH_ROWS(catalogue->rows, first, count);
    TOUCH_ROWS(catalogue->placements, first, count);
    TOUCH_ROWS(catalogue->labels, first, count);
    if (first == 0 || first < catalogue->title_count)
        TOUCH_ROWS(catalogue->titles, first, count);
}

static void status_touch_rows(struct node_status *status, size_t first, size_t count)
{
    catalogue_touch(&status->catalogue, first, count);
    if (status->cluster) {
        TOUCH_ROWS(status->view, first, count);
        touch_bytes(&status->bad_link_count, status->space.log_bytes);
        TOUCH_ROWS(status->space.log_bytes, first, count);
        TOUCH_ROWS(status->space.mirrors, first, count);
        TOUCH_ROWS(status->space.mirrored_bytes, first, count);
    }
    if (status->asks_leaders) {
        touch_bytes(&status->asking, status->led);
        TOUCH_ROWS(status->led, first, count);
    }
}

void status_touch(struct node_status *status)
{
    size_t first = status->rows_copied;
    if (!status->cluster)
        TOUCH_ROWS(status->logs, status->log_count, status->one ? 1 : STATUS_LOGS_PER_PASS);
    if (first > 0 && first >= status->rows_total)
        return;
    touch_bytes(status, status->logs);
    if (status->one)
        touch_bytes(&status->session_count, &status->catalogue);
    status_touch_rows(status, first,
                      status->one  ? 1
                      : first == 0 ? STATUS_LOGS_PER_PASS
                                   : STATUS_ROWS_PER_PASS);
}
