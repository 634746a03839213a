/* SPDX-License-Identifier: Apache-2.0
 *
 * The name in a certificate. The first byte selects whether the rest is a URI or a PEM file.
 */
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#include "crypto/certificate.h"
#include "fuzz.h"

/* A name has one spelling, apart from the case of its UUID. */
static void read_uri(const uint8_t *bytes, size_t length)
{
    struct leat_certificate_name name;
    char cluster[LEAT_UUID_TEXT_BYTES];
    char text[128];
    if (!leat_certificate_parse_name((const char *)bytes, length, &name))
        return;
    LEAT_ASSERT((name.node_id == 0) == (name.serial == 0) && name.serial <= LEAT_SERIAL_MAX);
    leat_uuid_format(&name.cluster, cluster);
    int count = name.node_id == 0 ? snprintf(text, sizeof(text), "leat://%s", cluster)
                                  : snprintf(text, sizeof(text), "leat://%s/%" PRIu32 "/%" PRIu64,
                                             cluster, name.node_id, name.serial);
    LEAT_ASSERT((size_t)count == length && strncasecmp(text, (const char *)bytes, length) == 0);
}

static void read_file(const uint8_t *bytes, size_t length)
{
    struct leat_certificate certificates[2];
    char path[64];
    char error[256] = "";
    int descriptor = memfd_create("certificate", MFD_CLOEXEC);
    LEAT_ASSERT(descriptor >= 0 && write(descriptor, bytes, length) == (ssize_t)length);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", descriptor);
    int count = leat_certificate_read(path, certificates, 2, error, sizeof(error));
    LEAT_ASSERT(count == 1 || count == 2 || (count < 0 && error[0]));
    for (int i = 0; i < count; i++)
        LEAT_ASSERT(strlen(certificates[i].fingerprint) == LEAT_FINGERPRINT_BYTES - 1);
    close(descriptor);
}

int LLVMFuzzerTestOneInput(const uint8_t *input_bytes, size_t input_length)
{
    struct fuzz_input input = {input_bytes, input_length};
    size_t length;
    bool is_file = fuzz_u8(&input) & 1;
    uint8_t *bytes = fuzz_rest(&input, &length);
    if (is_file)
        read_file(bytes, length);
    else
        read_uri(bytes, length);
    free(bytes);
    return 0;
}
