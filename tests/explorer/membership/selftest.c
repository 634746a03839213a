/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The expected results, as TAP. A search that must pass has to exhaust its bounds and reach the
 * end of its last move. No search has a time limit, so the results do not depend on the machine.
 */
#include "model.h"

#include <stdio.h>

enum { STATES_MAX = 20 * 1000 * 1000 };

struct expectation {
    const char *model;
    enum verdict verdict;
};

/* For each rule, a model that passes with it, and what happens without it. */
static const struct expectation needs[RULE_COUNT] = {
    [RULE_MB1_NEWEST] = {"move=ABC+DE,CDE", VERDICT_TWO_LEADERS},
    [RULE_MB2_JOINT] = {"move=ABC+D,ABD", VERDICT_TWO_LEADERS},
    [RULE_MB2_ELECT_OLD] = {"move=ABC+DE,CDE", VERDICT_TWO_LEADERS},
    [RULE_MB2_ELECT_NEW] = {"move=ABC+DE,CDE", VERDICT_TWO_LEADERS},
    [RULE_MB2_COMMIT_R] = {"move=ABC+DE,CDE", VERDICT_REPLICATED_LOST},
    [RULE_MB2_COMMIT_D] = {"move=ABC+DE,CDE", VERDICT_DURABLE_LOST},
    [RULE_MB2_ROUND] = {"move=ABCDE,AB terms=2 powercuts=1 stale=yes", VERDICT_REPLICATED_LOST},
    [RULE_MB3_DURABLE] = {"move=ABC+D,D powercuts=2", VERDICT_TWO_LEADERS},
    [RULE_MB3_TERM] = {"move=ABC+D,D,ABC terms=3 cuts=1 mode=durable", VERDICT_TWO_LEADERS},
    [RULE_MB4_HALVES] = {"move=ABC+DE,CDE appends=1 powercuts=1 liveness=no",
                         VERDICT_REPLICATED_LOST},
    [RULE_MB4_LEARNER] = {"move=ABC+DE,CDE appends=1 powercuts=1", VERDICT_REPLICATED_LOST},
    [RULE_MB4_EVEN] = {"move=A,AB powercuts=1", VERDICT_STUCK},
    [RULE_MB5_VOTE] = {"move=A,B", VERDICT_STUCK},
    [RULE_MB5_FRAMES] = {"move=A+BCD,BCD,BD terms=2", VERDICT_STUCK},
    [RULE_MB5_REMOVED] = {"move=A,B", VERDICT_STUCK},
    [RULE_MB5_LEARNER] = {"move=ABC+D,ABD terms=2 powercuts=1", VERDICT_STUCK},
    [RULE_MB6_NAME] = {"move=ABC+D,BD retires=1 wipes=1", VERDICT_TWO_LEADERS},
    [RULE_MB8_VOTE] = {"move=ABC+D,D terms=2 cuts=1", VERDICT_TWO_LEADERS},
    [RULE_MB8_CAMPAIGN] = {"move=ABC+D,D terms=2 cuts=1", VERDICT_TWO_LEADERS},
    [RULE_MB9_VERSION] = {"move=A+B,AB,A retires=1", VERDICT_STUCK},
    [RULE_MB9_RETIRE] = {"move=AB,A,AB,A retires=1", VERDICT_STUCK},
    [RULE_MB10_DISK] = {"move=ABC,ABC wipes=1 mode=durable", VERDICT_DURABLE_LOST},
};

static const struct expectation quick[] = {
    /* Two CONFIG frames on different branches can have one epoch; a position tells them apart. */
    {"move=ABC+D,D,ABC terms=2 appends=1 installs=1 mode=durable", VERDICT_TWO_LEADERS},
    {"move=ABC+D,D,ABC terms=2 appends=1 installs=1 mode=durable floor=position", VERDICT_OK},
    {"move=ABC+D,D terms=2 cuts=1 floor=position without=MB8-vote", VERDICT_TWO_LEADERS},
    {"move=ABC+D,D terms=2 cuts=1 floor=position without=MB8-campaign", VERDICT_TWO_LEADERS},
    {"move=A,ABC,C terms=2 powercuts=1 retires=2", VERDICT_OK},
    {"move=ABC+D,ABCD terms=2 powercuts=3", VERDICT_OK},
    {"move=ABCDEF+G,ABCDEG powercuts=2", VERDICT_OK},
};

static const struct expectation deep[] = {
    {"move=ABC+DE,CDE terms=2 powercuts=2 cuts=1", VERDICT_OK},
    {"move=ABC+DE,CDE appends=1 powercuts=3", VERDICT_OK},
    {"move=ABC+DEF,DEF terms=2 powercuts=1 cuts=1", VERDICT_OK},
    {"move=ABC+D,ABD terms=3 powercuts=1 stale=yes", VERDICT_OK},
    {"move=ABC+D,ABD,ABC terms=2 powercuts=1 cuts=1 retires=1", VERDICT_OK},
    {"move=ABC+D,D,ABC terms=3 cuts=2 mode=durable", VERDICT_OK},
    {"move=ABC+D,D,ABC terms=2 appends=1 cuts=1 installs=1 floor=position", VERDICT_OK},
    {"move=A,AB,B,AB terms=3 powercuts=3 cuts=1 stale=yes", VERDICT_OK},
    {"move=ABC,AB,ABC,AB terms=2 powercuts=2 retires=1", VERDICT_OK},
    {"move=ABCD,AB terms=2 powercuts=3 cuts=1", VERDICT_OK},
    {"move=ABCDE+FG,ABCDEFG terms=2 powercuts=1", VERDICT_OK},
};

static bool expect(unsigned number, const char *text, enum verdict verdict)
{
    struct model model;
    struct result result = {0};
    bool ok = model_parse(text, &model);
    if (ok) {
        search_run(&model, STATES_MAX, &result);
        ok = result.verdict == verdict &&
             (verdict != VERDICT_OK || (result.exhausted && result.finished != 0));
        if (!ok)
            result_print(&model, &result);
    }
    printf("%s %u - %s: %s (%zu states)\n", ok ? "ok" : "not ok", number, text,
           verdict_texts[verdict], result.states);
    fflush(stdout);
    return ok;
}

int selftest_run(bool is_deep)
{
    const struct expectation *table = is_deep ? deep : quick;
    size_t count = is_deep ? sizeof deep / sizeof deep[0] : sizeof quick / sizeof quick[0];
    unsigned number = 0, failures = 0;
    for (unsigned rule = 0; rule < RULE_COUNT && !is_deep; rule++) {
        char text[160];
        snprintf(text, sizeof text, "%s without=%s", needs[rule].model, rule_entries[rule].name);
        failures += !expect(++number, needs[rule].model, VERDICT_OK);
        failures += !expect(++number, text, needs[rule].verdict);
    }
    for (size_t at = 0; at < count; at++)
        failures += !expect(++number, table[at].model, table[at].verdict);
    printf("1..%u\n", number);
    return failures != 0;
}
