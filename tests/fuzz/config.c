/* SPDX-License-Identifier: Apache-2.0
 *
 * The configuration file. What is accepted keeps its promises to the rest of the node, what is
 * refused is explained in one line.
 */
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/text/parse.h"
#include "dataplane/port.h"
#include "fuzz.h"
#include "leat/error.h"
#include "node/config.h"

/* One input frees about 200 KiB of libyaml's buffers. With the default quarantine of 256 MiB every
 * allocation touches new pages, and page faults take a third of the time. */
const char *__asan_default_options(void); /* NOLINT: the name is ASan's */
const char *__asan_default_options(void)  /* NOLINT */
{
    return "quarantine_size_mb=8";
}

static bool is_text(const char *text)
{
    return strnlen(text, LEAT_CONFIG_TEXT_BYTES) < LEAT_CONFIG_TEXT_BYTES;
}

static void config_accepted(const struct leat_config *config)
{
    LEAT_ASSERT(config->node_count >= 1 && config->node_count <= LEAT_NODES_MAX);
    LEAT_ASSERT(config->net != LEAT_NET_MEMIF ||
                config->node_count <= LEAT_PORT_MEMIF_PEERS_MAX + 1);
    for (uint32_t i = 0; i < config->node_count; i++)
        LEAT_ASSERT(config->nodes[i].rack[LEAT_RACK_BYTES - 1] == 0);
    for (uint32_t i = 1; i < config->node_count; i++)
        LEAT_ASSERT(config->nodes[i].id > config->nodes[i - 1].id);
    LEAT_ASSERT(leat_config_node_index(config, config->node_id) >= 0);
    LEAT_ASSERT(!leat_uuid_is_zero(&config->cluster));
    LEAT_ASSERT(is_text(config->path) && is_text(config->data_dir) && is_text(config->arena_dir) &&
                is_text(config->socket) && is_text(config->log_file) &&
                is_text(config->interface) && is_text(config->memif_dir));
    LEAT_ASSERT(config->worker_count >= 1 && config->worker_count <= LEAT_WORKERS_MAX);
    LEAT_ASSERT(config->lcore_count <= LEAT_CONFIG_IDS_MAX &&
                config->client.uid_count <= LEAT_CONFIG_IDS_MAX &&
                config->client.gid_count <= LEAT_CONFIG_IDS_MAX);
    LEAT_ASSERT(leat_log_sizes_are_legal(config->default_log.segment_bytes,
                                         config->default_log.arena_bytes,
                                         config->default_log.entry_bytes_max));
    LEAT_ASSERT(config->election_min_ns <= config->election_max_ns);
}

/* The text after each colon also goes to the value parsers. What they accept reads back. */
static void parse_values(const uint8_t *bytes, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        char text[160], printed[LEAT_AMOUNT_BYTES];
        struct leat_instant instant;
        uint64_t value, again;
        if (bytes[i] != ':')
            continue;
        size_t left = length - i - 1 < sizeof(text) ? length - i - 1 : sizeof(text) - 1;
        memcpy(text, bytes + i + 1, left);
        text[left] = 0;
        text[strcspn(text, "\n")] = 0;
        (void)leat_parse_instant(text, 1800000000000000000, &instant);
        if (leat_parse_size(text, 1, &value) == LEAT_PARSED)
            LEAT_ASSERT(leat_parse_size(leat_size_text(value, printed), 1, &again) == LEAT_PARSED &&
                        again == value);
        if (leat_parse_duration(text, 1000000000, &value) == LEAT_PARSED)
            LEAT_ASSERT(leat_parse_age(leat_duration_text(value, printed), &again) == LEAT_PARSED &&
                        again == value);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
    static struct leat_config config;
    char path[64], error[256] = "";
    int descriptor = memfd_create("leat-config", MFD_CLOEXEC);
    LEAT_ASSERT(descriptor >= 0 && pwrite(descriptor, bytes, length, 0) == (ssize_t)length);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", descriptor);
    int rc = leat_config_read(path, &config, error, sizeof(error));
    if (rc == LEAT_OK) {
        config_accepted(&config);
    } else {
        LEAT_ASSERT(rc == LEAT_ECONFIG);
        LEAT_ASSERT(strnlen(error, sizeof(error)) < sizeof(error) && error[0] != 0);
        LEAT_ASSERT(!strpbrk(error, "\r\n"));
    }
    close(descriptor);
    parse_values(bytes, length < 512 ? length : 512);
    return 0;
}
