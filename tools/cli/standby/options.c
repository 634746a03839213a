/* SPDX-License-Identifier: Apache-2.0
 *
 * See options.h.
 */
#include "standby/options.h"

#include <errno.h>
#include <string.h>

#include "standby/link.h"

int standby_command_fail(const struct cli_common *common, int rc, const char *text)
{
    int exit_code = rc == LEAT_ECONFIG                         ? CLI_USAGE
                    : rc == LEAT_ECORRUPT || rc == LEAT_ECHAIN ? CLI_DAMAGE
                                                               : CLI_FAILED;
    return cli_fail(exit_code, rc, "%s: %s", common->name, text);
}

int standby_option_config(const struct cli_common *common, bool needs_tls,
                          struct leat_config *ret_config)
{
    struct leat_credentials *credentials = NULL;
    char error[STANDBY_ERROR_BYTES];
    int exit_code = cli_operands_at_most(common, 0, "only options");
    if (exit_code != CLI_OK)
        return exit_code;
    if (!common->config)
        return cli_usage(common, "--config is missing, expected this host's leat.yaml");
    int rc = leat_config_read(common->config, ret_config, error, sizeof(error));
    if (rc == LEAT_OK && needs_tls)
        rc = standby_credentials(ret_config, &credentials, error);
    leat_credentials_free(credentials);
    return rc == LEAT_OK ? CLI_OK : standby_command_fail(common, LEAT_ECONFIG, error);
}

int standby_option_directory(const struct cli_common *common, const struct leat_config *config,
                             const char *path, bool creates, struct standby_directory *directory)
{
    char beside[STANDBY_PATH_BYTES];
    standby_default_path(config->data_dir, beside);
    int rc = standby_open(directory, path ? path : beside, creates);
    return rc == LEAT_OK ? CLI_OK : standby_command_fail(common, rc, directory->error);
}

int standby_option_metrics(const struct cli_common *common, const char *address,
                           struct leat_http *http)
{
    if (!address)
        return CLI_OK;
    if (!leat_parse_listen(address, 0, &http->address))
        return cli_usage(common,
                         "--metrics is '%s', expected an address and a port such as 127.0.0.1:9470",
                         address);
    if (!leat_http_start(http, NULL))
        return cli_fail(CLI_FAILED, LEAT_ESYSTEM, "%s: --metrics: cannot listen at %s: %s",
                        common->name, address, strerror(errno));
    return CLI_OK;
}

void standby_faults_put(cJSON *root, const struct standby_verdict *verdict)
{
    cJSON *faults = cJSON_AddArrayToObject(root, "faults");
    for (unsigned fault = 0; fault < STANDBY_FAULT_COUNT; fault++) {
        if (verdict->faults[fault].error == LEAT_OK)
            continue;
        cJSON *row = cJSON_CreateObject();
        cJSON_AddStringToObject(row, "fault", standby_fault_name(fault));
        cJSON_AddStringToObject(row, "text", verdict->faults[fault].text);
        cJSON_AddItemToArray(faults, row);
    }
}

void standby_faults_print(const struct standby_verdict *verdict, enum standby_fault first)
{
    for (unsigned fault = first; fault < STANDBY_FAULT_COUNT; fault++) {
        if (verdict->faults[fault].error == LEAT_OK)
            continue;
        printf("fault     %s: ", standby_fault_name(fault));
        cli_put_text(verdict->faults[fault].text);
        (void)putchar('\n');
    }
}
