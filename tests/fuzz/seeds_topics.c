/* SPDX-License-Identifier: Apache-2.0
 *
 * See seeds.h: the seeds with topics, groups and images.
 */
#include "base/layout/label.h"
#include "client/image_format.h"
#include "seeds.h"

static const struct leat_catalogue_row small = {.segment_bytes = LEAT_SEGMENT_BYTES_MIN,
                                                .arena_bytes = LEAT_ARENA_BYTES_MIN};

static void seed_step(const struct leat_catalogue_row *row, struct leat_topic_request request)
{
    seed_u8(0);
    seed_put(row, sizeof(*row));
    seed_put(&request, sizeof(request));
}

static void seeds_requests(void)
{
    const struct leat_catalogue_row marker = {.log_id = 2};
    struct leat_catalogue_row named = small;
    named.name[0] = 'n';
    for (uint32_t operation = LEAT_TOPIC_GROW; operation <= LEAT_TOPIC_OPERATION_LAST;
         operation++) {
        const char name[] = {"0123456789abcdef"[operation], 0};
        seed_step(&small, (struct leat_topic_request){.operation = LEAT_TOPIC_CREATE,
                                                      .partitions = 2,
                                                      .label.flags =
                                                          operation % 2 ? 0 : LEAT_LABEL_COMPACTED,
                                                      .title.name = "t"});
        seed_step(operation == LEAT_TOPIC_CREATE_LOG ? &named : &marker,
                  (struct leat_topic_request){
                      .operation = operation, .partitions = 3, .label.uuid = {{1}}});
        seed_end("topics", name);
    }
}

static void seeds_raw_frame(void)
{
    struct leat_topic_payload head = {.result = 2,
                                      .founding_count = 2,
                                      .row = small,
                                      .change = {.operation = LEAT_TOPIC_CREATE, .partitions = 1}};
    const struct leat_founding foundings[2] = {{7, 1, 3}, {7, 2, 3}};
    head.row.name[0] = 't';
    head.row.log_id = 2;
    head.row.entry_bytes_max = LEAT_ENTRY_BYTES_MIN;
    seed_u8(2);
    seed_put(&head, sizeof(head));
    seed_put(foundings, sizeof(foundings));
    seed_end("topics", "frame");
}

static void seeds_records(void)
{
    const uint64_t member[8] = {5, 0, 1000}, places[4] = {3, 4};
    const struct image_head head = {IMAGE_MAGIC, IMAGE_CHUNK, .piece_count = 1};
    const struct image_manifest manifest = {.head = {.magic = IMAGE_MAGIC, .kind = IMAGE_MANIFEST},
                                            .cut = 4};
    seed_put("LGr1", 4);
    seed_u16(2);
    seed_u16(1);
    seed_put(member, sizeof(member));
    seed_put(places, sizeof(places));
    seed_put("\0\xff", 2);
    seed_end("streams", "group");
    seed_put(&head, sizeof(head));
    seed_put("\0\x81\1\x08hi\2\0\3\7", 10);
    seed_end("streams", "chunk");
    seed_put(&manifest, sizeof(manifest));
    seed_end("streams", "manifest");
}

void seeds_topics(void)
{
    seeds_requests();
    seeds_raw_frame();
    seeds_records();
}
