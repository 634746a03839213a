/* SPDX-License-Identifier: Apache-2.0
 *
 * An application that is compiled against a release's headers and runs with today's libleat.so.0.
 * It calls every function of b7d519a on a new single node. Usage: program SOCKET
 */
#include <leat/leat.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_NS 30000000000ull
#define MIB        (1ull << 20)
#define DURABLE    LEAT_ACK_DURABLE

#define EXPECT(condition) expect(condition, #condition, __LINE__)

static void expect(int holds, const char *text, int line)
{
    if (holds)
        return;
    (void)fprintf(stderr, "program.c:%d: expected %s\n", line, text);
    exit(1);
}

static void errors_keep_their_numbers(void)
{
#define CHECK_ERROR(name, value, sentence)                                                         \
    EXPECT(strcmp(leat_error_name(name), #name) == 0 && leat_error_text(name)[0] != 0);
    LEAT_ERRORS(CHECK_ERROR)
    EXPECT(leat_outcome(LEAT_OK) == LEAT_END_OK);
    EXPECT(leat_outcome(LEAT_ETOOBIG) == LEAT_END_NO);
    EXPECT(leat_outcome(LEAT_EDEADLINE) == LEAT_END_UNKNOWN);
    EXPECT(leat_limits()->batch_records_max >= LEAT_BATCH_RECORDS);
    EXPECT(leat_limits()->logs_max >= 1024 && leat_limits()->ring_bytes_min <= 65536);
}

static uint32_t create_log(const char *socket)
{
    struct leat_log_entry entry = {.name = "old", .segment_bytes = MIB, .accepts_replicated = 1};
    struct leat_log_entry entries[4];
    const struct leat_grant grant = {LEAT_GRANT_USER, 54321, LEAT_MAY_READ | LEAT_MAY_APPEND};
    uint32_t log = 0;
    size_t count = 0;
    EXPECT(leat_log_create(socket, &entry, TIMEOUT_NS, &log, NULL, 0) == LEAT_OK && log == 2);
    EXPECT(leat_log_configure(socket, log, 8 * MIB, 0, NULL, 0) == LEAT_OK);
    EXPECT(leat_log_allow(socket, log, &grant, 1, NULL, 0) == LEAT_OK);
    EXPECT(leat_log_find(socket, "old", &entry) == LEAT_OK && entry.log == log);
    EXPECT(entry.arena_bytes == 2 * MIB && entry.retention_bytes == 8 * MIB);
    EXPECT(entry.grants[0].id == grant.id && entry.grants[0].may == grant.may);
    EXPECT(leat_logs(socket, entries, 4, &count) == LEAT_OK && count == 3);
    EXPECT(strcmp(entries[1].name, "default") == 0 && strcmp(entries[2].name, "old") == 0);
    return log;
}

/* Appends "a" to "h" without waiting, in each way that there is. */
static void start_appends(struct leat_client *client, uint32_t log)
{
    void *bytes = NULL;
    uint64_t sequence = 0;
    EXPECT(leat_append_start(client, log, "a", 1, DURABLE, TIMEOUT_NS, 10, &sequence) == LEAT_OK);
    EXPECT(sequence == 1);
    EXPECT(leat_append_at(client, log, 1, "b", 1, DURABLE, TIMEOUT_NS, 11, NULL) == LEAT_OK);
    EXPECT(leat_claim(client, log, 100, &bytes) == LEAT_OK);
    leat_claim_abort(client);
    EXPECT(leat_claim(client, log, 1, &bytes) == LEAT_OK);
    *(char *)bytes = 'c';
    EXPECT(leat_publish(client, LEAT_ACK_REPLICATED, TIMEOUT_NS, 12, NULL) == LEAT_OK);
    EXPECT(leat_batch_begin(client, log, 0, 0) == LEAT_OK);
    leat_batch_abort(client);
    EXPECT(leat_batch_begin(client, log, 2, 2) == LEAT_OK);
    EXPECT(leat_batch_add(client, "d", 1) == LEAT_OK);
    EXPECT(leat_batch_reserve(client, 1, &bytes) == LEAT_OK);
    *(char *)bytes = 'e';
    EXPECT(leat_batch_commit(client, DURABLE, TIMEOUT_NS, 13, NULL) == LEAT_OK);
    EXPECT(leat_batch_begin(client, log, 0, 0) == LEAT_OK);
    for (const char *letter = "fgh"; *letter; letter++)
        EXPECT(leat_batch_add(client, letter, 1) == LEAT_OK);
    EXPECT(leat_batch_commit_at(client, 5, DURABLE, TIMEOUT_NS, 14, NULL) == LEAT_OK);
}

static void take_results(struct leat_client *client, uint32_t log)
{
    static const uint64_t offsets[] = {0, 1, 2, 4, 7}, counts[] = {1, 1, 1, 2, 3};
    struct leat_result results[5];
    EXPECT(leat_flush(client, TIMEOUT_NS) == LEAT_OK && leat_in_flight(client) == 0);
    EXPECT(leat_wait(client, results, 2, TIMEOUT_NS) == 2);
    EXPECT(leat_poll(client, results + 2, 3) == 3);
    for (unsigned i = 0; i < 5; i++) {
        EXPECT(results[i].error == LEAT_OK && results[i].log == log && results[i].user == 10 + i);
        EXPECT(results[i].offset == offsets[i] && results[i].record_count == counts[i]);
    }
    EXPECT(leat_wait_position(client, log, results[4].position, DURABLE, TIMEOUT_NS) == LEAT_OK);
}

/* Appends "i". */
static void conditions_and_fences(struct leat_client *client, uint32_t log)
{
    struct leat_result result;
    EXPECT(leat_append_if(client, log, 0, "x", 1, DURABLE, TIMEOUT_NS, &result) == LEAT_ECONDITION);
    EXPECT(result.detail == 8);
    EXPECT(leat_fence(client, log, 5, TIMEOUT_NS, &result) == LEAT_OK && result.offset == 8);
    EXPECT(leat_writer_epoch(client, log, 4) == LEAT_OK);
    EXPECT(leat_append(client, log, "x", 1, DURABLE, TIMEOUT_NS, &result) == LEAT_EFENCEDOUT);
    EXPECT(result.detail == 5 && leat_writer_epoch(client, log, 5) == LEAT_OK);
    EXPECT(leat_append(client, log, "i", 1, DURABLE, TIMEOUT_NS, &result) == LEAT_OK);
    EXPECT(result.offset == 8 && result.ack == DURABLE);
}

static void read_back(struct leat_client *client, uint32_t log)
{
    struct leat_reader *reader = NULL;
    struct leat_record record;
    uint64_t position = 0, offset = 0;
    EXPECT(leat_tail(client, log, DURABLE, &position, &offset) == LEAT_OK && offset == 9);
    EXPECT(leat_reader_open(client, log, LEAT_FROM_START, 0, DURABLE, &reader) == LEAT_OK);
    for (unsigned i = 0; i < 9; i++) {
        EXPECT(leat_reader_wait(reader, TIMEOUT_NS, &record) == LEAT_OK && record.offset == i);
        EXPECT(record.length == 1 && *(const char *)record.data == "abcdefghi"[i]);
        EXPECT(record.position < position && record.time_ns > 0);
    }
    EXPECT(leat_reader_next(reader, &record) == LEAT_EAGAIN && leat_reader_offset(reader) == 9);
    leat_reader_close(reader);
}

static void watch(struct leat_client *client, uint32_t log)
{
    struct leat_log_info info;
    struct leat_event event;
    struct leat_result result;
    EXPECT(leat_log_info(client, log, &info) == LEAT_OK && info.log == log);
    EXPECT(info.segment_bytes == MIB && info.writer_epoch == 5 && info.role == LEAT_ROLE_LEADER);
    EXPECT(leat_watch(client, log) == LEAT_OK && leat_events(client, &event, 1) == 1);
    EXPECT(event.log == log && event.leader_node == 1 && (event.kinds & LEAT_EVENT_LEADER));
    struct pollfd wake = {.fd = leat_poll_fd(client), .events = POLLIN};
    EXPECT(wake.fd >= 0 && leat_poll(client, &result, 1) == 0);
    EXPECT(leat_append_start(client, log, "j", 1, DURABLE, TIMEOUT_NS, 0, NULL) == LEAT_OK);
    do
        EXPECT(poll(&wake, 1, 30000) == 1);
    while (leat_poll(client, &result, 1) == 0);
    EXPECT(result.error == LEAT_OK && result.offset == 9);
}

static void operate(const char *socket, uint32_t log)
{
    char *json = NULL, why[256] = "";
    EXPECT(leat_status(socket, &json) == LEAT_OK && strstr(json, "\"logs\""));
    free(json);
    EXPECT(leat_status_log(socket, log, &json) == LEAT_OK && strstr(json, "\"session_rows\""));
    free(json);
    EXPECT(leat_trim(socket, log, 0, NULL, 0) == LEAT_OK);
    EXPECT(leat_transfer(socket, 99, 0, NULL, 0) == LEAT_ENOLOG);
    EXPECT(leat_amnesia_accept(socket, log, why, sizeof(why)) == LEAT_EINVAL && why[0] != 0);
    EXPECT(leat_damage_accept(socket, log, NULL, 0) == LEAT_EINVAL);
    EXPECT(leat_log_delete(socket, log, NULL, 0) == LEAT_OK);
}

int main(int argc, char **argv)
{
    struct leat_client *client = NULL;
    EXPECT(argc == 2);
    const struct leat_options options = {.socket = argv[1], .ring_bytes = MIB, .in_flight_max = 64};
    errors_keep_their_numbers();
    uint32_t log = create_log(argv[1]);
    EXPECT(leat_attach(&options, &client) == LEAT_OK);
    start_appends(client, log);
    take_results(client, log);
    conditions_and_fences(client, log);
    read_back(client, log);
    watch(client, log);
    leat_detach(client);
    operate(argv[1], log);
    return 0;
}
