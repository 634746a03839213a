/* SPDX-License-Identifier: Apache-2.0
 *
 * A bank transfer. Each account is a log, and its last record is its balance. A transfer reads two
 * balances and appends two new ones, on the condition that neither log has grown since. Any number
 * of transfers may run at once, on any nodes: the total never changes.
 *
 *   cc bank.c $(pkg-config --cflags --libs leat) -o bank
 *   leat log create ann && echo 100 | leat append --log ann && leat log create bob
 *   ./bank ann bob 30
 *
 * $LEAT_SOCKET selects the node.
 */
#include <leat/leat.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define TIMEOUT_NS 10000000000ull
#define NO_FUNDS   1
#define OVERFLOWS  2

struct account {
    uint32_t log;
    uint64_t next_offset;
    long long balance;
};

/* leat_tail includes every transaction that was committed before the call. */
static int account_read(struct leat_client *client, struct account *account)
{
    struct leat_reader *reader;
    struct leat_record record;
    char text[32];
    account->balance = 0;
    int rc = leat_tail(client, account->log, LEAT_ACK_DURABLE, NULL, &account->next_offset);
    if (rc != LEAT_OK || account->next_offset == 0)
        return rc;
    rc = leat_reader_open(client, account->log, LEAT_FROM_OFFSET, account->next_offset - 1,
                          LEAT_ACK_DURABLE, &reader);
    if (rc != LEAT_OK)
        return rc;
    rc = leat_reader_wait(reader, TIMEOUT_NS, &record);
    if (rc == LEAT_OK) {
        (void)snprintf(text, sizeof(text), "%.*s", (int)record.length, (const char *)record.data);
        account->balance = strtoll(text, NULL, 10);
    }
    leat_reader_close(reader);
    return rc;
}

static int account_change(struct leat_client *client, struct account *account, long long amount)
{
    char text[32];
    account->balance += amount;
    int length = snprintf(text, sizeof(text), "%lld\n", account->balance);
    int rc = leat_txn_expect(client, account->log, account->next_offset);
    return rc == LEAT_OK ? leat_txn_add(client, account->log, text, (size_t)length) : rc;
}

/* Reads both accounts and opens a transaction that moves the amount. */
static int transfer_prepare(struct leat_client *client, struct account *from, struct account *to,
                            long long amount)
{
    int rc = account_read(client, from);
    if (rc == LEAT_OK)
        rc = account_read(client, to);
    if (rc == LEAT_OK && from->balance < amount)
        return NO_FUNDS;
    if (rc == LEAT_OK && to->balance > LLONG_MAX - amount)
        return OVERFLOWS;
    if (rc == LEAT_OK)
        rc = leat_txn_begin(client);
    if (rc == LEAT_OK)
        rc = account_change(client, from, -amount);
    return rc == LEAT_OK ? account_change(client, to, amount) : rc;
}

static int fail(const char *what, int error)
{
    (void)fprintf(stderr, "bank: %s: %s\n", what,
                  error == NO_FUNDS    ? "insufficient funds"
                  : error == OVERFLOWS ? "the balance would overflow"
                                       : leat_error_text(error));
    return 1; /* what is open ends with the process */
}

int main(int argc, char **argv)
{
    static struct leat_options options; /* zeros are defaults */
    struct leat_client *client;
    struct leat_result result;
    struct account accounts[2];
    char *end = NULL;
    long long amount = argc == 4 ? strtoll(argv[3], &end, 10) : 0;
    if (amount <= 0 || amount == LLONG_MAX || *end != 0) {
        (void)fputs("usage: bank FROM TO AMOUNT, with an amount above 0\n", stderr);
        return 2;
    }
    for (int i = 0; i < 2; i++) {
        struct leat_log_entry entry;
        int found = leat_log_find(NULL, argv[1 + i], &entry);
        if (found != LEAT_OK)
            return fail(argv[1 + i], found);
        accounts[i].log = entry.log;
    }
    if (accounts[0].log == accounts[1].log)
        return fail("FROM and TO are the same account", LEAT_EINVAL);
    int rc = leat_attach(&options, &client);
    if (rc != LEAT_OK)
        return fail("attach", rc);
    for (unsigned seed = (unsigned)getpid();;) {
        rc = transfer_prepare(client, &accounts[0], &accounts[1], amount);
        if (rc != LEAT_OK)
            return fail("nothing was transferred", rc);
        rc = leat_txn_commit(client, TIMEOUT_NS, &result);
        if (rc != LEAT_ECONDITION && rc != LEAT_ECONFLICT)
            break;
        /* Another transfer came first, or two refused each other. */
        const struct timespec pause = {0, rand_r(&seed) % 5000000};
        nanosleep(&pause, NULL);
    }
    leat_detach(client);
    if (leat_outcome(rc) == LEAT_END_UNKNOWN)
        return fail("the transfer happens wholly or not at all; check the balances", rc);
    if (rc != LEAT_OK)
        return fail("nothing was transferred", rc);
    printf("%s %lld, %s %lld\n", argv[1], accounts[0].balance, argv[2], accounts[1].balance);
    return 0;
}
