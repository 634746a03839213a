/* SPDX-License-Identifier: Apache-2.0
 *
 * See trust.h.
 */
#include "standby/trust.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "standby/link.h"

#define TRUST_MAGIC "LEATCERT"

struct trust_end {
    uint8_t chain[LEAT_TLS_FLIGHT_BYTES_MAX]; /* in DER, and then zeros */
    uint32_t chain_bytes;                     /* 0: the node has no section `security` */
    uint32_t node_id;
    char magic[8];
};
_Static_assert(sizeof(struct trust_end) == 15376, "no padding");

int standby_trust_append(const struct leat_config *config, const char *report, char *error)
{
    struct trust_end end = {.node_id = config->node_id};
    struct leat_credentials *credentials = NULL;
    int rc =
        leat_config_is_secure(config) ? standby_credentials(config, &credentials, error) : LEAT_OK;
    if (rc != LEAT_OK)
        return rc;
    memcpy(end.magic, TRUST_MAGIC, sizeof(end.magic));
    if (credentials)
        end.chain_bytes = leat_credentials_export(credentials, end.chain);
    leat_credentials_free(credentials);
    FILE *file = fopen(report, "ae");
    bool is_written = file && fwrite(&end, sizeof(end), 1, file) == 1;
    if (file && fclose(file) == 0 && is_written)
        return LEAT_OK;
    return standby_fail(error, LEAT_ESYSTEM, "cannot write %s: %s", report, strerror(errno));
}

static bool end_read(const char *report, struct trust_end *ret_end)
{
    FILE *file = fopen(report, "re");
    bool is_read = file && fseek(file, -(long)sizeof(*ret_end), SEEK_END) == 0 &&
                   fread(ret_end, sizeof(*ret_end), 1, file) == 1;
    if (file)
        (void)fclose(file);
    return is_read && memcmp(ret_end->magic, TRUST_MAGIC, sizeof(ret_end->magic)) == 0;
}

int standby_trust_check(const struct leat_config *config, const char *report, char *error)
{
    struct trust_end end;
    struct leat_credentials *credentials = NULL;
    if (!leat_config_is_secure(config) || !end_read(report, &end))
        return LEAT_OK;
    int rc = standby_credentials(config, &credentials, error);
    if (rc != LEAT_OK)
        return rc;
    bool is_trusted = end.chain_bytes <= sizeof(end.chain) &&
                      leat_credentials_trust(credentials, end.chain, end.chain_bytes);
    leat_credentials_free(credentials);
    if (is_trusted)
        return LEAT_OK;
    return standby_fail(error, LEAT_EPERM,
                        "node %" PRIu32 " would refuse node %" PRIu32
                        ", because %s has no certificate of a CA in %s: give all hosts "
                        "certificates of one CA and make the reports again, or leave a host out "
                        "and add it to --lost",
                        config->node_id, end.node_id, report, config->security.ca);
}
