/* SPDX-License-Identifier: Apache-2.0
 *
 * leat tail with --topic, --consumer or --group. Offsets are stored only after the records
 * before them were written to stdout, so a record may be printed twice but is never skipped.
 * See leat_topic.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compare.h"
#include "dataplane/clock.h"
#include "records/tail_bookmarks.h"
#include "records/tail_end.h"
#include "records/verdicts.h"

#define TIMEOUT_NS TAIL_PATIENCE_NS
#define COMMIT_NS  CLI_SECOND_NS /* between two commits of a consumer */
#define WAIT_NS    (CLI_SECOND_NS / 10)

struct tail {
    const struct cli_common *common;
    const struct cli_tail_topic *options;
    struct leat_client *client;
    struct leat_topic *topic;
    struct leat_consumer *consumer;
    struct leat_group *group;
    struct leat_topic_reader *reader; /* NULL with a group */
    bool has_ends;                    /* -n stops at them, unless it follows */
    uint64_t ends[LEAT_TOPIC_PARTITIONS_MAX];
    bool was_stale[LEAT_TOPIC_PARTITIONS_MAX];
    uint64_t printed;
    uint64_t committed_ns;
    uint64_t away_ns;   /* since when the node has not given what there is; 0: it does */
    uint64_t waited_ns; /* when it last said that it waits for a segment */
    bool has_gap;       /* records are missing from the output, or were taken back */
    bool has_asked_ends;
    bool resumes; /* at bookmarks */
    struct tail_end end;
    struct tail_bookmarks bookmarks;
};

/* ---- where to begin ---- */

static int fail_partition(const struct tail *tail, uint32_t partition, int error)
{
    cli_about_log = leat_topic_log(tail->topic, partition);
    return cli_fail_error(tail->common, error == LEAT_EDEADLINE ? LEAT_ENOLEADER : error);
}

static bool is_readable(const struct tail *tail, uint32_t partition, uint64_t offset)
{
    struct leat_topic_reader *reader;
    struct leat_record record;
    if (leat_partition_reader_open(tail->topic, partition, offset, 0, &reader) != LEAT_OK)
        return false;
    int rc = leat_topic_reader_next(reader, &record, NULL);
    leat_topic_reader_close(reader);
    return rc == LEAT_OK;
}

/* -n counts in each partition. The oldest record, which may lie in an object store, is looked up
 * only if it matters. */
static int seek_by_count(struct tail *tail)
{
    const struct cli_start *start = &tail->options->start;
    bool from_end = start->kind == CLI_START_LAST;
    for (uint32_t i = 0; i < leat_topic_partitions(tail->topic); i++) {
        uint64_t oldest = 0, end = 0;
        int rc = leat_topic_offset(tail->topic, i, LEAT_FROM_END, 0, TIMEOUT_NS, &end);
        uint64_t last = from_end ? cli_last_records(tail->client, leat_topic_log(tail->topic, i),
                                                    end, start->value)
                                 : 0;
        if (rc == LEAT_OK && (!from_end || (last < end && !is_readable(tail, i, last))))
            rc = leat_topic_offset(tail->topic, i, LEAT_FROM_START, 0, TIMEOUT_NS, &oldest);
        last = last > oldest ? last : oldest;
        uint64_t offset = from_end ? last : least(oldest + start->value, larger(oldest, end));
        if (rc == LEAT_OK)
            rc = leat_topic_reader_seek(tail->reader, i, offset);
        if (rc != LEAT_OK)
            return fail_partition(tail, i, rc);
        tail->ends[i] = end;
    }
    tail->has_ends = from_end && !tail->options->follow;
    return CLI_OK;
}

static int consumer_open(struct tail *tail, enum leat_from from)
{
    const struct cli_tail_topic *options = tail->options;
    char explanation[512] = "";
    int rc = leat_consumer_open(tail->topic, options->consumer, from, options->start.value,
                                TIMEOUT_NS, &tail->consumer, explanation, sizeof(explanation));
    if (rc < 0)
        return cli_settled(tail->common, rc, explanation);
    if (explanation[0])
        cli_warn(tail->common, "consumer '%s': %s", options->consumer, explanation);
    if (rc == 0 && options->has_start)
        cli_warn(tail->common,
                 "--from has no effect: the consumer '%s' resumes at its stored offsets (leat "
                 "consumer rm deletes them)",
                 options->consumer);
    tail->reader = leat_consumer_reader(tail->consumer);
    tail->committed_ns = leat_clock_monotonic_ns();
    return CLI_OK;
}

static int group_join(struct tail *tail, enum leat_from from)
{
    const struct cli_tail_topic *options = tail->options;
    char explanation[512] = "", host[256] = "", member[LEAT_MEMBER_NAME_BYTES];
    const struct leat_group_options joining = {sizeof(joining), from, options->start.value,
                                               options->lease_ns, member};
    (void)gethostname(host, sizeof(host) - 1);
    (void)snprintf(member, sizeof(member), "%.28s:%d", host, (int)getpid() & 0x7fffffff);
    int rc = leat_group_join(tail->topic, options->group, &joining, TIMEOUT_NS, &tail->group,
                             explanation, sizeof(explanation));
    if (rc < 0)
        return cli_settled(tail->common, rc, explanation);
    if (rc == 0 && options->has_start)
        cli_warn(tail->common,
                 "--from has no effect: the group '%s' resumes at its stored offsets (leat group "
                 "reset moves them)",
                 options->group);
    tail->committed_ns = leat_clock_monotonic_ns();
    return CLI_OK;
}

/* Says why the reader cannot be opened. */
static void warn_of_leaders(const struct tail *tail)
{
    char text[CLI_QUORUM_BYTES];
    for (uint32_t i = 0; i < leat_topic_partitions(tail->topic); i++) {
        struct leat_log_info info;
        uint32_t log = leat_topic_log(tail->topic, i);
        if (leat_log_info(tail->client, log, &info) == LEAT_OK && info.leader_node == 0 &&
            cli_quorum_problem(tail->common, log, text))
            cli_warn(tail->common, "partition %" PRIu32 " cannot be read (%s)", i, text);
    }
}

static void warn_if_restoring(const struct tail *tail)
{
    uint32_t logs[LEAT_TOPIC_PARTITIONS_MAX];
    for (uint32_t i = 0; i < leat_topic_partitions(tail->topic); i++)
        logs[i] = leat_topic_log(tail->topic, i);
    cli_warn_if_restoring(tail->common, logs, leat_topic_partitions(tail->topic));
}

/* A member of a group asks only about its own partitions. */
static void ask_ends(struct tail *tail)
{
    tail->has_asked_ends = true;
    (void)fflush(stdout);
    for (uint32_t i = 0; i < leat_topic_partitions(tail->topic) && !cli_interrupted; i++) {
        if (!tail->group || leat_group_reader_of(tail->group, i))
            tail_end_await(tail->common, tail->client, leat_topic_log(tail->topic, i),
                           tail->options->level, &tail->end);
    }
}

static int reader_open(struct tail *tail)
{
    const struct cli_start *start = &tail->options->start;
    enum leat_from from = cli_start_kind(start);
    if (tail->options->group) /* it reads only some partitions */
        return group_join(tail, from);
    for (uint32_t i = 0; i < leat_topic_partitions(tail->topic); i++) {
        int exit_code =
            cli_mirror_await(tail->common, tail->client, leat_topic_log(tail->topic, i));
        if (exit_code != CLI_OK)
            return exit_code;
    }
    if (tail->options->consumer)
        return consumer_open(tail, from);
    const struct tail_bookmarks *saved = &tail->bookmarks;
    tail->resumes = saved->count > 0;
    if (saved->count == 0 && start->kind == CLI_START_END)
        ask_ends(tail);
    int rc = saved->count > 0
                 ? leat_topic_reader_open_at(tail->topic, saved->all, saved->count, &tail->reader)
                 : leat_topic_reader_open(tail->topic, from, start->value, tail->options->level,
                                          &tail->reader);
    if (rc == LEAT_EAGAIN) {
        warn_of_leaders(tail);
        warn_if_restoring(tail);
    }
    if (rc != LEAT_OK)
        return tail_bookmarks_refused(saved, rc);
    return start->kind == CLI_START_LAST || start->kind == CLI_START_SKIP ? seek_by_count(tail)
                                                                          : CLI_OK;
}

/* ---- committing ---- */

/* With --follow, the command outlasts an outage and goes on at whatever was stored. */
static int commit_recover(struct tail *tail, int error)
{
    int rc;
    cli_warn(tail->common, "cannot store the offsets (%s): records may be printed again",
             leat_error_text(error));
    do
        rc = leat_consumer_rewind(tail->consumer, CLI_SECOND_NS);
    while (rc == LEAT_EDEADLINE && !cli_interrupted);
    return rc == LEAT_OK ? CLI_OK : cli_fail_error(tail->common, rc);
}

static void warn_of_revocation(const struct tail *tail)
{
    cli_warn(tail->common,
             "this member's lease ran out: another one prints its uncommitted records again");
}

/* After a failure the member goes on at the stored offsets. */
static int group_commit(struct tail *tail, bool is_last)
{
    int rc = leat_group_commit(tail->group, TIMEOUT_NS);
    bool is_unknown = leat_outcome(rc) == LEAT_END_UNKNOWN;
    tail->committed_ns = leat_clock_monotonic_ns();
    if (rc == LEAT_OK || rc == LEAT_EINVAL) /* the latter: it has printed nothing since a failure */
        return CLI_OK;
    if (is_last ||
        !(is_unknown || rc == LEAT_EAGAIN || rc == LEAT_ECONFLICT || rc == LEAT_EREVOKED))
        return cli_fail(is_unknown ? CLI_UNKNOWN : cli_exit_for(rc), rc,
                        "tail: cannot store the offsets of the group '%s' (%s): records may be "
                        "printed again",
                        tail->options->group, leat_error_text(rc));
    if (rc == LEAT_EREVOKED)
        warn_of_revocation(tail);
    else
        cli_warn(tail->common, "cannot store the offsets (%s): records may be printed again",
                 leat_error_text(rc));
    return CLI_OK;
}

static int commit(struct tail *tail, bool is_last)
{
    const char *name = tail->options->consumer;
    if (fflush(stdout) != 0 || ferror(stdout))
        return CLI_OK; /* main() reports lost output */
    if (tail->group)
        return group_commit(tail, is_last);
    int rc = leat_consumer_commit(tail->consumer, TIMEOUT_NS);
    bool is_unknown = leat_outcome(rc) == LEAT_END_UNKNOWN;
    tail->committed_ns = leat_clock_monotonic_ns();
    if (rc == LEAT_OK)
        return CLI_OK;
    if (rc == LEAT_ECONDITION)
        return cli_fail(CLI_FAILED, rc,
                        "tail: another process has stored offsets of the consumer '%s': run one "
                        "at a time, or give each its own name",
                        name);
    if (tail->options->follow && !is_last && (is_unknown || rc == LEAT_EAGAIN))
        return commit_recover(tail, rc);
    return cli_fail(is_unknown ? CLI_UNKNOWN : cli_exit_for(rc), rc,
                    "tail: cannot store the offsets of the consumer '%s' (%s): its next run may "
                    "print records again",
                    name, leat_error_text(rc));
}

static int commit_if_due(struct tail *tail)
{
    uint64_t now_ns = leat_clock_monotonic_ns();
    bool is_due = (tail->consumer || tail->group) && now_ns - tail->committed_ns >= COMMIT_NS;
    return is_due ? commit(tail, false) : CLI_OK;
}

/* ---- reading ---- */

static struct leat_reader *reader_of(const struct tail *tail, uint32_t partition)
{
    return tail->group ? leat_group_reader_of(tail->group, partition)
                       : leat_topic_reader_of(tail->reader, partition);
}

static int record_wait(struct tail *tail, uint64_t timeout_ns, struct leat_record *ret_record,
                       uint32_t *partition)
{
    if (timeout_ns == 0)
        return tail->group ? leat_group_next(tail->group, ret_record, partition)
                           : leat_topic_reader_next(tail->reader, ret_record, partition);
    (void)fflush(stdout);
    return tail->group ? leat_group_wait(tail->group, timeout_ns, ret_record, partition)
                       : leat_topic_reader_wait(tail->reader, timeout_ns, ret_record, partition);
}

/* Without --follow, a member waits until it has its share of the partitions. */
static bool waits_for_more(const struct tail *tail)
{
    uint32_t share = 0;
    return tail->options->follow ||
           (tail->group && leat_group_assigned(tail->group, &share) < share);
}

static int note_away(struct tail *tail, int error)
{
    uint64_t now_ns = leat_clock_monotonic_ns();
    if (tail->away_ns == 0)
        tail->away_ns = now_ns;
    if (tail->options->follow || now_ns - tail->away_ns < TIMEOUT_NS)
        return CLI_OK;
    if (error == LEAT_ENOLEADER)
        return cli_fail(CLI_FAILED, error,
                        "tail: the group's log takes no appends, so some records were not printed: "
                        "see leat health");
    if (tail_bookmarks_explain_wait(&tail->bookmarks, tail->client) != CLI_OK ||
        tail_explain_wait(tail->client) != CLI_OK)
        return CLI_FAILED;
    return cli_fail(CLI_UNREACHABLE, LEAT_ENONODE,
                    "tail: the node stopped answering: some records were not printed");
}

static void note_wait(struct tail *tail)
{
    uint64_t now_ns = leat_clock_monotonic_ns();
    (void)fflush(stdout);
    if (tail->waited_ns != 0 && now_ns - tail->waited_ns < TIMEOUT_NS)
        return;
    tail->waited_ns = now_ns;
    cli_say(CLI_OK, "waiting for the node to fetch or verify a segment");
}

static void note_move(struct tail *tail, uint32_t partition, int error)
{
    const struct leat_reader *reader = reader_of(tail, partition); /* NULL: it no longer exists */
    tail->has_gap = true;
    if (error == LEAT_EROLLBACK && tail->bookmarks.path) {
        tail_bookmarks_went_back(&tail->bookmarks, partition,
                                 reader ? leat_reader_offset(reader) : 0);
        return;
    }
    cli_fail(CLI_FAILED, error, "tail: partition %" PRIu32 ": %s; going on at offset %" PRIu64,
             partition,
             error == LEAT_EROLLBACK && (tail->group || tail->consumer)
                 ? "a restore or a forced recovery has undone consumed records"
                 : leat_error_text(error),
             leat_reader_offset(reader));
}

static bool is_beyond_end(const struct tail *tail, uint32_t partition)
{
    const struct cli_start *start = &tail->options->start;
    return start->kind == CLI_START_OFFSET && !tail->group && !tail->consumer && !tail->resumes &&
           leat_reader_offset(reader_of(tail, partition)) < start->value;
}

/* The partition goes on at its end, so that the others are still printed. */
static int note_beyond_end(struct tail *tail, uint32_t partition)
{
    uint64_t end = 0;
    tail->has_gap = true;
    (void)tail_fail_beyond(tail->client, leat_topic_log(tail->topic, partition),
                           tail->options->level, tail->options->start.value);
    int rc = leat_topic_offset(tail->topic, partition, LEAT_FROM_END, 0, TIMEOUT_NS, &end);
    if (rc == LEAT_OK)
        rc = leat_topic_reader_seek(tail->reader, partition, end);
    return rc == LEAT_OK ? CLI_OK : fail_partition(tail, partition, rc);
}

/* CR1: a partition does not end within its compacted records. */
static bool is_past_end(struct tail *tail, uint32_t partition, const struct leat_record *record)
{
    if (record->position != UINT64_MAX && record->offset >= tail->ends[partition])
        tail->ends[partition] = 0;
    return tail->ends[partition] == 0;
}

static int fail_stale(const struct tail *tail, uint32_t partition)
{
    return cli_fail(CLI_FAILED, LEAT_ESTALE,
                    "tail: partition %" PRIu32
                    ": the reader fell behind by more than --tombstone-age, and may have missed "
                    "deletions: start over%s",
                    partition,
                    tail->bookmarks.path ? " after deleting the bookmark file"
                    : tail->group        ? " with leat group reset"
                    : tail->consumer     ? " after leat consumer rm"
                                         : "");
}

/* CR2. A reader that began at an offset goes on after its first LEAT_ESTALE, unless it fell behind.
 */
static int note_stale(struct tail *tail, uint32_t partition)
{
    const struct cli_start *start = &tail->options->start;
    if (tail->group || tail->consumer || tail->was_stale[partition])
        return fail_stale(tail, partition);
    tail->was_stale[partition] = true;
    if (start->kind == CLI_START_OFFSET || start->kind == CLI_START_SKIP)
        cli_warn(tail->common,
                 "partition %" PRIu32 ": a compaction dropped deletions after offset %" PRIu64
                 ": if you keep a table of the earlier records, rebuild it from the start",
                 partition, start->value);
    return CLI_OK;
}

/* Reads one record, or handles the reason why there is none. */
static int read_one(struct tail *tail, bool *ret_is_done)
{
    struct leat_record record;
    uint32_t partition = 0;
    int rc = record_wait(tail, 0, &record, &partition);
    if (rc == LEAT_ENONODE || rc == LEAT_ENOLEADER || (rc == LEAT_EAGAIN && waits_for_more(tail)))
        rc = record_wait(tail, WAIT_NS, &record, &partition);
    if (rc == LEAT_ENONODE || rc == LEAT_ENOLEADER)
        return note_away(tail, rc);
    tail->away_ns = 0;
    if (rc == LEAT_OK && tail->has_ends && is_past_end(tail, partition, &record))
        return CLI_OK;
    if (rc == LEAT_OK) {
        tail->bookmarks.is_ahead =
            !cli_put_record(&tail->options->output, reader_of(tail, partition), &record,
                            tail->options->topic ? partition : CLI_NO_PARTITION);
        if (tail->bookmarks.is_ahead)
            return CLI_FAILED;
        tail->printed++;
        return commit_if_due(tail);
    }
    if (rc == LEAT_EROLLBACK && is_beyond_end(tail, partition))
        return note_beyond_end(tail, partition);
    if (rc == LEAT_ETRIMMED || rc == LEAT_EROLLBACK || rc == LEAT_EMALFORMED)
        note_move(tail, partition, rc);
    else if (rc == LEAT_EAGAIN || rc == LEAT_EDEADLINE)
        *ret_is_done = !waits_for_more(tail);
    else if (rc == LEAT_EREVOKED)
        warn_of_revocation(tail);
    else if (rc == LEAT_ENOLOG && tail->group)
        return cli_fail(CLI_FAILED, rc, "tail: the group '%s' or its topic was deleted",
                        tail->options->group);
    else if (rc == LEAT_ESTALE)
        return note_stale(tail, partition);
    else if (rc == LEAT_EVERIFYING)
        note_wait(tail);
    else if (rc == LEAT_ECORRUPT && reader_of(tail, partition))
        return cli_fail_damage(leat_topic_log(tail->topic, partition), reader_of(tail, partition));
    else
        return fail_partition(tail, partition, rc);
    return commit_if_due(tail);
}

static int read_all(struct tail *tail)
{
    bool is_done = false;
    struct cli_contact contact = {0};
    while (!is_done && !cli_interrupted && !ferror(stdout) &&
           tail->printed < tail->options->count) {
        if (tail->options->follow)
            cli_watch_contact(tail->common, tail->client, &contact);
        if (tail_bookmarks_store(&tail->bookmarks, NULL, tail->reader, false) != CLI_OK)
            return CLI_FAILED;
        int exit_code = read_one(tail, &is_done);
        if (exit_code == CLI_OK && is_done && !tail->has_asked_ends && !tail->has_ends) {
            exit_code = tail->group ? commit(tail, true) : CLI_OK; /* its lease may run out */
            ask_ends(tail);
            is_done = false;
        }
        if (exit_code != CLI_OK)
            return exit_code;
    }
    uint32_t count = leat_topic_partitions(tail->topic);
    uint32_t others = tail->group ? count - leat_group_assigned(tail->group, NULL) : 0;
    for (uint32_t i = 0; is_done && i < count; i++)
        cli_warn_if_undecided(tail->common, reader_of(tail, i), leat_topic_log(tail->topic, i));
    if (is_done && others > 0)
        cli_warn(tail->common, "other members read %" PRIu32 " of the %" PRIu32 " partitions",
                 others, count);
    else if (is_done && !tail->end.is_short)
        warn_if_restoring(tail);
    int exit_code = tail->consumer || tail->group ? commit(tail, true) : CLI_OK;
    if (exit_code == CLI_OK && !tail->options->follow)
        exit_code = tail_end_check(tail->common, &tail->end);
    return exit_code == CLI_OK && tail->has_gap ? CLI_FAILED : exit_code;
}

int cli_tail_topic(const struct cli_common *common, const struct cli_tail_topic *options)
{
    struct tail tail = {.common = common, .options = options, .end.follows = options->follow};
    int exit_code = cli_attach(common, &tail.client);
    if (exit_code != CLI_OK)
        return exit_code;
    if (options->topic) {
        exit_code = cli_topic_open(common, tail.client, options->topic, &tail.topic);
    } else {
        int rc = leat_topic_open_log(tail.client, options->log, &tail.topic);
        exit_code = rc == LEAT_OK ? CLI_OK : cli_fail_look(common, rc);
    }
    if (exit_code == CLI_OK)
        exit_code = tail_bookmarks_load(common, options, &tail.bookmarks);
    if (exit_code == CLI_OK)
        exit_code = reader_open(&tail);
    if (exit_code == CLI_OK) {
        exit_code = read_all(&tail);
        int stored = tail_bookmarks_store(&tail.bookmarks, NULL, tail.reader, true);
        exit_code = exit_code != CLI_OK ? exit_code : stored;
    }
    leat_group_leave(tail.group);
    if (tail.consumer)
        leat_consumer_close(tail.consumer);
    else
        leat_topic_reader_close(tail.reader);
    leat_topic_close(tail.topic);
    leat_detach(tail.client);
    return exit_code;
}
