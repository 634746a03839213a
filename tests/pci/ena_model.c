/* SPDX-License-Identifier: Apache-2.0
 *
 * See ena_model.h. A bus address is a virtual address, as behind an IOMMU.
 */
#include "ena_model.h"

#include <ftw.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "port_dpdk.h"

#define BAR_ADDRESS      0xe4a00000u /* of the first card; the others follow */
#define BAR_BYTES        4096u
#define QUEUES_MAX       8u /* of each kind, between two resets */
#define QUEUE_DEPTH      1024u
#define KEEP_ALIVE_STEPS 100u /* of 2 ms */
#define ETHER_BYTES      14u
#define REPLACES_DPDK    __attribute__((visibility("default"), used))

/* Registers, as indexes of words. A base takes two. */
enum {
    VERSION = 0,
    CONTROLLER_VERSION = 1,
    CAPABILITIES = 2,
    COMMANDS_BASE = 4,
    COMMANDS_DEPTH = 6,
    ANSWERS_BASE = 8,
    COMMANDS_DOORBELL = 11,
    EVENTS_DEPTH = 13,
    EVENTS_BASE = 14,
    CONTROL = 21,
    STATUS = 22,
    UNMASK = 63,
    QUEUE_DOORBELLS = 64,
};
enum {
    CONTROL_RESET = 1,
    STATUS_READY = 1,
    STATUS_RESETTING = 8,
    GROUP_LINK = 1,
    EVENT_KEEP_ALIVE = 4,
    DIRECTION_SEND = 1
};
enum {
    CREATE_QUEUE = 1,
    DESTROY_QUEUE = 2,
    CREATE_COMPLETIONS = 3,
    GET = 8,
    SET = 9,
    STATISTICS = 11
};
enum {
    ATTRIBUTES = 1,
    LIMITS = 2,
    OFFLOADS = 11,
    RSS_TABLE = 12,
    MTU = 14,
    EVENTS = 26,
    HOST = 28
};
enum { DESCRIPTOR_META = 1 << 23, DESCRIPTOR_LAST = 1 << 27 };
enum { META_DONT_FRAGMENT = 1 << 4, META_SUM_IP = 1 << 13 };
enum { OFFLOAD_SUM_IP = 1, OFFLOAD_SUM_UDP_PARTIAL = 2 };

struct command {
    uint16_t id;
    uint8_t opcode, flags;
    union {
        struct {
            uint32_t buffer[3];
            uint8_t flags, id, version, unused;
            uint32_t values[11];
        } feature;
        struct {
            uint8_t identity, unused[3];
            uint16_t completions, depth;
            uint32_t base[2];
        } queue;
        struct {
            uint16_t unused, depth;
            uint32_t vector, base[2];
        } completions;
        uint16_t destroyed;
    };
};

/* An entry is the driver's once its phase is that of the present lap of the ring. */
struct answer {
    uint16_t id;
    uint8_t status;
    _Atomic uint8_t phase;
    uint32_t unused, words[14];
};
struct event {
    uint32_t group;
    _Atomic uint32_t phase;
    uint32_t time[2], has_link, unused[11];
};
struct completion {
    uint16_t id;
    uint8_t status;
    _Atomic uint8_t phase;
    uint32_t unused;
};
struct descriptor {
    uint32_t length, meta, address[2];
};
_Static_assert(sizeof(struct command) == 64 && sizeof(struct answer) == 64 &&
                   sizeof(struct event) == 64,
               "as the driver has them");

struct send_queue {
    const struct descriptor *descriptors; /* NULL: destroyed, or a receive queue */
    struct completion *completions;
    uint16_t taken, completed;
};

/* What a reset clears. */
struct state {
    uint16_t commands, events, queue_count, completions_count, steps;
    uint32_t mtu_bytes;
    bool reports_link, reported_link;
    struct send_queue queues[QUEUES_MAX];
    struct completion *completions[QUEUES_MAX];
};

static struct model {
    _Atomic uint32_t registers[BAR_BYTES / 4];
    struct ena_card *card;
    struct state state;
    int interrupt;
    pthread_t thread;
} models[ENA_CARDS];

struct ena_card ena_cards[ENA_CARDS] = {{.address = "ffff:00:0a.0"}, {.address = "ffff:00:0b.0"}};
static char sysfs[] = "/tmp/leat-ena-XXXXXX";
static atomic_bool ends;

static void *memory_at(uint32_t low, uint32_t high)
{
    return (void *)((uintptr_t)high << 32 | low);
}

static void *ring_of(const struct model *model, unsigned base)
{
    return memory_at(model->registers[base], model->registers[base + 1]);
}

static uint8_t phase_of(unsigned position, unsigned depth)
{
    return position / depth % 2 == 0;
}

/* ---- the card ---- */

static void model_describe(const struct model *model, unsigned feature, uint32_t *words)
{
    if (feature == ATTRIBUTES) {
        words[2] =
            1u << LIMITS | 1u << OFFLOADS | 1u << RSS_TABLE | 1u << MTU | 1u << EVENTS | 1u << HOST;
        words[4] = words[5] = 48; /* address bits */
        words[6] = 0x02;          /* the MAC address */
        words[7] = 1 + (uint32_t)(model - models);
        words[8] = 9216; /* the largest MTU */
    } else if (feature == LIMITS) {
        words[0] = words[2] = QUEUES_MAX / 2;
        words[1] = words[3] = QUEUE_DEPTH;
        words[6] = 128;           /* bytes of headers */
        words[7] = 8u << 16 | 8u; /* descriptors of a frame, each way */
    } else if (feature == OFFLOADS && model->card->offers_checksums) {
        words[0] = OFFLOAD_SUM_IP | OFFLOAD_SUM_UDP_PARTIAL;
    } else if (feature == RSS_TABLE) {
        words[0] = 16u << 16; /* 2^0 to 2^16 entries */
    } else if (feature == EVENTS) {
        words[0] = GROUP_LINK | 1u << EVENT_KEEP_ALIVE;
    }
}

static void model_execute(struct model *model, const struct command *command, uint32_t *words)
{
    struct state *state = &model->state;
    switch (command->opcode) {
    case CREATE_COMPLETIONS:
        LEAT_ASSERT(state->completions_count < QUEUES_MAX &&
                    command->completions.depth == QUEUE_DEPTH);
        state->completions[state->completions_count] =
            memory_at(command->completions.base[0], command->completions.base[1]);
        words[0] = QUEUE_DEPTH << 16 | state->completions_count++;
        words[3] = UNMASK * 4;
        break;
    case CREATE_QUEUE:
        LEAT_ASSERT(state->queue_count < QUEUES_MAX && command->queue.depth == QUEUE_DEPTH);
        if (command->queue.identity >> 5 == DIRECTION_SEND)
            state->queues[state->queue_count] = (struct send_queue){
                .descriptors = memory_at(command->queue.base[0], command->queue.base[1]),
                .completions = state->completions[command->queue.completions]};
        model->registers[QUEUE_DOORBELLS + state->queue_count] = 0;
        words[1] = (QUEUE_DOORBELLS + state->queue_count) * 4u;
        words[0] = state->queue_count++;
        break;
    case DESTROY_QUEUE:
        state->queues[command->destroyed].descriptors = NULL;
        break;
    case GET:
        model_describe(model, command->feature.id, words);
        break;
    case SET:
        if (command->feature.id == MTU)
            state->mtu_bytes = command->feature.values[0];
        if (command->feature.id == EVENTS)
            state->reports_link = (command->feature.values[1] & GROUP_LINK) != 0;
        break;
    default:
        model->card->statistics += command->opcode == STATISTICS;
        break;
    }
}

static void model_answer(struct model *model)
{
    while (model->state.commands != (uint16_t)model->registers[COMMANDS_DOORBELL]) {
        unsigned position = model->state.commands++;
        unsigned depth = (uint16_t)model->registers[COMMANDS_DEPTH];
        const struct command *command =
            (struct command *)ring_of(model, COMMANDS_BASE) + position % depth;
        struct answer *answer = (struct answer *)ring_of(model, ANSWERS_BASE) + position % depth;
        memset(answer->words, 0, sizeof(answer->words));
        model_execute(model, command, answer->words);
        answer->id = command->id;
        answer->phase = phase_of(position, depth);
        (void)eventfd_write(model->interrupt, 1);
    }
}

static void model_report(struct model *model)
{
    struct state *state = &model->state;
    unsigned depth = (uint16_t)model->registers[EVENTS_DEPTH];
    /* Without a queue, the driver may have freed the ring of events. */
    bool is_started = false;
    for (unsigned i = 0; i < state->queue_count; i++)
        is_started |= state->queues[i].descriptors != NULL;
    bool has_link = model->card->has_link;
    bool tells_link = state->reports_link && state->reported_link != has_link;
    bool keeps_alive = ++state->steps % KEEP_ALIVE_STEPS == 0 && !model->card->is_mute;
    if (!is_started || (!tells_link && !keeps_alive))
        return;
    struct event *event = (struct event *)ring_of(model, EVENTS_BASE) + state->events % depth;
    event->group = tells_link ? 0 : EVENT_KEEP_ALIVE;
    if (tells_link)
        event->has_link = state->reported_link = has_link;
    model->card->keep_alives += !tells_link;
    event->phase = phase_of(state->events++, depth);
    (void)eventfd_write(model->interrupt, 1);
}

/* A descriptor that asks for a checksum must repeat the DF bit of the IP header. */
static void model_check_offload(struct model *model, const struct descriptor *frame)
{
    if (!(frame->meta & META_SUM_IP))
        return;
    const uint8_t *bytes = memory_at(frame->address[0], (uint16_t)frame->address[1]);
    const struct rte_ipv4_hdr *ip = (const void *)(bytes + ETHER_BYTES);
    bool has_bit = (rte_be_to_cpu_16(ip->fragment_offset) & RTE_IPV4_HDR_DF_FLAG) != 0;
    model->card->wrong_df_bits += has_bit != ((frame->meta & META_DONT_FRAGMENT) != 0);
    model->card->offloaded++;
}

/* Without references to arenas, a frame has one buffer. */
static void model_send(struct model *model, struct send_queue *queue, uint16_t doorbell)
{
    while (queue->descriptors != NULL && queue->taken != doorbell && !model->card->is_hung) {
        const struct descriptor *frame = &queue->descriptors[queue->taken++ % QUEUE_DEPTH];
        if (frame->length & DESCRIPTOR_META)
            continue;
        LEAT_ASSERT(frame->length & DESCRIPTOR_LAST);
        model_check_offload(model, frame);
        model->card->frames += (uint16_t)frame->length <= model->state.mtu_bytes + ETHER_BYTES;
        struct completion *completion = &queue->completions[queue->completed % QUEUE_DEPTH];
        completion->id = (uint16_t)(frame->meta >> 22);
        completion->phase = phase_of(queue->completed++, QUEUE_DEPTH);
    }
}

static void *model_run(void *argument)
{
    struct model *model = argument;
    for (; !ends; usleep(2000)) {
        if (model->registers[CONTROL] & CONTROL_RESET) {
            model->state = (struct state){.mtu_bytes = 1500};
            model->card->is_hung = model->card->is_mute = false;
            model->registers[COMMANDS_DOORBELL] = 0;
            model->registers[STATUS] = STATUS_READY | STATUS_RESETTING;
            continue;
        }
        model->registers[STATUS] = STATUS_READY;
        model_answer(model);
        model_report(model);
        for (unsigned i = 0; i < model->state.queue_count; i++)
            model_send(model, &model->state.queues[i],
                       (uint16_t)model->registers[QUEUE_DOORBELLS + i]);
    }
    return NULL;
}

/* ---- in place of VFIO ---- */

struct rte_pci_device;
int rte_pci_map_device(struct rte_pci_device *dev);
void rte_pci_unmap_device(struct rte_pci_device *dev);

/* A part of struct rte_pci_device, whose header distributions do not install. */
struct resources {
    struct rte_mem_resource bars[6];
    struct rte_intr_handle *interrupt;
};

REPLACES_DPDK int rte_pci_map_device(struct rte_pci_device *dev)
{
    uint64_t *word = (void *)dev;
    while (*word - BAR_ADDRESS >= (uint64_t)ENA_CARDS * BAR_BYTES)
        word++;
    struct model *model = &models[(*word - BAR_ADDRESS) / BAR_BYTES];
    struct resources *resources = (void *)word;
    resources->bars[0].addr = (void *)model->registers;
    return rte_intr_fd_set(resources->interrupt, model->interrupt) |
           rte_intr_type_set(resources->interrupt, RTE_INTR_HANDLE_VFIO_MSIX);
}

REPLACES_DPDK void rte_pci_unmap_device(struct rte_pci_device *dev)
{
    (void)dev;
}

REPLACES_DPDK int rte_intr_enable(const struct rte_intr_handle *intr_handle)
{
    (void)intr_handle;
    return 0;
}

REPLACES_DPDK int rte_intr_disable(const struct rte_intr_handle *intr_handle)
{
    (void)intr_handle;
    return 0;
}

/* ---- sysfs ---- */

static void must(bool is_done)
{
    LEAT_ASSERT(is_done);
}

static const char *sysfs_path(unsigned card, const char *name, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/%s/%s", sysfs, ena_cards[card].address, name);
    return path;
}

static void sysfs_add(unsigned card)
{
    char path[PATH_MAX];
    char bars[128];
    unsigned bar = BAR_ADDRESS + card * BAR_BYTES;
    (void)snprintf(bars, sizeof(bars), "%#x %#x 0x200\n0 0 0\n0 0 0\n0 0 0\n0 0 0\n0 0 0", bar,
                   bar + BAR_BYTES - 1);
    /* The lowest bit of the class tells the driver to read registers directly. */
    const char *files[][2] = {{"vendor", "0x1d0f"},      {"device", "0xec20"},
                              {"class", "0x20001"},      {"subsystem_vendor", "0"},
                              {"subsystem_device", "0"}, {"resource", bars}};
    must(mkdir(sysfs_path(card, "", path), 0700) == 0);
    must(symlink("drivers/vfio-pci", sysfs_path(card, "driver", path)) == 0);
    for (size_t i = 0; i < RTE_DIM(files); i++) {
        FILE *file = fopen(sysfs_path(card, files[i][0], path), "we");
        must(file != NULL);
        must(fprintf(file, "%s\n", files[i][1]) > 0);
        must(fclose(file) == 0);
    }
}

static int sysfs_remove(const char *path, const struct stat *file, int kind, struct FTW *place)
{
    (void)file, (void)kind, (void)place;
    return remove(path);
}

void ena_model_begin(void)
{
    must(mkdtemp(sysfs) != NULL && setenv("SYSFS_PCI_DEVICES", sysfs, 1) == 0);
    for (unsigned i = 0; i < ENA_CARDS; i++) {
        struct model *model = &models[i];
        sysfs_add(i);
        model->card = &ena_cards[i];
        model->interrupt = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
        model->registers[VERSION] = 2u << 8;
        model->registers[CONTROLLER_VERSION] = 1;
        model->registers[CAPABILITIES] = 48u << 8 | 0x3e; /* address bits; the longest reset */
        model->registers[STATUS] = STATUS_READY;
        must(pthread_create(&model->thread, NULL, model_run, model) == 0);
    }
}

void ena_model_end(void)
{
    ends = true;
    for (unsigned i = 0; i < ENA_CARDS; i++)
        pthread_join(models[i].thread, NULL);
    must(nftw(sysfs, sysfs_remove, 4, FTW_DEPTH | FTW_PHYS) == 0);
}
