/* SPDX-License-Identifier: Apache-2.0
 *
 * A model of one log, its forks and one reader, around the product's own bookmark_resume(). Every
 * sequence of steps within a scene's budgets is explored. A reader that resumes must keep exactly
 * what the log gives below its new offset, and must not go back further than it has to.
 *
 * The rules that the model itself plays (HI1, HI3, HI4) are each removed once, and must then fail.
 * Planted bugs remove those of bookmark_resume() (tests/sim/bugs/bookmarks.toml).
 */
#include "../unit_test.h"
#include "base/compare.h"
#include "base/layout/fork.h"
#include "bookmark/rules.h"

#define RECORDS_MAX 6u
#define STEPS_MAX   16u

enum kind { PLAIN, OF_TXN, COMMIT, ABORT };

struct record {
    uint8_t time, kind, value;
};

struct log {
    struct record records[RECORDS_MAX];
    uint8_t count, start; /* records below `start` are trimmed */
    struct leat_history history;
};

struct world {
    struct log log, backup;
    bool has_backup;
    uint8_t clock, forks;
    uint8_t appends, trims, reads; /* that are left */
    struct leat_bookmark bookmark;
    struct record kept[RECORDS_MAX]; /* by offset; time 0: the reader was given none there */
    const char *steps[STEPS_MAX];
    unsigned step_count;
};

enum removal { NO_REMOVAL, NO_VERDICT_WITNESS, NO_CRC, FORK_BEHIND_TAIL, OLD_ID_SERVES };

static struct scene {
    uint8_t appends, forks, trims, reads;
    bool has_txns, has_slow_clock, has_unnoticed, lowers;
    enum removal removal;
} scene;
static const char *fault;
static uint64_t resumes, rollbacks;

static void explore(const struct world *world);

static void step(struct world *world, const char *name)
{
    assert_true(world->step_count < STEPS_MAX);
    world->steps[world->step_count++] = name;
    explore(world);
}

/* ---- the reader ---- */

/* The offset of the verdict on a record of a transaction; `count`: it has none yet. */
static unsigned verdict_of(const struct log *log, unsigned offset)
{
    while (offset < log->count && log->records[offset].kind < COMMIT)
        offset++;
    return offset;
}

/* What a topic reader gives at this offset. */
static struct record given_at(const struct log *log, unsigned offset)
{
    const struct record record = log->records[offset];
    unsigned verdict = verdict_of(log, offset);
    bool counts = record.kind == PLAIN || (record.kind == OF_TXN && verdict < log->count &&
                                           log->records[verdict].kind == COMMIT);
    return counts ? record : (struct record){0};
}

static uint32_t crc_of(struct record record)
{
    return scene.removal == NO_CRC ? 0 : record.kind * 256u + record.value;
}

static enum witness_state witness_of(const struct log *log, const struct leat_bookmark *bookmark)
{
    if (bookmark->witness_end > log->count)
        return WITNESS_OTHER;
    if (bookmark->witness_end <= log->start || !(bookmark->flags & BOOKMARK_HAS_WITNESS))
        return WITNESS_UNKNOWN;
    const struct record record = log->records[bookmark->witness_end - 1];
    return record.time == bookmark->witness_time_ns && crc_of(record) == bookmark->witness_crc
               ? WITNESS_SAME
               : WITNESS_OTHER;
}

static unsigned resume_offset(const struct log *log, const struct leat_bookmark *bookmark)
{
    if (bookmark->offset == 0)
        return 0;
    const struct resume_place place =
        bookmark_resume(bookmark, witness_of(log, bookmark), &log->history);
    assert_int_not_equal(place.kind, RESUME_LATER);
    bool is_refuted = place.kind == RESUME_IF_OLDER && place.offset > log->start &&
                      log->records[place.offset - 1].time > bookmark->witness_time_ns;
    return is_refuted ? 0 : (unsigned)place.offset;
}

static const char *resume_fault(const struct world *world, unsigned offset)
{
    const struct log *log = &world->log;
    const struct leat_bookmark *bookmark = &world->bookmark;
    for (unsigned i = 0; i < offset; i++) {
        const struct record now = i < log->count ? given_at(log, i) : (struct record){.time = 255};
        if (memcmp(&now, &world->kept[i], sizeof(now)) != 0)
            return "the reader has missed a record, or keeps a lost one";
    }
    if (offset == bookmark->offset || scene.has_unnoticed)
        return NULL;
    if (witness_of(log, bookmark) == WITNESS_SAME && !(bookmark->flags & BOOKMARK_REWRITTEN) &&
        !(log->history.flags & LEAT_ARENA_HISTORY_REWRITTEN))
        return "the reader goes back although the log has its witness";
    if (bookmark->history == log->history.id)
        return "the reader goes back within one history";
    bool is_previous = bookmark->history == log->history.previous;
    if (is_previous && bookmark->witness_end <= log->history.fork_offset)
        return "the reader goes back although it is below the fork";
    if (is_previous && !(bookmark->flags & BOOKMARK_READ_AHEAD) &&
        offset < least(bookmark->offset, log->history.fork_offset))
        return "the reader goes back behind the fork";
    return NULL;
}

static void bookmark_take(struct world *world, unsigned offset, unsigned relied_end)
{
    const struct log *log = &world->log;
    unsigned end = (unsigned)larger(offset, relied_end);
    world->bookmark = (struct leat_bookmark){.offset = offset,
                                             .history = log->history.id,
                                             .witness_end = end,
                                             .witness_time_ns = log->records[end - 1].time,
                                             .witness_crc = crc_of(log->records[end - 1]),
                                             .flags = BOOKMARK_TAKEN | BOOKMARK_HAS_WITNESS |
                                                      (relied_end ? BOOKMARK_READ_AHEAD : 0)};
    if (log->history.flags & LEAT_ARENA_HISTORY_REWRITTEN)
        world->bookmark.flags |= BOOKMARK_REWRITTEN;
}

/* It stops behind any record. One that meets a trim is told so, and is no longer of interest. */
static void reader_steps(const struct world *world)
{
    const struct log *log = &world->log;
    unsigned offset = resume_offset(log, &world->bookmark);
    if (offset >= log->start)
        fault = resume_fault(world, offset);
    resumes++;
    rollbacks += offset < world->bookmark.offset;
    for (unsigned i = 0; fault && scene.removal == NO_REMOVAL && i < world->step_count; i++)
        print_error("%s\n", world->steps[i]);
    if (fault || world->reads == 0 || offset < log->start)
        return;
    struct world next = *world;
    bool keeps_ahead = offset > 0 && (world->bookmark.flags & BOOKMARK_READ_AHEAD);
    unsigned relied_end = keeps_ahead ? (unsigned)world->bookmark.witness_end : 0;
    next.reads--;
    for (; offset < log->count; offset++) {
        if (log->records[offset].kind == OF_TXN && verdict_of(log, offset) == log->count)
            break;
        if (log->records[offset].kind == OF_TXN && scene.removal != NO_VERDICT_WITNESS)
            relied_end = verdict_of(log, offset) + 1;
        next.kept[offset] = given_at(log, offset);
        struct world after = next;
        bookmark_take(&after, offset + 1, relied_end);
        struct world lowered = after;
        step(&after, "read");
        lowered.bookmark.offset--;
        if (scene.lowers)
            step(&lowered, "read, and leave the last record out");
    }
}

/* ---- the log ---- */

static void append(struct world *world, enum kind kind)
{
    struct log *log = &world->log;
    uint8_t last = log->count > 0 ? log->records[log->count - 1].time : 0;
    /* Other content tells records apart if the clock does not, and the other way round. */
    uint8_t value = scene.has_slow_clock ? world->forks : 0;
    assert_true(log->count < RECORDS_MAX);
    log->records[log->count++] =
        (struct record){(uint8_t)larger(++world->clock, last), (uint8_t)kind, value};
}

static void append_steps(const struct world *world)
{
    const struct log *log = &world->log;
    bool is_open = false;
    for (unsigned i = 0; i < log->count; i++)
        is_open = log->records[i].kind == PLAIN ? is_open : log->records[i].kind == OF_TXN;
    for (enum kind kind = PLAIN; kind <= (is_open          ? ABORT
                                          : scene.has_txns ? OF_TXN
                                                           : PLAIN);
         kind++) {
        struct world next = *world;
        next.appends--;
        append(&next, kind);
        step(&next, kind == PLAIN ? "append" : kind == OF_TXN ? "append in a txn" : "end the txn");
    }
}

/* The log goes on from the first `count` records of `source`. */
static struct world forked(const struct world *world, const struct log *source, unsigned count)
{
    struct world next = *world;
    next.forks++;
    next.log = *source;
    next.log.count = (uint8_t)count;
    next.log.history =
        (struct leat_history){1u + next.forks, source->history.id, count, source->history.flags};
    if (scene.removal == OLD_ID_SERVES)
        next.log.history = source->history;
    if (scene.has_slow_clock)
        next.clock = 0;
    return next;
}

static void recovery_steps(const struct world *world)
{
    const struct log *log = &world->log;
    for (unsigned count = log->start; count <= log->count; count++) {
        struct world next = forked(world, log, count), with_tail = next, unnoticed = next;
        step(&next, "recover");
        unnoticed.log.history = log->history;
        unnoticed.log.history.fork_offset = least(log->history.fork_offset, count);
        if (scene.has_unnoticed && log->history.fork_offset >= count && count < log->count)
            step(&unnoticed, "roll back unnoticed");
        if (count == log->count)
            continue;
        /* A deposed leader appended it before the record that took its place. */
        with_tail.log.records[with_tail.log.count++] =
            (struct record){count > 0 ? log->records[count - 1].time : 1, PLAIN, 100 + next.forks};
        with_tail.log.history.fork_offset += scene.removal == FORK_BEHIND_TAIL;
        step(&with_tail, "recover with a deposed leader's tail");
    }
}

static void restore_steps(const struct world *world)
{
    const struct log *backup = &world->backup;
    struct world next = forked(world, backup, backup->count);
    const struct world restored = next;
    step(&next, "restore");
    for (unsigned i = backup->start; i < backup->count; i++) {
        if (backup->records[i].kind != COMMIT)
            continue;
        next = restored;
        next.log.records[i].kind = ABORT;
        next.log.history.fork_offset = i;
        next.log.history.flags |= LEAT_ARENA_HISTORY_REWRITTEN;
        step(&next, "restore, and abort a committed transaction");
    }
}

static void explore(const struct world *world)
{
    struct world next = *world;
    if (!fault)
        reader_steps(world);
    if (fault)
        return;
    if (world->appends > 0 && world->log.count < RECORDS_MAX - scene.forks)
        append_steps(world);
    if (world->trims > 0 && world->bookmark.offset > world->log.start &&
        world->bookmark.offset <= world->log.count) {
        next.trims--;
        next.log.start = (uint8_t)world->bookmark.offset;
        step(&next, "trim up to the bookmark");
    }
    if (world->forks == scene.forks)
        return;
    next = forked(world, &world->log, world->log.count);
    next.log.history.previous = 0;
    next.log.history.fork_offset = LEAT_FORK_UNKNOWN;
    step(&next, "new-history");
    recovery_steps(world);
    if (world->has_backup) {
        restore_steps(world);
    } else if (!scene.has_unnoticed) {
        next = *world;
        next.has_backup = true;
        next.backup = world->log;
        step(&next, "back up");
    }
}

static const char *play(struct scene chosen)
{
    scene = chosen;
    fault = NULL;
    resumes = rollbacks = 0;
    explore(&(struct world){.log.history = {.id = 1, .fork_offset = LEAT_FORK_UNKNOWN},
                            .appends = scene.appends,
                            .trims = scene.trims,
                            .reads = scene.reads});
    print_message("%lu resumes, %lu rollbacks: %s\n", (unsigned long)resumes,
                  (unsigned long)rollbacks, fault ? fault : "the rules hold");
    return fault;
}

static const struct scene plain = {4, 2, 1, 2, .lowers = true};
static const struct scene txns = {4, 2, 1, 1, .has_txns = true, .lowers = true};
static const struct scene slow_clock = {4, 2, 1, 2, .has_slow_clock = true};
/* Without its witness, a bookmark cannot notice what the cluster has not. So nothing is trimmed. */
static const struct scene unnoticed = {4, 2, 0, 1, .has_unnoticed = true, .lowers = true};

static void a_reader_misses_nothing_or_goes_back(void **state)
{
    const struct scene scenes[] = {plain, txns, slow_clock, unnoticed};
    (void)state;
    for (unsigned i = 0; i < sizeof(scenes) / sizeof(scenes[0]); i++) {
        assert_null(play(scenes[i]));
        assert_true(rollbacks > 0 && rollbacks < resumes);
    }
}

static const char *play_without(struct scene chosen, enum removal removal)
{
    chosen.removal = removal;
    return play(chosen);
}

static void each_rule_of_the_model_is_needed(void **state)
{
    (void)state;
    assert_non_null(play_without(txns, NO_VERDICT_WITNESS));
    assert_non_null(play_without(slow_clock, NO_CRC));
    assert_non_null(play_without(plain, FORK_BEHIND_TAIL));
    assert_non_null(play_without(plain, OLD_ID_SERVES));
}

/* ---- what the model leaves out ---- */

static const struct leat_bookmark at_80 = {
    .offset = 80, .history = 5, .witness_end = 80, .flags = BOOKMARK_TAKEN | BOOKMARK_HAS_WITNESS};

static enum resume_kind kind_of(struct leat_bookmark bookmark, enum witness_state witness,
                                uint64_t flags)
{
    const struct leat_history history = {.fork_offset = LEAT_FORK_UNKNOWN, .flags = flags};
    return bookmark_resume(&bookmark, witness, &history).kind;
}

static void a_check_waits_for_a_restore_and_for_the_history(void **state)
{
    struct leat_bookmark ahead = at_80;
    (void)state;
    ahead.flags |= BOOKMARK_READ_AHEAD;
    assert_int_equal(kind_of(at_80, WITNESS_OTHER, LEAT_ARENA_HISTORY_RESTORING), RESUME_LATER);
    assert_int_equal(kind_of(at_80, WITNESS_SAME, LEAT_ARENA_HISTORY_RESTORING), RESUME_LATER);
    assert_int_equal(kind_of(at_80, WITNESS_UNKNOWN, LEAT_ARENA_HISTORY_PENDING), RESUME_LATER);
    assert_int_equal(kind_of(ahead, WITNESS_SAME, LEAT_ARENA_HISTORY_PENDING), RESUME_LATER);
    assert_int_equal(kind_of(at_80, WITNESS_SAME, LEAT_ARENA_HISTORY_PENDING), RESUME_AT);
}

static void without_history_ids_only_a_witness_passes(void **state)
{
    const struct leat_history none = {.fork_offset = LEAT_FORK_UNKNOWN};
    struct leat_bookmark bookmark = at_80;
    (void)state;
    bookmark.history = 0;
    assert_int_equal(bookmark_resume(&bookmark, WITNESS_SAME, &none).offset, 80);
    assert_int_equal(bookmark_resume(&bookmark, WITNESS_UNKNOWN, &none).offset, 0);
    bookmark = (struct leat_bookmark){.offset = 80};
    assert_int_equal(bookmark_resume(&bookmark, WITNESS_UNKNOWN, &none).offset, 80);
    assert_int_equal(bookmark_resume(&bookmark, WITNESS_OTHER, &none).offset, 0);
}

static void other_bytes_are_no_bookmark(void **state)
{
    struct leat_bookmark raised = at_80, flagged = at_80;
    (void)state;
    raised.offset++;
    flagged.flags |= BOOKMARK_FLAGS + 1;
    assert_true(bookmark_is_sane(&at_80));
    assert_false(bookmark_is_sane(&raised));
    assert_false(bookmark_is_sane(&flagged));
    assert_false(bookmark_is_sane(&(struct leat_bookmark){.offset = 1, .history = 1}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reader_misses_nothing_or_goes_back),
        cmocka_unit_test(each_rule_of_the_model_is_needed),
        cmocka_unit_test(a_check_waits_for_a_restore_and_for_the_history),
        cmocka_unit_test(without_history_ids_only_a_witness_passes),
        cmocka_unit_test(other_bytes_are_no_bookmark),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
