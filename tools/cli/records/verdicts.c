/* SPDX-License-Identifier: Apache-2.0
 *
 * See verdicts.h.
 */
#include "records/verdicts.h"

#include <inttypes.h>

struct tally {
    uint64_t count;
    uint64_t offset; /* where it stopped */
    bool is_trimmed; /* the log begins above `begin` */
};

/* Counts up to `most` records from `begin` to `end`. False: it could not. */
static bool records_count(struct leat_client *client, uint32_t log, uint64_t begin, uint64_t end,
                          uint64_t most, struct tally *tally)
{
    struct leat_reader *reader;
    struct leat_record record;
    *tally = (struct tally){.offset = begin};
    int rc = leat_reader_open(client, log, LEAT_FROM_OFFSET, begin, LEAT_ACK_DURABLE, &reader);
    if (rc != LEAT_OK)
        return false;
    while ((rc == LEAT_OK || rc == LEAT_ETRIMMED || rc == LEAT_EMALFORMED) && tally->offset < end &&
           tally->count < most && !cli_interrupted) {
        rc = leat_reader_next(reader, &record);
        tally->is_trimmed |= rc == LEAT_ETRIMMED;
        tally->count += rc == LEAT_OK && record.offset < end;
        tally->offset = leat_reader_offset(reader);
    }
    bool is_counted = tally->offset >= end || tally->count == most || reader_awaits_verdict(reader);
    leat_reader_close(reader);
    return is_counted;
}

uint64_t cli_last_records(struct leat_client *client, uint32_t log, uint64_t end, uint64_t count)
{
    struct tally tally;
    if (count >= end)
        return 0;
    for (uint64_t begin = end - count;; begin -= begin < end - begin ? begin : end - begin) {
        if (!records_count(client, log, begin, end, UINT64_MAX, &tally))
            return begin;
        if (tally.count > count)
            return records_count(client, log, begin, end, tally.count - count, &tally)
                       ? tally.offset
                       : begin;
        if (tally.count == count || tally.is_trimmed || begin == 0)
            return begin;
    }
}

int cli_fail_damage(uint32_t log, const struct leat_reader *reader)
{
    return cli_fail(cli_exit_for(LEAT_ECORRUPT), LEAT_ECORRUPT,
                    "tail: %s: log %" PRIu32 " cannot be read at or after offset %" PRIu64
                    "; see leat health and the node's log",
                    leat_error_text(LEAT_ECORRUPT), log, leat_reader_offset(reader));
}

void cli_warn_if_undecided(const struct cli_common *common, const struct leat_reader *reader,
                           uint32_t log)
{
    if (reader && reader_awaits_verdict(reader))
        cli_warn(common,
                 "log %" PRIu32
                 " has a Kafka producer's open transaction or batch at offset %" PRIu64
                 ": the records from there on were not printed",
                 log, leat_reader_offset(reader));
}
