/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of the membership model. */
#include "model.h"

#include <stdio.h>
#include <string.h>

enum { STATES_MAX = 60 * 1000 * 1000 };

static int usage(void)
{
    puts("usage: leat-membership KEY=VALUE... | --selftest | --selftest-deep\n"
         "  move=ABC+D,ABD,ABC       first voters, +learners, then up to 4 targets; A to G\n"
         "  terms=1..5               terms with a leader; one more election is checked (1)\n"
         "  appends=0..9             records (0)\n"
         "  powercuts=0..9           power losses of one replica (0)\n"
         "  cuts=0..9                truncations to the replica's own commit (0)\n"
         "  installs=0..9            installs that leave the last term unknown (0)\n"
         "  retires=0..9             retirements (0)\n"
         "  wipes=0..9               empty returns; only without MB6-name or MB10-disk (0)\n"
         "  mode=replicated|durable  whether W5 and commitR apply (replicated)\n"
         "  stale=no|yes             leaders run on after a later election (no)\n"
         "  floor=epoch|position     what MB8 compares (epoch)\n"
         "  liveness=yes|no          whether a stuck state is a violation (yes)\n"
         "  without=RULE             switches a rule off; may be repeated\n"
         "exit status: 0 no violation, 1 violation, 2 bad input, 3 too many states or frames\n"
         "rules:");
    for (unsigned rule = 0; rule < RULE_COUNT; rule++)
        printf("  %-14s %s\n", rule_entries[rule].name, rule_entries[rule].text);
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
            fprintf(stderr, "leat-membership: the arguments exceed %zu bytes\n", sizeof text - 1);
            return 2;
        }
    }
    if (!model_parse(text, &model))
        return 2;
    search_run(&model, STATES_MAX, &result);
    result_print(&model, &result);
    if (result.verdict == VERDICT_OK)
        return result.exhausted ? 0 : 3;
    return result.verdict == VERDICT_TOO_LARGE ? 3 : 1;
}
