/* SPDX-License-Identifier: Apache-2.0
 *
 * Transactions: append to several logs atomically. leat/leat.h includes this header.
 *
 * A client builds one transaction at a time, in its own memory, and commits it. The transaction
 * ends like an append (leat_outcome):
 *   ok       all its records are durable, and every log will publish its own;
 *   no       no log will publish any of them;
 *   unknown  one of the two holds.
 * Readers see consecutive offsets, and never a record of an aborted or undecided transaction.
 *
 * A log publishes its records one durable write after the commit. leat_txn_wait and leat_tail wait
 * for that. Until then, another client's append may get lower offsets. The client's own appends and
 * transactions keep their order in each log. An error that makes the client renew its identity,
 * such as LEAT_ENOSPACE, ends that order: call leat_tail on the log before appending again.
 *
 * Transactions that have a condition on each of their logs are serializable. Without conditions,
 * two concurrent transactions may be ordered differently in different logs.
 */
#ifndef LEAT_TXN_H
#define LEAT_TXN_H

#include "leat/leat.h"

#ifdef __cplusplus
extern "C" {
#endif

#define LEAT_TXN_LOGS    64u   /* of one transaction */
#define LEAT_TXN_RECORDS 1024u /* for each of its logs */

/* Opens a transaction. Errors: EINVAL (one is open), ENOMEM, and those of a failed client. */
LEAT_API int leat_txn_begin(struct leat_client *client);

/* Adds a copy of a record. Errors: ENOLOG, EACCESS, EAGAIN (call again), EINVAL (none is open),
 * ENOMEM, and ETOOBIG: more than LEAT_TXN_LOGS logs or LEAT_TXN_RECORDS records, or more bytes than
 * the log's largest entry. Count 56 bytes for each record, and 48 plus 16 for each log of the
 * transaction. After any error but EAGAIN the commit fails with that error. */
LEAT_API int leat_txn_add(struct leat_client *client, uint32_t log, const void *data,
                          size_t length);

/* Makes the transaction depend on the log's next offset being `offset`. The log's records then get
 * the offsets from there on. A condition on a log without records validates a read; it needs the
 * right to append too. Errors: as leat_txn_add, and EINVAL for a second, different offset. */
LEAT_API int leat_txn_expect(struct leat_client *client, uint32_t log, uint64_t offset);

/* Commits the open transaction and waits for its outcome. Returns result->error; the result is
 * always written, and the transaction is closed. These errors mean "no":
 *   ECONDITION  a condition failed: `log` says which, and `detail` is its next offset;
 *   ECONFLICT   another transaction had locked `log`, or was undecided there while this one had a
 *               condition, or this one reached `log` too late. Retry after a random pause;
 *   EFENCEDOUT, ENOLOG, EACCESS, ETOOBIG (also: larger than the ring), EINVAL (it is empty).
 * In a result, `record_count` is the total of all logs. `position` and `offset` are UINT64_MAX. */
LEAT_API int leat_txn_commit(struct leat_client *client, uint64_t timeout_ns,
                             struct leat_result *result);

/* leat_txn_commit without waiting. leat_poll gives one result, in order with the appends to the
 * log that the transaction named first. The transaction counts as one append in flight, and takes a
 * place for each of its logs (leat_options.in_flight_max). After EAGAIN it stays open: call
 * leat_poll and try again. Every other error closes it and means "no". */
LEAT_API int leat_txn_commit_start(struct leat_client *client, uint64_t timeout_ns, uint64_t user);

/* Discards the open transaction. Without one it does nothing. */
LEAT_API void leat_txn_abort(struct leat_client *client);

struct leat_txn_part {
    uint32_t log;
    uint32_t record_count;
    uint64_t offset; /* of the first record; UINT64_MAX: there is none, or it was trimmed */
};

/* After a successful leat_txn_commit and before the next leat_txn_begin: waits until readers on
 * this node see all its records. Writes up to `max` parts, in the order in which the logs were
 * first named, and returns how many there are. Errors: EDEADLINE (it is committed all the same;
 * call again), EINVAL (there is no such transaction), and those of a reader. */
LEAT_API int leat_txn_wait(struct leat_client *client, uint64_t timeout_ns,
                           struct leat_txn_part *parts, unsigned max);

struct leat_txn_info {
    uint8_t id[24];        /* the same in all its logs */
    uint64_t first_offset; /* of its records in this log, which are consecutive */
    uint32_t record_count;
    uint32_t log_count;
    uint32_t logs[LEAT_TXN_LOGS]; /* that it appended to, this one included */
};

/* Describes the transaction of the record that the reader gave last. Returns 1, or 0 if no
 * transaction appended that record. The record stays valid. Errors: as leat_reader_next; the
 * reader does not move. */
LEAT_API int leat_reader_txn(struct leat_reader *reader, struct leat_txn_info *ret_info);

/* leat_log_delete waits until the log's transactions are decided, which needs a leader and room on
 * its disks. This call does not. A transaction that is undecided in the log may then commit in some
 * of its other logs and abort in the rest. For the node's user and root (EPERM). */
LEAT_API int leat_log_delete_forced(const char *socket, uint32_t log, char *explanation,
                                    size_t explanation_bytes);

#ifdef __cplusplus
}
#endif

#endif
