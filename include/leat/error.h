/* SPDX-License-Identifier: Apache-2.0
 *
 * The one table of errors. A function that can fail returns 0 (or a count) on success and a
 * negative value of enum leat_error on failure; ret_ outputs are written only on success.
 */
#ifndef LEAT_ERROR_H
#define LEAT_ERROR_H

#ifdef __cplusplus
extern "C" {
#endif

/* X(name, value, sentence) */
#define LEAT_ERRORS(X)                                                                             \
    X(LEAT_OK, 0, "success")                                                                       \
    X(LEAT_EINVAL, -1, "invalid argument")                                                         \
    X(LEAT_EAGAIN, -2, "a queue is full, or the node is unavailable or slow; try again")           \
    X(LEAT_ETOOBIG, -3, "larger than the log's largest entry or the batch's remaining space")      \
    X(LEAT_ENOLOG, -4, "no such log")                                                              \
    X(LEAT_ENOLEADER, -5, "no leader within the deadline")                                         \
    X(LEAT_EDEADLINE, -6, "the deadline passed: the outcome is unknown")                           \
    X(LEAT_ESESSION, -7, "replicated appends of this session were lost: a majority lost memory")   \
    X(LEAT_ENOSESSION, -8, "session unknown: it expired or was never opened")                      \
    X(LEAT_ESESSIONS, -9, "the log's session table is full")                                       \
    X(LEAT_EROLLBACK, -10, "records were rolled back, or the log ends before the offset")          \
    X(LEAT_ETRIMMED, -11, "the position was trimmed")                                              \
    X(LEAT_ELEVEL, -12, "the log refuses appends at the replicated level")                         \
    X(LEAT_ECLOSED, -13, "the connection to the node is closed")                                   \
    X(LEAT_EPERM, -14, "permission denied for this user")                                          \
    X(LEAT_EPROTO, -15, "protocol violation by the other side")                                    \
    X(LEAT_EVERSION, -16, "the format or protocol version is not supported")                       \
    X(LEAT_EIO, -17, "a read or write failed")                                                     \
    X(LEAT_ENOMEM, -18, "out of memory or address space")                                          \
    X(LEAT_ECORRUPT, -19, "the data is damaged")                                                   \
    X(LEAT_ECHAIN, -20, "the frame does not continue the log's chain")                             \
    X(LEAT_EUNFORMATTED, -21, "the data directory is not formatted")                               \
    X(LEAT_ECLUSTER, -22, "the data directory belongs to another cluster")                         \
    X(LEAT_ENODE, -23, "the data directory belongs to another node")                               \
    X(LEAT_EWORKERS, -24, "the data directory was formatted for another worker count")             \
    X(LEAT_EINUSE, -25, "the data directory is in use by another process")                         \
    X(LEAT_EEXISTS, -26, "already exists")                                                         \
    X(LEAT_ENOTLEADER, -27, "this node does not lead the log")                                     \
    X(LEAT_ENOSPACE, -28, "no space left for the log")                                             \
    X(LEAT_EDAMAGED, -29, "the replica is damaged and waits for repair from its peers")            \
    X(LEAT_EFENCED, -30, "the node stopped itself after a failed write or flush")                  \
    X(LEAT_ECONFIG, -31, "the configuration is not valid")                                         \
    X(LEAT_ENOTFOUND, -32, "not found")                                                            \
    X(LEAT_ESYSTEM, -33, "a system call failed")                                                   \
    X(LEAT_EUNKNOWN, -34, "recorded, position unknown")                                            \
    X(LEAT_EVOTES, -35, "both vote slots are damaged")                                             \
    X(LEAT_ECONDITION, -36, "the log's next offset is not the one the append asked for")           \
    X(LEAT_EFENCEDOUT, -37, "a writer with a higher epoch has fenced this one out of the log")     \
    X(LEAT_EQUOTA, -38, "this user's quota is exceeded")                                           \
    X(LEAT_EBUDGET, -39, "the log would exceed a node's resource limits")                          \
    X(LEAT_EWORKER, -40, "the log is hosted by another worker of this node")                       \
    X(LEAT_EFORK, -41, "the client was attached before a fork: attach again in the child")         \
    X(LEAT_EDELETED, -42, "the log was deleted: the append may have been in it")                   \
    X(LEAT_EVERIFYING, -43,                                                                        \
      "the segment is being verified or fetched, or the object store is down; retry")              \
    X(LEAT_ENONODE, -44, "no node answers at the socket: is leatd running?")                       \
    X(LEAT_EACCESS, -45, "the log's owner has not granted this access (leat log allow)")           \
    X(LEAT_EDIVERGED, -46, "this node's replica has diverged from the cluster: use another node")  \
    X(LEAT_ERESTORED, -47,                                                                         \
      "the node's data was restored or formatted since this client attached: attach again")        \
    X(LEAT_EREMOVED, -48, "this node was removed from the cluster: use another node")              \
    X(LEAT_ECONFLICT, -49, "the transaction conflicted with another one, or was too slow: retry")  \
    X(LEAT_ESTRANDED, -50,                                                                         \
      "this node was removed from the cluster while the append was in flight")                     \
    X(LEAT_EREVOKED, -51, "the member's lease ran out: its uncommitted records go to others")      \
    X(LEAT_EBUSY, -52, "the group has running members")                                            \
    X(LEAT_EPENDING, -53, "the library is asking the node: call again after leat_poll")            \
    X(LEAT_EBLOCKS, -54, "the call waits, and the client is non-blocking: use leat_call_start")    \
    X(LEAT_EEND, -55, "the feed has given all its records")                                        \
    X(LEAT_EDISOWNED, -56, "the log has another owner epoch")                                      \
    X(LEAT_ESTALE, -57, "a compaction dropped deletions that the reader had not read: start over") \
    X(LEAT_ERETENTION, -58, "the log's retention could destroy the service's state: remove it")    \
    X(LEAT_EREJECTED, -59, "the service did not accept the command")                               \
    X(LEAT_EDIFFERS, -60, "the service's output does not match its commands")                      \
    X(LEAT_EMALFORMED, -61, "a compressed batch is malformed: the reader continues behind it")     \
    X(LEAT_ENOPROCESS, -62, "no process of the service answers queries on this node")

enum leat_error {
#define LEAT_ERROR_ENUM(name, value, sentence) name = value,
    LEAT_ERRORS(LEAT_ERROR_ENUM)
#undef LEAT_ERROR_ENUM
};

/* The sentence for an error; never NULL. Any thread. */
__attribute__((visibility("default"))) const char *leat_error_text(int error);

/* The name of an error ("LEAT_EAGAIN"); never NULL. Any thread. */
__attribute__((visibility("default"))) const char *leat_error_name(int error);

#ifdef __cplusplus
}
#endif

#endif
