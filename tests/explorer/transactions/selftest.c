/* SPDX-License-Identifier: Apache-2.0 */
/* The searches that must pass, and for each rule one that fails without it. Prints TAP. */
#include "model.h"

#include <stdio.h>
#include <string.h>

enum { STATES_MAX = 40 * 1000 * 1000 };

static const char *const quick[] = {
    "txns=AB elections=2 deposed=yes window=3",
    "txns=A0B elections=1 appends=1 fences=1 trims=1 deletions=1",
    "txns=ABC elections=1 deposed=yes",
    "txns=ABC elections=1 deletions=1",
    "txns=A0B0,A1B1 elections=1",
    "txns=AB elections=1 deposed=yes bars=2",
    "txns=AB,AB elections=1 rows=1",
    NULL,
};

static const char *const deep[] = {
    "txns=ABC elections=2 deposed=yes",
    "txns=A0B elections=1 deposed=yes appends=1 fences=1 trims=1 deletions=1",
    "txns=A0BC elections=1 appends=1 deletions=1",
    "txns=AB,AB elections=2 window=3",
    "txns=A0B1,A1B0 elections=1 appends=1",
    "txns=AB,BC elections=1 deposed=yes",
    "txns=AB elections=2 deposed=yes bars=2",
    "txns=ABC elections=1 bars=2",
    "txns=A0B elections=1 trims=1 deletions=1 bars=2",
    "txns=AB,AB elections=1 rows=1 bars=1",
    NULL,
};

/* A search that passes has exhausted its bounds, and has seen a transaction to its end. With
 * other transactions' bars, it has also met a floor under a new leader. */
static bool expect(unsigned number, const char *text, enum verdict verdict)
{
    struct model model;
    struct result result = {0};
    bool ok = model_parse(text, &model);
    if (ok) {
        search_run(&model, STATES_MAX, &result);
        ok = result.verdict == verdict &&
             (verdict != VERDICT_OK || (result.exhausted && result.finished != 0 &&
                                        (model.budgets[BUDGET_BARS] == 0 || result.floors != 0)));
        if (!ok)
            result_print(&model, &result);
    }
    printf("%s %u - %s: %s (%zu states)\n", ok ? "ok" : "not ok", number, text,
           verdict_texts[verdict], result.states);
    (void)fflush(stdout);
    return ok;
}

static bool is_first_of_its_model(unsigned rule)
{
    for (unsigned earlier = 0; earlier < rule; earlier++) {
        if (strcmp(rule_entries[earlier].model, rule_entries[rule].model) == 0)
            return false;
    }
    return true;
}

int selftest_run(bool is_deep)
{
    unsigned number = 0;
    unsigned failures = 0;
    for (unsigned rule = 0; rule < RULE_COUNT && !is_deep; rule++) {
        const struct rule_entry *entry = &rule_entries[rule];
        char text[160];
        (void)snprintf(text, sizeof text, "%s without=%s", entry->model, entry->name);
        if (is_first_of_its_model(rule))
            failures += !expect(++number, entry->model, VERDICT_OK);
        failures += !expect(++number, text, entry->verdict);
    }
    for (const char *const *text = is_deep ? deep : quick; *text; text++)
        failures += !expect(++number, *text, VERDICT_OK);
    printf("1..%u\n", number);
    return failures != 0;
}
