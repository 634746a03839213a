/* SPDX-License-Identifier: Apache-2.0 */
/* The command line of the membership model and of the transaction model. */
#include "model.h"

#include <stdio.h>
#include <string.h>

enum { STATES_MAX = 60 * 1000 * 1000 };

int main(int argc, char **argv)
{
    char text[1024] = "";
    size_t length = 0;
    struct model model;
    struct result result;

    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return usage_print();
    if (argc == 2 && strcmp(argv[1], "--selftest") == 0)
        return selftest_run(false);
    if (argc == 2 && strcmp(argv[1], "--selftest-deep") == 0)
        return selftest_run(true);
    for (int at = 1; at < argc; at++) {
        length += (size_t)snprintf(text + length, sizeof text - length, " %s", argv[at]);
        if (length >= sizeof text) {
            (void)fprintf(stderr, "%s: the arguments exceed %zu bytes\n", argv[0], sizeof text - 1);
            return 2;
        }
    }
    if (!model_parse(text, &model))
        return 2;
    search_run(&model, STATES_MAX, &result);
    bool is_violation = result_print(&model, &result);
    return is_violation ? 1 : result.exhausted ? 0 : 3;
}
