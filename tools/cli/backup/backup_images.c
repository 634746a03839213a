/* SPDX-License-Identifier: Apache-2.0
 *
 * CP4 in a backup: a compacted partition is whole only with an image whose cut lies within its
 * copy. A compaction between the copies of the two logs can trim what joins them.
 */
#include <inttypes.h>

#include "backup/backup.h"
#include "client/image.h"

#define LACK "the records between its compacted image and its own first one"

struct found_image {
    uint64_t begin; /* in the image log */
    uint64_t cut;   /* 0: the copy holds no whole image */
};

static int record_at(struct chunk_reader *reader, uint64_t offset, struct leat_record *ret_record)
{
    chunk_reader_end(reader);
    *reader = (struct chunk_reader){.backup = reader->backup, .log = reader->log, .offset = offset};
    return chunk_read(reader, ret_record);
}

/* A cut can lie within a compressed batch, which is restored whole. */
int backup_begin_at(struct backup *backup, struct backup_log *partition, uint64_t cut)
{
    struct chunk_reader reader = {.backup = backup, .log = partition, .offset = cut};
    struct leat_record record = {.offset = cut};
    int exit_code = partition->has_compressed ? chunk_read(&reader, &record) : CLI_OK;
    chunk_reader_end(&reader);
    partition->oldest_offset = record.offset;
    return exit_code;
}

/* The newest image that ends below the log's end_offset. */
static int image_find(struct backup *backup, const struct backup_log *log,
                      struct found_image *ret_image)
{
    struct chunk_reader reader = {.backup = backup, .log = log};
    struct leat_record record;
    struct image_head head;
    struct image_manifest manifest;
    *ret_image = (struct found_image){0};
    if (log->end_offset == log->first_offset)
        return CLI_OK;
    int exit_code = record_at(&reader, log->end_offset - 1, &record);
    if (exit_code == CLI_OK && image_head_parse(&record, &head) && head.kind != IMAGE_MANIFEST &&
        head.previous_manifest != IMAGE_NO_MANIFEST && head.previous_manifest >= log->first_offset)
        exit_code = record_at(&reader, head.previous_manifest, &record);
    if (exit_code == CLI_OK && image_manifest_parse(&record, &manifest) &&
        manifest.begin >= log->first_offset &&
        leat_uuid_equal(&manifest.partition, &log->label.parent))
        *ret_image = (struct found_image){manifest.begin, manifest.cut};
    chunk_reader_end(&reader);
    return exit_code;
}

int backup_join_image(struct backup *backup, struct backup_log *partition, bool must_reach_cut,
                      const char **ret_lack)
{
    struct backup_log *image = backup_image(backup, partition);
    struct found_image found = {0};
    *ret_lack = NULL;
    if (!backup_is_compacted(partition))
        return CLI_OK;
    int exit_code = image && image->selected ? image_find(backup, image, &found) : CLI_OK;
    if (exit_code != CLI_OK)
        return exit_code;
    if (found.cut < partition->first_offset ||
        (must_reach_cut && found.cut > partition->end_offset)) {
        *ret_lack = LACK;
        return CLI_OK;
    }
    if (partition->oldest_offset > found.cut)
        exit_code = backup_begin_at(backup, partition, found.cut);
    if (image && found.cut != 0 && image->oldest_offset > found.begin)
        image->oldest_offset = found.begin;
    return exit_code;
}

int restore_refill(const struct backup *backup, const struct backup_log *partition)
{
    const struct backup_log *image = backup_image(backup, partition);
    struct leat_options options = {.socket = backup->common->socket};
    struct leat_client *client = NULL;
    if (!image || image->restored_id == 0 || partition->keeps_settings)
        return CLI_OK;
    int rc = cli_attach_within(&options, BACKUP_PATIENCE_NS, &client);
    if (rc == LEAT_OK)
        rc = image_refill(client, partition->restored_id, image->restored_id,
                          &partition->label.uuid, BACKUP_PATIENCE_NS);
    leat_detach(client);
    return rc == LEAT_OK
               ? CLI_OK
               : cli_fail(cli_exit_for(rc), rc, "restore: cannot join log '%s' to its image: %s",
                          partition->entry.name, leat_error_text(rc));
}
