/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of the transaction model. */
#include "model.h"

#include <stdio.h>
#include <string.h>

enum { STATES_MAX = 60 * 1000 * 1000 };

static int usage(void)
{
    puts("usage: leat-transactions KEY=VALUE... | --selftest | --selftest-deep\n"
         "  txns=A0B,BC     one or two transactions over logs A to C; a digit is a condition\n"
         "  elections=0..9  changes of leader (0)\n"
         "  deposed=no|yes  the last leader runs on, and may be elected again (no)\n"
         "  appends=0..9    plain records (0)\n"
         "  fences=0..9     fences that shut the transactions' writers out (0)\n"
         "  trims=0..9      trims (0)\n"
         "  deletions=0..9  deletions of a log (0)\n"
         "  bars=0..9       bars of other transactions; a log keeps one bar by name (0)\n"
         "  rows=1..2       parts that a log holds at one time (2)\n"
         "  window=1..3     uncommitted frames of a leader (2)\n"
         "  without=RULE    switches a rule off; may be repeated\n"
         "exit status: 0 no violation, 1 violation, 2 bad input, 3 too many states\n"
         "rules:");
    for (unsigned rule = 0; rule < RULE_COUNT; rule++)
        printf("  %-12s %s\n", rule_entries[rule].name, rule_entries[rule].text);
    return 0;
}

int main(int argc, char **argv)
{
    char text[1024] = "";
    size_t length = 0;
    struct model model;
    struct result result;

    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return usage();
    if (argc == 2 && strcmp(argv[1], "--selftest") == 0)
        return selftest_run(false);
    if (argc == 2 && strcmp(argv[1], "--selftest-deep") == 0)
        return selftest_run(true);
    for (int at = 1; at < argc; at++) {
        length += (size_t)snprintf(text + length, sizeof text - length, " %s", argv[at]);
        if (length >= sizeof text) {
            (void)fprintf(stderr, "leat-transactions: the arguments exceed %zu bytes\n",
                          sizeof text - 1);
            return 2;
        }
    }
    if (!model_parse(text, &model))
        return 2;
    search_run(&model, STATES_MAX, &result);
    result_print(&result);
    if (result.verdict == VERDICT_OK)
        return result.exhausted ? 0 : 3;
    return 1;
}
