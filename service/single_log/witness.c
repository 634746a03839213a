/* SPDX-License-Identifier: Apache-2.0
 *
 * A manifest permits a trim, and anyone who may append can write one. So a process that follows the
 * log hashes the chunks that it passes, and believes only a manifest that matches them. It may miss
 * a good manifest, which only delays the trim.
 */
#include <string.h>

#include "service_private.h"

/* The snapshot's slot. For a new one, the slot that was idle longest, or NULL without memory. */
static struct witness *witness_of(struct leat_service *service, const struct record_head *head)
{
    struct witness *idlest = service->witnesses;
    for (struct witness *each = idlest; each < service->witnesses + SERVICE_WITNESSES; each++) {
        if (each->seen_offset != 0 && each->writer == head->writer &&
            each->id == head->generation && head->sequence != 0)
            return each;
        if (each->writer == head->writer)
            each->seen_offset = 0; /* a writer has one snapshot at a time */
        if (each->seen_offset < idlest->seen_offset)
            idlest = each;
    }
    EVP_MD_CTX *hash = idlest->hash ? idlest->hash : EVP_MD_CTX_new();
    *idlest = (struct witness){.writer = head->writer, .id = head->generation, .hash = hash};
    return hash && EVP_DigestInit_ex(hash, EVP_sha256(), NULL) ? idlest : NULL;
}

void witness_chunk(struct leat_service *service, const struct record_head *head,
                   const struct leat_record *record)
{
    struct witness *witness = witness_of(service, head);
    if (!witness)
        return;
    bool continues = witness->chunks++ == head->sequence &&
                     EVP_DigestUpdate(witness->hash, (const uint8_t *)record->data + sizeof(*head),
                                      record->length - sizeof(*head));
    witness->seen_offset = continues ? record->offset + 1 : 0;
}

bool witness_confirms(struct leat_service *service, const struct manifest *manifest)
{
    struct witness *witness = witness_of(service, &manifest->head);
    uint8_t hash[SERVICE_HASH];
    if (!witness)
        return false;
    witness->seen_offset = 0;
    return witness->chunks == manifest->head.sequence &&
           EVP_DigestFinal_ex(witness->hash, hash, NULL) &&
           memcmp(hash, manifest->hash, sizeof(hash)) == 0;
}

void witnesses_release(struct leat_service *service)
{
    for (unsigned i = 0; i < SERVICE_WITNESSES; i++)
        EVP_MD_CTX_free(service->witnesses[i].hash);
}
