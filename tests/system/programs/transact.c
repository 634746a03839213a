/* SPDX-License-Identifier: Apache-2.0
 *
 * A client for tests of transactions. Usage: transact SOCKET [RING_BYTES]
 *
 * It reads one command a line, makes that libleat call, and answers with one JSON object. `error`
 * is the name of the call's result. The table `commands` lists the operands. transactions.py drives
 * it.
 */
#include <inttypes.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "leat/leat.h"

#define MS_NS      1000000ull
#define TIMEOUT_NS (120000 * MS_NS)
#define WORDS_MAX  (LEAT_TXN_LOGS + 8)
#define BATCH      256u

static struct leat_client *client;
static const char *socket_path;
static char *words[WORDS_MAX];
static unsigned word_count;

static uint64_t number(unsigned index)
{
    return index < word_count ? strtoull(words[index], NULL, 10) : 0;
}

static uint32_t log_at(unsigned index)
{
    return (uint32_t)number(index);
}

static int print_result(const struct leat_result *result)
{
    static const char *const outcomes[] = {"ok", "no", "unknown"};
    printf("\"outcome\":\"%s\",\"log\":%" PRIu32 ",\"detail\":%" PRIu64 ",\"offset\":%" PRId64
           ",\"records\":%" PRIu32 ",",
           outcomes[leat_outcome(result->error)], result->log, result->detail,
           (int64_t)result->offset, result->record_count);
    return result->error;
}

static int do_begin(void)
{
    return leat_txn_begin(client);
}

/* The record is TEXT, repeated up to BYTES if that is given. */
static int do_add(void)
{
    size_t length = strlen(words[2]);
    size_t bytes = word_count > 3 ? number(3) : length;
    char *data = malloc(bytes + 1);
    if (!data)
        return LEAT_ENOMEM;
    for (size_t i = 0; i < bytes; i++)
        data[i] = words[2][i % length];
    int rc = leat_txn_add(client, log_at(1), data, bytes);
    free(data);
    return rc;
}

/* It has the header "name", whose value is the key. */
static int do_message(void)
{
    const struct leat_header header = {"name", 4, words[2], strlen(words[2])};
    const struct leat_message message = {words[2],         strlen(words[2]), words[3],
                                         strlen(words[3]), &header,          1};
    return leat_txn_add_message(client, log_at(1), &message);
}

static int do_expect(void)
{
    return leat_txn_expect(client, log_at(1), number(2));
}

static int do_abort(void)
{
    leat_txn_abort(client);
    return LEAT_OK;
}

static int do_commit(void)
{
    struct leat_result result;
    (void)leat_txn_commit(client, word_count > 1 ? number(1) * MS_NS : TIMEOUT_NS, &result);
    return print_result(&result);
}

static int do_wait(void)
{
    struct leat_txn_part parts[LEAT_TXN_LOGS];
    int count = leat_txn_wait(client, word_count > 1 ? number(1) * MS_NS : TIMEOUT_NS, parts,
                              LEAT_TXN_LOGS);
    printf("\"parts\":[");
    for (int i = 0; i < count; i++)
        printf("%s[%" PRIu32 ",%" PRIu32 ",%" PRId64 "]", i ? "," : "", parts[i].log,
               parts[i].record_count, (int64_t)parts[i].offset);
    printf("],");
    return count < 0 ? count : LEAT_OK;
}

static int do_append(void)
{
    struct leat_result result;
    (void)leat_append(client, log_at(1), words[2], strlen(words[2]), LEAT_ACK_DURABLE, TIMEOUT_NS,
                      &result);
    return print_result(&result);
}

static int do_fence(void)
{
    struct leat_result result;
    (void)leat_fence(client, log_at(1), (uint32_t)number(2), TIMEOUT_NS, &result);
    return print_result(&result);
}

static int do_tail(void)
{
    uint64_t offset = 0;
    int rc = leat_tail(client, log_at(1), LEAT_ACK_DURABLE, NULL, &offset);
    printf("\"offset\":%" PRIu64 ",", offset);
    return rc;
}

static int do_force(void)
{
    return leat_log_delete_forced(socket_path, log_at(1), NULL, 0);
}

static void print_info(const struct leat_txn_info *info)
{
    printf("\"id\":\"");
    for (size_t i = 0; i < sizeof(info->id); i++)
        printf("%02x", info->id[i]);
    printf("\",\"first\":%" PRIu64 ",\"records\":%" PRIu32 ",\"logs\":[", info->first_offset,
           info->record_count);
    for (uint32_t i = 0; i < info->log_count; i++)
        printf("%s%" PRIu32, i ? "," : "", info->logs[i]);
    printf("],");
}

static void print_message(const struct leat_reader *reader)
{
    struct leat_header header;
    const void *key;
    size_t length;
    if (leat_reader_key(reader, &key, &length) == 1)
        printf("\"key\":\"%.*s\",", (int)length, (const char *)key);
    if (leat_reader_headers(reader, &header, 1) > 0)
        printf("\"header\":\"%.*s=%.*s\",", (int)header.name_length, header.name,
               (int)header.value_length, (const char *)header.value);
}

static int do_describe(void)
{
    struct leat_reader *reader;
    struct leat_record record;
    struct leat_txn_info info = {0};
    int rc =
        leat_reader_open(client, log_at(1), LEAT_FROM_OFFSET, number(2), LEAT_ACK_DURABLE, &reader);
    if (rc != LEAT_OK)
        return rc;
    rc = leat_reader_wait(reader, TIMEOUT_NS, &record);
    if (rc == LEAT_OK) {
        print_message(reader);
        rc = leat_reader_txn(reader, &info);
    }
    if (rc == 1)
        print_info(&info);
    leat_reader_close(reader);
    return rc < 0 ? rc : LEAT_OK;
}

/* ---- pipelining ---- */

enum { STREAM_NAME = 1, STREAM_COUNT, STREAM_WINDOW, STREAM_LOGS };

/* Transaction n has the record "NAME.n" in two logs, twice in the second. Every seventh is followed
 * by the plain record "NAME.n.plain" in its first log. */
static int stream_start(uint64_t n, bool *is_plain_due)
{
    unsigned logs = word_count - STREAM_LOGS;
    uint32_t first = log_at(STREAM_LOGS + (unsigned)(n % logs));
    uint32_t second = log_at(STREAM_LOGS + (unsigned)((n + 1 + n / logs % (logs - 1)) % logs));
    char text[80];
    size_t length = (size_t)snprintf(text, sizeof(text), "%.32s.%" PRIu64 "%s", words[STREAM_NAME],
                                     n, *is_plain_due ? ".plain" : "");
    if (*is_plain_due) {
        int rc = leat_append_start(client, first, text, length, LEAT_ACK_DURABLE, TIMEOUT_NS,
                                   UINT64_MAX, NULL);
        *is_plain_due = rc != LEAT_OK;
        return rc;
    }
    int rc = leat_txn_begin(client);
    for (unsigned i = 0; i < 3 && rc == LEAT_OK; i++)
        rc = leat_txn_add(client, i == 0 ? first : second, text, length);
    if (rc == LEAT_OK)
        rc = leat_txn_commit_start(client, TIMEOUT_NS, n);
    leat_txn_abort(client);
    *is_plain_due = rc == LEAT_OK && n % 7 == 0;
    return rc;
}

static bool has_input(void)
{
    struct pollfd input = {.fd = 0, .events = POLLIN};
    return poll(&input, 1, 0) != 0;
}

/* With COUNT 0 it runs until the next command arrives. Lists the transactions that were refused. */
static int do_stream(void)
{
    struct leat_result results[BATCH];
    uint64_t count = number(STREAM_COUNT) != 0 ? number(STREAM_COUNT) : UINT64_MAX;
    uint64_t started = 0;
    uint64_t committed = 0;
    uint64_t refused = 0;
    uint64_t pending = 0;
    bool is_plain_due = false;
    int rc = LEAT_OK;
    printf("\"refused\":[");
    while (rc == LEAT_OK && (started < count || pending > 0)) {
        while (rc == LEAT_OK && started < count && pending < number(STREAM_WINDOW)) {
            rc = stream_start(started, &is_plain_due);
            pending += rc == LEAT_OK;
            started += rc == LEAT_OK && !is_plain_due;
        }
        rc = rc == LEAT_EAGAIN ? LEAT_OK : rc;
        int ended = leat_wait(client, results, BATCH, 10 * MS_NS);
        for (int i = 0; i < ended; i++, pending--) {
            committed += results[i].error == LEAT_OK && results[i].user != UINT64_MAX;
            if (results[i].error == LEAT_ECONFLICT)
                printf("%s%" PRIu64, refused++ ? "," : "", results[i].user);
            else if (results[i].error != LEAT_OK)
                rc = results[i].error;
        }
        if (count == UINT64_MAX && has_input())
            count = started + is_plain_due;
    }
    printf("],\"started\":%" PRIu64 ",\"committed\":%" PRIu64 ",", started, committed);
    return rc;
}

static const struct {
    const char *name;
    unsigned operands; /* at least */
    int (*run)(void);
} commands[] = {
    {"begin", 0, do_begin},       /**/
    {"add", 2, do_add},           /* LOG TEXT [BYTES] */
    {"message", 3, do_message},   /* LOG KEY TEXT */
    {"expect", 2, do_expect},     /* LOG OFFSET */
    {"abort", 0, do_abort},       /**/
    {"commit", 0, do_commit},     /* [MILLISECONDS] */
    {"wait", 0, do_wait},         /* [MILLISECONDS] */
    {"append", 2, do_append},     /* LOG TEXT */
    {"fence", 2, do_fence},       /* LOG EPOCH */
    {"tail", 1, do_tail},         /* LOG */
    {"force", 1, do_force},       /* LOG */
    {"describe", 2, do_describe}, /* LOG OFFSET */
    {"stream", 5, do_stream},     /* NAME COUNT WINDOW LOG LOG... */
};

static int command_run(char *line)
{
    char *rest = NULL;
    word_count = 0;
    for (char *word = strtok_r(line, " \n", &rest); word && word_count < WORDS_MAX;
         word = strtok_r(NULL, " \n", &rest))
        words[word_count++] = word;
    (void)leat_poll(client, NULL, 0); /* it attaches again after a restart of the node */
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (word_count > commands[i].operands && strcmp(words[0], commands[i].name) == 0)
            return commands[i].run();
    }
    return LEAT_ENOTFOUND;
}

int main(int argc, char **argv)
{
    char line[1024];
    if (argc < 2)
        return 2;
    socket_path = argv[1];
    struct leat_options options = {.socket = socket_path,
                                   .ring_bytes = argc > 2 ? strtoull(argv[2], NULL, 10) : 0,
                                   .attach_timeout_ns = TIMEOUT_NS};
    int rc = leat_attach(&options, &client);
    if (rc != LEAT_OK) {
        (void)fprintf(stderr, "transact: %s\n", leat_error_text(rc));
        return 1;
    }
    (void)setvbuf(stdin, NULL, _IONBF, 0); /* for has_input() */
    while (fgets(line, sizeof(line), stdin)) {
        printf("{");
        rc = command_run(line);
        printf("\"error\":\"%s\"}\n", leat_error_name(rc) + strlen("LEAT_"));
        (void)fflush(stdout);
    }
    leat_detach(client);
    return 0;
}
