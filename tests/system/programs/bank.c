/* SPDX-License-Identifier: Apache-2.0
 *
 * A teller of the bank test (test_bank.py). Usage: bank SOCKET TELLER TOTAL LOG LOG...
 *
 * Each log is an account, and each record is "TRANSFER AMOUNT BALANCE". The teller moves money
 * between random accounts, on the condition that it has read all their records. Some of its
 * transactions only validate a read of every account, whose balances must then add up to TOTAL.
 * It prints "TRANSFER OUTCOME" for each transaction, and runs until SIGTERM.
 */
#include <inttypes.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "leat/leat.h"

#define ACCOUNTS_MAX 16u
#define TIMEOUT_NS   2000000000ull
#define FIRST_LOG    4 /* among the arguments */

struct account {
    uint32_t log;
    struct leat_reader *reader;
    uint64_t next_offset;
    int64_t balance;
};

struct teller {
    struct leat_options options;
    struct leat_client *client;
    unsigned id, seed, count;
    int64_t total;
    struct account accounts[ACCOUNTS_MAX];
};

static volatile sig_atomic_t is_stopped;

static void on_signal(int number)
{
    (void)number;
    is_stopped = 1;
}

static unsigned draw(struct teller *teller, unsigned below)
{
    return (unsigned)rand_r(&teller->seed) % below;
}

static void fail(const struct account *account, const char *what, int64_t value)
{
    (void)fprintf(stderr, "bank: log %" PRIu32 ", offset %" PRIu64 ": %s: %" PRId64 "\n",
                  account->log, account->next_offset, what, value);
    exit(1);
}

static void account_take(struct account *account, const struct leat_record *record)
{
    char text[96];
    char *rest = text;
    (void)snprintf(text, sizeof(text), "%.*s", (int)record->length, (const char *)record->data);
    rest += strcspn(text, " ");
    int64_t amount = strtoll(rest, &rest, 10);
    int64_t balance = strtoll(rest, &rest, 10);
    if (record->offset != account->next_offset)
        fail(account, "the reader gave another offset", (int64_t)record->offset);
    if (balance != account->balance + amount)
        fail(account, "a record was written from a stale balance", balance - amount);
    account->balance = balance;
    account->next_offset++;
}

/* Reads what this node has. That may be stale, and the condition then fails. */
static int account_read(struct teller *teller, struct account *account)
{
    struct leat_record record;
    int rc = account->reader
                 ? LEAT_OK
                 : leat_reader_open(teller->client, account->log, LEAT_FROM_OFFSET,
                                    account->next_offset, LEAT_ACK_DURABLE, &account->reader);
    while (rc == LEAT_OK && (rc = leat_reader_next(account->reader, &record)) == LEAT_OK)
        account_take(account, &record);
    if (rc == LEAT_ECORRUPT || rc == LEAT_EROLLBACK || rc == LEAT_ETRIMMED || rc == LEAT_EDIVERGED)
        fail(account, leat_error_text(rc), rc);
    if (account->reader && rc == LEAT_EAGAIN)
        return leat_txn_expect(teller->client, account->log, account->next_offset);
    leat_reader_close(account->reader);
    account->reader = NULL;
    return rc;
}

static int account_add(struct teller *teller, const struct account *account, const char *name,
                       int64_t amount)
{
    char text[96];
    int length = snprintf(text, sizeof(text), "%s %" PRId64 " %" PRId64, name, amount,
                          account->balance + amount);
    return leat_txn_add(teller->client, account->log, text, (size_t)length);
}

/* One account pays one or two others. */
static int transfer_build(struct teller *teller, const char *name)
{
    unsigned payees = 1 + draw(teller, 2);
    unsigned first = draw(teller, teller->count);
    unsigned second = draw(teller, teller->count - 1);
    struct account *payer = &teller->accounts[first];
    int rc = account_read(teller, payer);
    int64_t amount = draw(teller, (unsigned)(payer->balance / payees) + 1);
    for (unsigned i = 0; i < payees && rc == LEAT_OK; i++) {
        unsigned index = (first + 1 + (second + i) % (teller->count - 1)) % teller->count;
        rc = account_read(teller, &teller->accounts[index]);
        if (rc == LEAT_OK)
            rc = account_add(teller, &teller->accounts[index], name, amount);
    }
    return rc == LEAT_OK ? account_add(teller, payer, name, -amount * payees) : rc;
}

static int audit_build(struct teller *teller)
{
    int rc = LEAT_OK;
    for (unsigned i = 0; i < teller->count && rc == LEAT_OK; i++)
        rc = account_read(teller, &teller->accounts[i]);
    return rc;
}

static void audit_check(const struct teller *teller)
{
    int64_t total = 0;
    for (unsigned i = 0; i < teller->count; i++)
        total += teller->accounts[i].balance;
    if (total != teller->total)
        fail(&teller->accounts[0], "a validated read of all accounts has another total", total);
}

static void teller_step(struct teller *teller, uint64_t number)
{
    static const char *const outcomes[] = {"ok", "no", "unknown"};
    struct leat_result result;
    char name[48];
    bool audits = draw(teller, 8) == 0;
    (void)snprintf(name, sizeof(name), "%s%u.%" PRIu64, audits ? "audit" : "t", teller->id, number);
    (void)leat_poll(teller->client, NULL, 0); /* it attaches again after a restart of the node */
    int rc = leat_txn_begin(teller->client);
    if (rc == LEAT_OK)
        rc = audits ? audit_build(teller) : transfer_build(teller, name);
    if (rc == LEAT_OK) {
        rc = leat_txn_commit(teller->client, TIMEOUT_NS, &result);
        printf("%s %s %s\n", name, outcomes[leat_outcome(rc)], leat_error_name(rc));
    }
    leat_txn_abort(teller->client);
    if (rc == LEAT_OK && audits)
        audit_check(teller);
    usleep(draw(teller, rc == LEAT_OK ? 4000 : 30000));
}

int main(int argc, char **argv)
{
    static struct teller teller;
    if (argc < FIRST_LOG + 3 || argc > FIRST_LOG + (int)ACCOUNTS_MAX)
        return 2;
    teller.options = (struct leat_options){.socket = argv[1], .attach_timeout_ns = 30 * TIMEOUT_NS};
    teller.seed = teller.id = (unsigned)strtoul(argv[2], NULL, 10);
    teller.total = strtoll(argv[3], NULL, 10);
    for (int i = FIRST_LOG; i < argc; i++)
        teller.accounts[teller.count++].log = (uint32_t)strtoul(argv[i], NULL, 10);
    (void)signal(SIGTERM, on_signal);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    int rc = leat_attach(&teller.options, &teller.client);
    if (rc != LEAT_OK)
        fail(&teller.accounts[0], leat_error_text(rc), rc);
    for (uint64_t number = 0; !is_stopped; number++)
        teller_step(&teller, number);
    for (unsigned i = 0; i < teller.count; i++)
        leat_reader_close(teller.accounts[i].reader);
    leat_detach(teller.client);
    return 0;
}
