/* SPDX-License-Identifier: Apache-2.0
 *
 * A model of the journal's disk. A write to a registered file, as the journal is, stores nothing
 * and ends JOURNAL_WRITE_NS after its submission. All other requests go to the real disk.
 */
#include "disk/backend.h"
#include "latency.h"
#include "state.h"

#define WRITES_MAX 1024u

struct modelled_write {
    uint64_t tag, due_ns;
    uint32_t length_bytes;
};

/* Writes count on for ever: reaped <= submitted <= queued. */
static struct model {
    _Alignas(128) struct disk_backend backend; /* first, so that the disk leads to its model */
    const struct disk_backend *real;
    unsigned node;
    unsigned reaped, submitted, queued;
    unsigned real_queued, real_in_flight;
    struct modelled_write writes[WRITES_MAX];
} models[NODES_MAX];

UNCOUNTED static struct model *model_of(const struct leat_disk *disk)
{
    return &models[(const struct model *)disk->backend - models];
}

UNCOUNTED static void model_write(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file,
                                  const void *bytes, uint32_t length_bytes, uint64_t offset,
                                  int buffer)
{
    struct model *model = model_of(disk);
    if (file.slot == LEAT_DISK_NO_SLOT) {
        model->real->write(disk, tag, file, bytes, length_bytes, offset, buffer);
        model->real_queued++;
        return;
    }
    LEAT_ASSERT(model->queued - model->reaped < WRITES_MAX);
    model->writes[model->queued++ % WRITES_MAX] =
        (struct modelled_write){.tag = tag, .length_bytes = length_bytes};
}

UNCOUNTED static void model_read(struct leat_disk *disk, uint64_t tag, struct leat_disk_file file,
                                 void *bytes, uint32_t length_bytes, uint64_t offset)
{
    struct model *model = model_of(disk);
    model->real->read(disk, tag, file, bytes, length_bytes, offset);
    model->real_queued++;
}

UNCOUNTED static int model_submit(struct leat_disk *disk)
{
    struct model *model = model_of(disk);
    if (model->submitted != model->queued) {
        events_note(model->node, POINT_DISK_SUBMIT);
        uint64_t due_ns = clock_now_ns() + JOURNAL_WRITE_NS;
        while (model->submitted != model->queued)
            model->writes[model->submitted++ % WRITES_MAX].due_ns = due_ns;
    }
    model->real_in_flight += model->real_queued;
    model->real_queued = 0;
    return model->real_in_flight > 0 ? model->real->submit(disk) : 0;
}

UNCOUNTED static unsigned model_reap(struct leat_disk *disk, struct leat_disk_done *done,
                                     unsigned max)
{
    struct model *model = model_of(disk);
    unsigned count = model->real_in_flight > 0 ? model->real->reap(disk, done, max) : 0;
    LEAT_ASSERT(count <= model->real_in_flight);
    model->real_in_flight -= count;
    for (; model->reaped != model->submitted && count < max; model->reaped++) {
        const struct modelled_write *write = &model->writes[model->reaped % WRITES_MAX];
        if (write->due_ns > clock_now_ns())
            break;
        done[count++] = (struct leat_disk_done){write->tag, (int32_t)write->length_bytes};
    }
    if (count > 0)
        events_note(model->node, POINT_DISK_REAP);
    return count;
}

void journal_model(unsigned node, struct leat_storage *storage)
{
    struct model *model = &models[node];
    model->node = node;
    model->real = storage->disk->backend;
    model->backend = *model->real;
    model->backend.write = model_write;
    model->backend.read = model_read;
    model->backend.submit = model_submit;
    model->backend.reap = model_reap;
    storage->disk->backend = &model->backend;
}
