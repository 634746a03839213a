/* SPDX-License-Identifier: Apache-2.0
 *
 * See leat_tier.h.
 */
#include "log/leat_tier.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/local/tier_control.h"
#include "client/catalogue.h"
#include "leat/tier.h"

int cli_tier_check(const struct cli_common *common, uint64_t local_bytes, uint64_t segment_bytes)
{
    char given[LEAT_AMOUNT_BYTES], low[LEAT_AMOUNT_BYTES];
    if (local_bytes == 0)
        return CLI_OK;
    if (local_bytes / 2 < segment_bytes || local_bytes >> 20 > LEAT_ROW_LOCAL_MIB_MAX)
        return cli_usage(
            common, "--local-bytes is %s, expected at least %s (two segments), and less than 8TiB",
            leat_size_text(local_bytes, given), leat_size_text(2 * segment_bytes, low));
    return CLI_OK;
}

static void warn_without_keeper(const struct cli_common *common)
{
    char *text = NULL;
    cJSON *status =
        leat_status_log(common->socket, 0, &text) == LEAT_OK ? leat_json_parse(text) : NULL;
    if (status &&
        cli_json_number(cJSON_GetObjectItemCaseSensitive(status, "segment_cache"), "keepers") == 0)
        cli_warn(common, "no leat-keeper with --store runs beside this node: segments stay on the "
                         "nodes until one runs beside each");
    cJSON_Delete(status);
    free(text);
}

int cli_tier_set(const struct cli_common *common, uint32_t log, const char *topic,
                 uint64_t local_bytes)
{
    char explanation[512] = "";
    int rc = leat_local_bytes_set(common->socket, log, topic, local_bytes, explanation,
                                  sizeof(explanation));
    if (rc != LEAT_OK)
        return cli_settled(common, rc, explanation);
    if (local_bytes != 0)
        warn_without_keeper(common);
    return CLI_OK;
}

int cli_tier_check_retention(const struct cli_common *common, const struct leat_log_entry *entry,
                             uint64_t retention_bytes)
{
    char given[LEAT_AMOUNT_BYTES], low[LEAT_AMOUNT_BYTES];
    if (retention_bytes == 0 || retention_bytes / 2 >= entry->segment_bytes)
        return CLI_OK;
    return cli_usage(common, "--retention-bytes is %s, expected at least %s (two segments), or 0",
                     leat_size_text(retention_bytes, given),
                     leat_size_text(2 * entry->segment_bytes, low));
}

int cli_tier_conclude(const struct cli_common *common, int exit_code)
{
    if (exit_code != CLI_OK)
        cli_warn(common, "--local-bytes is set nevertheless");
    return exit_code == CLI_USAGE || exit_code == CLI_UNREACHABLE ? CLI_FAILED : exit_code;
}

void cli_tier_print(const cJSON *placement, const cJSON *state)
{
    char text[LEAT_AMOUNT_BYTES];
    uint64_t local_bytes = cli_json_number(placement, "local_bytes");
    if (local_bytes != 0)
        printf("local bytes    %s\n", leat_size_text(local_bytes, text));
    if (state && (local_bytes != 0 || cli_json_number(state, "stored_end") != 0))
        printf("object store   below position %" PRIu64 "; %s to upload; replicas begin at %" PRIu64
               "\n",
               cli_json_number(state, "stored_end"),
               cli_about_bytes(cli_json_number(state, "unstored_bytes"), text),
               cli_json_number(state, "local_start"));
}
