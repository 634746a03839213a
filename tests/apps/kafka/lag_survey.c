/* SPDX-License-Identifier: Apache-2.0
 *
 * lag_survey SOCKET TIMEOUT-SECONDS ROWS: the keeper's survey, with limits that a test can reach.
 * Prints how many rows were measured and omitted, and 1 if Kafka's groups are missing.
 */
#include <stdio.h>
#include <stdlib.h>

#include "lag/lag.h"

int main(int count, char **arguments)
{
    if (count != 4)
        return 2;
    const struct lag_limits limits = {.timeout_ns = strtoull(arguments[2], NULL, 10) * 1000000000,
                                      .rows_max = strtoul(arguments[3], NULL, 10)};
    struct lag_survey survey;
    size_t measured = 0;
    int rc = lag_survey(arguments[1], &limits, &survey);
    for (size_t i = 0; i < survey.count; i++)
        measured += survey.rows[i].error == LEAT_OK;
    printf("%zu %zu %d\n", measured, survey.omitted, survey.kafka_error != LEAT_OK);
    free(survey.rows);
    return rc != LEAT_OK;
}
