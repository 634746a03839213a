/* SPDX-License-Identifier: Apache-2.0
 *
 * Explains a refusal by SV12. The log stores it as LEAT_EPERM, which released readers know.
 */
#include <stdlib.h>

#include "client/catalogue.h"
#include "service/commands.h"

const char *cli_service_refusal(const struct cli_common *common, uint32_t log, int error)
{
    struct client_catalogue *catalogue = error == LEAT_EPERM ? malloc(sizeof(*catalogue)) : NULL;
    uint32_t row = catalogue && client_catalogue_read(common->socket, catalogue) == LEAT_OK
                       ? client_catalogue_row(catalogue, log)
                       : LEAT_NO_ROW;
    unsigned flag = row != LEAT_NO_ROW ? catalogue->rows[row].flags & LEAT_LABEL_OF_SERVICE : 0;
    free(catalogue);
    if (flag == LEAT_LABEL_COMMANDS)
        return "the log belongs to a service, which takes no transactions or fences";
    return flag != 0
               ? "the log belongs to a service, and only that writes to it: see leat service call"
               : NULL;
}
